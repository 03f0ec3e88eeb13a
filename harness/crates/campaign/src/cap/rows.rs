//! The rows of the comparison: replication schemes of the built-in broker, and third-party systems.

use plimsoll_spec::options::{ModeChoice, Overrides, Setting};
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::clients::registers::ReadLevel;

/// One key-value store configuration.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Row {
    /// The name in the reports.
    pub label: String,
    /// The test options that select it.
    pub overrides: Overrides,
}

/// The replication factor in every row.
const REPLICAS: u16 = 3;

/// The default schemes, from most consistent to most available.
const SCHEMES: [&str; 9] = [
    "primary-sync",
    "isr",
    "raft",
    "raft/local",
    "quorum:W=2,R=2",
    "primary-async",
    "primary-async/local",
    "quorum:W=1,R=1",
    "quorum:W=1,R=1,last-write-wins",
];

/// A replication mode and a read mode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scheme {
    mode: ModeChoice,
    reads: ReadLevel,
}

impl Scheme {
    /// Parses `MODE`, or `MODE/local` for reads from any replica.
    ///
    /// # Errors
    /// If the mode is unknown or a quorum exceeds the number of replicas.
    pub fn parse(text: &str) -> anyhow::Result<Scheme> {
        let (mode, reads) = match text.strip_suffix("/local") {
            Some(mode) => (mode, ReadLevel::Local),
            None => (text, ReadLevel::Newest),
        };
        let mode = ModeChoice::parse(mode)?;
        anyhow::ensure!(
            mode.writes.max(mode.reads) <= REPLICAS,
            "a key has {REPLICAS} replicas, so W and R are at most {REPLICAS}"
        );
        Ok(Scheme { mode, reads })
    }

    fn row(&self) -> Row {
        let mode = self.mode.to_string();
        let suffix = match self.reads {
            ReadLevel::Newest => "",
            ReadLevel::Local => ", local reads",
        };
        Row {
            label: format!("{mode}{suffix}"),
            overrides: Overrides::from_iter([Setting::Mode(self.mode), Setting::Reads(self.reads)]),
        }
    }
}

/// Returns a row for each scheme and system, or the default rows if both are empty.
pub(crate) fn rows(schemes: &[Scheme], systems: &[SystemChoice]) -> Vec<Row> {
    let defaults = SCHEMES
        .into_iter()
        .filter_map(|text| Some(Scheme::parse(text).ok()?.row()));
    let third_party = systems.iter().map(|system| Row {
        label: system.to_string(),
        overrides: Overrides::default().with(Setting::System(system.clone())),
    });
    let built_in: Vec<Row> = if schemes.is_empty() && systems.is_empty() {
        defaults.collect()
    } else {
        schemes.iter().map(Scheme::row).collect()
    };
    built_in.into_iter().chain(third_party).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_rows_have_distinct_labels() {
        let all = rows(&[], &[]);
        assert_eq!(all.len(), SCHEMES.len());
        let labels: std::collections::BTreeSet<&str> =
            all.iter().map(|row| row.label.as_str()).collect();
        assert_eq!(labels.len(), all.len());
    }

    #[test]
    fn naming_a_system_replaces_the_default_rows() {
        let scheme = Scheme::parse("raft/local").expect("a scheme");
        let labels = |schemes: &[Scheme]| -> Vec<String> {
            let rows = rows(schemes, &[SystemChoice::parse("etcd").unwrap()]);
            rows.into_iter().map(|row| row.label).collect()
        };
        assert_eq!(labels(&[]), ["etcd"]);
        assert_eq!(labels(&[scheme]), ["raft, local reads", "etcd"]);
    }
}
