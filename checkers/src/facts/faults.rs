//! Extracts fault windows and the result of the settle phase from nemesis operations.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::fault_description::FaultDescription;
use crate::history::{History, Op, Process, Value};

/// The uncertainty of the start and end of a fault, in nanoseconds.
///
/// A fault's effects can extend beyond its recorded window. For example, a killed process stops
/// before the harness reaps it.
pub const FAULT_MARGIN_NS: u64 = 1_000_000_000;

/// The interval from the injection of a fault until it was healed and its nodes served again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredFaultWindow")]
pub struct FaultWindow {
    /// The fault's number in the schedule.
    pub id: u64,
    /// The name of the fault, such as `kill`, `pause` or `partition`.
    pub fault: String,
    /// The affected nodes.
    pub targets: Vec<String>,
    /// Details recorded by the nemesis, for display.
    pub detail: String,
    /// The injection time, in nanoseconds since the start of the run.
    pub from_ns: u64,
    /// The heal time, in nanoseconds since the start of the run. `None` if no heal was recorded.
    pub to_ns: Option<u64>,
    /// The properties of this kind of fault.
    pub description: FaultDescription,
}

/// A [`FaultWindow`] in a stored verdict. Older verdicts have no description.
#[derive(Deserialize)]
struct StoredFaultWindow {
    id: u64,
    fault: String,
    targets: Vec<String>,
    detail: String,
    from_ns: u64,
    to_ns: Option<u64>,
    description: Option<FaultDescription>,
}

impl From<StoredFaultWindow> for FaultWindow {
    fn from(stored: StoredFaultWindow) -> Self {
        let fallback = || FaultDescription::from_name(&stored.fault);
        Self {
            description: stored.description.unwrap_or_else(fallback),
            id: stored.id,
            fault: stored.fault,
            targets: stored.targets,
            detail: stored.detail,
            from_ns: stored.from_ns,
            to_ns: stored.to_ns,
        }
    }
}

impl FaultWindow {
    /// Returns the windows of the verified faults in `ops`, ordered by start time.
    pub fn from_ops<'h>(ops: impl Iterator<Item = &'h Op>) -> Vec<Self> {
        FaultTracker::collect(ops)
    }

    /// Returns the heal time, or the maximum if the fault was never healed.
    pub fn end_ns(&self) -> u64 {
        self.to_ns.unwrap_or(u64::MAX)
    }

    /// Returns whether `node` is one of the targets.
    pub fn has_target(&self, node: &str) -> bool {
        self.targets.iter().any(|target| target == node)
    }

    /// Returns whether the fault was active at `time_ns`. Both bounds are inclusive.
    pub fn contains(&self, time_ns: u64) -> bool {
        self.from_ns <= time_ns && self.to_ns.is_none_or(|to| time_ns <= to)
    }
}

/// The result of waiting for the cluster to recover.
#[derive(Debug, Clone)]
pub(crate) struct SettleResult {
    pub position: u32,
    pub settled: bool,
    pub unsettled: Vec<String>,
    /// The number of readable replicas of each partition that permanently lost some.
    pub replicas_left: BTreeMap<String, usize>,
    pub two_leaders: Vec<StaleLeader>,
}

/// A broker that claims leadership in an old leader epoch.
#[derive(Debug, Clone)]
pub(crate) struct StaleLeader {
    pub key: String,
    pub node: String,
    pub leader_epoch: i64,
    pub newest_epoch: i64,
}

/// Returns the fields of a nemesis operation whose value is a JSON object.
pub(crate) fn nemesis_value(op: &Op) -> Option<&serde_json::Map<String, Json>> {
    match (&op.process, &op.value) {
        (Process::Nemesis, Value::Other(Json::Object(fields))) => Some(fields),
        _ => None,
    }
}

/// Collects the windows of verified faults, ordered by start time.
#[derive(Debug, Clone, Default)]
pub(crate) struct FaultTracker {
    pub windows: Vec<FaultWindow>,
    /// The index in `windows` of each active fault, by fault id.
    open: BTreeMap<u64, usize>,
    /// The injection time of each fault that is not verified yet, by fault id.
    started_ns: BTreeMap<u64, u64>,
}

