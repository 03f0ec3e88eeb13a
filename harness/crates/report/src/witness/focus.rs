//! Abbreviates operations to the part that a finding concerns, such as one offset of a long poll.

use plimsoll_checkers::Finding;
use plimsoll_checkers::history::events::ReplicaValues;
use plimsoll_checkers::history::{Mop, Op, OpType, Records, SendMop, Value, words};
use serde::Deserialize;
use serde_json::Value as Json;

use plimsoll_console::text::{join, text_if, truncate};

/// The number of records to show on each side of a relevant one.
const CONTEXT_RECORDS: usize = 2;
/// The maximum number of records to show per key.
const MAX_RECORDS: usize = 12;

/// The key, offset and values that a finding concerns.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Focus<'a> {
    pub key: Option<&'a str>,
    pub offset: Option<i64>,
    pub values: &'a [i64],
}

impl<'a> From<&'a Finding> for Focus<'a> {
    fn from(finding: &'a Finding) -> Self {
        Self {
            key: Some(finding.key.as_str()).filter(|key| !key.is_empty()),
            offset: finding.offset,
            values: &finding.values,
        }
    }
}

impl Focus<'_> {
    /// Returns whether `op` accesses the key. If there is no key, every operation does.
    pub fn touches(&self, op: &Op) -> bool {
        let Some(key) = self.key else { return true };
        let is_key = |json: &Json| match json {
            Json::String(text) => text == key,
            Json::Null => false,
            other => {
                let text = other.to_string();
                text == key
            }
        };
        match &op.value {
            Value::Other(Json::Array(parts)) if parts.first().is_some_and(is_key) => true,
            value => {
                value.sends().iter().any(|send| send.key == key)
                    || value
                        .polled()
                        .is_some_and(|records| records.contains_key(key))
                    || op.extra.get("key").is_some_and(is_key)
            }
        }
    }

    fn matches_record(&self, offset: i64, value: i64) -> bool {
        self.offset == Some(offset) || self.values.contains(&value)
    }
}

/// Summarizes an operation's input and result in at most `max_chars` characters.
pub(super) fn label(
    invoke: &Op,
    completion: Option<&Op>,
    focus: Focus<'_>,
    max_chars: usize,
) -> String {
    let result = completion.filter(|op| op.kind == OpType::Ok);
    let text = match (&invoke.value, result.map(|op| &op.value)) {
        (Value::Send(sends), result) => {
            send_label(&invoke.f, result.map_or(sends, Value::sends), focus)
        }
        (Value::Poll(_), Some(Value::Poll(Some(records)))) => {
            format!("{} {}", invoke.f, poll_label(records, focus))
        }
        (Value::Poll(_), _) => invoke.f.clone(),
        (Value::Txn(input), output) => match output {
            Some(Value::Txn(output)) => txn_label(output.mops(), focus),
            _ => txn_label(input.mops(), focus),
        },
        (input, output) => replica_values(input, focus)
            .unwrap_or_else(|| other_label(&invoke.f, input, output, max_chars)),
    };
    truncate(&text, max_chars)
}

fn send_label(f: &str, sends: &[SendMop], focus: Focus<'_>) -> String {
    let is_relevant = |send: &&SendMop| {
        focus.key.is_none_or(|key| key == send.key) && focus.values.contains(&send.value)
    };
    let Some(send) = sends.iter().find(is_relevant).or(sends.first()) else {
        return f.to_owned();
    };
    let location = match (focus.key, send.offset) {
        (Some(key), _) if key != send.key => format!(" in {}", send.key),
        (_, Some(offset)) => format!(" at {offset}"),
        (_, None) => String::new(),
    };
    let more = match sends.len() {
        0 | 1 => String::new(),
        several => format!(" +{}", several - 1),
    };
    format!("{f} {}{location}{more}", words::display(send.value))
}

fn poll_label(records: &Records, focus: Focus<'_>) -> String {
    let mut lists = records.iter();
    let relevant = lists.find(|(key, _)| focus.key.is_none_or(|wanted| wanted == *key));
    let Some((_, list)) = relevant else {
        let keys: Vec<&str> = records.keys().map(String::as_str).collect();
        return if keys.is_empty() {
            "nothing".to_owned()
        } else {
            format!("of {}", keys.join(", "))
        };
    };
    list_label(list, focus)
}

/// Formats the relevant record as "offset: value", or else the range of offsets.
fn list_label(list: &[(i64, i64)], focus: Focus<'_>) -> String {
    let relevant = list
        .iter()
        .find(|(at, value)| focus.matches_record(*at, *value));
    let only = if list.len() == 1 { list.first() } else { None };
    match (relevant.or(only), list.first(), list.last()) {
        (Some((at, value)), ..) => format!("{at}: {}", words::display(*value)),
        (None, Some((first, _)), Some((last, _))) => format!("{first} to {last}"),
        _ => "nothing".to_owned(),
    }
}

/// Lists the micro-operations of a transaction with their keys.
fn txn_label(mops: &[Mop], focus: Focus<'_>) -> String {
    let describe = |mop: &Mop| match mop {
        Mop::Send(send) => format!("send {} {}", send.key, words::display(send.value)),
        Mop::Poll(None) => "poll".to_owned(),
        Mop::Poll(Some(records)) => {
            let lists = records.iter();
            let read = lists.map(|(key, list)| format!("{key} {}", list_label(list, focus)));
            format!("poll {}", join(read, ", "))
        }
    };
    join(mops.iter().map(describe), "; ")
}

