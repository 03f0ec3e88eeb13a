//! The profiles of long runs, in which nodes or instances fail. Each names a workload, and the settings, faults
//! and templates that fit it.
//!
//! A setting either widens a race window, such as a tiny fetch size, or is a configuration that people
//! run, such as `acks=1`. The checkers derive the guarantees from the settings.

use plimsoll_nemesis::faults::{DataLoss, FaultGroup, FaultKind, OperationKind, RequestAction};
use plimsoll_nemesis::registry::registered;
use plimsoll_spec::options::Overrides;

use super::builder::StepTemplate;
use super::failure::Failure;
use super::search_state::SearchState;
use super::{clients, coordinators, nodes, quorum, storage};

/// The library for groups and transactions if the user names none. It is the one that Kafka's authors test.
pub(crate) const DEFAULT_CLIENT: &str = "client=java";
/// The system for what the built-in broker lacks, if the user names a library and no system.
pub(crate) const ON_KAFKA: &str = "system=kafka";
const SHORT_RUNS: u64 = 2;

/// Alternatives, each a list of `NAME=VALUE` pairs. Those that do not apply to a system are skipped.
/// The first run of a profile has the first one.
pub(crate) type Choices = &'static [&'static str];

/// A family of generated scenarios and settings.
pub(crate) struct Profile {
    pub name: &'static str,
    /// The workload, or empty for the system's own.
    pub workload: &'static str,
    /// Settings without which the profile is pointless.
    pub requires: &'static str,
    /// A run gets one alternative of each list.
    pub settings: &'static [Choices],
    /// The kinds of fault that only this profile has.
    pub own_kinds: fn() -> Vec<FaultKind>,
    pub templates: &'static [StepTemplate],
    /// The templates of the first parts, if those are always the same.
    pub opening: &'static [StepTemplate],
    /// Whether the system must have files of other classes than its records.
    pub needs_other_files: bool,
    part_counts: PartCounts,
    pub weights: Weights,
}

/// The number of parts in the scenario of one run.
struct PartCounts {
    /// On a system that starts quickly.
    quick_start: usize,
    /// In the first runs on a system that starts slowly.
    slow_start: usize,
    /// In the later runs on such a system.
    slow_start_later: usize,
}

/// A profile's share of a soak, relative to the other profiles.
pub(crate) struct Weights {
    /// Its share of the runs, if the subject is a system.
    pub for_system: u32,
    /// Its share of the time, if the subject is a client library or an application.
    pub for_client: u32,
}

/// Every profile of a key-value store also varies its workload.
pub(crate) const DATA_TYPES: Choices = &["", "workload=set", "workload=counter"];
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
/// One broker is enough if only members fail, and starts sooner.
const ONE_BROKER: Choices = &["nodes=1 replication-factor=1", ""];
const REPLICAS: Choices = &[
    "",
    "controllers=1",
    "nodes=5 replication-factor=4",
    "controllers=1 min-insync=1",
];
const LAG_TIME: Choices = &["", "", "replica-lag-time-max=6s"];
const RETRIES: Choices = &["", "", "idempotent=true retries=20"];

const NODE_FAULTS: Profile = Profile {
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
    templates: &[
        nodes::failovers,
        nodes::failovers,
        nodes::comeback,
        nodes::catch_up,
        nodes::last_replica,
        nodes::outage,
        nodes::outage_in_turn,
        nodes::walk,
    ],
    opening: &[],
    needs_other_files: false,
    part_counts: PartCounts {
        quick_start: 2,
        slow_start: 3,
        slow_start_later: 6,
    },
    weights: Weights {
        for_system: 3,
        for_client: 1,
    },
};

const POWER: Profile = Profile {
    name: "power",
    // Segments keep their size, because Kafka syncs a segment when it rolls.
    settings: &[ONE_PARTITION, RATE, FEW_CLIENTS, PLACEMENT, CONTROLLERS],
    own_kinds: || vec![FaultKind::Power],
    templates: &[
        nodes::last_replica,
        nodes::last_replica,
        nodes::outage_in_turn,
        nodes::catch_up,
    ],
    weights: Weights {
        for_system: 2,
        for_client: 0,
    },
    ..NODE_FAULTS
};

// This is a separate profile, because a loss is expected when several nodes lose power. In the same
// run, it would hide a loss caused by a single node.
const BLACKOUT: Profile = Profile {
    name: "blackout",
    settings: &[
        ONE_PARTITION,
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        CONTROLLERS,
        SEGMENTS,
    ],
    templates: &[nodes::outage, nodes::walk],
    opening: &[nodes::blackout],
    part_counts: PartCounts {
        quick_start: 2,
        slow_start: 2,
        slow_start_later: 4,
    },
    weights: Weights {
        for_system: 1,
        for_client: 0,
    },
    ..POWER
};

