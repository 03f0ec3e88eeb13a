//! A recorded event and its JSON representation.

use std::borrow::Cow;
use std::fmt;

use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value as Json};
use thiserror::Error;

use super::partition_map::{PartitionMap, compact};
use super::process::ProcessId;
use super::{Process, ReadInfo, Value, number};

/// An event's type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OpType {
    /// The operation was invoked.
    Invoke,
    /// The operation definitely took effect.
    Ok,
    /// The operation definitely did not take effect.
    Fail,
    /// The outcome is unknown. Nemesis events also have this type.
    Info,
}

impl OpType {
    /// Parses the value of a `type` field.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        match name {
            "invoke" => Some(OpType::Invoke),
            "ok" => Some(OpType::Ok),
            "fail" => Some(OpType::Fail),
            "info" => Some(OpType::Info),
            _ => None,
        }
    }
}

/// The outcome of an operation, or of one attempt at it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// It succeeded.
    Ok,
    /// It definitely did not take effect.
    Fail,
    /// It may or may not have taken effect.
    Info,
}

/// One request of an operation that can be retried.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The node that the request was sent to.
    pub node: String,
    /// The outcome of the request.
    pub outcome: Outcome,
    /// The error, if the request did not succeed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The send time, in nanoseconds since the start of the run.
    #[serde(default)]
    pub time: u64,
}

/// One event of the history.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Op {
    /// The event's sequence number. Findings refer to events by this index.
    pub index: u64,
    /// Nanoseconds since the run's start.
    pub time: u64,
    /// The process that executed the operation.
    pub process: Process,
    /// The event type, named `type` in JSON.
    #[serde(rename = "type")]
    pub kind: OpType,
    /// The name of the operation or fault, such as `send`, `poll` or `kill`.
    pub f: String,
    /// The argument of an invocation, or the result of a completion.
    pub value: Value,
    /// The error of a failed or indeterminate operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The node that the request was sent to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Stable name of the client behind the process.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// The `acks` setting of a send: 0, 1 or -1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acks: Option<i16>,
    /// The requests of an operation that can be retried. Empty if a client library handled the
    /// retries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts: Option<Vec<Attempt>>,
    /// Fetch metadata by partition key.
    #[serde(skip_serializing_if = "PartitionMap::is_empty")]
    #[serde(serialize_with = "serialize_reads")]
    pub reads: PartitionMap<ReadInfo>,
    /// All other fields, which are preserved when the event is written.
    #[serde(flatten)]
    pub extra: Map<String, Json>,
}

/// The field that [`Op::mark_abandoned`] adds.
const ABANDONED: &str = "abandoned";

impl Op {
    /// Records that the harness, and not the client, ended the operation of this completion.
    pub fn mark_abandoned(&mut self) {
        self.extra.insert(ABANDONED.to_owned(), true.into());
    }

    /// Returns whether the harness, and not the client, ended the operation of this completion.
    pub fn is_abandoned(&self) -> bool {
        self.extra.contains_key(ABANDONED)
    }

    /// Creates an event with index 0, time 0 and no optional fields.
    pub fn new(process: Process, kind: OpType, f: impl Into<String>, value: Value) -> Self {
        Self {
            index: 0,
            time: 0,
            process,
            kind,
            f: f.into(),
            value,
            error: None,
            node: None,
            client: None,
            acks: None,
            attempts: None,
            reads: PartitionMap::new(),
            extra: Map::new(),
        }
    }

    /// Appends this op as one line of JSON, newline included.
    pub fn write_json_line(&self, line: &mut Vec<u8>) {
        let start = line.len();
        if serde_json::to_writer(&mut *line, self).is_err() {
            // This needs a non-string map key or a failing writer, and neither can occur. Even so,
            // never leave a partial line.
            line.truncate(start);
            return;
        }
        line.push(b'\n');
    }
}

fn serialize_reads<S: Serializer>(
    reads: &PartitionMap<ReadInfo>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(reads)
}

/// An event as parsed. Third-party histories can omit the index and time, and can name processes.
pub(crate) struct ParsedOp {
    pub index: Option<u64>,
    pub time: Option<u64>,
    /// The name of the process, if it is not a number.
    pub process_name: Option<String>,
    pub op: Op,
    has_process: bool,
    has_type: bool,
}

impl ParsedOp {
    /// Creates an event with no fields set.
    pub(crate) fn new() -> Self {
        Self {
            index: None,
            time: None,
            process_name: None,
            op: Op::new(Process::Nemesis, OpType::Info, String::new(), Value::None),
            has_process: false,
            has_type: false,
        }
    }

