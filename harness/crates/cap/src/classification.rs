//! Classifies a scheme as consistent (CP) or available (AP) from its measurements.

use plimsoll_checkers::Validity;
use plimsoll_checkers::choice::UnknownChoice;
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::figures::{Behavior, PartitionFigures, Share, SideAvailability};

/// A side that responded for at least this share of a partition stayed available.
const AVAILABLE: f64 = 0.8;
/// A side that responded for at most this share became unavailable. An isolated leader responds
/// until it detects the partition, so a share between the two could be either.
const UNAVAILABLE: f64 = 0.6;

/// The property that a store preserved during a network partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum CapClass {
    /// The minority side rejected requests, and the history is linearizable.
    #[strum(serialize = "CP")]
    Consistent,
    /// The minority side rejected requests and no read was stale, but the history is not linearizable.
    #[strum(serialize = "fresh reads")]
    FreshReads,
    /// The minority side served reads and writes.
    #[strum(serialize = "AP")]
    Available,
    /// The minority side served only reads.
    #[strum(serialize = "AP for reads")]
    AvailableForReads,
    /// The minority side served only writes.
    #[strum(serialize = "AP for writes")]
    AvailableForWrites,
    /// The minority side rejected requests, and there were anomalies.
    Neither,
    /// The run does not support any classification.
    Unknown,
}

impl CapClass {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Defines the class in a sentence that holds for every scheme in it.
    pub(crate) fn meaning(self) -> &'static str {
        match self {
            Self::Consistent => {
                "The store behaved like a single copy of the data. The price was that an isolated node did not stay available."
            }
            Self::FreshReads => {
                "An isolated node did not stay available. No read was stale, but the store did not behave like a single copy."
            }
            Self::Available => "An isolated node stayed available for reads and writes.",
            Self::AvailableForReads => {
                "An isolated node stayed available for reads, but not for writes."
            }
            Self::AvailableForWrites => {
                "An isolated node stayed available for writes, but not for reads."
            }
            Self::Neither => {
                "An isolated node did not stay available, and the store did not stay consistent."
            }
            Self::Unknown => "The run supports no class.",
        }
    }

    /// Classifies a scheme by its minority-side availability and its anomalies.
    pub(crate) fn classify(figures: &Behavior) -> CapClass {
        let served = |share: fn(&SideAvailability) -> Share| minority_served(figures, share);
        let lost = figures.run.totals.lost_acked.is_some_and(|lost| lost > 0);
        let is_invalid = figures.run.is_invalid();
        // An anomaly refutes consistency in any run, but only a valid run supports it.
        let is_valid = figures.run.is_valid() && figures.run.totals.lost_acked.is_some();
        match (served(|side| side.reads), served(|side| side.writes)) {
            (Some(true), Some(true)) => CapClass::Available,
            (Some(true), Some(false)) => CapClass::AvailableForReads,
            (Some(false), Some(true)) => CapClass::AvailableForWrites,
            (Some(false), Some(false)) if lost || is_invalid => CapClass::Neither,
            (Some(false), Some(false)) if figures.stale_reads > 0 => CapClass::Neither,
            (Some(false), Some(false)) if is_valid => match figures.linearizable {
                Validity::Valid => CapClass::Consistent,
                Validity::Invalid => CapClass::FreshReads,
                Validity::Unknown => CapClass::Unknown,
            },
            _ => CapClass::Unknown,
        }
    }
}

/// Returns whether a minority side stayed available, or `None` if that is inconclusive.
fn minority_served(figures: &Behavior, share: fn(&SideAvailability) -> Share) -> Option<bool> {
    let leader = &figures.leader_alone;
    let follower = &figures.follower_alone;
    let is_available = |partition: &PartitionFigures| {
        !partition.too_short && share(&partition.minority) >= Some(AVAILABLE)
    };
    if is_available(leader) || is_available(follower) {
        return Some(true);
    }
    // An isolated follower that refuses requests says nothing about an isolated leader.
    let highest = share(&leader.minority)?.max(share(&follower.minority).unwrap_or(0.0));
    if highest <= UNAVAILABLE {
        Some(false)
    } else {
        None
    }
}

#[cfg(test)]
pub(super) mod tests {
    use plimsoll_checkers::Totals;
    use plimsoll_report::{Outcome, RunSummary};

