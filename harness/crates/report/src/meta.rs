//! Information about a run other than its operations and verdict.

use plimsoll_checkers::guarantees::Flush;
use plimsoll_checkers::history::{Header, History, Setup};

use crate::setting_labels::{ACKS, MIN_INSYNC, REPLICATION_FACTOR};
use plimsoll_engine::disk_evidence::DiskEvidence;

/// The configuration, environment and location of a run.
#[derive(Debug, Clone, Default)]
pub struct RunMeta {
    /// The history's header, with defaults for what the report must show.
    pub header: Header,
    /// The run directory.
    pub run: Option<String>,
    /// The command that repeats the run.
    pub replay: Option<String>,
    /// The duration of the workload, in milliseconds.
    pub time_limit_ms: Option<u64>,
    /// The contents of the nodes' disks after shutdown, if they were read.
    pub disks: Option<DiskEvidence>,
    /// Why the nodes did not start, if they did not.
    pub start_failure: Option<String>,
}

impl RunMeta {
    /// Reads the header of `history`. The replay command defaults to `plimsoll check FILE`.
    pub fn from_history(history: &History, file: &str) -> Self {
        let header = history.header().cloned().map(with_settings);
        let header = header.unwrap_or_else(|| Header::new("", 0));
        // A scenario with steps ends after the last one, usually long before the time limit.
        let has_steps = header
            .scenario
            .as_ref()
            .is_some_and(|scenario| scenario.steps > 0);
        let ran_until_stopped = header.external.is_some() && header.time_limit_ms.is_none();
        let time_limit_ms = if has_steps || ran_until_stopped {
            history.ops().last().map(|op| op.time / 1_000_000)
        } else {
            header.time_limit_ms
        };
        let check_command = format!("plimsoll check {file}");
        Self {
            replay: Some(header.replay.clone().unwrap_or(check_command)),
            time_limit_ms,
            header,
            ..Self::default()
        }
    }

    /// Returns how the run was set up, as far as that is recorded.
    pub(crate) fn setup(&self) -> Setup {
        self.header.setup.clone().unwrap_or_default()
    }

    /// Returns the value of the setting with this [label](crate::setting_labels), if the run has it.
    pub(crate) fn setting(&self, label: &str) -> Option<&str> {
        let mut settings = self.header.settings.iter();
        let (_, value) = settings.find(|(name, _)| name == label)?;
        Some(value.as_str())
    }
}

/// Returns whether the history comes from a cluster that the harness did not start.
pub(crate) fn is_external(history: &History) -> bool {
    history
        .header()
        .is_some_and(|header| header.external.is_some())
}

/// Lists the settings behind the guarantees, if `header` has no list to display.
fn with_settings(mut header: Header) -> Header {
    if !header.settings.is_empty() {
        return header;
    }
    let mut add = |label: &str, value: &dyn ToString, is_highlighted: bool| {
        header.settings.push((label.to_owned(), value.to_string()));
        if is_highlighted {
            header.settings_changed.push(label.to_owned());
        }
    };
    let on_off = |enabled: bool| if enabled { "on" } else { "off" };
    if let Some(settings) = &header.guarantees.settings {
        add(ACKS, &settings.acks, true);
        add(MIN_INSYNC, &settings.min_insync, true);
        add(
            "unclean elections",
            &on_off(settings.unclean_elections),
            true,
        );
        add(REPLICATION_FACTOR, &settings.replication_factor, true);
        add(
            "flush every batch",
            &on_off(settings.flush == Flush::Batch),
            false,
        );
        add("idempotence", &on_off(settings.idempotent), false);
        add("retries", &settings.retries, false);
        add("ELR", &on_off(settings.elr), false);
    }
    if !header.topics.is_empty() {
        add("partitions", &header.topics.len(), false);
    }
    add("seed", &header.seed, true);
    header
}
