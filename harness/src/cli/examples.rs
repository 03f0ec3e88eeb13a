//! The examples at the end of each `--help`: commands as people need them, each
//! of which works as it stands.

pub const ALL: &str = "\
Examples:
  plimsoll test                        three brokers under kills, pauses and partitions
  plimsoll test --acks 1               what acks=1 loses when leaders change
  plimsoll doctor                      what this machine permits

The exit code tells the outcome: 0 valid, 1 a violation, 2 unknown, 3 the test bed failed, 4 a soak
that missed a known bug, 64 usage. `plimsoll help COMMAND` has the options and more examples.";

pub const TEST: &str = "\
Examples:
  plimsoll test --seed 7 --time-limit 60
  plimsoll test --acks 1 --faults kill,partition --fault-target leader
  plimsoll test --faults delay=100ms/20ms,loss=5% --fault-interval 3
  plimsoll test --system kafka --acks all --min-insync 2";

pub const SOAK: &str = "\
Examples:
  plimsoll soak --time-limit 8h
  plimsoll soak my-suite.toml --jobs 2 --stop-on-violation
  plimsoll soak --time-limit 8h --seed 1 --shard 1/4
  plimsoll soak --resume results/20260101T000000Z-soak-7";

pub const SHRINK: &str = "\
Examples:
  plimsoll shrink results/latest
  plimsoll shrink results/latest --anomaly vanished-read --time-budget 5m
  plimsoll shrink results/latest --real 3 --time-budget 2h";

pub const MERGE: &str = "\
Examples:
  plimsoll explore --seed 1 --time-budget 8h --shard 1/2 --out one     on the first machine
  plimsoll explore --seed 1 --time-budget 8h --shard 2/2 --out two     on the second
  plimsoll merge one two";

pub const ZOO: &str = "\
Examples:
  plimsoll zoo
  plimsoll explore --bug unclean-always --fault-target leader
  plimsoll zoo --format json | jq -r '.[].name'";

pub const SCENARIO: &str = "\
Examples:
  plimsoll scenario --list
  plimsoll scenario isr-recovery
  plimsoll scenario followers-cut-leader-lost --unclean-elections
  plimsoll scenario my-scenario.toml --seed 3

Built in: isr-recovery, followers-cut-leader-lost, leader-alone-then-cut-off, cut-five-seconds-kill,
leader-cut-from-controller, laggard-before-last-isr, leader-isolated-beyond-lag,
truncation-then-leader-lost, whole-cluster-restart, rolling-restart, pause-beyond-session, slow-but-alive,
two-quick-failovers, laggard-joins-early, laggard-joins-isr (of Kafka 1.1.0),
seen-before-it-is-kept (of PostgreSQL); simulated:
wiped-follower-returns, last-isr-loses-power

Stories of a few steps, with what each replica holds: cap-n1-n2, async-loses, sync-waits,
read-splitting-stale, quorum-overlap, vector-clock-siblings, lww-skew, raft-minority, isr-shrink, lost-update";

pub const CHECK: &str = "\
Examples:
  plimsoll check results/latest
  plimsoll check store/etcd/20260101T000000.000Z --model cas-register --independent
  plimsoll check nightly/*.edn.gz --format json | jq -r 'select(.valid != true) | .file'
  plimsoll check history.jsonl --html findings.html";

pub const CAP: &str = "\
Examples:
  plimsoll cap --simulate                                all schemes, in seconds
  plimsoll cap                                           the same on real processes
  plimsoll cap --mode raft --mode raft/local --mode quorum:W=1,R=1
  plimsoll cap --mode raft --system etcd                 beside a system that others wrote";

pub const CONVERT: &str = "\
Examples:
  plimsoll convert results/latest/history.jsonl.zst history.edn
  plimsoll convert --from edn --to jsonl - - < history.edn";

pub const STATUS: &str = "\
Examples:
  plimsoll status
  plimsoll status results/20260101T000000Z-soak-7 --follow";

pub const DOCTOR: &str = "\
Examples:
  plimsoll doctor && plimsoll test
  plimsoll doctor localhost:9092       whether that broker can be tested

A broker is asked and not changed.";

pub const BROKER: &str = "\
Examples:
  plimsoll broker --node-id 1 --listen 127.0.0.1:9092 --controllers 1@127.0.0.1:9094 --data-dir data
  curl http://127.0.0.1:9095/replicas";

pub const BENCH: &str = "\
Examples:
  plimsoll bench
  plimsoll bench --seconds 10 --concurrency 128";

pub const COMPLETIONS: &str = "\
Examples:
  plimsoll completions bash > ~/.local/share/bash-completion/completions/plimsoll
  plimsoll completions zsh > ~/.zfunc/_plimsoll";

pub const MAN: &str = "\
Examples:
  plimsoll man | man -l -
  plimsoll man test > plimsoll-test.1";