const TRANSACTIONS: Profile = Profile {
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
    templates: &[
        clients::member_fails,
        clients::disturbed_recovery,
        clients::late_request,
        clients::lost_response,
        coordinators::handovers,
        nodes::outage,
    ],
    opening: &[],
    needs_other_files: false,
    part_counts: PartCounts {
        quick_start: 3,
        slow_start: 3,
        slow_start_later: 6,
    },
    weights: Weights {
        for_system: 2,
        for_client: 2,
    },
};

/// What the profiles of Kafka's storage and quorum have in common.
const KAFKA_FEATURE: Profile = Profile {
    part_counts: PartCounts {
        quick_start: 2,
        slow_start: 3,
        slow_start_later: 5,
    },
    weights: Weights {
        for_system: 2,
        for_client: 0,
    },
    ..NODE_FAULTS
};

const TIERED_STORAGE: Profile = Profile {
    name: "tiered storage",
    requires: "tiered-storage=true",
    settings: &[
        &["partitions=1", "partitions=3"],
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        CONTROLLERS,
        RETRIES,
        &["record-size=1KiB"],
        // The checkpoint can then be older than the local log, as that of a broker that was down for long is.
        &[
            "broker-config=replica.high.watermark.checkpoint.interval.ms=60000",
            "",
        ],
        // The retention deletes from the tier alone, from both tiers at once, or by time.
        &[
            "",
            "topic-config=retention.bytes=1000000",
            "topic-config=retention.bytes=2000000,local.retention.ms=-2",
            "topic-config=retention.ms=20000",
        ],
        &[
            "",
            "",
            "log-dirs=2",
            "acks=1 min-insync=1 unclean-elections=true",
        ],
    ],
    own_kinds: || vec![FaultKind::IoError, FaultKind::SlowDisk],
    templates: &[
        storage::rebuild,
        storage::rebuild_without_tier,
        storage::tier_outage,
        storage::outage_after_offload,
        nodes::failovers,
        nodes::comeback,
    ],
    opening: &[storage::rebuild_without_tier],
    ..KAFKA_FEATURE
};

const LOG_DIRECTORIES: Profile = Profile {
    name: "log directories",
    requires: "log-dirs=2",
    settings: &[
        &["partitions=2", "partitions=1"],
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        CONTROLLERS,
        RETRIES,
        // Each roll starts a flush in the background.
        &["topic-config=segment.ms=200", ""],
        // With one batch in each fetch, a move lasts long enough for a fault to hit it.
        &["broker-config=replica.fetch.max.bytes=1", ""],
    ],
    own_kinds: || vec![FaultKind::IoError, FaultKind::DiskFull, FaultKind::Wipe],
    templates: &[
        storage::disk_failure,
        storage::disk_failure,
        storage::disk_maintenance,
        storage::disk_maintenance,
        storage::move_on_slow_disk,
        nodes::last_replica,
    ],
    opening: &[storage::first_disk_failure, storage::replica_move],
    ..KAFKA_FEATURE
};

const DYNAMIC_QUORUM: Profile = Profile {
    name: "dynamic quorum",
    requires: "dynamic-quorum=true",
    settings: &[
        ONE_PARTITION,
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        &[
            "",
            "nodes=2 controllers=3 replication-factor=2 min-insync=1",
        ],
        // A new voter then starts from a snapshot, and not from the start of the log.
        &[
            "",
            "broker-config=metadata.log.max.snapshot.interval.ms=3000,metadata.log.segment.ms=3000,metadata.max.retention.ms=3000",
        ],
    ],
    own_kinds: || vec![FaultKind::Operation(OperationKind::AddController)],
    templates: &[
        quorum::handover,
        quorum::replacement,
        nodes::outage,
        nodes::failovers,
    ],
    opening: &[quorum::replacement, quorum::handover],
    part_counts: PartCounts {
        quick_start: 2,
        slow_start: 3,
        slow_start_later: 4,
    },
    weights: Weights {
        for_system: 1,
        for_client: 0,
    },
    ..KAFKA_FEATURE
};

const DAMAGED_FILES: Profile = Profile {
    name: "damaged files",
    // An index has an entry for every 4 KiB, and only an idempotent producer is in a snapshot.
    settings: &[
        ONE_PARTITION,
        RATE,
        FEW_CLIENTS,
        PLACEMENT,
        &["record-size=1KiB"],
        &["idempotent=true retries=20"],
        &["topic-config=segment.ms=1000", ""],
    ],
    own_kinds: || vec![FaultKind::BitFlip, FaultKind::Truncate],
    templates: &[storage::damaged_file],
    needs_other_files: true,
    ..KAFKA_FEATURE
};

