//! The defaults and conflicts of the `app`, `group` and `txn` workloads.

use plimsoll_broker::core::metadata::Mode;
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::PipelineKind;

use super::{Options, Overrides};

/// Options that only some workloads accept.
const APPLIES_TO: &[(&str, &[&str])] = &[
    ("commit", &["group"]),
    ("rebalance", &["group"]),
    ("static-membership", &["group"]),
    ("churn", &["group"]),
    ("app", &["app"]),
    ("expect", &["app"]),
    ("ordered", &["app"]),
    ("record-template", &["app"]),
    ("output-id", &["app"]),
    ("output-command", &["app"]),
    ("txn-faults", &["txn"]),
    ("after-abort", &["txn"]),
    ("input", &["app", "group", "txn"]),
    ("output", &["app", "txn"]),
];
/// Options of the log and key-value clients. The input is written with `acks=all` and no retries.
const NOT_FOR_PIPELINES: [&str; 6] = [
    "acks",
    "retries",
    "idempotent",
    "concurrency",
    "clients",
    "reads",
];
const NOT_FOR_APPLICATIONS: [&str; 3] = ["client", "client-config", "record-size"];

const DEFAULT_INPUT: &str = "input";
/// Records per second. An application does more work per record than a broker.
const DEFAULT_RATE: f64 = 200.0;
/// Stream processors drop records with null keys from joins and aggregations.
const DEFAULT_KEYS: u32 = 100;

impl Options {
    /// Returns the topic that the subject of a pipeline workload writes, if any.
    pub fn output_topic(&self) -> Option<String> {
        let default = match self.workload.pipeline()? {
            PipelineKind::Group => return None,
            PipelineKind::App if self.output_command.is_some() => return None,
            // A cluster that outlives the run needs new names for both topics.
            PipelineKind::Txn if self.topic != DEFAULT_INPUT => format!("{}-output", self.topic),
            PipelineKind::App | PipelineKind::Txn => "output".to_owned(),
        };
        Some(self.output.clone().unwrap_or(default))
    }

    /// Applies the defaults of a pipeline workload, and makes its input the run's topic.
    pub(crate) fn apply_pipeline_defaults(&mut self, explicit: &Overrides) {
        let Some(kind) = self.workload.pipeline() else {
            return;
        };
        if !explicit.contains("topic") {
            self.topic = self.input.as_deref().unwrap_or(DEFAULT_INPUT).to_owned();
        }
        if !explicit.contains("rate") {
            self.rate = DEFAULT_RATE;
        }
        if kind == PipelineKind::App {
            let partitions = u32::from(self.partitions);
            // Only records that are processed at about the same time can overtake each other.
            self.keys.get_or_insert(match self.ordered {
                true => 2 * partitions,
                false => DEFAULT_KEYS.max(partitions),
            });
        }
    }

    /// Returns a message if the workload would ignore one of the `given` options.
    pub(crate) fn inapplicable_option(&self, given: &Overrides) -> Option<String> {
        let workload = self.workload.name();
        for (name, workloads) in APPLIES_TO {
            if given.contains(name) && !workloads.contains(&workload) {
                return Some(format!(
                    "--{name} requires --workload {}",
                    workloads.join(" or ")
                ));
            }
        }
        let is_app = self.workload.pipeline()? == PipelineKind::App;
        let for_app = NOT_FOR_APPLICATIONS.iter().filter(|_| is_app);
        let name = NOT_FOR_PIPELINES
            .iter()
            .chain(for_app)
            .find(|name| given.contains(name))?;
        Some(format!(
            "--{name} does not apply to --workload {workload}; remove it"
        ))
    }

    pub(super) fn pipeline_conflict(&self, kind: PipelineKind) -> Option<String> {
        let removes_records = |(name, value): (&str, &str)| {
            name.starts_with("retention.") || name == "cleanup.policy" && value != "delete"
        };
        let problem = if self.simulate {
            "runs real client processes; remove --simulate"
        } else if matches!(self.system, SystemChoice::Store(..)) {
            "requires a Kafka-compatible system; use --system builtin or kafka"
        } else if self.mode.mode == Mode::Quorum {
            "requires a log; remove --mode quorum"
        } else if kind == PipelineKind::Txn && self.system == SystemChoice::Builtin {
            "requires transactions, which the built-in broker does not support; add --system kafka"
        } else if self
            .input
            .as_ref()
            .is_some_and(|input| *input != self.topic)
        {
            "has one input topic; remove --topic"
        } else if self.output_topic().as_ref() == Some(&self.topic) {
            "requires different topics for --input and --output"
        } else if self.topic_config.iter().any(removes_records) {
            "compares complete topics; remove retention and compaction from --topic-config"
        } else if kind == PipelineKind::App {
            self.app_conflict()?
        } else {
            return None;
        };
        Some(format!("--workload {} {problem}", self.workload))
    }
}
