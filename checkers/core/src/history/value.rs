//! The payload of an operation: log micro-operations, or arbitrary JSON.
//!
//! The notation follows `jepsen.tests.kafka`. A value that does not consist entirely of sends and
//! polls is preserved as [`Value::Other`].

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde::ser::SerializeTuple;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::partition_map::{PartitionMap, compact};
use super::words::{RecordValue, RecordValueVisitor};

/// The (offset, value) pairs of one poll by partition key, in response order.
pub type Records = PartitionMap<Vec<(i64, i64)>>;

/// A micro-operation that sends one record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SendMop {
    /// Partition key, `topic-number`.
    pub key: String,
    /// The acknowledged offset.
    pub offset: Option<i64>,
    /// The record's value, unique in its partition.
    pub value: i64,
}

/// The argument or result of an operation.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Value {
    /// Nothing was recorded.
    #[default]
    None,
    /// `[["send", key, v]]`, completed as `[["send", key, [offset, v]]]`.
    Send(Vec<SendMop>),
    /// `[["poll"]]`, completed as `[["poll", {key: [[offset, v], ...]}]]`.
    Poll(Option<Records>),
    /// A transaction with both sends and polls.
    Txn(Box<Txn>),
    /// Any other JSON value.
    Other(serde_json::Value),
}

/// A transaction that sends and polls.
#[derive(Debug, Clone, PartialEq)]
pub struct Txn {
    mops: Vec<Mop>,
    sends: Vec<SendMop>,
    polled: Option<Records>,
}

impl Txn {
    /// Creates a transaction from its micro-operations.
    pub fn new(mops: Vec<Mop>) -> Self {
        let mut txn = Self {
            sends: Vec::new(),
            polled: None,
            mops: Vec::new(),
        };
        for mop in &mops {
            match mop {
                Mop::Send(send) => txn.sends.push(send.clone()),
                Mop::Poll(None) => {}
                Mop::Poll(Some(records)) => {
                    let polled = txn.polled.get_or_insert_default();
                    for (key, list) in records {
                        polled.entry(key.clone()).or_default().extend(list);
                    }
                }
            }
        }
        txn.mops = mops;
        txn
    }

    /// Returns the micro-operations in order.
    pub fn mops(&self) -> &[Mop] {
        &self.mops
    }
}

impl From<serde_json::Value> for Value {
    /// Wraps arbitrary JSON without interpreting it as sends or polls.
    fn from(json: serde_json::Value) -> Self {
        match json {
            serde_json::Value::Null => Value::None,
            json => Value::Other(json),
        }
    }
}

impl Value {
    /// Returns the value as it appears in a history file.
    pub fn to_json(&self) -> Cow<'_, serde_json::Value> {
        match self {
            Value::Other(json) => Cow::Borrowed(json),
            value => Cow::Owned(serde_json::to_value(value).unwrap_or_default()),
        }
    }

    /// Returns the sends in order.
    pub fn sends(&self) -> &[SendMop] {
        match self {
            Value::Send(sends) => sends,
            Value::Txn(txn) => &txn.sends,
            _ => &[],
        }
    }

    /// Returns the records of all polls, concatenated per partition.
    pub fn polled(&self) -> Option<&Records> {
        match self {
            Value::Poll(records) => records.as_ref(),
            Value::Txn(txn) => txn.polled.as_ref(),
            _ => None,
        }
    }

    /// Returns whether the value contains a poll.
    pub fn polls(&self) -> bool {
        match self {
            Value::Poll(_) => true,
            Value::Txn(txn) => txn.mops.iter().any(|mop| matches!(mop, Mop::Poll(_))),
            _ => false,
        }
    }

    /// Reads the JSON text of a value.
    pub(super) fn from_json(text: &str) -> Result<Self, serde_json::Error> {
        if text == "null" {
            return Ok(Value::None);
        }
        if looks_like_mops(text)
            && let Ok(Mops(value)) = serde_json::from_str::<Mops>(text)
        {
            return Ok(value);
        }
        Ok(Value::Other(serde_json::from_str(text)?))
    }

    /// Converts parsed JSON, recognizing sends and polls.
    pub(super) fn from_parsed(value: serde_json::Value) -> Self {
        if value.is_null() {
            return Value::None;
        }
        let name = value.get(0).and_then(|mop| mop.get(0)?.as_str());
        let is_mops = name.is_some_and(|name| name.starts_with(['s', 'p']));
        match is_mops.then(|| Mops::deserialize(&value)) {
            Some(Ok(Mops(value))) => value,
            _ => Value::Other(value),
        }
    }
}

