//! Converts typed facts to and from the nemesis events of a history.
//!
//! Writers and readers share one type per fact. To add one, define a struct and name it in
//! `observations!`.
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::op::{Op, OpType};
use super::process::Process;
use super::value::Value;

/// The value of a nemesis event with a fixed name.
pub trait Observation: Serialize + DeserializeOwned {
    /// The event's `f`.
    const NAME: &str;

    /// Returns whether `op` has this name, whatever its value.
    fn is(op: &Op) -> bool {
        op.process == Process::Nemesis && op.f == Self::NAME
    }

    /// Returns `None` if `op` is another kind of event or is malformed.
    fn from_op(op: &Op) -> Option<Self> {
        if !Self::is(op) {
            return None;
        }
        Self::deserialize(fields(op)?).ok()
    }

    /// Returns the event. The journal adds its index and time.
    fn to_op(&self) -> Op {
        nemesis_op(Self::NAME, self)
    }
}

/// Returns the value of a nemesis event if it is an object. Jepsen's events also have lists.
pub(super) fn fields(op: &Op) -> Option<&serde_json::Map<String, Json>> {
    match (op.process, &op.value) {
        (Process::Nemesis, Value::Other(json)) => json.as_object(),
        _ => None,
    }
}

pub(super) fn nemesis_op(f: &str, value: &impl Serialize) -> Op {
    let value = Value::Other(serde_json::to_value(value).unwrap_or_default());
    Op::new(Process::Nemesis, OpType::Info, f, value)
}

/// Gives each type its name in a history.
macro_rules! observations {
    ($($type:ty = $name:literal,)*) => {
        $(impl $crate::history::Observation for $type {
            const NAME: &str = $name;
        })*
    };
}
pub(super) use observations;
