//! The workload that `--workload` selects.

use std::fmt;

use plimsoll_report::{RAW_CLIENT_TIMER, RAW_CONSUMER_TIMER, RAW_PRODUCER_TIMER};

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
    /// Whether the simulator can run it.
    pub can_be_simulated: bool,
    /// Whether its history can be checked one operation at a time.
    pub has_streaming_checker: bool,
    /// Whether its checker knows what retention may remove.
    pub checks_retention: bool,
    /// The fixed timeouts of its raw clients, in milliseconds.
    pub raw_timeouts: &'static [(&'static str, u64)],
}

impl WorkloadProperties {
    /// Returns whether the client's settings are those of a plain producer.
    pub fn only_produces(self) -> bool {
        self.runs_producer && !self.runs_consumer
    }
}

const PIPELINE: WorkloadProperties = WorkloadProperties {
    is_supplied: false,
    uses_topics: true,
    has_user_clients: false,
    runs_producer: false,
    runs_consumer: false,
    can_be_simulated: false,
    has_streaming_checker: false,
    checks_retention: false,
    raw_timeouts: &[(
        RAW_PRODUCER_TIMER,
        pipeline::REQUEST_TIMEOUT.as_millis() as u64,
    )],
};
const LOG: WorkloadProperties = WorkloadProperties {
    runs_producer: true,
    can_be_simulated: true,
    has_streaming_checker: true,
    checks_retention: true,
    raw_timeouts: &[(RAW_CONSUMER_TIMER, log::READ_TIMEOUT_MS)],
    ..PIPELINE
};
const APP: WorkloadProperties = WorkloadProperties {
    has_user_clients: true,
    ..PIPELINE
};
const GROUP: WorkloadProperties = WorkloadProperties {
    runs_consumer: true,
    checks_retention: true,
    ..PIPELINE
};
const TXN: WorkloadProperties = WorkloadProperties {
    runs_producer: true,
    checks_retention: false,
    ..GROUP
};
const MIRROR: WorkloadProperties = WorkloadProperties {
    runs_producer: true,
    can_be_simulated: true,
    raw_timeouts: &[],
    ..PIPELINE
};
const KEY_VALUE: WorkloadProperties = WorkloadProperties {
    uses_topics: false,
    can_be_simulated: true,
    raw_timeouts: &[(RAW_CLIENT_TIMER, key_value::REQUEST_TIMEOUT_MS)],
    ..PIPELINE
};
const CUSTOM: WorkloadProperties = WorkloadProperties {
    is_supplied: true,
    uses_topics: false,
    raw_timeouts: &[],
    ..PIPELINE
};
const UP: WorkloadProperties = WorkloadProperties {
    uses_topics: true,
    has_user_clients: true,
    ..CUSTOM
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
        KEY_VALUE,
    ),
    ("set", WorkloadChoice::KeyValue(DataType::Set), KEY_VALUE),
    (
        "counter",
        WorkloadChoice::KeyValue(DataType::Counter),
        KEY_VALUE,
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

    /// Returns whether this is the `app`, `group` or `txn` workload.
    pub fn is_pipeline(self) -> bool {
        self.pipeline().is_some()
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
