//! The state of a client operation.
//!
//! A register operation is a single request. Adding to a set or counter is a read-modify-write.

use plimsoll_engine::session::NodeIndex;
use serde_json::{Value as Json, json};

use crate::clients::registers::{ReadLevel, RegisterOp};
use crate::key_value::generator::Action;

/// The request of an operation that is in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpStage {
    /// The operation's only request.
    Single,
    /// The read of a read-modify-write.
    Read,
    /// The write of a read-modify-write.
    WriteBack,
}

/// An operation in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Op {
    pub key: String,
    pub action: Action,
    /// The expected value of a compare-and-set.
    pub from: Option<String>,
    pub step: OpStage,
    /// The request in flight.
    pub request: RegisterOp,
    pub node: NodeIndex,
    /// The number of times the operation has moved on to another node.
    pub redirects: usize,
    /// The number of compare-and-set conflicts so far.
    pub conflicts: u32,
    pub deadline_ns: u64,
}

impl Op {
    /// Returns the operation's name, which is the `f` field in the history.
    pub fn f(&self) -> &'static str {
        match self.action {
            Action::Read => "read",
            Action::Write(_) => "write",
            Action::Cas(_) => "cas",
            Action::Add(_) => "add",
        }
    }

    /// Returns the value recorded with the invocation.
    pub fn value(&self) -> Json {
        match self.action {
            Action::Read => Json::Null,
            Action::Write(value) | Action::Add(value) => json!(value),
            Action::Cas(to) => json!([parse_value(self.from.as_deref()), to]),
        }
    }

    /// Returns whether the operation is a plain read, which cannot be indeterminate.
    pub fn is_read(&self) -> bool {
        self.action == Action::Read
    }

    /// Returns the first step and request of an operation.
    pub fn first_request(
        action: &Action,
        from: Option<&str>,
        reads: ReadLevel,
    ) -> (OpStage, RegisterOp) {
        match action {
            Action::Read => (OpStage::Single, RegisterOp::Read(reads)),
            Action::Add(_) => (OpStage::Read, RegisterOp::Read(ReadLevel::Newest)),
            Action::Write(value) => {
                // Without a context, the write replaces all values that the node has.
                let (value, context) = (value.to_string(), None);
                (OpStage::Single, RegisterOp::Write { value, context })
            }
            Action::Cas(to) => {
                let from = from.unwrap_or_default().to_owned();
                let to = to.to_string();
                (OpStage::Single, RegisterOp::Cas { from, to })
            }
        }
    }
}

/// Parses a stored value for the history. Invalid JSON is kept as a string.
pub fn parse_value(text: Option<&str>) -> Json {
    match text.map(serde_json::from_str) {
        Some(Ok(json)) => json,
        Some(Err(_)) => json!(text),
        None => Json::Null,
    }
}

/// Returns a set or counter with `element` added.
///
/// Siblings are merged first: sets by union, and counters by maximum because their common ancestor
/// is unknown.
pub fn add_element(values: &[String], element: i64, is_set: bool) -> String {
    if is_set {
        let mut all: Vec<i64> = union(values);
        all.push(element);
        return json!(all).to_string();
    }
    let greatest = values
        .iter()
        .filter_map(|value| value.parse::<i64>().ok())
        .max();
    greatest.unwrap_or(0).saturating_add(element).to_string()
}

/// Returns the sorted union of sibling sets.
pub fn union(values: &[String]) -> Vec<i64> {
    let sets = values
        .iter()
        .filter_map(|value| serde_json::from_str::<Vec<i64>>(value).ok());
    let mut all: Vec<i64> = sets.flatten().collect();
    all.sort_unstable();
    all.dedup();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn add_merges_siblings() {
        let sets = ["[1,2]".to_owned(), "[1,3]".to_owned()];
        assert_eq!(add_element(&sets, 9, true), "[1,2,3,9]");
        let counters = ["4".to_owned(), "6".to_owned()];
        assert_eq!(add_element(&counters, 5, false), "11");
        assert_eq!(add_element(&[], 5, true), "[5]");
    }
}
