//! The measurements that only a mirror has. They are the `mirror` field of a verdict.

use plimsoll_checkers_core::finding::Recommendation;
use plimsoll_checkers_core::statistics::seconds;
use serde::{Deserialize, Serialize};

use super::records;

/// Qualifies the times of a failover. It has no final period.
pub const FAILOVER_NOTE: &str = "the harness fails over at once, so add the time that you need to notice the loss and to redirect clients";

const EARLIER_RECORDS_NOTE: &str = "the backup also lacks the records from before the mirror's first start, which are not counted as lost";

/// What an incident did to a mirror, besides the totals.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MirrorFigures {
    /// The topic of the backup that has the copies.
    pub remote_topic: Option<String>,
    /// The acknowledged records that the mirror had yet to copy when the primary was destroyed.
    pub tail: u64,
    /// Whether the harness degraded the mirror's link, so that it fell behind.
    pub has_slow_link: bool,
    /// Whether the mirror left out what the topic had when it first started. That is not counted as lost.
    pub lacks_earlier_records: bool,
    /// The time from the primary's last acknowledgment until the backup took writes, after a failover.
    pub writes_resumed_ms: Option<u64>,
    /// Present if the group moved to the backup with translated offsets.
    pub group: Option<GroupFigures>,
    /// Present if the harness deleted source records.
    pub gap: Option<GapFigures>,
}

/// The result of moving the group to the backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupFigures {
    /// Whether the mirror had committed the offsets on the backup. Otherwise they are from checkpoints.
    pub is_synced: bool,
    /// The records that the group had processed, but that the mirror never copied.
    pub ahead: u64,
    /// The records in the backup that the group never processes.
    pub skipped: u64,
    /// The records that it processes on both clusters.
    pub repeated: u64,
    /// The time from the primary's last acknowledgment until it had fetched from the backup.
    pub resumed_ms: Option<u64>,
}

/// The result of deleting source records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GapFigures {
    /// The acknowledged records that were deleted before the mirror had copied them.
    pub deleted: u64,
    /// Those that it skipped before its first copy after the gap, although the primary still had them.
    pub skipped: u64,
    /// Whether it skipped them by continuing a recreated topic where it had left the old one.
    #[serde(default)]
    pub has_stale_position: bool,
    /// Whether the mirror said so.
    pub alarm: Alarm,
}

/// A mirror's reaction to a gap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Alarm {
    /// It exited by itself, and copied nothing afterward.
    Exited,
    /// It logged this warning or error, which has an offset of the gap.
    Logged(String),
    /// It exited by itself, but continued without a warning when it was restarted.
    Restarted,
    /// It logged this warning or error about the topic, which may have another cause.
    Unclear(String),
    /// It did none of these, although it has a log.
    Silent,
    /// It kept running and printed no log with levels.
    Unknown,
}

impl Alarm {
    pub(super) fn may_be_raised(&self) -> bool {
        matches!(self, Self::Exited | Self::Logged(_) | Self::Unclear(_))
    }
}

impl MirrorFigures {
    /// Returns how many of the lost records the harness caused: a gap, or the tail behind a slow link.
    pub fn deliberate_loss(&self) -> u64 {
        let tail = if self.has_slow_link { self.tail } else { 0 };
        tail + self.gap.as_ref().map_or(0, GapFigures::size)
    }

    /// Describes what the totals do not show. The sentences have no final period.
    pub fn sentences(&self) -> Vec<String> {
        let group = self.group.iter().map(GroupFigures::sentence);
        let slow_link = (self.has_slow_link && self.tail > 0).then(|| {
            format!(
                "the harness slowed the mirror's link, so that it was {} behind when the primary was destroyed",
                records(self.tail)
            )
        });
        slow_link
            .into_iter()
            .chain(group)
            .chain(self.gap.iter().map(GapFigures::sentence))
            .chain(
                self.lacks_earlier_records
                    .then(|| EARLIER_RECORDS_NOTE.to_owned()),
            )
            .collect()
    }
}

impl GroupFigures {
    fn sentence(&self) -> String {
        let source = if self.is_synced {
            "the offsets that the mirror had synced"
        } else {
            "the offsets in the mirror's checkpoints"
        };
        let resumed = match self.resumed_ms {
            Some(ms) => format!("resumed after {}", seconds(ms.saturating_mul(1_000_000))),
            None => "did not resume".to_owned(),
        };
        let ahead = match self.ahead {
            0 => "the group was not ahead of the mirror".to_owned(),
            count => format!("the group was {} ahead of the mirror", records(count)),
        };
        format!(
            "{ahead}. With {source}, it skipped {}, processed {} again, and {resumed}",
            records(self.skipped),
            records(self.repeated)
        )
    }
}

impl GapFigures {
    /// Returns how to keep the mirror from skipping records after such a gap, if it skipped any.
    pub fn recommendation_for_skipped(&self) -> Option<Recommendation> {
        if self.skipped == 0 {
            None
        } else if self.has_stale_position {
            Some(Recommendation::ResetMirrorPosition)
        } else {
            Some(Recommendation::ResumeMirrorAtLogStart)
        }
    }

    /// Returns the number of records that the mirror missed.
    pub fn size(&self) -> u64 {
        self.deleted + self.skipped
    }

    fn sentence(&self) -> String {
        let mut gap = format!("{} that had been deleted", records(self.deleted));
        if self.skipped > 0 {
            gap += &format!(", and {} that the primary still has", records(self.skipped));
        }
        let reaction = match &self.alarm {
            Alarm::Exited => "It exited, so the gap is not silent".to_owned(),
            Alarm::Logged(line) => format!("The gap is not silent, because it logged: {line}"),
            Alarm::Restarted => {
                "It exited, but then continued, so the gap may be silent".to_owned()
            }
            Alarm::Unclear(line) => {
                format!("The gap may be silent, because it only logged: {line}")
            }
            Alarm::Silent => "The gap is silent".to_owned(),
            Alarm::Unknown => "It printed no log with levels, so the gap may be silent".to_owned(),
        };
        format!("the mirror missed {gap}. {reaction}")
    }
}
