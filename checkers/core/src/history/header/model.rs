//! The data type of a history's operations, which selects its checker.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};
use thiserror::Error;

use crate::choice::UnknownChoice;

/// The data type that a history is checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Model {
    /// A partitioned, replicated log: `send`, `poll` and `txn`.
    Log,
    /// `read` and `write`.
    Register,
    /// `read`, `write` and `cas` of `[from, to]`.
    CasRegister,
    /// `read`, `write` and `cas` whose responses include a revision.
    VersionedRegister,
    /// `txn`s that read and write several registers at once.
    MultiRegister,
    /// A FIFO queue: `enqueue` and `dequeue`.
    Queue,
    /// `enqueue`, `dequeue` and `drain`. Checks for lost and unexpected elements, but not order.
    TotalQueue,
    /// `add`, and a final `read` of the whole set.
    Set,
    /// `add`, and a `read` of the whole set at any time.
    SetFull,
    /// `add` of a number and `read`.
    Counter,
    /// `generate`.
    UniqueIds,
    /// `acquire` and `release`.
    Mutex,
    /// `get`, `put` and `append` by key.
    Kv,
    /// Any ops. Only counts their outcomes.
    Stats,
    /// The `app`, `group` and `txn` workloads. Only a header can select it.
    Pipeline,
    /// The `mirror` workload. Only a header can select it.
    Mirror,
    /// Operations that only a custom checker understands.
    Custom,
}

impl Model {
    /// The built-in models and their names.
    pub const NAMES: [(&'static str, Model); 14] = [
        ("log", Model::Log),
        ("register", Model::Register),
        ("cas-register", Model::CasRegister),
        ("versioned-register", Model::VersionedRegister),
        ("multi-register", Model::MultiRegister),
        ("queue", Model::Queue),
        ("total-queue", Model::TotalQueue),
        ("set", Model::Set),
        ("set-full", Model::SetFull),
        ("counter", Model::Counter),
        ("unique-ids", Model::UniqueIds),
        ("mutex", Model::Mutex),
        ("kv", Model::Kv),
        ("stats", Model::Stats),
    ];

    /// Returns the name used on the command line and in headers.
    pub fn name(self) -> &'static str {
        let recorded = [("pipeline", Model::Pipeline), ("mirror", Model::Mirror)];
        let mut names = Self::NAMES.iter().chain(&recorded);
        names
            .find(|(_, model)| *model == self)
            .map_or("custom", |(name, _)| name)
    }
}

/// A name that no model has.
#[derive(Debug, Error)]
#[error("unknown model \"{name}\"; available models: {}", Model::NAMES.map(|(known, _)| known).join(", "))]
pub struct UnknownModel {
    name: String,
}

impl FromStr for Model {
    type Err = UnknownModel;

    fn from_str(text: &str) -> Result<Self, UnknownModel> {
        match Self::NAMES.iter().find(|(name, _)| *name == text) {
            Some(&(_, model)) => Ok(model),
            None => Err(UnknownModel {
                name: text.to_owned(),
            }),
        }
    }
}

/// The meaning of a compare-and-set that failed without an error.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Default,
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
pub enum FailedCas {
    /// It had no effect and reveals nothing. This is Jepsen's convention.
    #[default]
    SaysNothing,
    /// It observed a value other than the expected one, as in Porcupine's etcd model.
    Observes,
}

impl FailedCas {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}
