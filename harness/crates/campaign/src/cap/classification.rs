//! Classifies a scheme as consistent (CP) or available (AP) from its measurements.

use plimsoll_checkers::Validity;
use plimsoll_checkers::choice::UnknownChoice;
use plimsoll_report::numbers::{count, counted, duration_ms};
use plimsoll_report::text::{join, text_if};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::figures::{Figures, PartitionFigures, Share, SideAvailability};

/// A side that responded for at least this share of a partition stayed available.
const AVAILABLE: f64 = 0.8;
/// A side that responded for at most this share became unavailable. An isolated leader responds
/// until it detects the partition, so a share between the two could be either.
const UNAVAILABLE: f64 = 0.6;
/// Availability up to this share is not mentioned in descriptions.
const NEGLIGIBLE: f64 = 0.05;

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
    /// The minority side accepted writes.
    #[strum(serialize = "AP")]
    Available,
    /// The minority side served only reads.
    #[strum(serialize = "CP writes, AP reads")]
    Mixed,
    /// The minority side served only reads, and acknowledged writes can be lost.
    #[strum(serialize = "lossy writes, AP reads")]
    LossyWrites,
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

    /// Classifies a scheme by its minority-side availability and its anomalies.
    pub(crate) fn classify(figures: &Figures) -> CapClass {
        let served = |share: fn(&SideAvailability) -> Share| minority_served(figures, share);
        let lost = figures.lost.is_some_and(|lost| lost > 0);
        let is_lossy = lost || figures.loss_permitted == Some(true);
        let is_invalid = figures.valid == Validity::Invalid;
        // An anomaly refutes consistency in any run, but only a valid run supports it.
        let is_valid = figures.valid == Validity::Valid && figures.lost.is_some();
        match (served(|side| side.reads), served(|side| side.writes)) {
            (_, Some(true)) => CapClass::Available,
            (Some(true), Some(false)) if is_lossy => CapClass::LossyWrites,
            (Some(true), Some(false)) if is_valid => CapClass::Mixed,
            (Some(_), Some(false)) if lost || is_invalid => CapClass::Neither,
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
fn minority_served(figures: &Figures, share: fn(&SideAvailability) -> Share) -> Option<bool> {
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

/// Describes how a scheme behaved during the partitions.
pub(crate) fn describe(figures: &Figures) -> String {
    let anomalies = anomalies(figures);
    let PartitionFigures {
        minority, majority, ..
    } = figures.leader_alone;
    let leader_served = |share: Share| share > Some(NEGLIGIBLE);
    match CapClass::classify(figures) {
        CapClass::Consistent => {
            let majority = match majority.writes {
                None => "majority-side writes were not measured".into(),
                Some(0.0) => "the majority could not write".into(),
                Some(share) => format!("the majority could write {} of the time", percent(share)),
            };
            let delay = text_if(
                leader_served(minority.reads) || leader_served(minority.writes),
                " after a delay",
            );
            format!(
                "The minority side became unavailable{delay} and served no stale reads. \
                 With the leader isolated, {majority}."
            )
        }
        CapClass::FreshReads => {
            let siblings = text_if(
                figures.sibling_keys > 0,
                format!(": {} had siblings", counted(figures.sibling_keys, "key")),
            );
            format!(
                "The minority side became unavailable and served no stale reads. \
                 But the history is not linearizable{siblings}."
            )
        }
        CapClass::Available => format!("Both sides stayed available; {anomalies}."),
        CapClass::Mixed | CapClass::LossyWrites => {
            let writes = if leader_served(minority.writes) {
                "the isolated leader accepted writes for part of the partition"
            } else {
                "writes required a majority"
            };
            format!("Every node served reads, and {writes}; {anomalies}.")
        }
        CapClass::Neither => format!("The minority side became unavailable, and yet {anomalies}."),
        CapClass::Unknown => {
            let default =
                "the run did not establish loss, linearizability or minority-side availability";
            format!(
                "It could not be classified: {}.",
                figures.reason.as_deref().unwrap_or(default)
            )
        }
    }
}

fn anomalies(figures: &Figures) -> String {
    let Figures {
        reads,
        stale_reads,
        acknowledged,
        sibling_keys,
        ..
    } = *figures;
    let age = figures
        .stale_ms_max
        .map(|ms| format!(", by up to {}", duration_ms(ms as f64)));
    let stale = format!(
        "{} of {} reads returned stale data",
        count(stale_reads),
        count(reads)
    );
    let parts = [
        text_if(stale_reads > 0, stale + &age.unwrap_or_default()),
        match figures.lost {
            None => "loss was not measured".into(),
            Some(0) => String::new(),
            Some(lost) => format!(
                "it lost at least {} of {} acknowledged writes",
                count(lost),
                count(acknowledged)
            ),
        },
        text_if(
            sibling_keys > 0,
            counted(sibling_keys, "key") + " had siblings",
        ),
        text_if(
            figures.valid == Validity::Invalid,
            "it violated its guarantees",
        ),
    ];
    if parts.iter().all(String::is_empty) {
        return "this run had no stale reads or lost writes".into();
    }
    join(parts, "; ")
}

/// Formats a fraction as a whole percentage.
pub(crate) fn percent(share: f64) -> String {
    format!("{:.0} %", share * 100.0)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a valid run in which the isolated leader had this availability.
    pub(crate) fn figures(reads: f64, writes: f64) -> Figures {
        let side = |reads, writes| SideAvailability {
            reads: Some(reads),
            writes: Some(writes),
            ..SideAvailability::default()
        };
        Figures {
            leader_alone: PartitionFigures {
                too_short: false,
                majority: side(0.7, 0.7),
                minority: side(reads, writes),
            },
            reads: 1_000,
            acknowledged: 500,
            lost: Some(0),
            linearizable: Validity::Valid,
            valid: Validity::Valid,
            ..Figures::default()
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
        assert_eq!(CapClass::classify(&figures(1.0, 0.0)), CapClass::Mixed);
        assert_eq!(CapClass::classify(&figures(1.0, 1.0)), CapClass::Available);
        let stale = Figures {
            stale_reads: 3,
            ..figures(0.0, 0.0)
        };
        assert_eq!(CapClass::classify(&stale), CapClass::Neither);
    }

    #[test]
    fn fresh_reads_are_cp_only_if_they_are_linearizable() {
        let sessions = Figures {
            linearizable: Validity::Invalid,
            level: "monotonic-reads".to_owned(),
            sibling_keys: 5,
            ..figures(0.0, 0.0)
        };
        assert_eq!(CapClass::classify(&sessions), CapClass::FreshReads);
        assert!(describe(&sessions).ends_with("not linearizable: 5 keys had siblings."));
        assert_eq!(sessions.consistency(), "no stale reads, monotonic reads");
        let stale = Figures {
            stale_reads: 1,
            ..sessions.clone()
        };
        assert_eq!(stale.consistency(), "monotonic reads");
        let undecided = Figures {
            linearizable: Validity::Unknown,
            ..sessions
        };
        assert_eq!(CapClass::classify(&undecided), CapClass::Unknown);
    }

    #[test]
    fn writes_that_can_be_lost_are_not_cp() {
        let lost = Figures {
            lost: Some(1),
            ..figures(1.0, 0.4)
        };
        assert_eq!(CapClass::classify(&lost), CapClass::LossyWrites);
        let permitted = Figures {
            loss_permitted: Some(true),
            ..figures(1.0, 0.4)
        };
        assert_eq!(CapClass::classify(&permitted), CapClass::LossyWrites);
    }

    #[test]
    fn only_a_valid_run_with_minority_clients_shows_cp() {
        for (valid, class) in [
            (Validity::Unknown, CapClass::Unknown),
            (Validity::Invalid, CapClass::Neither),
        ] {
            assert_eq!(
                CapClass::classify(&Figures {
                    valid,
                    ..figures(0.0, 0.0)
                }),
                class
            );
        }
        let unmeasured = Figures {
            leader_alone: PartitionFigures::default(),
            ..figures(0.0, 0.0)
        };
        assert_eq!(CapClass::classify(&unmeasured), CapClass::Unknown);
    }

    #[test]
    fn description_quantifies_anomalies() {
        let lossy = Figures {
            stale_reads: 12,
            stale_ms_max: Some(3_400),
            lost: Some(7),
            ..figures(1.0, 1.0)
        };
        assert_eq!(
            describe(&lossy),
            "Both sides stayed available; 12 of 1,000 reads returned stale data, by up to 3.4 s; \
             it lost at least 7 of 500 acknowledged writes."
        );
    }
}
