//! The possible positions of a member in one of its partitions.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;

use super::shared::{ExpectedOffset, Shared, Start};
use crate::events::{at, member};
use crate::time::SECOND_NS;

/// A seek no longer counts as the cause of a jump after this time, because any skip resembles a seek to the end.
const SEEK_MEMORY_NS: u64 = 5 * SECOND_NS;
const STALE_EVIDENCE: &str = "The library decides which seek applies.";
const RESET_EVIDENCE: &str = "The library asked for a reset, although it had a position.";
const JUMP_EVIDENCE: &str = "The library tracks the position, but it also follows the offsets and errors that brokers return.";

/// A member's seek in one partition.
pub(super) struct Seek<'a> {
    op: &'a Op,
    /// Where it can have led.
    targets: Vec<Start>,
}

impl Seek<'_> {
    fn is_recent(&self, now: &Op) -> bool {
        now.time - self.op.time < SEEK_MEMORY_NS
    }

    fn can_lead_to(&self, shared: &Shared<'_>, key: &str, offset: i64, poll: &Op) -> bool {
        self.targets
            .iter()
            .any(|target| shared.allows(key, *target, offset, poll))
    }
}

pub(super) struct Position<'a> {
    /// Never empty. The first is the most likely.
    starts: Vec<Start>,
    /// The last seek since the partition was assigned, until a record shows that it took effect.
    last_seek: Option<Seek<'a>>,
    /// The recent seeks that a later one, or a new assignment, has replaced.
    replaced: Vec<Seek<'a>>,
    /// The last thing that affected the position.
    pub cause: CauseKind,
    /// The event of `cause`.
    pub op: &'a Op,
    pub has_delivered: bool,
    /// When the library first had to look up an offset since the last record, in nanoseconds. It may
    /// use the response for a later seek to the end.
    lookup_ns: Option<u64>,
    /// When its topic left the subscription, in nanoseconds. A library may then drop the position at
    /// any time, and start again at the committed offset without a rebalance event.
    pub unsubscribed_ns: Option<u64>,
    /// Whether the library has reported a missing offset despite a position, since the last move or record.
    has_needless_reset: bool,
}

impl<'a> Position<'a> {
    /// `replaced` are the seeks from before the assignment `op`.
    pub fn new(starts: Vec<Start>, replaced: Vec<Seek<'a>>, op: &'a Op) -> Self {
        let mut position = Self {
            starts: Vec::new(),
            last_seek: None,
            replaced,
            cause: CauseKind::AfterAssignment,
            op,
            has_delivered: false,
            lookup_ns: None,
            unsubscribed_ns: None,
            has_needless_reset: false,
        };
        position.move_to(starts, true);
        position
    }

    /// Applies a move, which adds possibilities unless it `is_certain`.
    pub fn move_to(&mut self, mut starts: Vec<Start>, is_certain: bool) {
        for start in &mut starts {
            match start {
                Start::At(_) => {}
                Start::End(ns) => *ns = *self.lookup_ns.get_or_insert(*ns),
                Start::Committed(ns) => {
                    self.lookup_ns.get_or_insert(*ns);
                }
            }
        }
        if !is_certain {
            starts.append(&mut self.starts);
        }
        self.starts = starts;
        self.has_needless_reset = false;
    }

    /// Notes a reset after a missing offset. It adds no possibility: if the report is right,
    /// [`Start::Committed`] already allows the beginning.
    pub fn note_reset(&mut self) {
        let needs_commit = |start: &Start| matches!(start, Start::Committed(_));
        self.has_needless_reset =
            self.unsubscribed_ns.is_none() && !self.starts.iter().any(needs_commit);
    }

    fn is_needless_reset(&self, offset: i64) -> bool {
        self.has_needless_reset && offset == 0
    }

    /// Like [`Self::move_to`], for the seek `op`.
    pub fn seek(&mut self, starts: Vec<Start>, is_certain: bool, op: &'a Op) {
        let previous = self.last_seek.replace(Seek {
            op,
            targets: starts.clone(),
        });
        self.replaced.extend(previous);
        self.replaced.retain(|seek| seek.is_recent(op));
        self.move_to(starts, is_certain);
    }

