#!/usr/bin/env bash
# Checks the same histories with Porcupine and plimsoll, and compares time, memory and verdicts.
#
#   benchmarks/run.sh [DATA_DIR]
#
# DATA_DIR contains Porcupine's public test histories in etcd/ and kv/. Requires Go, Python and an
# idle machine. For the other benchmarks, see `cargo run --release -p plimsoll-benchmarks -- --help`.
set -euo pipefail
cd "$(dirname "$0")/.."
data=${1:-../shared/data}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
target=${CARGO_TARGET_DIR:-target}
cargo build --quiet --release -p plimsoll-checkers -F benchmarks --example linearize
(cd benchmarks/porcupine && go build -o "$work/porcupine" .)
ours=$target/release/examples/linearize
theirs=$work/porcupine
"$ours" generate "$work" 2>/dev/null

row() { # name, Porcupine mode, plimsoll mode, Porcupine timeout in seconds, files...
  local name=$1 their_mode=$2 our_mode=$3 limit=$4
  shift 4
  local a b
  a=$(timeout "$limit" "$theirs" "$their_mode" "$@" || echo '{}')
  b=$("$ours" "$our_mode" "$@")
  printf '%s\n%s\n%s\n' "$name" "$a" "$b" >>"$work/rows"
}

row "etcd logs, all 60" register register 120 "$data"/etcd/*.log
row "etcd logs, all 60, with plimsoll explanations" register register-explained 120 "$data"/etcd/*.log
row "kv c50-ok" kv kv 120 "$data/kv/c50-ok.txt"
row "kv c50-bad, explained" kv-explained kv-explained 300 "$data/kv/c50-bad.txt"
row "log, 100,000 ops, streaming checker" log log-stream 300 "$work/log.txt"
row "log, 100,000 ops, full checker" log log 300 "$work/log.txt"
for processes in 4 8 16; do
  row "read-modify-write, $processes clients, 100,000 ops" register register 100 "$work/rmw-valid-$processes.log"
  row "same, 20,000 ops, one corrupted read" register register 100 "$work/rmw-corrupted-$processes.log"
done

PYTHONPATH=benchmarks python3 - "$work/rows" <<'PY'
import json, sys
from record import record
lines = open(sys.argv[1]).read().splitlines()
print(f"| {'history':45} | Porcupine | plimsoll | ratio | memory | verdicts |")
print(f"|{'-' * 47}|---|---|---|---|---|")
for name, a, b in zip(lines[::3], lines[1::3], lines[2::3]):
    a, b = json.loads(a), json.loads(b)
    if a:
        same = "same" if a["verdicts"] == b["verdicts"] else f"{a['verdicts'][:3]} / {b['verdicts'][:3]}"
        theirs = f"{a['seconds'] * 1e3:.2f} ms, {a['peak_mb']:.0f} MB"
        ratio = f"{a['seconds'] / b['seconds']:.0f}"
        memory = f"{b['peak_mb'] / a['peak_mb']:.2f}"
    else:
        same, theirs, ratio, memory = b["verdicts"][0], "timed out", "-", "-"
    print(f"| {name:45} | {theirs} | {b['seconds'] * 1e3:.3f} ms, {b['peak_mb']:.0f} MB | {ratio} | {memory} | {same} |")
    record("porcupine", history=name, porcupine_ms=a["seconds"] * 1e3 if a else None, plimsoll_ms=b["seconds"] * 1e3, verdicts=same)
PY
