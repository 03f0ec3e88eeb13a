#!/usr/bin/env bash
# Runs the soak test for action.yml: SUITE, or else scenarios that are generated for SYSTEM and CLIENT.
# Also reads KNOWN, TIME_BUDGET and OUT. Works outside GitHub Actions too.
set -uo pipefail
plimsoll=${PLIMSOLL:-${GITHUB_ACTION_PATH:-.}/target/release/plimsoll}
out=${OUT:-plimsoll-results}
if [ -n "${SUITE:-}" ]; then
  options=("$SUITE")
else
  options=(--system "${SYSTEM:-builtin}" ${CLIENT:+--client "$CLIENT"})
fi
"$plimsoll" soak "${options[@]}" ${KNOWN:+--known "$KNOWN"} --time-budget "${TIME_BUDGET:-10m}" --out "$out"
code=$?
if [ -e "$out/latest/summary.md" ]; then
  cat "$out/latest/summary.md" >>"${GITHUB_STEP_SUMMARY:-/dev/null}"
fi
echo "directory=$out/latest" >>"${GITHUB_OUTPUT:-/dev/null}"
exit "$code"