    /// Returns the recent seeks, none of which may affect the partition's next assignment.
    pub fn into_seeks(self) -> Vec<Seek<'a>> {
        self.replaced.into_iter().chain(self.last_seek).collect()
    }

    /// Returns the replaced seek that explains a jump to `offset`, if one does.
    fn stale_seek(&self, shared: &Shared<'_>, key: &str, offset: i64, poll: &Op) -> Option<&'a Op> {
        let mut replaced = self.replaced.iter();
        let seek = replaced
            .rfind(|seek| seek.is_recent(poll) && seek.can_lead_to(shared, key, offset, poll))?;
        Some(seek.op)
    }

    /// Notes that `op` is the last thing that affected the position.
    pub fn set_cause(&mut self, cause: CauseKind, op: &'a Op) {
        self.cause = cause;
        self.op = op;
    }

    /// Advances past a record that `poll` returned, and reports it if it was not a possible next one.
    pub fn deliver(
        &mut self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        poll: &'a Op,
    ) -> Option<Finding> {
        let finding = self
            .expected_instead(shared, key, offset, poll)
            .map(|expected| self.jump(shared, key, offset, &expected, poll));
        self.last_seek
            .take_if(|seek| seek.can_lead_to(shared, key, offset, poll));
        self.starts.clear();
        self.starts.push(Start::At(offset.saturating_add(1)));
        self.has_delivered = true;
        self.lookup_ns = None;
        self.has_needless_reset = false;
        self.set_cause(CauseKind::AfterPoll, poll);
        finding
    }

    /// Describes a `poll` that returned `offset` in place of the `expected` one.
    fn jump(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        expected: &ExpectedOffset,
        poll: &Op,
    ) -> Finding {
        let mut message = format!(
            "{} received offset {offset} of {key} at {}, but {} it had to receive {expected}.",
            member(poll),
            at(poll),
            self.since()
        );
        let mut events = vec![self.op, poll];
        let cause = if self.is_needless_reset(offset) {
            Component::Client
                .because(RESET_EVIDENCE)
                .through(CauseKind::StaleNoOffset)
        } else if let Some(seek) = self.stale_seek(shared, key, offset, poll) {
            message += &format!(" That fits its earlier seek at {}.", at(seek));
            events.insert(0, seek);
            Component::Client
                .because(STALE_EVIDENCE)
                .through(CauseKind::StaleSeek)
        } else {
            Component::Unknown
                .because(JUMP_EVIDENCE)
                .through(self.cause)
        };
        let anomaly = if offset < expected.offset {
            Anomaly::PositionRewind
        } else {
            Anomaly::PositionSkip
        };
        Finding::from_events(anomaly, message, events).with_cause(cause)
    }

    /// Checks the position that the library reported in `call`.
    pub fn check_reported(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        call: &Op,
    ) -> Option<Finding> {
        let expected = self.expected_instead(shared, key, offset, call)?;
        let message = format!(
            "{} was told at {} that its position in {key} was {offset}, but {} it was {expected}.",
            member(call),
            at(call),
            self.since()
        );
        let finding = Finding::from_events(Anomaly::WrongPosition, message, [self.op, call]);
        let finding = finding.caused_by(Component::Client, "The library tracks the position.");
        Some(finding.through(if self.is_needless_reset(offset) {
            CauseKind::StaleNoOffset
        } else {
            self.cause
        }))
    }

    /// Names the last event, as in `after its seek at 3.2 s`.
    pub fn since(&self) -> String {
        let event = match self.cause {
            CauseKind::AfterAssignment => "assignment",
            CauseKind::AfterRevocation => "revocation",
            CauseKind::AfterReset => "seek beyond the end",
            _ => &self.op.f,
        };
        format!("after its {event} at {}", at(self.op))
    }

    /// Returns the most likely offset, unless `offset` is possible.
    fn expected_instead(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        read: &Op,
    ) -> Option<ExpectedOffset> {
        let allows = |start: &Start| shared.allows(key, *start, offset, read);
        let restart = self.unsubscribed_ns.map(Start::Committed);
        if self.starts.iter().chain(&restart).any(allows) || !shared.has_stable_offsets(key) {
            return None;
        }
        // After a reset, the first of `starts` is the offset that was out of range, which is not the likely
        // one.
        let likely = if self.cause == CauseKind::AfterReset {
            self.starts.get(1)?
        } else {
            self.starts.first()?
        };
        Some(shared.expected(key, *likely))
    }
}
