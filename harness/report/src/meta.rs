//! Information about a run other than its operations and verdict.

use plimsoll_checkers::guarantees::Flush;
use plimsoll_checkers::history::{Header, History};
use serde::de::DeserializeOwned;

use crate::evidence::DiskEvidence;
use crate::scenario::ScenarioSummary;
use crate::timers::ChangedTimers;

/// The settings to highlight if the header does not list those that differ from the defaults.
const KEY_SETTINGS: [&str; 5] = [
    "acks",
    "min.insync.replicas",
    "unclean elections",
    "replication factor",
    "seed",
];

/// The configuration, environment and location of a run.
#[derive(Debug, Clone, Default)]
pub struct RunMeta {
    /// The run directory.
    pub run: Option<String>,
    /// The command that repeats the run.
    pub replay: Option<String>,
    /// The start time, in RFC 3339 format.
    pub started_utc: Option<String>,
    /// The duration of the workload, in milliseconds.
    pub time_limit_ms: Option<u64>,
    /// The name and version of the system under test.
    pub system: String,
    /// The names and values of the settings, in display order.
    pub settings: Vec<(String, String)>,
    /// The names of the settings that differ from their defaults.
    pub changed: Vec<String>,
    /// The timers that did not have their defaults.
    pub changed_timers: ChangedTimers,
    /// The scenario, if the run followed one.
    pub scenario: Option<ScenarioSummary>,
    /// Whether that scenario is the output of `shrink`.
    pub minimized: bool,
    /// Names and values that describe the build and the machine.
    pub environment: Vec<(String, String)>,
    /// The contents of the nodes' disks after shutdown, if they were read.
    pub disks: Option<DiskEvidence>,
}

impl RunMeta {
    /// Reads the header of `history`. The replay command defaults to `plimsoll check FILE`.
    pub fn from_history(history: &History, file: &str) -> Self {
        let check_command = Some(format!("plimsoll check {file}"));
        let Some(header) = history.header() else {
            return Self {
                replay: check_command,
                system: "unknown system".to_owned(),
                ..Self::default()
            };
        };
        let scenario: Option<ScenarioSummary> = field(header, "scenario");
        // A scenario with steps ends after the last one, usually long before the time limit.
        let has_steps = scenario.as_ref().is_some_and(|scenario| scenario.steps > 0);
        let ran_until_stopped = is_external(history) && !header.extra.contains_key("time_limit_ms");
        let time_limit_ms = if has_steps || ran_until_stopped {
            history.ops().last().map(|op| op.time / 1_000_000)
        } else {
            field(header, "time_limit_ms")
        };
        let key_settings = || KEY_SETTINGS.map(str::to_owned).into();
        Self {
            replay: field(header, "replay").or(check_command),
            started_utc: field(header, "started_utc"),
            time_limit_ms,
            system: header.system.clone(),
            settings: field(header, "settings").unwrap_or_else(|| derive_settings(header)),
            changed: field(header, "settings_changed").unwrap_or_else(key_settings),
            changed_timers: field(header, "changed_timers").unwrap_or_default(),
            scenario,
            minimized: header.extra.contains_key("minimized"),
            environment: field(header, "environment").unwrap_or_default(),
            ..Self::default()
        }
    }

    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        let (_, value) = self.settings.iter().find(|(key, _)| key == name)?;
        Some(value)
    }

    pub(crate) fn is_built_in_broker(&self) -> bool {
        self.system.starts_with("built-in broker")
    }
}

/// Returns whether the history comes from a cluster that the harness did not start.
pub(crate) fn is_external(history: &History) -> bool {
    let header = history.header();
    header.is_some_and(|header| header.extra.contains_key("external"))
}

fn field<T: DeserializeOwned>(header: &Header, name: &str) -> Option<T> {
    T::deserialize(header.extra.get(name)?).ok()
}

/// Lists the settings behind the guarantees, for a header that has no list to display.
fn derive_settings(header: &Header) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    let mut add = |name: &str, value: &dyn ToString| pairs.push((name.into(), value.to_string()));
    let on_off = |enabled: bool| if enabled { "on" } else { "off" };
    if let Some(settings) = &header.guarantees.settings {
        add("acks", &settings.acks);
        add("min.insync.replicas", &settings.min_insync);
        add("unclean elections", &on_off(settings.unclean_elections));
        add("replication factor", &settings.replication_factor);
        add("flush every batch", &on_off(settings.flush == Flush::Batch));
        add("idempotence", &on_off(settings.idempotent));
        add("retries", &settings.retries);
        add("ELR", &on_off(settings.elr));
    }
    if !header.topics.is_empty() {
        add("partitions", &header.topics.len());
    }
    add("seed", &header.seed);
    pairs
}
