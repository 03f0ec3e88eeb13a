//! Finds where the outputs of an application have their ids, by an experiment.
//!
//! A field with the values 1, 2, 3 may as well be a counter, or the serial number of a row. So a short run sends
//! ids that start at [`OFFSET`], which only a copy of the id follows.

use std::collections::BTreeSet;

use regex_lite::Regex;

use super::{OutputId, RecordTemplate, id_field, uuid};
use crate::pipeline::Record;

/// What is added to each id in a search. The sum still fits in 32 bits.
pub(super) const OFFSET: i64 = 7_310_000;
/// Fewer different ids prove nothing.
const IDS_MIN: usize = 10;
/// How many outputs are examined for places that may have the id.
const EXAMPLES: usize = 10;
/// The longest text before an id that a pattern repeats.
const PREFIX_CHARS_MAX: usize = 16;

/// An output as it is stored, and with its value decoded.
pub(super) struct Seen {
    pub stored: Record,
    pub decoded: Record,
}

/// Returns the places in which `outputs` may have an id, the simplest first.
pub(super) fn candidates(outputs: &[Seen], sent: &BTreeSet<i64>) -> Vec<OutputId> {
    let examples = || outputs.iter().take(EXAMPLES).map(|seen| &seen.decoded);
    let values = || examples().filter_map(|record| record.value.as_deref());
    let documents = values().filter_map(|value| serde_json::from_slice(value).ok());
    let pointers = BTreeSet::from_iter(documents.flat_map(|json| id_field::pointers(&json)));
    let headers = examples().flat_map(|record| &record.headers);
    let headers = BTreeSet::from_iter(headers.map(|(name, _)| name.clone()));
    let texts = values().map(String::from_utf8_lossy);
    let patterns = BTreeSet::from_iter(texts.flat_map(|text| patterns(&text, sent)));

    let mut places = Vec::from_iter(pointers.into_iter().map(OutputId::Json));
    places.extend([OutputId::Value, OutputId::Key]);
    places.extend(headers.into_iter().map(OutputId::Header));
    let patterns = patterns.iter().filter_map(|text| Regex::new(text).ok());
    places.extend(patterns.map(OutputId::Regex));
    places.push(OutputId::FirstAvroField);
    places
}

/// Returns a pattern for each id that `text` has, which finds it by the characters before it.
fn patterns(text: &str, sent: &BTreeSet<i64>) -> Vec<String> {
    let mut patterns = Vec::new();
    for id in sent {
        for (spelling, group) in [(uuid::of(*id), uuid::PATTERN), (id.to_string(), r"\d+")] {
            let Some((before, _)) = text.split_once(&spelling) else {
                continue;
            };
            let is_constant = |c: &char| c.is_ascii() && !c.is_ascii_digit() && !c.is_control();
            let reversed = before.chars().rev().take_while(is_constant);
            let length = reversed.take(PREFIX_CHARS_MAX).count();
            let prefix = regex_lite::escape(&before[before.len() - length..]);
            let anchor = if before.is_empty() { "^" } else { "" };
            patterns.push(format!("{anchor}{prefix}({group})"));
        }
    }
    patterns
}

/// Returns the first of the `places` that has the most ids. Nearly every output must have one there, and
/// each must be among those that were `sent`.
pub(super) fn best(
    places: Vec<OutputId>,
    outputs: &[Seen],
    sent: &BTreeSet<i64>,
    template: &RecordTemplate,
) -> Option<OutputId> {
    let mut best = None;
    let mut most_ids = IDS_MIN - 1;
    for place in places {
        let extract = |seen: &Seen| place.extract(&seen.stored, &seen.decoded, template);
        let by_output = Vec::from_iter(outputs.iter().map(extract));
        let with_id = by_output.iter().filter(|ids| !ids.is_empty()).count();
        let ids = BTreeSet::from_iter(by_output.into_iter().flatten());
        if 10 * with_id >= 9 * outputs.len() && ids.is_subset(sent) && ids.len() > most_ids {
            most_ids = ids.len();
            best = Some(place);
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the place of the id in outputs with this `value`, in which `N` counts them.
    fn find(value: impl Fn(i64) -> String) -> Option<String> {
        let sent = BTreeSet::from_iter(OFFSET + 1..=OFFSET + 20);
        let outputs = Vec::from_iter(sent.iter().map(|id| {
            let record = Record {
                key: Some(format!("key-{}", id - OFFSET).into()),
                value: Some(value(*id).replace('N', &(id - OFFSET).to_string()).into()),
                headers: Vec::new(),
            };
            Seen {
                stored: record.clone(),
                decoded: record,
            }
        }));
        let places = candidates(&outputs, &sent);
        best(places, &outputs, &sent, &"{id}".parse().unwrap()).map(|place| place.to_string())
    }

    #[test]
    fn finds_the_field_that_follows_the_id_and_never_a_counter() {
        let next = |id| id + 1;
        let found = find(|id| format!(r#"{{"a":N,"b":{},"c":{{"d":"O-{id}"}}}}"#, next(id)));
        assert_eq!(found.unwrap(), "json:/c/d");
        assert_eq!(find(|_| r#"{"serial":N}"#.to_owned()), None);
        assert_eq!(find(|_| format!(r#"{{"shop":{}}}"#, OFFSET + 1)), None);
    }

    #[test]
    fn finds_an_id_in_text_by_what_precedes_it() {
        let found = find(|id| format!("N 2026-ORD-{id} 5"));
        assert_eq!(found.unwrap(), r"regex:\-ORD\-(\d+)");
        assert_eq!(find(|id| format!("{id},N")).unwrap(), r"regex:^(\d+)");
    }

    #[test]
    fn prefers_the_uuid_of_the_input_to_one_that_it_refers_to() {
        let first = uuid::of(OFFSET + 1);
        let found = find(|id| format!(r#"{{"first":"{first}","own":"{}"}}"#, uuid::of(id)));
        assert_eq!(found.unwrap(), "json:/own");
    }
}
