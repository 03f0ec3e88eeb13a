#!/usr/bin/env bash
# Runs the soak test for action.yml, using SUITE or a suite generated from SYSTEM and FAULTS.
# Also reads TIME_BUDGET and OUT. Works outside GitHub Actions too.
set -uo pipefail
plimsoll=${PLIMSOLL:-${GITHUB_ACTION_PATH:-.}/target/release/plimsoll}
out=${OUT:-plimsoll-results}
suite=${SUITE:-}
if [ -z "$suite" ]; then
  mkdir -p "$out"
  suite=$out/suite.toml
  # The values become TOML literal strings, which cannot contain a single quote.
  system=${SYSTEM:-builtin}
  faults=${FAULTS:-kill,pause,partition}
  if [[ "$system$faults" == *"'"* ]]; then
    echo "system and faults must not contain a single quote" >&2
    exit 64
  fi
  printf "title = 'From the action'\n[[run]]\nname = 'soak'\n[run.test]\nsystem = '%s'\nfaults = '%s'\n" \
    "$system" "$faults" >"$suite"
fi
"$plimsoll" soak "$suite" --time-budget "${TIME_BUDGET:-10m}" --out "$out"
code=$?
if [ -e "$out/latest/summary.md" ]; then
  cat "$out/latest/summary.md" >>"${GITHUB_STEP_SUMMARY:-/dev/null}"
fi
echo "directory=$out/latest" >>"${GITHUB_OUTPUT:-/dev/null}"
exit "$code"
