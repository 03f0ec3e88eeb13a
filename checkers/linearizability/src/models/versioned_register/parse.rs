//! Parses a history into the writes and reads of each key.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Op, OpType, key_of};
use serde_json::Value as Json;

use super::{NEVER, Revisions};
use crate::models::client_ops::{invocations, value};
use crate::search::sequential::Span;

/// A write, or a cas that succeeded or may have.
#[derive(Debug)]
pub(super) struct Write {
    pub span: Span,
    /// The revision in the response.
    pub revision: Option<u64>,
    pub value: Json,
    /// The expected value of a cas.
    pub from: Option<Json>,
    /// Whether the write definitely had no effect.
    pub failed: bool,
}

/// A successful read, or a failed cas that returned the current revision.
#[derive(Debug)]
pub(super) struct Read {
    pub span: Span,
    pub revision: u64,
    pub value: Json,
    pub has_value: bool,
}

/// One key's ops.
#[derive(Debug, Default)]
pub(super) struct Subhistory {
    pub key: Option<String>,
    pub writes: Vec<Write>,
    pub reads: Vec<Read>,
}

impl Subhistory {
    /// Acknowledged writes without a revision that no read placed.
    pub(super) fn unplaced(&self, revisions: &Revisions) -> usize {
        let acked = |index: &&u32| self.writes[**index as usize].span.ret != NEVER;
        revisions.unseen.iter().filter(acked).count()
    }
}

pub(super) fn read(history: &History) -> Result<Vec<Subhistory>, HistoryError> {
    let mut subhistories: BTreeMap<Option<String>, Subhistory> = BTreeMap::new();
    for (position, op) in invocations(history) {
        let key = key_of(op);
        let subhistory = subhistories
            .entry(key.clone())
            .or_insert_with(|| Subhistory {
                key,
                ..Subhistory::default()
            });
        let end = history.partner(position);
        let malformed = |at: usize| {
            let reason = "the value must be [revision, value] with a revision that is null or a number above zero";
            move || HistoryError::new(history.line_of(at), reason)
        };
        let request = pair(&value(op)).ok_or_else(malformed(position))?;
        let response = end.map(|end| {
            let op = &history.ops()[end];
            pair(&value(op))
                .map(|pair| (end, op.kind, pair))
                .ok_or_else(malformed(end))
        });
        subhistory.add(op, position, request, response.transpose()?);
    }
    Ok(subhistories.into_values().collect())
}

type Pair = (Option<u64>, Json);

impl Subhistory {
    fn add(
        &mut self,
        op: &Op,
        position: usize,
        request: Pair,
        response: Option<(usize, OpType, Pair)>,
    ) {
        let (_, argument) = request;
        let kind = response.as_ref().map_or(OpType::Info, |(_, kind, _)| *kind);
        let ret = match &response {
            Some((end, OpType::Ok | OpType::Fail, _)) => *end as u32,
            _ => NEVER,
        };
        let span = Span {
            inv: position as u32,
            ret,
        };
        let (revision, result) = response.map_or((None, Json::Null), |(_, _, pair)| pair);
        if op.f == "read" {
            if kind == OpType::Ok {
                self.reads.push(Read {
                    span,
                    revision: revision.unwrap_or(0),
                    value: result,
                    has_value: revision.is_some(),
                });
            }
            return;
        }
        if op.f == "cas" && kind == OpType::Fail {
            // A failed cas reveals only the current revision.
            if let Some(revision) = revision {
                self.reads.push(Read {
                    span,
                    revision,
                    value: Json::Null,
                    has_value: false,
                });
            }
            return;
        }
        let (from, value) = match (op.f.as_str(), argument) {
            ("cas", Json::Array(mut both)) if both.len() == 2 => {
                let to = both.pop().unwrap_or(Json::Null);
                (both.pop(), to)
            }
            (_, value) => (None, value),
        };
        self.writes.push(Write {
            span,
            revision: if kind == OpType::Ok { revision } else { None },
            value,
            from,
            failed: kind == OpType::Fail,
        });
    }
}

/// Parses `[revision, value]`. Null means that both are absent.
fn pair(value: &Json) -> Option<Pair> {
    match value {
        Json::Null => Some((None, Json::Null)),
        Json::Array(both) => match both.as_slice() {
            [Json::Null, value] => Some((None, value.clone())),
            [revision, value] => {
                let revision = revision
                    .as_u64()
                    .filter(|revision| *revision <= u64::MAX / 4)?;
                // Revision zero means that the key was never written.
                Some(((revision > 0).then_some(revision), value.clone()))
            }
            _ => None,
        },
        _ => None,
    }
}