/// Tests the prefix of `text`, so that most other values are parsed only once.
fn looks_like_mops(text: &str) -> bool {
    let head: String = text
        .chars()
        .filter(|c| !c.is_ascii_whitespace())
        .take(4)
        .collect();
    head == "[[\"s" || head == "[[\"p"
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::None => serializer.serialize_none(),
            Value::Other(value) => value.serialize(serializer),
            Value::Send(mops) => serializer.collect_seq(mops),
            Value::Poll(None) => serializer.collect_seq([("poll",)]),
            Value::Poll(Some(records)) => serializer.collect_seq([("poll", RecordsJson(records))]),
            Value::Txn(txn) => serializer.collect_seq(&txn.mops),
        }
    }
}

impl Serialize for Mop {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Mop::Send(send) => send.serialize(serializer),
            Mop::Poll(None) => ("poll",).serialize(serializer),
            Mop::Poll(Some(records)) => ("poll", RecordsJson(records)).serialize(serializer),
        }
    }
}

/// Serializes records with their short strings decoded.
struct RecordsJson<'a>(&'a Records);

impl Serialize for RecordsJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, list)| (key, RecordListJson(list))))
    }
}

struct RecordListJson<'a>(&'a [(i64, i64)]);

impl Serialize for RecordListJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(
            self.0
                .iter()
                .map(|&(offset, value)| (offset, RecordValue(value))),
        )
    }
}

impl Serialize for SendMop {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut mop = serializer.serialize_tuple(3)?;
        mop.serialize_element("send")?;
        mop.serialize_element(&self.key)?;
        match self.offset {
            Some(offset) => mop.serialize_element(&(offset, RecordValue(self.value)))?,
            None => mop.serialize_element(&RecordValue(self.value))?,
        }
        mop.end()
    }
}

/// A non-empty list of micro-ops.
struct Mops(Value);

impl<'de> Deserialize<'de> for Mops {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct MopsVisitor;
        impl<'de> Visitor<'de> for MopsVisitor {
            type Value = Mops;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a list of sends or of polls")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Mops, A::Error> {
                let mut value = Value::None;
                while let Some(mop) = seq.next_element::<Mop>()? {
                    match join(value, mop) {
                        Ok(joined) => value = joined,
                        Err(mut mops) => {
                            while let Some(mop) = seq.next_element::<Mop>()? {
                                mops.push(mop);
                            }
                            return Ok(Mops(Value::Txn(Box::new(Txn::new(mops)))));
                        }
                    }
                }
                if let Value::Send(sends) = &mut value {
                    sends.shrink_to_fit();
                }
                Ok(Mops(value))
            }
        }
        deserializer.deserialize_seq(MopsVisitor)
    }
}

/// Appends `mop` to a value of the same kind. If the kinds differ, returns all micro-operations so
/// far as the error.
fn join(value: Value, mop: Mop) -> Result<Value, Vec<Mop>> {
    match (value, mop) {
        (Value::Send(mut sends), Mop::Send(send)) => {
            sends.push(send);
            Ok(Value::Send(sends))
        }
        (Value::Send(sends), poll) => {
            let mut mops: Vec<Mop> = sends.into_iter().map(Mop::Send).collect();
            mops.push(poll);
            Err(mops)
        }
        (Value::Poll(records), Mop::Send(send)) => Err(vec![Mop::Poll(records), Mop::Send(send)]),
        (Value::Poll(records), Mop::Poll(None)) => Ok(Value::Poll(records)),
        (Value::Poll(Some(mut records)), Mop::Poll(Some(more))) => {
            for (key, list) in more {
                records.entry(key).or_default().extend(list);
            }
            Ok(Value::Poll(Some(records)))
        }
        (_, Mop::Poll(records)) => Ok(Value::Poll(records)),
        (_, Mop::Send(send)) => Ok(Value::Send(vec![send])),
    }
}

