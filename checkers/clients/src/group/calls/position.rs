//! The possible positions of a member in one of its partitions.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;

use super::shared::{Shared, Start};
use crate::group::{SECOND_NS, at, member};

/// A jump is no longer attributed to a seek after this time, because any skip resembles a seek to the end.
const SEEK_MEMORY_NS: u64 = 5 * SECOND_NS;
const STALE_EVIDENCE: &str = "The library decides which seek applies.";
const RESET_EVIDENCE: &str = "The library asked for a reset, although it had a position.";
const JUMP_EVIDENCE: &str = "The library tracks the position, but it also follows the offsets and errors that brokers return.";

/// A seek, and its possible targets.
pub(super) type Seek<'a> = (&'a Op, Vec<Start>);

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
    pub loose_ns: Option<u64>,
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
            loose_ns: None,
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
                Start::Committed(ns) => _ = self.lookup_ns.get_or_insert(*ns),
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
        self.has_needless_reset = self.loose_ns.is_none() && !self.starts.iter().any(needs_commit);
    }

    fn is_needless_reset(&self, offset: i64) -> bool {
        self.has_needless_reset && offset == 0
    }

    /// Like [`Self::move_to`], for the seek `op`.
    pub fn seek(&mut self, starts: Vec<Start>, is_certain: bool, op: &'a Op) {
        let previous = self.last_seek.replace((op, starts.clone()));
        self.replaced.extend(previous);
        self.replaced
            .retain(|seek| op.time - seek.0.time < SEEK_MEMORY_NS);
        self.move_to(starts, is_certain);
    }

    /// Returns the recent seeks, none of which may affect the partition's next assignment.
    pub fn into_seeks(self) -> Vec<Seek<'a>> {
        self.replaced.into_iter().chain(self.last_seek).collect()
    }

    /// Returns the replaced seek that explains a jump to `offset`, if one does.
    fn stale_seek(&self, shared: &Shared<'_>, key: &str, offset: i64, poll: &Op) -> Option<&'a Op> {
        let explains = |(op, starts): &&(&Op, Vec<Start>)| {
            poll.time - op.time < SEEK_MEMORY_NS
                && starts
                    .iter()
                    .any(|start| shared.allows(key, *start, offset, poll))
        };
        self.replaced.iter().rfind(explains).map(|seek| seek.0)
    }

    pub fn blame(&mut self, cause: CauseKind, op: &'a Op) {
        (self.cause, self.op) = (cause, op);
    }

    /// Advances past a record that `poll` returned, and reports it if it was not a possible next one.
    pub fn deliver(
        &mut self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        poll: &'a Op,
    ) -> Option<Finding> {
        let finding = self.expected_instead(shared, key, offset, poll);
        let finding = finding.map(|(expected, words)| {
            let is_reset = self.is_needless_reset(offset);
            let stale = self
                .stale_seek(shared, key, offset, poll)
                .filter(|_| !is_reset);
            let hint = stale.map(|op| format!(" That fits its earlier seek at {}.", at(op)));
            let message = format!(
                "{} received offset {offset} of {key} at {}, but {} it had to receive {words}.{}",
                member(poll),
                at(poll),
                self.since(),
                hint.unwrap_or_default()
            );
            let (component, evidence, cause_kind) = match stale {
                Some(_) => (Component::Client, STALE_EVIDENCE, CauseKind::StaleSeek),
                None if is_reset => (Component::Client, RESET_EVIDENCE, CauseKind::StaleNoOffset),
                None => (Component::Unknown, JUMP_EVIDENCE, self.cause),
            };
            let name = if offset < expected {
                Anomaly::PositionRewind
            } else {
                Anomaly::PositionSkip
            };
            Finding::from_events(name, message, stale.into_iter().chain([self.op, poll]))
                .caused_by(component, evidence)
                .through(cause_kind)
        });
        let is_reached = |start: &Start| shared.allows(key, *start, offset, poll);
        _ = self.last_seek.take_if(|seek| seek.1.iter().any(is_reached));
        self.starts.clear();
        self.starts.push(Start::At(offset.saturating_add(1)));
        (self.has_delivered, self.lookup_ns) = (true, None);
        self.has_needless_reset = false;
        self.blame(CauseKind::AfterPoll, poll);
        finding
    }

    /// Checks the position that the library reported in `call`.
    pub fn check_reported(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        call: &Op,
    ) -> Option<Finding> {
        let (_, words) = self.expected_instead(shared, key, offset, call)?;
        let message = format!(
            "{} was told at {} that its position in {key} was {offset}, but {} it was {words}.",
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

    /// Returns the most likely offset and its description, unless `offset` is possible.
    fn expected_instead(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        read: &Op,
    ) -> Option<(i64, String)> {
        let allows = |start: &Start| shared.allows(key, *start, offset, read);
        let restart = self.loose_ns.map(Start::Committed);
        if self.starts.iter().chain(&restart).any(allows) || !shared.has_stable_offsets(key) {
            return None;
        }
        // The first possibility of a reset is the offset that is out of range.
        let likely = self
            .starts
            .get(usize::from(self.cause == CauseKind::AfterReset))?;
        Some(shared.expected(key, *likely))
    }
}