    /// Sets a field that was parsed from a format other than JSON lines.
    pub(crate) fn set(&mut self, name: &str, value: Json) -> Result<(), FieldError> {
        let malformed = |error| FieldError::Malformed {
            name: name.to_owned(),
            error,
        };
        let op = &mut self.op;
        match name {
            "index" => self.index = number::index(&value)?,
            "time" => self.time = number::time(&value),
            "process" => {
                let id: ProcessId = serde_json::from_value(value).map_err(malformed)?;
                self.set_process(id);
            }
            "type" => {
                let kind = value.as_str().and_then(OpType::from_name);
                self.set_kind(kind.ok_or(FieldError::Type(value))?);
            }
            "f" => OpName(op.f) = serde_json::from_value(value).map_err(malformed)?,
            "value" => op.value = Value::from_parsed(value),
            "error" => op.error = error_text(value),
            "node" => op.node = serde_json::from_value(value).map_err(malformed)?,
            "client" => op.client = serde_json::from_value(value).map_err(malformed)?,
            "acks" => op.acks = serde_json::from_value(value).map_err(malformed)?,
            "attempts" => op.attempts = serde_json::from_value(value).map_err(malformed)?,
            "reads" => op.reads = compact(serde_json::from_value(value).map_err(malformed)?),
            _ => _ = op.extra.insert(name.to_owned(), value),
        }
        Ok(())
    }

    /// Sets the event type.
    pub(crate) fn set_kind(&mut self, kind: OpType) {
        self.op.kind = kind;
        self.has_type = true;
    }

    /// Returns whether `reads` or the nonstandard field `name` is already set.
    pub(crate) fn has_extra(&self, name: &str) -> bool {
        match name {
            "reads" => !self.op.reads.is_empty(),
            name => self.op.extra.contains_key(name),
        }
    }

    /// Sets the process.
    pub(crate) fn set_process(&mut self, id: ProcessId) {
        match id {
            ProcessId::Known(process) => self.op.process = process,
            // The reader assigns a number once it has seen all processes.
            ProcessId::Named(name) => {
                self.op.process = Process::Client(0);
                self.process_name = Some(name);
            }
        }
        self.has_process = true;
    }

    /// Returns the event if its required fields are set.
    pub(crate) fn complete(self) -> Result<Self, &'static str> {
        match (self.has_process, self.has_type) {
            (false, _) => Err("missing field `process`"),
            (_, false) => Err("missing field `type`"),
            _ => Ok(self),
        }
    }
}

/// A value that its field of an operation cannot have.
#[derive(Debug, Error)]
pub(crate) enum FieldError {
    #[error(transparent)]
    Index(#[from] number::InvalidIndex),
    #[error("an op's type must be invoke, ok, fail or info, found {0}")]
    Type(Json),
    #[error("invalid field {name}: {error}")]
    Malformed {
        name: String,
        error: serde_json::Error,
    },
}

impl<'de> Deserialize<'de> for ParsedOp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(OpVisitor)
    }
}

struct OpVisitor;

impl<'de> Visitor<'de> for OpVisitor {
    type Value = ParsedOp;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an operation")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ParsedOp, A::Error> {
        let mut line = ParsedOp::new();
        while let Some(FieldName(name)) = map.next_key()? {
            match &*name {
                "index" => {
                    line.index = number::index(&map.next_value()?).map_err(de::Error::custom)?
                }
                "time" => line.time = number::time(&map.next_value()?),
                "process" => line.set_process(map.next_value()?),
                "type" => line.set_kind(map.next_value()?),
                "f" => OpName(line.op.f) = map.next_value()?,
                "value" => line.op.value = read_value(&mut map)?,
                "error" => line.op.error = error_text(map.next_value()?),
                "node" => line.op.node = map.next_value()?,
                "client" => line.op.client = map.next_value()?,
                "acks" => line.op.acks = map.next_value()?,
                "attempts" => line.op.attempts = map.next_value()?,
                "reads" => line.op.reads = compact(map.next_value()?),
                _ => {
                    line.op.extra.insert(name.into_owned(), map.next_value()?);
                }
            }
        }
        line.complete().map_err(de::Error::custom)
    }
}

/// A field name, borrowed unless it contains escapes.
#[derive(Deserialize)]
struct FieldName<'a>(#[serde(borrow)] Cow<'a, str>);

/// An operation name. Null is read as the empty string.
#[derive(Deserialize)]
struct OpName(#[serde(deserialize_with = "null_is_empty")] String);

fn null_is_empty<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(Option::<String>::deserialize(deserializer)?.unwrap_or_default())
}

fn read_value<'de, A: MapAccess<'de>>(map: &mut A) -> Result<Value, A::Error> {
    let text: &RawValue = map.next_value()?;
    Value::from_json(text.get()).map_err(de::Error::custom)
}

/// Converts an error to text. Third-party histories also use lists and maps as errors.
fn error_text(error: Json) -> Option<String> {
    match error {
        Json::Null => None,
        Json::String(text) => Some(text),
        other => Some(other.to_string()),
    }
}

/// Returns the `key` field of an op as text, if it has one.
pub fn key_of(op: &Op) -> Option<String> {
    op.extra.get("key").map(|key| match key {
        serde_json::Value::String(text) => text.clone(),
        other => other.to_string(),
    })
}
