//! The workload that `--workload` selects.

use std::fmt;

/// The data type that a key-value workload stores under each key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataType {
    /// A value that is read, written and compared-and-set.
    Register,
    /// A grow-only set.
    Set,
    /// A counter that is incremented.
    Counter,
}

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
    /// The workload that a program built on the public API supplies.
    Custom,
    /// The traffic of the user's own clients, under `plimsoll up`.
    External,
}

impl WorkloadChoice {
    const ALL: [(&'static str, WorkloadChoice); 7] = [
        ("log", WorkloadChoice::Log),
        ("app", WorkloadChoice::Pipeline(PipelineKind::App)),
        ("group", WorkloadChoice::Pipeline(PipelineKind::Group)),
        ("txn", WorkloadChoice::Pipeline(PipelineKind::Txn)),
        ("register", WorkloadChoice::KeyValue(DataType::Register)),
        ("set", WorkloadChoice::KeyValue(DataType::Set)),
        ("counter", WorkloadChoice::KeyValue(DataType::Counter)),
    ];

    /// The workloads that a program or a command selects, and `--workload` does not.
    const UNLISTED: [(&'static str, WorkloadChoice); 2] = [
        ("custom", WorkloadChoice::Custom),
        ("up", WorkloadChoice::External),
    ];

    /// Parses a workload name.
    ///
    /// # Errors
    /// If the name is unknown.
    pub fn parse(text: &str) -> Result<WorkloadChoice, String> {
        let known = Self::ALL
            .iter()
            .chain(&Self::UNLISTED)
            .find(|(name, _)| *name == text);
        known.map(|(_, choice)| *choice).ok_or_else(|| {
            let names = WorkloadChoice::ALL.map(|(name, _)| name).join(", ");
            format!("unknown workload \"{text}\"; use one of {names}")
        })
    }

    /// Returns whether this is the log workload.
    pub fn is_log(self) -> bool {
        self == WorkloadChoice::Log
    }

    /// Returns whether this is the `app`, `group` or `txn` workload.
    pub fn is_pipeline(self) -> bool {
        self.pipeline().is_some()
    }

    /// Returns whether the workload produces records to a Kafka topic.
    pub fn uses_topics(self) -> bool {
        self.is_log() || self.is_pipeline() || self.is_external()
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
        let mut all = Self::ALL.iter().chain(&Self::UNLISTED);
        let known = all.find(|(_, choice)| *choice == self);
        known.map_or("custom", |(name, _)| name)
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
