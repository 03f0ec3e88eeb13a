//! Builds a key-value workload, and derives its guarantees.

use plimsoll_checkers::DataLoss;
use plimsoll_checkers::guarantees::{GuaranteedLevel, Store, StoreGuarantees};
use plimsoll_clusters::BoundWorkload;
use plimsoll_console::text::text_if;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_workloads::DataType;
use plimsoll_workloads::clients::registers::{
    Consistency, ReadLevel, RegisterSettings, StoreProtocol,
};
use plimsoll_workloads::key_value::{
    GeneratorSettings, KeyValueConfig, KeyValueWorkload, REQUEST_TIMEOUT_MS,
};
use plimsoll_workloads::simulated::{KafkaCodec, KeyValueCodec};
use plimsoll_workloads::transport::KeyValueClient;

use super::binding::{bind, session_settings};
use crate::context::Run;
use plimsoll_spec::options::{Flush, ModeChoice, Options};

/// Target number of keys per run. The final read fetches each of them from every replica.
const TARGET_KEYS: f64 = 300.0;
const MIN_OPS_PER_KEY: f64 = 20.0;

pub fn workload(run: Run<'_>, kind: DataType, kafka: KafkaCodec) -> BoundWorkload {
    let workload = KeyValueWorkload::new(key_value_config(run, kind), &session_settings(run));
    let (protocol, settings) = key_value_protocol(run);
    let topic = run.effective.topic();
    let client = KeyValueClient {
        protocol,
        settings,
        port: run.cluster.client_port(),
        topic: (protocol == StoreProtocol::Builtin)
            .then(|| (run.cluster.kafka_client(&topic.name), topic.clone())),
    };
    BoundWorkload {
        codec: Some(Box::new(KeyValueCodec { kafka, topic })),
        ..bind(run, workload, client)
    }
}

/// Returns the system's key-value protocol and the client settings for it.
fn key_value_protocol(run: Run<'_>) -> (StoreProtocol, RegisterSettings) {
    let options = run.options;
    let protocol = run
        .cluster
        .system
        .description
        .speaks
        .store()
        .unwrap_or(StoreProtocol::Builtin);
    let mut settings = RegisterSettings::new(&options.topic);
    if options.mode.properties.is_leaderless() {
        settings.writes = consistency(options.mode.writes, options.replication_factor);
        settings.reads = consistency(options.mode.reads, options.replication_factor);
    }
    (protocol, settings)
}

/// Returns the workload configuration for objects of the given kind.
fn key_value_config(run: Run<'_>, kind: DataType) -> KeyValueConfig {
    let options = run.options;

    let (protocol, _) = key_value_protocol(run);
    let guarantees = match protocol {
        StoreProtocol::Builtin => mode_guarantees(
            &options.mode,
            options.replication_factor,
            may_elect_unclean(run),
        ),
        _ => run.cluster.system.description.guarantees(),
    };

    let is_leaderless =
        protocol == StoreProtocol::Builtin && options.mode.properties.is_leaderless();
    let vulnerable_to = vulnerable_to(run, protocol);
    KeyValueConfig {
        replicas: options.replication_factor,
        workload: GeneratorSettings {
            kind,
            has_cas: !is_leaderless && protocol != StoreProtocol::Cassandra,
            rate: options.rate,
            ops_per_key: ops_per_key(options.rate, options.time_limit.ms),
        },
        reads: options.reads,
        request_timeout_ms: REQUEST_TIMEOUT_MS,
        store: Store {
            mode: text_if(protocol == StoreProtocol::Builtin, options.mode.to_string()),
            guarantees: for_reads(options.reads, guarantees),
            strict: options.strict,
            copies: (!vulnerable_to.is_empty()).then(|| copies(options).into()),
            vulnerable_to,
            deadline_ms: None,
            failure_detection_ms: Some(options.session_timeout.ms),
        },
    }
}

/// Returns whether a replica that lacks committed writes can become leader.
fn may_elect_unclean(run: Run<'_>) -> bool {
    let mode = run.options.mode.properties;
    let is_forced = run.effective.faults().contains(FaultKind::FORCE_ELECTION);
    !mode.is_leaderless() && !mode.uses_consensus && (run.options.unclean_elections || is_forced)
}

/// Returns the fewest replicas that an operation must reach.
fn copies(options: &Options) -> u16 {
    let mode = options.mode;
    let majority = options.replication_factor / 2 + 1;
    match (mode.properties.is_leaderless(), options.reads) {
        (true, ReadLevel::Local) => 1,
        (true, ReadLevel::Newest) => mode.writes.min(mode.reads),
        (false, _) if mode.properties.acknowledges_alone => 1,
        (false, _) if mode.properties.has_isr => majority.min(options.min_insync()),
        (false, _) => majority,
    }
}

/// Returns the kinds of data loss that the run's faults cause and the store need not survive.
fn vulnerable_to(run: Run<'_>, protocol: StoreProtocol) -> Vec<DataLoss> {
    let synced = match protocol {
        StoreProtocol::Builtin => run.options.flush == Flush::Batch,
        _ => run.cluster.system.description.syncs_writes(),
    };
    let can_lose = run
        .effective
        .faults()
        .any(|kind| kind.loses_records(synced));
    match (can_lose, synced) {
        (false, _) => Vec::new(),
        (true, true) => vec![DataLoss::Any],
        (true, false) => vec![DataLoss::Any, DataLoss::Unsynced],
    }
}

fn consistency(replicas: u16, total: u16) -> Consistency {
    match replicas {
        1 => Consistency::One,
        all if all >= total => Consistency::All,
        _ => Consistency::Quorum,
    }
}

fn ops_per_key(rate: f64, time_limit_ms: u64) -> u64 {
    let operations = rate.min(1e5) * time_limit_ms as f64 / 1000.0;
    (operations / TARGET_KEYS).max(MIN_OPS_PER_KEY) as u64
}

/// Weakens `guarantees` for local reads, which may be served by a lagging replica.
fn for_reads(reads: ReadLevel, guarantees: StoreGuarantees) -> StoreGuarantees {
    match reads {
        ReadLevel::Newest => guarantees,
        ReadLevel::Local => StoreGuarantees {
            level: guarantees.level.min(GuaranteedLevel::Eventual),
            fresh_reads: false,
            ..guarantees
        },
    }
}

/// Returns the guarantees of a replication mode of the built-in broker.
fn mode_guarantees(mode: &ModeChoice, replicas: u16, may_elect_unclean: bool) -> StoreGuarantees {
    // Last-write-wins, asynchronous failover and unclean elections all discard acknowledged writes.
    let keeps_acknowledged =
        !mode.last_write_wins && !mode.properties.acknowledges_alone && !may_elect_unclean;
    let (level, fresh_reads) = if !keeps_acknowledged {
        (GuaranteedLevel::Eventual, false)
    } else if mode.properties.is_leaderless() {
        let overlaps = mode.writes + mode.reads > replicas && !mode.sloppy;
        (GuaranteedLevel::Eventual, overlaps)
    } else {
        (GuaranteedLevel::Linearizable, true)
    };
    StoreGuarantees {
        level,
        fresh_reads,
        keeps_acknowledged,
        converges: true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_reads_weaken_consistency_but_not_durability() {
        let raft = mode_guarantees(&ModeChoice::parse("raft").expect("a mode"), 3, false);
        assert_eq!(for_reads(ReadLevel::Newest, raft), raft);
        let local = for_reads(ReadLevel::Local, raft);
        assert_eq!(local.level, GuaranteedLevel::Eventual);
        assert!(!local.fresh_reads && local.keeps_acknowledged && local.converges);
    }
}
