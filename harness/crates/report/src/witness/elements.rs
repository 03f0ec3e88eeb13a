//! Finds the scalar values that a finding concerns, such as the element that a set lost.

use std::collections::BTreeSet;

use plimsoll_checkers::history::{History, Value};
use serde_json::Value as Json;

use super::span::Span;
use plimsoll_console::text::truncate;

/// A list up to this length needs no summary.
const SHORT_LIST_LEN: usize = 8;
/// The maximum number of elements in a summary.
const MAX_ELEMENTS: usize = 3;
const MAX_ELEMENT_CHARS: usize = 40;

/// Returns the distinct numbers and strings that are the whole value of a witness.
pub(super) fn elements<'h>(history: &'h History, witnesses: &BTreeSet<Span>) -> Vec<&'h Json> {
    let ends = |span: &Span| [Some(span.from), span.to];
    let positions = witnesses.iter().flat_map(ends).flatten();
    let mut elements: Vec<&Json> = Vec::new();
    for position in positions {
        if let Value::Other(json @ (Json::Number(_) | Json::String(_))) =
            &history.ops()[position].value
            && !elements.contains(&json)
        {
            elements.push(json);
        }
    }
    elements
}

/// States which of `elements` a long list contains.
pub(super) fn membership(value: &Value, elements: &[&Json]) -> Option<String> {
    let Value::Other(Json::Array(list)) = value else {
        return None;
    };
    if list.len() <= SHORT_LIST_LEN || elements.is_empty() {
        return None;
    }
    let results = elements.iter().take(MAX_ELEMENTS).map(|element| {
        let text = truncate(&element.to_string(), MAX_ELEMENT_CHARS);
        match list.iter().filter(|member| member == element).count() {
            0 => format!("{text} is not among them"),
            1 => format!("{text} is among them"),
            times => format!("{text} is among them {times} times"),
        }
    });
    let results: Vec<String> = results.collect();
    Some(format!("{} elements, {}", list.len(), results.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summarizes_membership_in_long_lists() {
        let list = Value::Other((0..100).map(Json::from).collect());
        let (present, lost) = (Json::from(7), Json::from(100));
        assert_eq!(
            membership(&list, &[&present, &lost]).as_deref(),
            Some("100 elements, 7 is among them, 100 is not among them")
        );
        assert_eq!(membership(&list, &[]), None);
        assert_eq!(
            membership(&Value::Other(Json::from(vec![1])), &[&present]),
            None
        );
    }
}
