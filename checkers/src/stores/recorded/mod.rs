//! A store's history as tables: who asked for what and when, what each replica held after the last
//! fault, and which faults there were. Nothing here judges.

mod faults;
mod names;
mod replicas;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

pub(super) use faults::Fault;
use names::Names;
pub(super) use replicas::{Replicas, Round, texts};

use crate::facts::cluster::{Cluster, Watch};
use crate::history::{History, HistoryError, Op, OpType, Process, Value};
use crate::models::{Model, only};

/// `end` of what was never answered.
pub(super) const NEVER: u32 = u32::MAX;

/// How much a read was to know.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReadLevel {
    /// The newest value, by the strongest read that the store has.
    Newest,
    /// What the node that is asked holds itself.
    Local,
}

impl ReadLevel {
    /// Both, the stronger first.
    pub const ALL: [ReadLevel; 2] = [ReadLevel::Newest, ReadLevel::Local];

    /// As in a history.
    pub fn name(self) -> &'static str {
        match self {
            ReadLevel::Newest => "newest",
            ReadLevel::Local => "local",
        }
    }
}

/// How an operation ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ended {
    Ok,
    /// A cas that was answered: the key held another value than it expected.
    Differs,
    /// Certainly not done.
    Fail,
    Unknown,
}

/// One operation of a client.
#[derive(Debug, Clone, Copy)]
pub(super) struct Access {
    pub key: u32,
    pub client: u32,
    /// Node that was asked, or [`NEVER`].
    pub node: u32,
    /// Positions of its begin and its end in the history.
    pub inv: u32,
    pub end: u32,
    pub ended: Ended,
    /// Of a read.
    pub read: Option<ReadLevel>,
}

impl Access {
    /// When it had certainly taken effect.
    pub fn ret(&self) -> u32 {
        match self.ended {
            Ended::Ok => self.end,
            _ => NEVER,
        }
    }

    /// Whether it may have changed something.
    pub fn may_write(&self) -> bool {
        self.read.is_none() && matches!(self.ended, Ended::Ok | Ended::Unknown)
    }

    /// Whether the store answered, be it by a comparison that did not hold.
    pub fn is_answered(&self) -> bool {
        matches!(self.ended, Ended::Ok | Ended::Differs)
    }
}

/// The whole history as tables.
pub(super) struct Recorded<'h> {
    pub history: &'h History,
    pub model: Model,
    pub keys: Names,
    pub clients: Names,
    pub nodes: Names,
    /// In the order in which they began.
    pub accesses: Vec<Access>,
    pub replicas: Replicas<'h>,
    pub faults: Vec<Fault>,
    /// Leaders as the monitor saw them.
    pub cluster: Cluster,
}

impl<'h> Recorded<'h> {
    pub fn new(history: &'h History) -> Result<Self, HistoryError> {
        let model = model_of(history)?;
        only(history, model)?;
        let mut watch = Watch::default();
        history.ops().iter().for_each(|op| watch.see(op));
        let mut recorded = Self {
            history,
            model,
            keys: Names::default(),
            clients: Names::default(),
            nodes: Names::default(),
            accesses: Vec::with_capacity(history.ops().len() / 2),
            replicas: Replicas::default(),
            faults: faults::read(history),
            cluster: watch.cluster,
        };
        let header = history.header();
        let nodes = header.and_then(|header| header.extra.get("nodes")?.as_array());
        for node in nodes.into_iter().flatten().filter_map(Json::as_str) {
            recorded.nodes.number(node);
        }
        recorded.replicas = replicas::read(history, &mut recorded.nodes, &mut recorded.keys)?;
        for (position, op) in history.ops().iter().enumerate() {
            if op.process != Process::Nemesis && op.kind == OpType::Invoke {
                recorded.take(position, op)?;
            }
        }
        Ok(recorded)
    }

    fn take(&mut self, position: usize, op: &'h Op) -> Result<(), HistoryError> {
        let end = self.history.partner(position);
        let done = end.map(|end| &self.history.ops()[end]);
        let is_read = op.f == "read";
        let read = match is_read {
            true => Some(level_of(op, done).map_err(|reason| self.error(position, reason))?),
            false => None,
        };
        let node = done.and_then(|done| done.node.as_deref());
        let node = node.or(op.node.as_deref());
        let access = Access {
            key: self.key(op),
            client: match (&op.client, op.process) {
                (Some(client), _) => self.clients.number(client),
                (None, process) => self.clients.number(&format!("process {process}")),
            },
            node: node.map_or(NEVER, |node| self.nodes.number(node)),
            inv: position as u32,
            end: end.map_or(NEVER, |end| end as u32),
            ended: ended(op, done),
            read,
        };
        self.accesses.push(access);
        Ok(())
    }