/// One micro-op.
#[derive(Debug, Clone, PartialEq)]
pub enum Mop {
    /// Sends one record.
    Send(SendMop),
    /// Polls for records. An invocation has `None`.
    Poll(Option<Records>),
}

impl<'de> Deserialize<'de> for Mop {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct MopVisitor;
        impl<'de> Visitor<'de> for MopVisitor {
            type Value = Mop;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("[\"send\", key, value] or [\"poll\", records]")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Mop, A::Error> {
                let name: &str = seq.next_element()?.unwrap_or_default();
                let mop = match name {
                    "send" => read_send(&mut seq)?,
                    "poll" => Mop::Poll(seq.next_element_seed(RecordsVisitor)?.flatten()),
                    _ => return Err(de::Error::custom("expected send or poll")),
                };
                match seq.next_element::<de::IgnoredAny>()? {
                    None => Ok(mop),
                    Some(_) => Err(de::Error::custom("too many parts in a micro-op")),
                }
            }
        }
        deserializer.deserialize_seq(MopVisitor)
    }
}

fn read_send<'de, A: SeqAccess<'de>>(seq: &mut A) -> Result<Mop, A::Error> {
    let missing = || de::Error::custom("a send needs a key and a value");
    let key = match seq.next_element()?.ok_or_else(missing)? {
        serde_json::Value::String(key) => key,
        // Third-party histories also use numbers.
        serde_json::Value::Number(key) if !key.is_f64() => key.to_string(),
        _ => return Err(de::Error::custom("expected a partition key")),
    };
    let SendPayload { offset, value } = seq.next_element()?.ok_or_else(missing)?;
    Ok(Mop::Send(SendMop { key, offset, value }))
}

/// `v` or `[offset, v]`.
struct SendPayload {
    offset: Option<i64>,
    value: i64,
}

impl SendPayload {
    fn without_offset(RecordValue(value): RecordValue) -> Self {
        Self {
            offset: None,
            value,
        }
    }
}

impl<'de> Deserialize<'de> for SendPayload {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct PayloadVisitor;
        impl<'de> Visitor<'de> for PayloadVisitor {
            type Value = SendPayload;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an integer or [offset, integer]")
            }

            fn visit_i64<E: de::Error>(self, value: i64) -> Result<SendPayload, E> {
                RecordValueVisitor
                    .visit_i64(value)
                    .map(SendPayload::without_offset)
            }

            fn visit_u64<E: de::Error>(self, value: u64) -> Result<SendPayload, E> {
                RecordValueVisitor
                    .visit_u64(value)
                    .map(SendPayload::without_offset)
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<SendPayload, E> {
                RecordValueVisitor
                    .visit_str(word)
                    .map(SendPayload::without_offset)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<SendPayload, A::Error> {
                let offset: Option<i64> = seq.next_element()?.flatten();
                let RecordValue(value) = seq
                    .next_element()?
                    .ok_or_else(|| de::Error::custom("expected a value after the offset"))?;
                match seq.next_element::<de::IgnoredAny>()? {
                    None => Ok(SendPayload { offset, value }),
                    Some(_) => Err(de::Error::custom("expected only an offset and a value")),
                }
            }
        }
        deserializer.deserialize_any(PayloadVisitor)
    }
}

/// `{key: [[offset, value], ...]}` or null.
struct RecordsVisitor;

impl<'de> DeserializeSeed<'de> for RecordsVisitor {
    type Value = Option<Records>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for RecordsVisitor {
    type Value = Option<Records>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("records by partition key")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut records = BTreeMap::<String, Vec<_>>::new();
        while let Some((key, list)) = map.next_entry::<String, Vec<(i64, RecordValue)>>()? {
            let list = list
                .into_iter()
                .map(|(offset, RecordValue(value))| (offset, value));
            let stored = records.entry(key).or_default();
            stored.reserve_exact(list.len());
            stored.extend(list);
        }
        Ok(Some(compact(records)))
    }
}
