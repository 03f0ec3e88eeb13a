//! The examples at the end of each command's help, and the exit codes at the end of the program's.

use crate::exit::Exit;

/// Each exit code with the results that have it, in the words of [`plimsoll_report::Outcome`].
pub const EXIT_CODES: [(Exit, &str); 6] = [
    (
        Exit::Valid,
        "passed, or found only what is permitted, accepted or unconfirmed",
    ),
    (
        Exit::Violation,
        "found something that is forbidden, or an audit exceeded its limits",
    ),
    (
        Exit::Unknown,
        "inconclusive, or incomplete because it was interrupted or lacks shards",
    ),
    (
        Exit::HarnessFailure,
        "harness failed, which says nothing about the system under test",
    ),
    (
        Exit::MissedCanary,
        "canary missed: a soak did not find a bug that it had enabled on purpose",
    ),
    (
        Exit::Usage,
        "usage error: an option is invalid, or an input file cannot be read",
    ),
];

const FIRST_STEPS: &str = "\
Examples:
  plimsoll doctor                 # check this machine
  plimsoll test --acks 1          # see what acks=1 loses on the built-in broker
  plimsoll audit --system kafka   # audit Apache Kafka, which it downloads
  plimsoll audit -h               # show the main options; --help shows all";

/// Returns the end of the program's help.
pub fn overview() -> String {
    let rows = EXIT_CODES.map(|(exit, meaning)| format!("\n  {:<4}{meaning}", exit.code()));
    format!("{FIRST_STEPS}\n\nExit codes:{}", rows.concat())
}

pub const AUDIT: &str = "\
Examples:
  plimsoll audit
  plimsoll audit compose.yaml
  plimsoll audit --system kafka --client java --client-config producer.properties
  plimsoll audit --app 'python app.py' --input orders --output invoices
  plimsoll audit --max-duplicates 0 --baseline audit.json --no-reruns";

pub const TEST: &str = "\
Examples:
  plimsoll test --seed 7 --time-limit 60s
  plimsoll test --acks 1 --faults kill,partition --fault-target leader
  plimsoll test --faults delay=100ms/20ms,packet-loss=5% --fault-interval 3s
  plimsoll test --system kafka --acks all --min-insync 2
  plimsoll test --app 'python app.py' --input orders --output invoices
  plimsoll test --config results/latest/plimsoll.toml";

pub const WATCH: &str = "\
Examples:
  plimsoll watch --bootstrap-server kafka-1:9092
  plimsoll watch --bootstrap-server kafka-1:9093 --command-config client.properties";

pub const UP: &str = "\
Examples:
  plimsoll up
  plimsoll up --system kafka --faults kill,partition";

pub const HEAL: &str = "\
Examples:
  plimsoll heal --dry-run
  plimsoll heal";

pub const COMPARE: &str = "\
Examples:
  plimsoll compare
  plimsoll compare --system kafka --min-insync 1,2,3
  plimsoll compare --acks 1,all --faults kill,partition --runs 5
  plimsoll compare --resume results/20260101T000000Z-compare";

pub const SOAK: &str = "\
Examples:
  plimsoll soak --system kafka --time-budget 8h
  plimsoll soak --client franz-go --time-budget 20m
  plimsoll soak --simulate --bug truncate-to-hw --stop-on-violation
  plimsoll soak --system kafka --scenario broker-crash --runs 20
  plimsoll soak --config nightly.toml --jobs 2 --stop-on-violation
  plimsoll soak --time-budget 8h --seed 1 --shard 1/4
  plimsoll soak --resume results/20260101T000000Z-soak-7";

pub const ACCEPT: &str = "\
Examples:
  plimsoll accept
  plimsoll accept results/latest duplicate.log.new-epoch.confluent-kafka";

pub const SHRINK: &str = "\
Examples:
  plimsoll shrink results/latest
  plimsoll shrink results/latest --anomaly vanished-read --time-budget 5m
  plimsoll shrink results/latest --real --runs 5 --time-budget 2h";

pub const MERGE: &str = "\
Examples:
  plimsoll soak --seed 1 --time-budget 8h --shard 1/2 --out one   # on one machine
  plimsoll soak --seed 1 --time-budget 8h --shard 2/2 --out two   # on another
  plimsoll merge one two";

pub const INDEX: &str = "\
Examples:
  plimsoll index
  plimsoll index nightly";

pub const LIST: &str = "\
Examples:
  plimsoll list
  plimsoll list incidents
  plimsoll list bugs --format json | jq -r '.[].name'";

pub const SCENARIO: &str = "\
Examples:
  plimsoll scenario lagging-followers --acks 1
  plimsoll scenario isr-shrink-kill-leader --unclean-elections
  plimsoll scenario isr-recovery
  plimsoll scenario my-scenario.toml --seed 3";

pub const CHECK: &str = "\
Examples:
  plimsoll check results/latest
  plimsoll check store/etcd/20260101T000000.000Z --model cas-register --independent
  plimsoll check nightly/*.edn.gz --format json | jq -r 'select(.valid != true) | .file'
  plimsoll check history.jsonl --html findings.html";

pub const CAP: &str = "\
Examples:
  plimsoll cap --simulate                  # simulate every replication mode
  plimsoll cap                             # use real processes
  plimsoll cap --mode raft --system etcd   # include a key-value store
  plimsoll cap --mode raft --mode raft/local --mode quorum:W=1,R=1";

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
  plimsoll doctor localhost:9092   # check a running broker, and change nothing";

pub const BROKER: &str = "\
Examples:
  plimsoll broker --node-id 1 --listen 127.0.0.1:9092 --controllers 1@127.0.0.1:9094 --data-dir data
  curl http://127.0.0.1:9095/replicas";

pub const COMPLETIONS: &str = "\
Examples:
  mkdir -p ~/.local/share/bash-completion/completions ~/.zfunc
  plimsoll completions bash > ~/.local/share/bash-completion/completions/plimsoll
  plimsoll completions zsh > ~/.zfunc/_plimsoll";

pub const MAN: &str = "\
Examples:
  plimsoll man | man -l -
  plimsoll man test > plimsoll-test.1";
