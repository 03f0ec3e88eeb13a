//! The themes of generated runs. Each names a workload, and the settings, faults and mechanisms that fit it.
//!
//! A setting either widens a race window, such as a tiny fetch size, or is a configuration that people
//! run, such as `acks=1`. The checkers derive the guarantees from the settings.

use plimsoll_nemesis::faults::{DataLoss, FaultGroup, FaultKind, OperationKind, RequestAction};
use plimsoll_nemesis::registry::registered;
use plimsoll_spec::options::Overrides;

use super::episode::Mechanism;
use super::experience::Experience;
use super::failure::Failure;
use super::{clients, coordinators, nodes};

/// The library for groups and transactions if the user names none. It is the one that Kafka's authors test.
pub const DEFAULT_CLIENT: &str = "client=java";
/// The system for what the built-in broker lacks, if the user names a library and no system.
pub const ON_KAFKA: &str = "system=kafka";
const SHORT_RUNS: u64 = 2;

/// Alternatives, each a list of `NAME=VALUE` pairs. Those that do not apply to a system are skipped.
/// The first run of a theme has the first one.
type Choices = &'static [&'static str];

pub struct Theme {
    pub name: &'static str,
    /// The workload, or empty for the system's own.
    pub workload: &'static str,
    /// Settings without which the theme is pointless.
    pub requires: &'static str,
    /// A run gets one alternative of each list.
    pub settings: &'static [Choices],
    /// The kinds of fault that only this theme has.
    pub own_kinds: fn() -> Vec<FaultKind>,
    pub mechanisms: &'static [Mechanism],
    /// The mechanism of the first episode, if it is always the same.
    pub opening: Option<Mechanism>,
    /// The episodes per run on a system that starts quickly, in the first runs on a slow one, and in its later runs.
    episodes: [usize; 3],
    /// The relative share of the runs in a soak of a system, and of the time in one of a client library.
    pub weights: [u32; 2],
}

/// Every theme of a key-value store also varies its workload.
pub const DATA_TYPES: Choices = &["", "workload=set", "workload=counter"];
const ONE_PARTITION: Choices = &["partitions=1"];
const RATE: Choices = &["rate=100"];
const FEW_CLIENTS: Choices = &["concurrency=8"];
const PLACEMENT: Choices = &[
    "client-placement=everywhere",
    "client-placement=everywhere",
    "",
];
const SEGMENTS: Choices = &["", "topic-config=segment.ms=1000"];
const FETCHES: Choices = &["", "broker-config=replica.fetch.max.bytes=1"];
/// With a dedicated controller, elections continue while most brokers are down.
const CONTROLLERS: Choices = &["", "controllers=1"];
/// One broker is enough for most bugs between a client and its coordinator, and starts sooner.
const ONE_BROKER: Choices = &[
    "nodes=1 replication-factor=1",
    "nodes=1 replication-factor=1",
    "nodes=1 replication-factor=1",
    "",
];
const REPLICAS: Choices = &[
    "",
    "controllers=1",
    "nodes=5 replication-factor=4",
    "controllers=1 min-insync=1",
];
/// Besides the group's leader and a newcomer, a rebalance then has an owner that can fall behind.
const THREE_MEMBERS: Choices = &["app-instances=3 partitions=6"];
const LAG_TIME: Choices = &["", "", "replica-lag-time-max=6s"];
const RETRIES: Choices = &["", "", "idempotent=true retries=20"];

const NODE_FAULTS: Theme = Theme {
    name: "replication",
    workload: "",
    requires: "",
    settings: &[
        ONE_PARTITION,
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        REPLICAS,
        RETRIES,
        SEGMENTS,
        FETCHES,
        LAG_TIME,
    ],
    own_kinds: Vec::new,
    mechanisms: &[
        nodes::failovers,
        nodes::failovers,
        nodes::comeback,
        nodes::catch_up,
        nodes::last_replica,
        nodes::outage,
        nodes::outage_in_turn,
        nodes::walk,
    ],
    opening: None,
    episodes: [2, 3, 6],
    weights: [3, 1],
};

const POWER: Theme = Theme {
    name: "power",
    // Segments keep their size, because Kafka syncs a segment when it rolls.
    settings: &[ONE_PARTITION, RATE, FEW_CLIENTS, PLACEMENT, CONTROLLERS],
    own_kinds: || vec![FaultKind::Power],
    mechanisms: &[
        nodes::last_replica,
        nodes::last_replica,
        nodes::outage_in_turn,
        nodes::catch_up,
    ],
    weights: [2, 0],
    ..NODE_FAULTS
};

