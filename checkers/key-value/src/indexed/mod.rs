//! Indexes a key-value history: client operations, final replica contents and faults.

mod faults;
mod names;
mod replicas;

use plimsoll_checkers_core::timeline::Timeline;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

pub(super) use faults::Fault;
use names::Interner;
pub(super) use replicas::{Replicas, Round};

use plimsoll_checkers_core::choice::UnknownChoice;
use plimsoll_checkers_core::history::{History, HistoryError, Model, Op, OpType, Process, Value};
use plimsoll_linearizability::models::require_known_ops;
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

/// The completion position of an operation that never completed.
pub(super) const NEVER: u32 = u32::MAX;

/// The consistency that a read requested.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum ReadLevel {
    /// The newest value, using the store's strongest read.
    Newest,
    /// The value on the node that received the request.
    Local,
}

impl ReadLevel {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// All levels, strongest first.
    pub const ALL: [ReadLevel; 2] = [ReadLevel::Newest, ReadLevel::Local];
}

/// The outcome of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AccessOutcome {
    Ok,
    /// A cas that found a value other than the expected one.
    Mismatch,
    /// Definitely not applied.
    Fail,
    Unknown,
}

/// One client operation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Access {
    pub key: u32,
    pub client: u32,
    /// The node that received the request, or [`NEVER`] if it is unknown.
    pub node: u32,
    /// The positions of the invocation and the completion.
    pub inv: u32,
    pub end: u32,
    pub outcome: AccessOutcome,
    /// The read level, or `None` for a write.
    pub read: Option<ReadLevel>,
}

impl Access {
    /// Returns the position of the acknowledgment, or [`NEVER`].
    pub fn ret(&self) -> u32 {
        match self.outcome {
            AccessOutcome::Ok => self.end,
            _ => NEVER,
        }
    }

    /// Returns whether this is a write that may have taken effect.
    pub fn may_write(&self) -> bool {
        self.read.is_none() && matches!(self.outcome, AccessOutcome::Ok | AccessOutcome::Unknown)
    }

    /// Returns whether the store served the request. A cas mismatch counts as served.
    pub fn is_served(&self) -> bool {
        matches!(self.outcome, AccessOutcome::Ok | AccessOutcome::Mismatch)
    }
}

/// A key-value history with interned keys, clients and nodes.
pub(super) struct HistoryIndex<'h> {
    pub history: &'h History,
    pub model: Model,
    pub keys: Interner,
    pub clients: Interner,
    pub nodes: Interner,
    /// In invocation order.
    pub accesses: Vec<Access>,
    pub replicas: Replicas,
    pub faults: Vec<Fault>,
    pub timeline: &'h Timeline,
}

impl<'h> HistoryIndex<'h> {
    pub fn new(history: &'h History, timeline: &'h Timeline) -> Result<Self, HistoryError> {
        let model = model_of(history)?;
        require_known_ops(history, model)?;

        let mut indexed = Self {
            history,
            model,
            keys: Interner::default(),
            clients: Interner::default(),
            nodes: Interner::default(),
            accesses: Vec::with_capacity(history.ops().len() / 2),
            replicas: Replicas::default(),
            faults: faults::read(history, timeline),
            timeline,
        };
        for node in history
            .header()
            .into_iter()
            .flat_map(|header| &header.nodes)
        {
            indexed.nodes.number(node);
        }
        indexed.replicas = replicas::read(history, &mut indexed.nodes, &mut indexed.keys)?;
        for (position, op) in history.ops().iter().enumerate() {
            if op.process != Process::Nemesis && op.kind == OpType::Invoke {
                indexed.add_access(position, op)?;
            }
        }
        Ok(indexed)
    }

