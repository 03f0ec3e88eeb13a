//! The workload that `--workload` selects.

use std::fmt;

use plimsoll_engine::{RAW_CLIENT_TIMER, RAW_CONSUMER_TIMER, RAW_PRODUCER_TIMER};

use crate::key_value::{self, DataType};
use crate::{log, pipeline};

/// The subject of a [pipeline](crate::pipeline) workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PipelineKind {
    /// The user's application.
    App,
    /// The members of a consumer group.
    Group,
    /// Transactional read-process-write loops.
    Txn,
}

/// A bundled workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkloadChoice {
    /// Producers append records and consumers read them.
    Log,
    /// Clients operate on a key-value store.
    KeyValue(DataType),
    /// Client processes consume an input topic.
    Pipeline(PipelineKind),
    /// Producers append records to one cluster, and a mirror copies them to another.
    Mirror,
    /// The workload that a program built on the public API supplies.
    Custom,
    /// The traffic of the user's own clients, under `plimsoll up`.
    External,
}

/// The roles of the clients that plimsoll plans for a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientRoles {
    /// Half of them write, and the others read.
    ProducersAndConsumers,
    /// All of them write, because the workload has readers of its own.
    Producers,
    /// The workload does not distinguish between them.
    Uniform,
}

/// When a test may use the cluster of an earlier test, with a new topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterReuse {
    /// The workload cannot run again with a new topic on the same cluster.
    Never,
    /// Only if the earlier test was valid, because no other verdict shows that every replica has
    /// recovered.
    AfterValidVerdict,
    /// After any verdict, because the workload begins by verifying the cluster itself.
    AfterAnyVerdict,
}

/// What a workload needs and can do.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadProperties {
    /// Whether a program or a command selects it, instead of `--workload`.
    pub is_supplied: bool,
    /// Whether it produces records to a Kafka topic.
    pub uses_topics: bool,
    /// Whether the user wrote its clients, which then rely on Kafka's defaults.
    pub has_user_clients: bool,
    /// Whether it runs the producer that `--client` selects.
    pub runs_producer: bool,
    /// Whether it runs a client library's consumer, as the members of a group.
    pub runs_consumer: bool,
    /// The roles of plimsoll's own clients.
    pub client_roles: ClientRoles,
    /// Whether its clients run on the host, where plimsoll neither starts nor places them.
    pub has_host_clients: bool,
    /// Whether plimsoll's feeder writes the records, with `acks=all` and without retries.
    pub has_feeder: bool,
    /// Whether its subject consumes as a group, which has a coordinator, commits and rebalances.
    pub has_group: bool,
    /// Whether its subject runs as instances beside the nodes.
    pub runs_instances: bool,
    /// Whether random faults may target those instances.
    pub has_instance_faults: bool,
    /// Whether it tells the scenario how far its instances have got, and feeds them on request.
    pub reports_progress: bool,
    /// Whether its clients choose their own topics and settings, so that the run's topic stays empty.
    pub clients_choose_topics: bool,
    /// Whether its producer can also write to topics that are deleted and created again.
    pub can_change_topics: bool,
    /// The partitions that it adds to the run's topic for its own use.
    pub extra_partitions: i32,
    /// The value of `extra_partitions` in a simulated run.
    pub simulated_extra_partitions: i32,
    /// Whether the store must have compare-and-set.
    pub needs_cas: bool,
    /// The number of its phases that may each last for the settle limit.
    pub settle_limits: u64,
    /// When it may run on the cluster of an earlier test.
    pub cluster_reuse: ClusterReuse,
    /// Whether the simulator can run it.
    pub can_be_simulated: bool,
    /// Whether its history can be checked one operation at a time.
    pub has_streaming_checker: bool,
    /// Whether its checker knows what retention may remove.
    pub checks_retention: bool,
    /// Whether its checker finds the election or the storage fault that lost each record.
    pub explains_losses: bool,
    /// Whether it measures the writes on each side of a cut between sites.
    pub measures_sites: bool,
    /// Whether a later write can hide that an earlier one was lost.
    pub hides_lost_writes: bool,
    /// The fixed timeouts of its raw clients, in milliseconds.
    pub raw_timeouts: &'static [(&'static str, u64)],
}

impl WorkloadProperties {
    /// Returns whether the client's settings are those of a plain producer.
    pub fn only_produces(self) -> bool {
        self.runs_producer && !self.runs_consumer
    }
}