// A loss with several nodes is expected, and would hide one with a single node in the same run.
const BLACKOUT: Theme = Theme {
    name: "blackout",
    settings: &[
        ONE_PARTITION,
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        CONTROLLERS,
        SEGMENTS,
    ],
    mechanisms: &[nodes::outage, nodes::walk],
    opening: Some(nodes::blackout),
    episodes: [2, 2, 4],
    weights: [1, 0],
    ..POWER
};

const TRANSACTIONS: Theme = Theme {
    name: "transactions",
    workload: "txn",
    requires: "",
    settings: &[
        RATE,
        ONE_BROKER,
        &["app-instances=1", "app-instances=1", ""],
        &[
            "txn-faults=abort",
            "txn-faults=all",
            // These are the libraries' defaults, with which a transaction outlives a restart.
            "txn-faults=abort client-config=transaction.timeout.ms=60000,metadata.max.age.ms=900000",
        ],
    ],
    own_kinds: Vec::new,
    mechanisms: &[
        clients::late_request,
        clients::late_request,
        clients::late_request,
        clients::late_request,
        clients::lost_response,
        clients::member_fails,
        clients::rejected_requests,
        clients::refused_batch,
        clients::disturbed_recovery,
        clients::disconnection,
        coordinators::handovers,
        nodes::outage,
    ],
    opening: None,
    episodes: [5, 6, 12],
    weights: [3, 4],
};