impl FaultTracker {
    /// Returns the fault windows of a complete sequence of nemesis operations.
    pub(crate) fn collect<'h>(nemesis: impl Iterator<Item = &'h Op>) -> Vec<FaultWindow> {
        let mut tracker = Self::default();
        nemesis.for_each(|op| _ = tracker.observe(op));
        tracker.windows
    }

    /// Processes one nemesis operation, and returns whether it starts or ends a fault.
    pub(crate) fn observe(&mut self, op: &Op) -> bool {
        let Some(fields) = nemesis_value(op) else {
            return false;
        };
        let id = fields.get("id").and_then(Json::as_u64).unwrap_or(op.index);
        match text(fields, "phase") {
            "started" => {
                self.started_ns.insert(id, op.time);
                true
            }
            "installed" => {
                let from_ns = self.started_ns.remove(&id).unwrap_or(op.time);
                let row = self
                    .windows
                    .partition_point(|window| window.from_ns <= from_ns);
                self.open
                    .values_mut()
                    .filter(|later| **later >= row)
                    .for_each(|later| *later += 1);
                self.open.insert(id, row);
                self.windows.insert(row, window(id, from_ns, op, fields));
                true
            }
            "healed" => {
                let row = self.open.remove(&id);
                let healed = row.and_then(|row| self.windows.get_mut(row));
                healed.map(|window| window.to_ns = Some(op.time)).is_some()
            }
            _ => false,
        }
    }
}

fn window(id: u64, from_ns: u64, op: &Op, fields: &serde_json::Map<String, Json>) -> FaultWindow {
    FaultWindow {
        id,
        fault: op.f.clone(),
        description: FaultDescription::from_op(op),
        targets: texts(fields, "targets"),
        detail: text(fields, "detail").to_owned(),
        from_ns,
        to_ns: None,
    }
}

/// Returns the position of the first proof that the cluster had lost the whole topic, and the
/// topic's partitions.
pub(super) fn topic_gone<'h>(
    history: &'h History,
    nemesis: &[u32],
) -> Option<(u32, &'h Vec<Json>)> {
    nemesis.iter().find_map(|&position| {
        let op = &history.ops()[position as usize];
        let fields = nemesis_value(op).filter(|_| op.f == "topic-gone")?;
        let keys = fields.get("keys")?.as_array()?;
        (fields.get("is_whole_topic")? == true).then_some((position, keys))
    })
}

/// Returns the last recorded result of the settle phase.
pub(super) fn settled(history: &History, nemesis: &[u32]) -> Option<SettleResult> {
    let (position, op) = nemesis
        .iter()
        .rev()
        .map(|&position| (position, &history.ops()[position as usize]))
        .find(|(_, op)| op.f == "settled" && nemesis_value(op).is_some())?;
    let fields = nemesis_value(op)?;
    let claims = fields.get("two_leaders").and_then(Json::as_array);
    Some(SettleResult {
        position,
        settled: fields
            .get("settled")
            .and_then(Json::as_bool)
            .unwrap_or(false),
        unsettled: texts(fields, "unsettled"),
        replicas_left: replicas_left(fields).collect(),
        two_leaders: claims.into_iter().flatten().filter_map(claim).collect(),
    })
}

/// Returns the number of remaining replicas of each partition that permanently lost some.
pub(crate) fn replicas_left(
    fields: &serde_json::Map<String, Json>,
) -> impl Iterator<Item = (String, usize)> + '_ {
    let left = fields.get("replicas_left").and_then(Json::as_object);
    left.into_iter()
        .flatten()
        .filter_map(|(key, count)| Some((key.clone(), usize::try_from(count.as_u64()?).ok()?)))
}

fn claim(value: &Json) -> Option<StaleLeader> {
    let fields = value.as_object()?;
    Some(StaleLeader {
        key: text(fields, "key").to_owned(),
        node: text(fields, "node").to_owned(),
        leader_epoch: fields.get("leader_epoch")?.as_i64()?,
        newest_epoch: fields.get("newest_epoch")?.as_i64()?,
    })
}

fn text<'a>(fields: &'a serde_json::Map<String, Json>, name: &str) -> &'a str {
    fields.get(name).and_then(Json::as_str).unwrap_or("")
}

fn texts(fields: &serde_json::Map<String, Json>, name: &str) -> Vec<String> {
    let list = fields.get(name).and_then(Json::as_array);
    let texts = list.into_iter().flatten().filter_map(Json::as_str);
    texts.map(str::to_owned).collect()
}