fn other_label(f: &str, input: &Value, output: Option<&Value>, max_chars: usize) -> String {
    let text = |value: &Value| (*value != Value::None).then(|| json_prefix(value, max_chars));
    match (text(input), output.and_then(text)) {
        (Some(input), Some(output)) if input != output => format!("{f} {input} \u{2192} {output}"),
        (_, Some(value)) | (Some(value), None) => format!("{f} {value}"),
        (None, None) => f.to_owned(),
    }
}

/// Formats a value in at most `max_chars` characters, keeping the relevant part of a long read.
pub(super) fn excerpt(value: &Value, focus: Focus<'_>, max_chars: usize) -> String {
    match value {
        Value::None => String::new(),
        Value::Poll(Some(records)) => truncate(&poll_excerpt(records, focus), max_chars),
        value => match replica_values(value, focus) {
            Some(values) => truncate(&values, max_chars),
            None => json_prefix(value, max_chars),
        },
    }
}

/// Formats the values of the relevant key, if `value` is a snapshot of a replica.
fn replica_values(value: &Value, focus: Focus<'_>) -> Option<String> {
    let (Value::Other(fields), Some(key)) = (value, focus.key) else {
        return None;
    };
    let ReplicaValues { node, values, .. } = ReplicaValues::deserialize(fields).ok()?;
    let texts = values.get(key).into_iter().flatten();
    let texts: Vec<&str> = texts.filter_map(Json::as_str).collect();
    Some(if texts.is_empty() {
        format!("{node} holds nothing")
    } else {
        format!("{node} holds {}", texts.join(" and "))
    })
}

fn poll_excerpt(records: &Records, focus: Focus<'_>) -> String {
    let mut parts: Vec<String> = Vec::new();
    let mut others = 0;
    for (key, list) in records {
        if focus.key.is_none_or(|wanted| wanted == key) {
            parts.push(format!("{key}: {}", records_excerpt(list, focus)))
        } else {
            others += 1;
        }
    }
    if others > 0 {
        parts.push(format!("and {others} other keys"));
    }
    if parts.is_empty() {
        "nothing".to_owned()
    } else {
        parts.join("; ")
    }
}

fn records_excerpt(list: &[(i64, i64)], focus: Focus<'_>) -> String {
    if list.is_empty() {
        return "nothing".to_owned();
    }
    let mut shown = vec![false; list.len()];
    for (position, (offset, value)) in list.iter().enumerate() {
        if focus.matches_record(*offset, *value) {
            show_around(&mut shown, position);
        }
    }
    // If the offset is missing, the records around it are the evidence.
    if let Some(wanted) = focus.offset {
        let next = list.partition_point(|(offset, _)| *offset < wanted);
        show_around(&mut shown, next.min(list.len() - 1));
    }
    if shown.iter().all(|shown| !shown) {
        show_around(&mut shown, 0);
        show_around(&mut shown, list.len() - 1);
    }
    let positions = Vec::from_iter((0..list.len()).filter(|at| shown[*at]).take(MAX_RECORDS));
    let mut text = String::new();
    let mut next = 0;
    for &at in &positions {
        let (gap, (offset, value)) = (text_if(at > next, "\u{2026} "), list[at]);
        text += &format!("{gap}[{offset},{}] ", words::display(value));
        next = at + 1;
    }
    text += &text_if(next < list.len(), "\u{2026} ");
    if list.len() > positions.len() {
        format!("{text}({} records)", list.len())
    } else {
        text.trim_end().to_owned()
    }
}

fn show_around(shown: &mut [bool], at: usize) {
    let to = (at + CONTEXT_RECORDS + 1).min(shown.len());
    shown[at.saturating_sub(CONTEXT_RECORDS)..to].fill(true);
}

/// Returns the start of a value's JSON without serializing the rest, which can be megabytes.
fn json_prefix(value: &Value, max_chars: usize) -> String {
    // A character takes at most four bytes. Serialization fails when the buffer is full.
    let mut buffer = vec![0; 4 * (max_chars + 1)];
    let _ = serde_json::to_writer(&mut buffer[..], value);
    let json = String::from_utf8_lossy(&buffer);
    truncate(json.trim_end_matches('\0'), max_chars)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_poll_shows_the_records_around_a_missing_offset() {
        let list = (0..500).filter(|offset| *offset != 77).map(|at| (at, at));
        let value = Value::Poll(Some(
            [("log-0".to_owned(), list.collect())].into_iter().collect(),
        ));
        let focus = Focus {
            key: Some("log-0"),
            offset: Some(77),
            values: &[1077],
        };
        let text = excerpt(&value, focus, 200);
        assert_eq!(
            text,
            "log-0: \u{2026} [75,75] [76,76] [78,78] [79,79] [80,80] \u{2026} (499 records)"
        );
    }

    #[test]
    fn large_values_are_truncated() {
        let list = (0..1_000_000).map(Json::from).collect();
        let text = excerpt(&Value::Other(Json::Array(list)), Focus::default(), 12);
        assert_eq!(text, "[0,1,2,3,4,\u{2026}");
        let umlauts = Value::Other(Json::from("\u{e4}".repeat(100)));
        assert_eq!(
            excerpt(&umlauts, Focus::default(), 4),
            "\"\u{e4}\u{e4}\u{2026}"
        );
    }

    #[test]
    fn replica_snapshot_shows_only_the_relevant_key() {
        let json = serde_json::json!({"node": "n1", "round": 3, "values": {"k1": ["5"], "k2": ["7", "8"]}});
        let value = Value::Other(json);
        let focus = |key| Focus {
            key,
            ..Focus::default()
        };
        assert_eq!(excerpt(&value, focus(Some("k2")), 200), "n1 holds 7 and 8");
        assert_eq!(excerpt(&value, focus(Some("k3")), 200), "n1 holds nothing");
        assert!(excerpt(&value, focus(None), 200).starts_with('{'));
    }
}
