//! `--mode`: the built-in broker's replication mode and its parameters, such as `quorum:W=1,R=1`.

use std::fmt;

use plimsoll_broker::core::metadata::Mode;
use plimsoll_checkers::guarantees::Replication;

/// How a replication mode treats a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ModeProperties {
    mode: Mode,
    /// How a leader replicates its log. Without one, quorums of replicas serve each read and write.
    pub log: Option<Replication>,
    /// Whether the leader tracks in-sync replicas, as in Kafka.
    pub has_isr: bool,
    /// Whether the replicas elect the leader, and a majority of them commits a write.
    pub uses_consensus: bool,
    /// Whether the leader acknowledges a write that no other replica has.
    pub acknowledges_alone: bool,
}

const ISR: ModeProperties = ModeProperties {
    mode: Mode::Isr,
    log: Some(Replication::Isr),
    has_isr: true,
    uses_consensus: false,
    acknowledges_alone: false,
};
const PRIMARY_SYNC: ModeProperties = ModeProperties {
    mode: Mode::PrimarySync,
    log: Some(Replication::PrimarySync),
    has_isr: false,
    ..ISR
};
const MODES: [ModeProperties; 5] = [
    ISR,
    PRIMARY_SYNC,
    ModeProperties {
        mode: Mode::PrimaryAsync,
        log: Some(Replication::PrimaryAsync),
        acknowledges_alone: true,
        ..PRIMARY_SYNC
    },
    ModeProperties {
        mode: Mode::Raft,
        log: Some(Replication::Raft),
        uses_consensus: true,
        ..PRIMARY_SYNC
    },
    ModeProperties {
        mode: Mode::Quorum,
        log: None,
        ..PRIMARY_SYNC
    },
];

impl ModeProperties {
    /// Returns whether writes go to quorums, so that there is no log and no compare-and-set.
    pub fn is_leaderless(self) -> bool {
        self.log.is_none()
    }
}

/// Text that is not a valid [`ModeChoice`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ModeError {
    /// No mode has this name.
    #[error("unknown mode \"{0}\"; use one of {names}", names = Mode::NAMES.join(", "))]
    UnknownMode(String),
    /// This parameter has an invalid size of a quorum.
    #[error("{0}: expected 1 to 100 replicas")]
    InvalidQuorum(String),
    /// The mode does not have the parameter.
    #[error(
        "mode {mode} has no setting \"{setting}\"; quorum has W=N, R=N, sloppy and last-write-wins, raft has lease"
    )]
    UnknownSetting {
        /// The name of the mode.
        mode: &'static str,
        /// The parameter as it was written.
        setting: String,
    },
}

/// A replication mode with its parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ModeChoice {
    /// The replication protocol.
    pub properties: ModeProperties,
    /// Write quorum size (W) in `quorum` mode.
    pub writes: u16,
    /// Read quorum size (R) in `quorum` mode.
    pub reads: u16,
    /// Whether other nodes may substitute for unreachable replicas in `quorum` mode.
    pub sloppy: bool,
    /// Whether `quorum` mode resolves conflicts by timestamp instead of keeping siblings.
    pub last_write_wins: bool,
    /// Whether the leader serves reads under a lease in `raft` mode.
    pub lease: bool,
}

impl Default for ModeChoice {
    fn default() -> ModeChoice {
        ModeChoice {
            properties: ISR,
            writes: 2,
            reads: 2,
            sloppy: false,
            last_write_wins: false,
            lease: false,
        }
    }
}

impl ModeChoice {
    /// Parses `MODE` or `MODE:PARAMETER,...`.
    ///
    /// # Errors
    /// If the mode is unknown, or a parameter is invalid for it.
    pub fn parse(text: &str) -> Result<ModeChoice, ModeError> {
        let (name, settings) = text.split_once(':').unwrap_or((text, ""));
        let known = MODES.into_iter().find(|known| known.mode.name() == name);
        let properties = known.ok_or_else(|| ModeError::UnknownMode(name.to_owned()))?;
        let mut choice = ModeChoice {
            properties,
            ..ModeChoice::default()
        };
        for setting in settings
            .split(',')
            .map(str::trim)
            .filter(|part| !part.is_empty())
        {
            choice.set(setting)?;
        }
        Ok(choice)
    }

    fn set(&mut self, setting: &str) -> Result<(), ModeError> {
        let count = |text: &str| match text.parse::<u16>() {
            Ok(count) if (1..=100).contains(&count) => Ok(count),
            _ => Err(ModeError::InvalidQuorum(setting.to_owned())),
        };
        let has_quorums = self.properties.is_leaderless();
        match setting.split_once('=').unwrap_or((setting, "")) {
            ("W" | "w", number) if has_quorums => self.writes = count(number)?,
            ("R" | "r", number) if has_quorums => self.reads = count(number)?,
            ("sloppy", "") if has_quorums => self.sloppy = true,
            ("last-write-wins", "") if has_quorums => self.last_write_wins = true,
            ("lease", "") if self.properties.uses_consensus => self.lease = true,
            _ => {
                return Err(ModeError::UnknownSetting {
                    mode: self.properties.mode.name(),
                    setting: setting.to_owned(),
                });
            }
        }
        Ok(())
    }

    /// Returns the topic settings that select this mode. `isr` is Kafka's protocol and needs none.
    pub fn topic_settings(&self) -> Vec<(String, String)> {
        if self.properties.has_isr {
            return Vec::new();
        }
        let mut pairs = vec![("replication.mode", self.properties.mode.name().to_owned())];
        if self.properties.is_leaderless() {
            let versions = if self.last_write_wins {
                "last-write-wins"
            } else {
                "vector-clock"
            };
            pairs.extend([
                ("quorum.writes", self.writes.to_string()),
                ("quorum.reads", self.reads.to_string()),
                ("quorum.sloppy", self.sloppy.to_string()),
                ("quorum.versions", versions.to_owned()),
            ]);
        }
        if self.lease {
            pairs.push(("raft.reads", "lease".to_owned()));
        }
        let owned = |(name, value): (&str, String)| (name.to_owned(), value);
        pairs.into_iter().map(owned).collect()
    }
}

impl fmt::Display for ModeChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.properties.mode.name())?;
        let mut settings = Vec::new();
        if self.properties.is_leaderless() {
            settings.extend([format!("W={}", self.writes), format!("R={}", self.reads)]);
        }
        let flags = [
            (self.sloppy, "sloppy"),
            (self.last_write_wins, "last-write-wins"),
            (self.lease, "lease"),
        ];
        for (is_set, name) in flags {
            if is_set {
                settings.push(name.to_owned());
            }
        }
        if settings.is_empty() {
            Ok(())
        } else {
            write!(f, ":{}", settings.join(","))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trips_through_display() {
        for text in [
            "isr",
            "primary-sync",
            "raft:lease",
            "quorum:W=1,R=3,sloppy,last-write-wins",
        ] {
            let mode = ModeChoice::parse(text).expect(text);
            assert_eq!(mode.to_string(), text);
        }
        assert_eq!(
            ModeChoice::parse("quorum").map(|choice| choice.to_string()),
            Ok("quorum:W=2,R=2".into())
        );
    }

    #[test]
    fn rejects_unknown_modes_and_invalid_parameters() {
        for text in ["paxos", "raft:W=2", "quorum:W=0", "quorum:W", "isr:lease"] {
            assert!(ModeChoice::parse(text).is_err(), "{text}");
        }
    }
}