    fn add_access(&mut self, position: usize, op: &'h Op) -> Result<(), HistoryError> {
        let end = self.history.partner(position);
        let completion = end.map(|end| &self.history.ops()[end]);
        let is_read = op.f == "read";
        let read = if is_read {
            Some(self.level_of(position, op, completion)?)
        } else {
            None
        };
        let node = completion.and_then(|completion| completion.node.as_deref());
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
            outcome: outcome(op, completion),
            read,
        };
        self.accesses.push(access);
        Ok(())
    }

    fn level_of(
        &self,
        position: usize,
        op: &Op,
        completion: Option<&Op>,
    ) -> Result<ReadLevel, HistoryError> {
        match op
            .extra
            .get("level")
            .or_else(|| completion?.extra.get("level"))
        {
            None | Some(Json::Null) => Ok(ReadLevel::Newest),
            Some(Json::String(level)) if level == "newest" => Ok(ReadLevel::Newest),
            Some(Json::String(level)) if level == "local" => Ok(ReadLevel::Local),
            Some(other) => {
                let reason = format!("the level of a read must be newest or local, not {other}");
                Err(self.error(position, reason))
            }
        }
    }

    fn key(&mut self, op: &Op) -> u32 {
        match op.extra.get("key") {
            None | Some(Json::Null) => self.keys.number(""),
            Some(Json::String(key)) => self.keys.number(key),
            Some(other) => self.keys.number(&other.to_string()),
        }
    }

    /// Returns an error that points to the line of the op at `position`.
    pub fn error(&self, position: usize, reason: impl std::fmt::Display) -> HistoryError {
        HistoryError::new(self.history.line_of(position), reason)
    }

    /// Splits `accesses` into reads and writes, each with its index.
    pub fn reads_and_writes(&self, accesses: &[u32]) -> [Vec<(u32, Access)>; 2] {
        let with_index = |at: &u32| (*at, self.accesses[*at as usize]);
        let each = accesses.iter().map(with_index);
        let (reads, writes) = each.partition(|(_, access)| access.read.is_some());
        [reads, writes]
    }

    /// Returns each replica's values for `key` in the final read, or nothing if that read is
    /// incomplete. A replica has several values if there are siblings.
    pub fn final_values(&self, key: u32) -> Vec<Vec<Json>> {
        let round = self.replicas.last();
        let key = self.keys.name(key);
        let reports = round.into_iter().flat_map(|round| round.reports.values());
        reports
            .map(|report| report.siblings(key).collect())
            .collect()
    }

    /// Returns the op at `position`.
    pub fn op(&self, position: u32) -> &'h Op {
        &self.history.ops()[position as usize]
    }

    /// Returns the completion if the request was served, and otherwise the invocation.
    pub fn reported_op(&self, access: &Access) -> &'h Op {
        if access.is_served() && access.end != NEVER {
            self.op(access.end)
        } else {
            self.op(access.inv)
        }
    }

    /// Returns the name of a key for use in messages.
    pub fn key_name(&self, key: u32) -> &str {
        match self.keys.name(key) {
            "" if self.model == Model::SetFull => "the set",
            "" if self.model == Model::Counter => "the counter",
            "" => "the register",
            name => name,
        }
    }

    /// Builds one table per key from its access indices, which are in invocation order.
    pub fn tables<T>(
        &self,
        new: impl Fn(&Self, u32, &[u32]) -> Result<T, HistoryError>,
    ) -> Result<Vec<T>, HistoryError> {
        let mut by_key = vec![Vec::new(); self.keys.len()];
        for (at, access) in (0..).zip(&self.accesses) {
            by_key[access.key as usize].push(at);
        }
        let keys = (0..).zip(&by_key);
        keys.map(|(key, accesses)| new(self, key, accesses))
            .collect()
    }
}

/// Returns the data type that the header names.
fn model_of(history: &History) -> Result<Model, HistoryError> {
    let Some(header) = history.header() else {
        return Ok(Model::CasRegister);
    };
    header.validate_field("model")?;
    match header.model {
        None | Some(Model::Register | Model::CasRegister) => Ok(Model::CasRegister),
        Some(Model::Set | Model::SetFull) => Ok(Model::SetFull),
        Some(Model::Counter) => Ok(Model::Counter),
        Some(other) => Err(HistoryError::new(
            1,
            format!(
                "a key-value store's model must be cas-register, set-full or counter, not {}; use --model to ignore the store's guarantees",
                other.name()
            ),
        )),
    }
}

fn outcome(op: &Op, completion: Option<&Op>) -> AccessOutcome {
    match completion.map(|completion| (completion.kind, &completion.error)) {
        Some((OpType::Ok, _)) => AccessOutcome::Ok,
        Some((OpType::Fail, None)) if op.f == "cas" => AccessOutcome::Mismatch,
        Some((OpType::Fail, _)) => AccessOutcome::Fail,
        _ => AccessOutcome::Unknown,
    }
}

/// Returns an op's value, or `None` if it is a log op.
pub(super) fn json(op: &Op) -> Option<&Json> {
    static NULL: Json = Json::Null;
    match &op.value {
        Value::None => Some(&NULL),
        Value::Other(json) => Some(json),
        _ => None,
    }
}