pub static THEMES: [Theme; 16] = [
    NODE_FAULTS,
    // Logs diverge the most here, so it tests truncation harder than any other theme.
    Theme {
        name: "unclean elections",
        requires: "acks=1 min-insync=1 unclean-elections=true",
        settings: &[
            ONE_PARTITION,
            RATE,
            FEW_CLIENTS,
            &["client-placement=everywhere"],
            &[
                "controllers=1",
                "nodes=2 controllers=1 replication-factor=2",
            ],
            SEGMENTS,
            FETCHES,
            LAG_TIME,
        ],
        opening: Some(nodes::comeback),
        episodes: [2, 2, 4],
        weights: [2, 0],
        ..NODE_FAULTS
    },
    POWER,
    BLACKOUT,
    Theme {
        name: "fsync",
        requires: "flush=batch",
        mechanisms: &[nodes::last_replica, nodes::outage_in_turn, nodes::walk],
        ..BLACKOUT
    },
    Theme {
        name: "disk",
        // Large records fill files and push them out of caches and Raft logs.
        settings: &[
            ONE_PARTITION,
            &["rate=200"],
            FEW_CLIENTS,
            PLACEMENT,
            SEGMENTS,
            &["record-size=16KiB"],
        ],
        own_kinds: disk_kinds,
        mechanisms: &[nodes::damage],
        episodes: [4, 3, 6],
        weights: [2, 0],
        ..NODE_FAULTS
    },
    Theme {
        name: "gray failure",
        own_kinds: gray_kinds,
        mechanisms: &[nodes::degradation, nodes::degradation, nodes::walk],
        weights: [1, 0],
        ..NODE_FAULTS
    },
    Theme {
        name: "maintenance",
        settings: &[
            ONE_PARTITION,
            RATE,
            FEW_CLIENTS,
            PLACEMENT,
            &["nodes=4 controllers=1", ""],
            RETRIES,
            FETCHES,
        ],
        own_kinds: || vec![FaultKind::Operation(OperationKind::Reassign)],
        mechanisms: &[nodes::maintenance],
        episodes: [2, 2, 4],
        weights: [1, 0],
        ..NODE_FAULTS
    },
    Theme {
        name: "producer",
        workload: "log",
        settings: &[
            &["partitions=1", "partitions=1", "partitions=3"],
            &["client-placement=everywhere"],
            ONE_BROKER,
            // With one send at a time, batches have the same size. With many, they expire at different times.
            &["concurrency=2 rate=50", "concurrency=400 rate=40"],
            &[
                "acks=all idempotent=true",
                "acks=all idempotent=true",
                "acks=all idempotent=true",
                "acks=all idempotent=true",
                "acks=all retries=5",
            ],
            &[
                "",
                "client-config=delivery.timeout.ms=4000",
                "client-config=cancel.after.ms=1000",
                "client-config=cancel.after.ms=1000",
            ],
        ],
        own_kinds: || vec![FaultKind::Request(RequestAction::DropResponse)],
        // A lost response has more variants than all the others together.
        mechanisms: &[
            clients::lost_response,
            clients::lost_response,
            clients::lost_response,
            clients::lost_response,
            clients::lost_response,
            clients::lost_response,
            clients::late_request,
            clients::abandoned_request,
            clients::rejected_requests,
            clients::refused_batch,
            clients::disturbed_recovery,
            clients::disconnection,
        ],
        weights: [1, 5],
        ..TRANSACTIONS
    },
    Theme {
        name: "group",
        workload: "group",
        settings: &[
            RATE,
            ONE_BROKER,
            &["commit=auto", "commit=auto", "commit=after", "commit=async"],
            &[
                "",
                "",
                "rebalance=cooperative",
                "rebalance=cooperative app-instances=3 partitions=6",
                "rebalance=consumer",
                "system=kafka rebalance=consumer",
                "static-membership=true",
            ],
            &["churn=leave", "churn=leave", "churn=all"],
            &["fault-interval=3s"],
        ],
        mechanisms: &[
            clients::member_fails,
            clients::lost_response,
            clients::late_request,
            clients::rejected_requests,
            clients::disturbed_recovery,
            clients::disturbed_recovery,
            clients::fenced_epoch,
            coordinators::handovers,
        ],
        // A fault excuses a redelivery for a long time afterward.
        opening: Some(clients::calm),
        episodes: [3, 3, 6],
        weights: [1, 3],
        ..TRANSACTIONS
    },
    // In the other themes of a group, a restart or a rebalance soon ends any stall of a member.
    Theme {
        name: "steady group",
        workload: "group",
        requires: "churn=none",
        settings: &[
            RATE,
            ONE_BROKER,
            THREE_MEMBERS,
            &["commit=auto", "commit=auto", "commit=after"],
            // The other themes begin with the oldest protocol, and this one with the library's newest.
            &[
                "system=kafka rebalance=consumer",
                "rebalance=consumer",
                "rebalance=cooperative",
                "",
            ],
        ],
        own_kinds: || vec![FaultKind::Request(RequestAction::DropResponse)],
        mechanisms: &[
            clients::disconnection,
            clients::disconnection,
            clients::disturbed_recovery,
            clients::disturbed_recovery,
            nodes::outage,
        ],
        opening: Some(clients::partial_outage),
        episodes: [4, 4, 6],
        weights: [0, 1],
    },
    Theme {
        name: "calls",
        workload: "group",
        // The run's seed chooses the calls, the consumer settings and the changes of topics.
        requires: "churn=calls",
        settings: &[
            RATE,
            ONE_BROKER,
            // The built-in broker cannot add partitions, and lacks KIP-848.
            &[ON_KAFKA, ON_KAFKA, ""],
            &["commit=after", "commit=async", "commit=auto"],
            &["", "rebalance=cooperative", "rebalance=consumer"],
        ],
        mechanisms: &[
            clients::calm,
            clients::member_fails,
            clients::lost_response,
            clients::rejected_requests,
            clients::rejected_requests,
            clients::disturbed_recovery,
            clients::disturbed_recovery,
            clients::late_request,
            clients::fenced_epoch,
            clients::partial_outage,
            nodes::outage,
        ],
        opening: Some(clients::calm),
        episodes: [3, 3, 6],
        weights: [2, 4],
        ..TRANSACTIONS
    },
    TRANSACTIONS,
    Theme {
        name: "expiring sends",
        // Sends expire before their transaction does.
        requires: "client-config=delivery.timeout.ms=5000,transaction.timeout.ms=15000",
        settings: &[
            RATE,
            ONE_BROKER,
            &["app-instances=1"],
            &["txn-faults=none"],
            &[
                "after-abort=restart",
                "after-abort=restart",
                "after-abort=rewind",
            ],
        ],
        mechanisms: &[
            clients::abandoned_request,
            clients::abandoned_request,
            clients::lost_response,
        ],
        opening: Some(clients::abandoned_request),
        episodes: [2, 2, 4],
        weights: [2, 1],
        ..TRANSACTIONS
    },
    Theme {
        name: "compaction",
        requires: "compaction=true",
        settings: &[
            ONE_PARTITION,
            &["rate=20"],
            &["app-instances=1"],
            &["txn-faults=none"],
        ],
        mechanisms: &[nodes::absence],
        episodes: [2, 2, 4],
        weights: [1, 0],
        ..TRANSACTIONS
    },
    Theme {
        name: "application",
        workload: "app",
        settings: &[&["", "", "app-instances=1"]],
        mechanisms: &[
            clients::member_fails,
            clients::member_fails,
            clients::lost_response,
            clients::stalled_output,
            clients::dependency_fails,
        ],
        // Its input may be limited to that of the reference.
        episodes: [2, 2, 2],
        weights: [8, 8],
        ..TRANSACTIONS
    },
];

