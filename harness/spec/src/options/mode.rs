//! `--mode`: the built-in broker's replication mode and its parameters, such as `quorum:W=1,R=1`.

use std::fmt;

use plimsoll_broker::core::metadata::Mode;

/// A replication mode with its parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ModeChoice {
    /// The replication protocol.
    pub mode: Mode,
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

const MODES: [Mode; 5] = [
    Mode::Isr,
    Mode::PrimarySync,
    Mode::PrimaryAsync,
    Mode::Raft,
    Mode::Quorum,
];

impl Default for ModeChoice {
    fn default() -> ModeChoice {
        ModeChoice {
            mode: Mode::Isr,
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
    pub fn parse(text: &str) -> Result<ModeChoice, String> {
        let (name, settings) = text.split_once(':').unwrap_or((text, ""));
        let mode = MODES.into_iter().find(|mode| mode.name() == name);
        let mode = mode.ok_or_else(|| {
            let names = Mode::NAMES.join(", ");
            format!("unknown mode \"{name}\"; use one of {names}")
        })?;
        let mut choice = ModeChoice {
            mode,
            ..ModeChoice::default()
        };
        for setting in settings.split(',').filter(|it| !it.is_empty()) {
            choice.set(setting)?;
        }
        Ok(choice)
    }

    fn set(&mut self, setting: &str) -> Result<(), String> {
        let count = |text: &str| match text.parse::<u16>() {
            Ok(count) if (1..=100).contains(&count) => Ok(count),
            _ => Err(format!("{setting}: expected 1 to 100 replicas")),
        };
        match (self.mode, setting.split_once('=').unwrap_or((setting, ""))) {
            (Mode::Quorum, ("W" | "w", number)) => self.writes = count(number)?,
            (Mode::Quorum, ("R" | "r", number)) => self.reads = count(number)?,
            (Mode::Quorum, ("sloppy", "")) => self.sloppy = true,
            (Mode::Quorum, ("last-write-wins", "")) => self.last_write_wins = true,
            (Mode::Raft, ("lease", "")) => self.lease = true,
            _ => {
                return Err(format!(
                    "mode {} has no setting \"{setting}\"; quorum has W=N, R=N, sloppy and \
                     last-write-wins, raft has lease",
                    self.mode.name()
                ));
            }
        }
        Ok(())
    }

    /// Returns the topic settings that select this mode. `isr` is Kafka's protocol and needs none.
    pub fn topic_settings(&self) -> Vec<(String, String)> {
        let mut pairs = vec![("replication.mode", self.mode.name().to_owned())];
        match self.mode {
            Mode::Isr => return Vec::new(),
            Mode::Quorum => pairs.extend([
                ("quorum.writes", self.writes.to_string()),
                ("quorum.reads", self.reads.to_string()),
                ("quorum.sloppy", self.sloppy.to_string()),
                (
                    "quorum.versions",
                    match self.last_write_wins {
                        true => "last-write-wins".to_owned(),
                        false => "vector-clock".to_owned(),
                    },
                ),
            ]),
            Mode::Raft if self.lease => pairs.push(("raft.reads", "lease".to_owned())),
            Mode::Raft | Mode::PrimarySync | Mode::PrimaryAsync => {}
        }
        let owned = |(name, value): (&str, String)| (name.to_owned(), value);
        pairs.into_iter().map(owned).collect()
    }
}

impl fmt::Display for ModeChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.mode.name())?;
        let mut settings = Vec::new();
        if self.mode == Mode::Quorum {
            settings.extend([format!("W={}", self.writes), format!("R={}", self.reads)]);
        }
        let flags = [
            (self.sloppy, "sloppy"),
            (self.last_write_wins, "last-write-wins"),
            (self.lease, "lease"),
        ];
        settings.extend(flags.iter().filter(|it| it.0).map(|it| it.1.to_owned()));
        match settings.is_empty() {
            true => Ok(()),
            false => write!(f, ":{}", settings.join(",")),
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
            ModeChoice::parse("quorum").map(|it| it.to_string()),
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