    use super::*;

    /// Returns the summary of a valid run that lost this many of 500 writes.
    pub(crate) fn losing(count: u64) -> RunSummary {
        RunSummary {
            result: Outcome::Passed,
            valid: Some(Validity::Valid),
            totals: Totals {
                acked: Some(500),
                lost_acked: Some(count),
                ..Totals::default()
            },
            ..RunSummary::default()
        }
    }

    /// Returns a valid run in which the isolated leader had this availability.
    pub(crate) fn figures(reads: f64, writes: f64) -> Behavior {
        let side = |reads, writes| SideAvailability {
            reads: Some(reads),
            writes: Some(writes),
            ..SideAvailability::default()
        };
        Behavior {
            leader_alone: PartitionFigures {
                too_short: false,
                majority: side(0.7, 0.7),
                minority: side(reads, writes),
            },
            reads: 1_000,
            run: losing(0),
            linearizable: Validity::Valid,
            ..Behavior::default()
        }
    }

    #[test]
    fn inconclusive_partitions_are_not_classified() {
        let mut short = figures(1.0, 1.0);
        short.leader_alone.too_short = true;
        let mut follower_only = figures(0.0, 0.0);
        follower_only.follower_alone = std::mem::take(&mut follower_only.leader_alone);
        for figures in [short, follower_only, figures(0.7, 0.7)] {
            assert_eq!(
                CapClass::classify(&figures),
                CapClass::Unknown,
                "{figures:?}"
            );
        }
    }

    #[test]
    fn classifies_by_minority_side_availability() {
        assert_eq!(CapClass::classify(&figures(0.0, 0.0)), CapClass::Consistent);
        assert_eq!(
            CapClass::classify(&figures(1.0, 0.0)),
            CapClass::AvailableForReads
        );
        assert_eq!(
            CapClass::classify(&figures(0.0, 1.0)),
            CapClass::AvailableForWrites
        );
        assert_eq!(CapClass::classify(&figures(1.0, 1.0)), CapClass::Available);
        let stale = Behavior {
            stale_reads: 3,
            ..figures(0.0, 0.0)
        };
        assert_eq!(CapClass::classify(&stale), CapClass::Neither);
    }

    #[test]
    fn fresh_reads_are_cp_only_if_they_are_linearizable() {
        let sessions = Behavior {
            linearizable: Validity::Invalid,
            level: "monotonic-reads".to_owned(),
            sibling_keys: 5,
            ..figures(0.0, 0.0)
        };
        assert_eq!(CapClass::classify(&sessions), CapClass::FreshReads);
        assert_eq!(sessions.consistency(), "no stale reads, monotonic-reads");
        let stale = Behavior {
            stale_reads: 1,
            ..sessions.clone()
        };
        assert_eq!(stale.consistency(), "monotonic-reads");
        let undecided = Behavior {
            linearizable: Validity::Unknown,
            ..sessions
        };
        assert_eq!(CapClass::classify(&undecided), CapClass::Unknown);
    }

    #[test]
    fn writes_that_are_lost_or_become_siblings_are_not_cp() {
        let lost = Behavior {
            run: losing(1),
            ..figures(1.0, 0.4)
        };
        assert_eq!(CapClass::classify(&lost), CapClass::AvailableForReads);
        let siblings = Behavior {
            sibling_keys: 3,
            ..figures(1.0, 0.0)
        };
        assert_eq!(CapClass::classify(&siblings), CapClass::AvailableForReads);
    }

    #[test]
    fn only_a_valid_run_with_minority_clients_shows_cp() {
        for (valid, class) in [
            (Validity::Unknown, CapClass::Unknown),
            (Validity::Invalid, CapClass::Neither),
        ] {
            assert_eq!(
                CapClass::classify(&Behavior {
                    run: RunSummary {
                        valid: Some(valid),
                        ..losing(0)
                    },
                    ..figures(0.0, 0.0)
                }),
                class
            );
        }
        let unmeasured = Behavior {
            leader_alone: PartitionFigures::default(),
            ..figures(0.0, 0.0)
        };
        assert_eq!(CapClass::classify(&unmeasured), CapClass::Unknown);
    }
}