// Seeds depend on the order of the next three lists.

/// Returns the failures that any theme may have. Repeats are weights.
pub fn ordinary_kinds() -> Vec<Failure> {
    let signals = FaultGroup::Process.kinds().into_iter();
    let others = signals.filter(|it| *it != FaultKind::Kill);
    let others = others.chain([FaultKind::Partition]).chain(registered());
    let kills = [Failure::KILL, Failure::KILL, Failure::Shutdown];
    kills.into_iter().chain(others.map(Failure::Of)).collect()
}

/// Returns the storage faults, with those that destroy synced data first. Power loss has its own themes.
fn disk_kinds() -> Vec<FaultKind> {
    let mut kinds = FaultGroup::Storage.kinds();
    kinds.retain(|it| *it != FaultKind::Power);
    kinds.sort_by_key(|it| it.spec().data_loss != DataLoss::Any);
    kinds
}

/// Returns the faults that leave a node running, but slow or with a wrong clock.
fn gray_kinds() -> Vec<FaultKind> {
    let mut kinds = FaultGroup::Packet.kinds();
    kinds.retain(|it| it.spec().soak_strength.is_some());
    kinds.extend(FaultGroup::Clock.kinds().into_iter().rev());
    kinds
}

impl Theme {
    /// Returns the number of episodes after `runs` runs. The first runs are short, so that every theme
    /// comes early. Later ones make more use of a cluster that is slow to start.
    pub fn episodes(&self, is_slow_to_start: bool, runs: u64) -> usize {
        let [quick, first, later] = self.episodes;
        match is_slow_to_start {
            false => quick,
            true if runs < SHORT_RUNS => first,
            true => later,
        }
    }

    /// Returns the error with which the system has refused something that every run of the theme needs.
    pub fn refusal<'e>(&self, experience: &'e Experience) -> Option<&'e str> {
        let workload = match self.workload {
            "" | "log" => String::new(),
            "txn" => format!("workload=txn {DEFAULT_CLIENT} {ON_KAFKA}"),
            name => format!("workload={name} {DEFAULT_CLIENT}"),
        };
        let base = parts(&format!("{workload} {}", self.requires));
        let of_setting = base.iter().find_map(|it| experience.refusal(it));
        // An operation stands for all of them, and a system refuses them one by one.
        let of_kind = |it: FaultKind| experience.refusal(it.name()).filter(|_| !it.is_operation());
        let of_kinds: Option<Vec<_>> = (self.own_kinds)().into_iter().map(of_kind).collect();
        of_setting.or(of_kinds.and_then(|errors| errors.first().copied()))
    }
}

/// A theme that the options allow.
#[derive(Clone)]
pub struct Candidate {
    pub theme: &'static Theme,
    /// Its relative share.
    pub weight: u32,
}

/// Splits `NAME=VALUE` pairs into the parts by which the search counts tries and refusals.
pub fn parts(text: &str) -> Vec<String> {
    text.parse::<Overrides>().unwrap_or_default().parts()
}

/// Returns the [`parts`] of all settings that some theme can have.
pub fn all_parts() -> Vec<String> {
    let of_theme = |theme: &Theme| {
        let workload = format!("workload={}", theme.workload);
        let lists = theme.settings.iter().chain([&DATA_TYPES]);
        let choices = lists.flat_map(|it| it.iter().copied());
        let texts = choices.chain([theme.requires, DEFAULT_CLIENT, ON_KAFKA, &workload]);
        Vec::from_iter(texts.flat_map(parts))
    };
    THEMES.iter().flat_map(of_theme).collect()
}

#[cfg(test)]
#[test]
fn every_alternative_parses() {
    for text in THEMES.iter().flat_map(|it| it.settings).flat_map(|it| *it) {
        text.parse::<Overrides>().expect(text);
    }
}
