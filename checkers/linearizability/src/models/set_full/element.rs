//! Tracks one set element across all reads.

use plimsoll_checkers_core::finding::{Anomaly, Details, Finding};
use plimsoll_checkers_core::history::History;
use serde_json::{Value as Json, json};

/// The observations of one element.
#[derive(Debug, Clone)]
pub(super) struct Element {
    pub value: Json,
    acked: Option<usize>,
    /// The position of the first completion that proved the element present.
    known: Option<usize>,
    /// The invocation and completion of the latest read with the element, and of the latest without
    /// it.
    last_present: Option<(usize, usize)>,
    last_absent: Option<(usize, usize)>,
}

/// The final state of an element.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// All later reads contain it. The latency is measured from when it was first known to be
    /// present.
    Stable { latency_ms: u64 },
    /// It was known to be present, and all later reads omit it.
    Lost { latency_ms: u64 },
    /// No read determines its state.
    NeverRead,
}

impl Outcome {
    pub(super) fn latency_ms(self) -> Option<u64> {
        match self {
            Outcome::Stable { latency_ms } | Outcome::Lost { latency_ms } => Some(latency_ms),
            Outcome::NeverRead => None,
        }
    }
}

impl Element {
    pub(super) fn new(value: Json) -> Self {
        Self {
            value,
            acked: None,
            known: None,
            last_present: None,
            last_absent: None,
        }
    }

    pub(super) fn acknowledge(&mut self, position: usize) {
        self.acked.get_or_insert(position);
        self.known.get_or_insert(position);
    }

    pub(super) fn is_acknowledged(&self) -> bool {
        self.acked.is_some()
    }

    pub(super) fn present(&mut self, invoke: usize, end: usize) {
        self.known.get_or_insert(end);
        if self.last_present.is_none_or(|(last, _)| last < invoke) {
            self.last_present = Some((invoke, end));
        }
    }

    pub(super) fn absent(&mut self, invoke: usize, end: usize) {
        if self.last_absent.is_none_or(|(last, _)| last < invoke) {
            self.last_absent = Some((invoke, end));
        }
    }

    pub(super) fn outcome(&self, history: &History) -> Outcome {
        let (present, absent) = (self.last_present, self.last_absent);
        let before = |first: Option<(usize, usize)>, other: Option<(usize, usize)>| match other {
            Some((other, _)) => first.is_none_or(|(first, _)| first < other),
            None => false,
        };
        // The state begins just after the invocation of the last read that contradicts it.
        let since = |last: Option<(usize, usize)>| {
            let known = self.known.map_or(0, |at| history.ops()[at].time);
            let after = last.map_or(0, |(invoke, _)| history.ops()[invoke].time + 1);
            after.saturating_sub(known) / 1_000_000
        };
        let known_before_absent =
            matches!((self.known, absent), (Some(known), Some((absent, _))) if known < absent);
        if before(absent, present) {
            Outcome::Stable {
                latency_ms: since(absent),
            }
        } else if known_before_absent && before(present, absent) {
            Outcome::Lost {
                latency_ms: since(present),
            }
        } else {
            Outcome::NeverRead
        }
    }

    /// Returns the `lost-write` finding for this element.
    pub(super) fn lost(&self, history: &History) -> Finding {
        let at = [self.known, self.last_absent.map(|(_, end)| end)];
        let ops: Vec<_> = at
            .into_iter()
            .flatten()
            .map(|at| &history.ops()[at])
            .collect();
        let evidence = if self.acked == self.known {
            "was acknowledged"
        } else {
            "was read"
        };
        Finding {
            ops: ops.iter().map(|op| op.index).collect(),
            time_ns: ops.first().map_or(0, |op| op.time),
            message: format!(
                "{} {evidence}, but is missing from the final read.",
                self.value
            ),
            details: Details::from([("element".to_owned(), self.value.clone())]),
            ..Finding::of(Anomaly::LostWrite)
        }
    }

    pub(super) fn to_json(&self, outcome: &Outcome, history: &History) -> Json {
        let index = |at: Option<usize>| at.map(|at| history.ops()[at].index);
        json!({
            "element": self.value,
            "outcome": "stable",
            "stable_latency": outcome.latency_ms(),
            "lost_latency": null,
            "known": index(self.known),
            "last_absent": index(self.last_absent.map(|(invoke, _)| invoke)),
        })
    }
}