    fn key(&mut self, op: &Op) -> u32 {
        match op.extra.get("key") {
            None | Some(Json::Null) => self.keys.number(""),
            Some(Json::String(key)) => self.keys.number(key),
            Some(other) => self.keys.number(&other.to_string()),
        }
    }

    /// The error of the line at `position`.
    pub fn error(&self, position: usize, reason: impl Into<String>) -> HistoryError {
        HistoryError::new(self.history.line_of(position), reason.into())
    }

    /// Reads, and all else, with their numbers.
    pub fn reads_and_writes(&self, accesses: &[u32]) -> [Vec<(u32, Access)>; 2] {
        let of = |at: &u32| (*at, self.accesses[*at as usize]);
        let each = accesses.iter().map(of);
        let (reads, writes) = each.partition(|(_, access)| access.read.is_some());
        [reads, writes]
    }

    /// What each replica held of a key in the last whole round, where there was one: several values where
    /// they stood side by side, none where the key was never written there.
    pub fn held(&self, key: u32) -> Vec<Vec<Json>> {
        let (round, key) = (self.replicas.last(), self.keys.name(key));
        let reports = round.into_iter().flat_map(|round| round.reports.values());
        let texts = reports.map(|report| report.values.get(key).and_then(Json::as_array));
        texts
            .map(|texts| texts.into_iter().flatten().map(replicas::plain).collect())
            .collect()
    }

    /// The op at a position.
    pub fn op(&self, position: u32) -> &'h Op {
        &self.history.ops()[position as usize]
    }

    /// The op that says what came of an access: its end, or else its begin.
    pub fn told(&self, access: &Access) -> &'h Op {
        match access.is_answered() && access.end != NEVER {
            true => self.op(access.end),
            false => self.op(access.inv),
        }
    }

    /// A key as a sentence names it.
    pub fn key_name(&self, key: u32) -> &str {
        match self.keys.name(key) {
            "" if self.model == Model::SetFull => "the set",
            "" if self.model == Model::Counter => "the counter",
            "" => "the register",
            name => name,
        }
    }

    /// Accesses by key, each in the order in which they began.
    pub fn by_key(&self) -> Vec<Vec<u32>> {
        let mut by_key = vec![Vec::new(); self.keys.len()];
        for (at, access) in (0..).zip(&self.accesses) {
            by_key[access.key as usize].push(at);
        }
        by_key
    }
}

/// What the values of a store are.
fn model_of(history: &History) -> Result<Model, HistoryError> {
    let header = history.header();
    let named = header.and_then(|header| header.extra.get("model")?.as_str());
    match named.map(str::parse::<Model>) {
        None | Some(Ok(Model::Register | Model::CasRegister)) => Ok(Model::CasRegister),
        Some(Ok(Model::Set | Model::SetFull)) => Ok(Model::SetFull),
        Some(Ok(Model::Counter)) => Ok(Model::Counter),
        Some(_) => Err(HistoryError::new(
            1,
            format!(
                "a store holds cas-register, set-full or counter, not {}; --model judges the history without its store",
                named.unwrap_or_default()
            ),
        )),
    }
}

fn level_of(op: &Op, done: Option<&Op>) -> Result<ReadLevel, String> {
    let named = |op: &Op| op.extra.get("level").cloned();
    match named(op).or_else(|| done.and_then(named)) {
        None | Some(Json::Null) => Ok(ReadLevel::Newest),
        Some(Json::String(level)) if level == "newest" => Ok(ReadLevel::Newest),
        Some(Json::String(level)) if level == "local" => Ok(ReadLevel::Local),
        Some(other) => Err(format!(
            "the level of a read is newest or local, not {other}"
        )),
    }
}

fn ended(op: &Op, done: Option<&Op>) -> Ended {
    match done.map(|done| (done.kind, &done.error)) {
        Some((OpType::Ok, _)) => Ended::Ok,
        Some((OpType::Fail, None)) if op.f == "cas" => Ended::Differs,
        Some((OpType::Fail, _)) => Ended::Fail,
        _ => Ended::Unknown,
    }
}

/// An op's value as JSON.
pub(super) fn json(op: &Op) -> Option<&Json> {
    static NULL: Json = Json::Null;
    match &op.value {
        Value::None => Some(&NULL),
        Value::Other(json) => Some(json),
        _ => None,
    }
}