const DAMAGED_TRANSACTIONS: Profile = Profile {
    name: "damaged transactions",
    workload: "txn",
    settings: &[RATE, &["app-instances=1"], &["txn-faults=abort"], SEGMENTS],
    templates: &[storage::damaged_state],
    weights: Weights {
        for_system: 1,
        for_client: 0,
    },
    ..DAMAGED_FILES
};

pub(crate) static PROFILES: [Profile; 18] = [
    NODE_FAULTS,
    // Logs diverge the most here, so it tests truncation harder than any other profile.
    Profile {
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
        opening: &[nodes::comeback],
        part_counts: PartCounts {
            quick_start: 2,
            slow_start: 2,
            slow_start_later: 4,
        },
        weights: Weights {
            for_system: 2,
            for_client: 0,
        },
        ..NODE_FAULTS
    },
    POWER,
    BLACKOUT,
    Profile {
        name: "fsync",
        requires: "flush=batch",
        templates: &[nodes::last_replica, nodes::outage_in_turn, nodes::walk],
        ..BLACKOUT
    },
    Profile {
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
        templates: &[nodes::damage],
        part_counts: PartCounts {
            quick_start: 4,
            slow_start: 3,
            slow_start_later: 6,
        },
        weights: Weights {
            for_system: 2,
            for_client: 0,
        },
        ..NODE_FAULTS
    },
    Profile {
        name: "gray failure",
        own_kinds: gray_kinds,
        templates: &[nodes::degradation, nodes::degradation, nodes::walk],
        weights: Weights {
            for_system: 1,
            for_client: 0,
        },
        ..NODE_FAULTS
    },
    Profile {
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
        templates: &[nodes::maintenance],
        part_counts: PartCounts {
            quick_start: 2,
            slow_start: 2,
            slow_start_later: 4,
        },
        weights: Weights {
            for_system: 1,
            for_client: 0,
        },
        ..NODE_FAULTS
    },
    Profile {
        name: "producer",
        workload: "log",
        settings: &[
            &["partitions=1", "partitions=1", "partitions=3"],
            &["client-placement=everywhere"],
            // With one send at a time, batches have the same size. With many, they expire at different times.
            &["concurrency=2 rate=50", "concurrency=400 rate=40"],
            &[
                "acks=all idempotent=true",
                "acks=all idempotent=true",
                "acks=all retries=5",
            ],
            &["", "client-config=delivery.timeout.ms=4000"],
        ],
        own_kinds: || vec![FaultKind::Request(RequestAction::DropResponse)],
        templates: &[
            clients::disturbed_recovery,
            clients::disturbed_recovery,
            clients::lost_response,
            clients::late_request,
            clients::overlapping_faults,
        ],
        weights: Weights {
            for_system: 1,
            for_client: 2,
        },
        ..TRANSACTIONS
    },
    Profile {
        name: "group",
        workload: "group",
        settings: &[
            RATE,
            ONE_BROKER,
            &["", "app-instances=3 partitions=6"],
            &["commit=auto", "commit=auto", "commit=after", "commit=async"],
            &[
                "",
                "rebalance=cooperative",
                "rebalance=consumer",
                "system=kafka rebalance=consumer",
                "static-membership=true",
            ],
            // Without churn, no restart or rebalance ends the stall of a member.
            &["churn=none", "churn=leave", "churn=all", "churn=calls"],
            &["fault-interval=3s"],
        ],
        templates: &[
            clients::member_fails,
            clients::disturbed_recovery,
            clients::disturbed_recovery,
            clients::fenced_epoch,
            clients::partial_outage,
            clients::overlapping_faults,
            coordinators::handovers,
            nodes::outage,
        ],
        weights: Weights {
            for_system: 2,
            for_client: 4,
        },
        ..TRANSACTIONS
    },
    TRANSACTIONS,
    Profile {
        name: "compaction",
        requires: "compaction=true",
        settings: &[
            ONE_PARTITION,
            &["rate=20"],
            &["app-instances=1"],
            &["txn-faults=none"],
        ],
        templates: &[nodes::absence],
        part_counts: PartCounts {
            quick_start: 2,
            slow_start: 2,
            slow_start_later: 4,
        },
        weights: Weights {
            for_system: 1,
            for_client: 0,
        },
        ..TRANSACTIONS
    },
    Profile {
        name: "application",
        workload: "app",
        settings: &[&["", "", "app-instances=1"]],
        templates: &[
            clients::member_fails,
            clients::member_fails,
            clients::lost_response,
            clients::stalled_output,
            clients::dependency_fails,
        ],
        // Few parts, because the application's input may be limited to that of the control runs.
        part_counts: PartCounts {
            quick_start: 2,
            slow_start: 2,
            slow_start_later: 2,
        },
        weights: Weights {
            for_system: 8,
            for_client: 8,
        },
        ..TRANSACTIONS
    },
    TIERED_STORAGE,
    LOG_DIRECTORIES,
    DYNAMIC_QUORUM,
    DAMAGED_FILES,
    DAMAGED_TRANSACTIONS,
];

