//! The rows of the comparison: replication schemes of the built-in broker, and third-party systems.

use plimsoll_console::text::{join, text_if};
use plimsoll_spec::options::{ModeChoice, Overrides, Setting};
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::clients::registers::ReadLevel;

/// One key-value store configuration.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Row {
    /// The name in the reports.
    pub label: String,
    /// How it replicates, in complete sentences. Empty for a third-party system.
    pub meaning: String,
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
            meaning: self.meaning(),
            overrides: Overrides::from_iter([Setting::Mode(self.mode), Setting::Reads(self.reads)]),
        }
    }

    fn meaning(&self) -> String {
        let mode = self.mode;
        let properties = mode.properties;
        let writes = if properties.is_leaderless() {
            format!(
                "There is no leader. A write waits for {} of {REPLICAS} replicas.",
                mode.writes
            )
        } else if properties.has_isr {
            "As in Kafka with acks=all, a write waits for the replicas that keep up with the leader."
                .to_owned()
        } else if properties.uses_consensus {
            "A write waits for a majority of the replicas.".to_owned()
        } else if properties.acknowledges_alone {
            "A write waits only for the leader.".to_owned()
        } else {
            format!("A write waits for all {REPLICAS} replicas.")
        };
        let reads = match self.reads {
            ReadLevel::Local => "Each node serves reads from its own copy.".to_owned(),
            ReadLevel::Newest if properties.is_leaderless() => {
                format!("A read asks {}.", mode.reads)
            }
            ReadLevel::Newest if properties.has_isr => {
                "The leader serves the reads, and stops when it loses contact. Kafka's leader does not stop, so Kafka's reads can be stale and are not linearizable."
                    .to_owned()
            }
            ReadLevel::Newest => "The leader serves the reads.".to_owned(),
        };
        let sloppy = text_if(
            mode.sloppy,
            "Other nodes may stand in for unreachable replicas.",
        );
        let timestamps = text_if(
            mode.last_write_wins,
            "The write with the latest timestamp wins, so a wrong clock can lose a write.",
        );
        join([writes, reads, sloppy, timestamps], " ")
    }
}

/// Adds spaces to a row's label so that it can wrap.
pub(crate) fn wrappable(label: &str) -> String {
    label
        .replace(", ", ",")
        .replace(',', ", ")
        .replace(':', ": ")
}

/// Returns a row for each scheme and system, or the default rows if both are empty.
pub(crate) fn rows(schemes: &[Scheme], systems: &[SystemChoice]) -> Vec<Row> {
    let defaults = SCHEMES
        .into_iter()
        .filter_map(|text| Some(Scheme::parse(text).ok()?.row()));
    let third_party = systems.iter().map(|system| Row {
        label: system.to_string(),
        meaning: String::new(),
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
    fn a_quorum_is_defined_by_its_own_sizes() {
        assert_eq!(
            Scheme::parse("quorum:W=3,R=1").unwrap().meaning(),
            "There is no leader. A write waits for 3 of 3 replicas. A read asks 1."
        );
    }

    #[test]
    fn isr_is_not_mistaken_for_kafka() {
        let meaning = Scheme::parse("isr").unwrap().meaning();
        assert!(meaning.contains("Kafka's reads can be stale"), "{meaning}");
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