/// The default properties. The constants below override only the fields that differ.
const BASE: WorkloadProperties = WorkloadProperties {
    is_supplied: false,
    uses_topics: true,
    has_user_clients: false,
    runs_producer: false,
    runs_consumer: false,
    client_roles: ClientRoles::ProducersAndConsumers,
    has_host_clients: false,
    has_feeder: false,
    has_group: false,
    runs_instances: false,
    has_instance_faults: false,
    reports_progress: false,
    clients_choose_topics: false,
    can_change_topics: false,
    extra_partitions: 0,
    simulated_extra_partitions: 0,
    needs_cas: false,
    settle_limits: 1,
    cluster_reuse: ClusterReuse::Never,
    can_be_simulated: false,
    has_streaming_checker: false,
    checks_retention: false,
    explains_losses: false,
    measures_sites: false,
    hides_lost_writes: false,
    raw_timeouts: &[],
};
const LOG: WorkloadProperties = WorkloadProperties {
    runs_producer: true,
    can_change_topics: true,
    cluster_reuse: ClusterReuse::AfterValidVerdict,
    can_be_simulated: true,
    has_streaming_checker: true,
    checks_retention: true,
    explains_losses: true,
    measures_sites: true,
    raw_timeouts: &[(
        RAW_CONSUMER_TIMER,
        log::ClientBehavior::EAGER.read_timeout_ms,
    )],
    ..BASE
};
const PIPELINE: WorkloadProperties = WorkloadProperties {
    has_feeder: true,
    has_group: true,
    runs_instances: true,
    has_instance_faults: true,
    // One each for startup, recovery and two topic reads, and four for the drain.
    settle_limits: 8,
    raw_timeouts: &[(
        RAW_PRODUCER_TIMER,
        pipeline::REQUEST_TIMEOUT.as_millis() as u64,
    )],
    ..BASE
};
const APP: WorkloadProperties = WorkloadProperties {
    has_user_clients: true,
    reports_progress: true,
    ..PIPELINE
};
const GROUP: WorkloadProperties = WorkloadProperties {
    runs_consumer: true,
    checks_retention: true,
    ..PIPELINE
};
const TXN: WorkloadProperties = WorkloadProperties {
    runs_producer: true,
    runs_consumer: true,
    ..PIPELINE
};
const MIRROR: WorkloadProperties = WorkloadProperties {
    runs_producer: true,
    client_roles: ClientRoles::Producers,
    runs_instances: true,
    // The first extra partition stays empty. The second holds records that the group never
    // processes, to test offset translation. The simulated mirror translates no offsets, so it
    // needs only the first.
    extra_partitions: 2,
    simulated_extra_partitions: 1,
    cluster_reuse: ClusterReuse::AfterAnyVerdict,
    can_be_simulated: true,
    ..BASE
};
const KEY_VALUE: WorkloadProperties = WorkloadProperties {
    uses_topics: false,
    can_be_simulated: true,
    raw_timeouts: &[(RAW_CLIENT_TIMER, key_value::REQUEST_TIMEOUT_MS)],
    ..BASE
};
const REGISTER: WorkloadProperties = WorkloadProperties {
    hides_lost_writes: true,
    ..KEY_VALUE
};
const COUNTER: WorkloadProperties = WorkloadProperties {
    needs_cas: true,
    ..KEY_VALUE
};
const CUSTOM: WorkloadProperties = WorkloadProperties {
    is_supplied: true,
    uses_topics: false,
    client_roles: ClientRoles::Uniform,
    ..BASE
};
const UP: WorkloadProperties = WorkloadProperties {
    is_supplied: true,
    has_user_clients: true,
    has_host_clients: true,
    clients_choose_topics: true,
    explains_losses: true,
    ..BASE
};

const WORKLOADS: [(&str, WorkloadChoice, WorkloadProperties); 10] = [
    ("log", WorkloadChoice::Log, LOG),
    ("app", WorkloadChoice::Pipeline(PipelineKind::App), APP),
    (
        "group",
        WorkloadChoice::Pipeline(PipelineKind::Group),
        GROUP,
    ),
    ("txn", WorkloadChoice::Pipeline(PipelineKind::Txn), TXN),
    ("mirror", WorkloadChoice::Mirror, MIRROR),
    (
        "register",
        WorkloadChoice::KeyValue(DataType::Register),
        REGISTER,
    ),
    ("set", WorkloadChoice::KeyValue(DataType::Set), KEY_VALUE),
    (
        "counter",
        WorkloadChoice::KeyValue(DataType::Counter),
        COUNTER,
    ),
    ("custom", WorkloadChoice::Custom, CUSTOM),
    ("up", WorkloadChoice::External, UP),
];

impl WorkloadChoice {
    /// Parses a workload name.
    ///
    /// # Errors
    /// If the name is unknown.
    pub fn parse(text: &str) -> Result<WorkloadChoice, String> {
        let known = WORKLOADS.iter().find(|(name, ..)| *name == text);
        known.map(|(_, choice, _)| *choice).ok_or_else(|| {
            let listed = WORKLOADS.iter().filter(|(.., it)| !it.is_supplied);
            let names = Vec::from_iter(listed.map(|(name, ..)| *name)).join(", ");
            format!("unknown workload \"{text}\"; use one of {names}")
        })
    }

    /// Returns what the workload needs and can do.
    pub fn properties(self) -> WorkloadProperties {
        let known = WORKLOADS.iter().find(|(_, choice, _)| *choice == self);
        known.map_or(CUSTOM, |(.., properties)| *properties)
    }

    /// Returns whether this is the log workload.
    pub fn is_log(self) -> bool {
        self == WorkloadChoice::Log
    }

    /// Returns whether the subject is a mirror between two clusters.
    pub fn is_mirror(self) -> bool {
        self == WorkloadChoice::Mirror
    }

    /// Returns whether the clients are the user's own.
    pub fn is_external(self) -> bool {
        self == WorkloadChoice::External
    }

    /// Returns the subject of a pipeline workload.
    pub fn pipeline(self) -> Option<PipelineKind> {
        match self {
            WorkloadChoice::Pipeline(kind) => Some(kind),
            _ => None,
        }
    }

    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        let known = WORKLOADS.iter().find(|(_, choice, _)| *choice == self);
        known.map_or("custom", |(name, ..)| name)
    }

    /// Returns the data type of a key-value workload, or `None` for any other.
    pub fn data_type(self) -> Option<DataType> {
        match self {
            WorkloadChoice::KeyValue(kind) => Some(kind),
            _ => None,
        }
    }
}

impl fmt::Display for WorkloadChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