// Seeds depend on the order of the next three lists.

/// Returns the failures that any profile may have. Repeats are weights.
pub(crate) fn ordinary_kinds() -> Vec<Failure> {
    let signals = FaultGroup::Process.kinds().into_iter();
    let others = signals.filter(|kind| *kind != FaultKind::Kill);
    let others = others.chain([FaultKind::Partition]).chain(registered());
    let kills = [Failure::KILL, Failure::KILL, Failure::Shutdown];
    kills.into_iter().chain(others.map(Failure::Of)).collect()
}

/// Returns the storage faults, with those that destroy synced data first. Power loss has its own profiles.
fn disk_kinds() -> Vec<FaultKind> {
    let mut kinds = FaultGroup::Storage.kinds();
    kinds.retain(|kind| *kind != FaultKind::Power);
    kinds.sort_by_key(|kind| kind.spec().data_loss != DataLoss::Any);
    kinds
}

/// Returns the faults that leave a node running, but slow or with a wrong clock.
fn gray_kinds() -> Vec<FaultKind> {
    let mut kinds = FaultGroup::Packet.kinds();
    kinds.retain(|kind| kind.spec().soak_strength.is_some());
    kinds.extend(FaultGroup::Clock.kinds().into_iter().rev());
    kinds
}

impl Profile {
    /// Returns the number of parts after `runs` runs. The first runs are short, so that every profile
    /// comes early. Later ones make more use of a cluster that is slow to start.
    pub(crate) fn part_count(&self, is_slow_to_start: bool, runs: u64) -> usize {
        if !is_slow_to_start {
            self.part_counts.quick_start
        } else if runs < SHORT_RUNS {
            self.part_counts.slow_start
        } else {
            self.part_counts.slow_start_later
        }
    }

    /// Returns the error with which the system has refused something that every run of the profile needs.
    pub(crate) fn refusal<'e>(&self, state: &'e SearchState) -> Option<&'e str> {
        let workload = match self.workload {
            "" | "log" => String::new(),
            "txn" => format!("workload=txn {DEFAULT_CLIENT} {ON_KAFKA}"),
            name => format!("workload={name} {DEFAULT_CLIENT}"),
        };
        let base = setting_parts(&format!("{workload} {}", self.requires));
        let of_setting = base.iter().find_map(|part| state.refusal(part));
        of_setting.or_else(|| self.refusal_of_all_kinds(state))
    }

    /// Returns the first error if the system has refused each of the profile's own kinds of fault.
    fn refusal_of_all_kinds<'e>(&self, state: &'e SearchState) -> Option<&'e str> {
        let kinds = (self.own_kinds)();
        // One operation in the list stands for all operations, so its refusal does not rule out the
        // others.
        let is_refused = |kind: &FaultKind| !kind.is_operation() && state.is_refused(kind.name());
        if !kinds.iter().all(is_refused) {
            return None;
        }
        state.refusal(kinds.first()?.name())
    }
}

/// A profile that the options allow.
#[derive(Clone)]
pub(crate) struct Candidate {
    pub profile: &'static Profile,
    /// Its relative share.
    pub weight: u32,
}

/// Splits `NAME=VALUE` pairs into the parts by which the search counts tries and refusals.
pub(crate) fn setting_parts(text: &str) -> Vec<String> {
    text.parse::<Overrides>().unwrap_or_default().parts()
}

/// Returns the [`setting_parts`] of all settings that some profile can have.
pub(crate) fn all_setting_parts() -> Vec<String> {
    let of_profile = |profile: &Profile| {
        let workload = format!("workload={}", profile.workload);
        let lists = profile.settings.iter().chain([&DATA_TYPES]);
        let choices = lists.flat_map(|list| list.iter().copied());
        let texts = choices.chain([profile.requires, DEFAULT_CLIENT, ON_KAFKA, &workload]);
        Vec::from_iter(texts.flat_map(setting_parts))
    };
    PROFILES.iter().flat_map(of_profile).collect()
}

#[cfg(test)]
#[test]
fn every_alternative_parses() {
    for text in PROFILES
        .iter()
        .flat_map(|profile| profile.settings)
        .flat_map(|list| *list)
    {
        text.parse::<Overrides>().expect(text);
    }
}
