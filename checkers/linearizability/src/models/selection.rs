//! Selects the model and the value format for a history.
//!
//! Explicit options take precedence over the header, and the header over inference from the file
//! format or the ops. Each setting records its source, so that reports can show it.

use std::collections::BTreeSet;

use plimsoll_checkers_core::formats::Format;
use plimsoll_checkers_core::history::{
    FailedCas, Header, History, HistoryError, Model, Op, OpType, Value,
};
use serde::Serialize;
use serde_json::Value as Json;

use super::client_ops::{MODELS, ops, ops_of, value};
use super::{elle, independent};

/// The origin of a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SettingSource {
    /// A command-line option.
    Option,
    /// The history's header.
    Header,
    /// The file format.
    Format,
    /// Inferred from the ops.
    Ops,
    /// The default value.
    Default,
}

/// Settings that the user chose explicitly.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ModelOverrides {
    /// The model.
    pub model: Option<Model>,
    /// Whether each value is a pair of key and value.
    pub independent: Option<bool>,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: Option<FailedCas>,
}

/// The model and settings with which a history is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct ModelSelection {
    /// The model.
    pub model: Model,
    /// The origin of `model`.
    pub model_from: SettingSource,
    /// Whether each value is a pair of key and value.
    pub independent: bool,
    /// The origin of `independent`.
    pub independent_from: SettingSource,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: FailedCas,
    /// The origin of `failed_cas`.
    pub failed_cas_from: SettingSource,
}

impl ModelSelection {
    /// Selects the settings for a history that was read in `format`.
    ///
    /// # Errors
    /// Returns an error if a header field is invalid or no built-in model supports the ops.
    pub fn new(
        history: &History,
        format: Format,
        overrides: ModelOverrides,
    ) -> Result<Self, HistoryError> {
        let header = history.header();
        let (model, model_from) = match overrides.model {
            Some(model) => (model, SettingSource::Option),
            None if header.is_some_and(Header::is_custom) => return Err(needs_custom_checker()),
            None => match field(header, "model", |header| header.model)? {
                Some(model) => (model, SettingSource::Header),
                None => match infer_model(history)? {
                    Some(model) => (model, SettingSource::Ops),
                    None => (Model::Log, SettingSource::Default),
                },
            },
        };
        let (independent, independent_from) = match overrides.independent {
            Some(enabled) => (enabled, SettingSource::Option),
            None => match field(header, "independent", |header| header.independent)? {
                Some(enabled) => (enabled, SettingSource::Header),
                None if matches!(
                    model,
                    Model::Log | Model::Stats | Model::Pipeline | Model::Mirror
                ) =>
                {
                    (false, SettingSource::Default)
                }
                None => {
                    if independent::has_key_value_pairs(history) {
                        (true, SettingSource::Ops)
                    } else {
                        (false, SettingSource::Default)
                    }
                }
            },
        };
        let (failed_cas, failed_cas_from) = match overrides.failed_cas {
            Some(meaning) => (meaning, SettingSource::Option),
            None => match field(header, "failed_cas", |header| header.failed_cas)? {
                Some(meaning) => (meaning, SettingSource::Header),
                None if format == Format::EtcdLog => (FailedCas::Observes, SettingSource::Format),
                None => (FailedCas::SaysNothing, SettingSource::Default),
            },
        };
        Ok(Self {
            model,
            model_from,
            independent,
            independent_from,
            failed_cas,
            failed_cas_from,
        })
    }
}

/// Reads the optional header field `name`, which must be well-formed.
fn field<T>(
    header: Option<&Header>,
    name: &str,
    read: fn(&Header) -> Option<T>,
) -> Result<Option<T>, HistoryError> {
    header.map_or(Ok(()), |header| header.validate_field(name))?;
    Ok(header.and_then(read))
}

/// Infers the model from op names and value shapes. Returns `None` if there are no client ops.
fn infer_model(history: &History) -> Result<Option<Model>, HistoryError> {
    let mut names: BTreeSet<&str> = BTreeSet::new();
    for (_, op) in ops(history) {
        if !names.contains(&*op.f) {
            names.insert(&op.f);
        }
    }
    if names.is_empty() {
        return Ok(None);
    }
    if let Some(error) = elle::unsupported_workload(history) {
        return Err(error);
    }
    let within = |known: &[&str]| names.iter().all(|name| known.contains(name));
    let any_op = |wanted: fn(&Op) -> bool| ops(history).any(|(_, op)| wanted(op));
    let is_log = |op: &Op| matches!(op.value, Value::Send(_) | Value::Poll(_) | Value::Txn(_));
    // A transaction of a log has sends and polls, and one of registers has reads and writes.
    if within(&["txn"]) && !any_op(is_log) {
        return Ok(Some(Model::MultiRegister));
    }
    // The first model that accepts every op is the simplest one.
    let candidates = [
        Model::Log,
        Model::Register,
        Model::CasRegister,
        Model::Set,
        Model::Queue,
        Model::UniqueIds,
        Model::Mutex,
        Model::Kv,
    ];
    let Some(simplest) = candidates.into_iter().find(|model| within(ops_of(*model))) else {
        return Err(unknown(history, &names));
    };
    Ok(Some(match simplest {
        Model::Register | Model::CasRegister if has_revisions(history) => Model::VersionedRegister,
        Model::Set => counter_or_set(history),
        // Only a drained queue must have returned every element.
        Model::Queue if names.contains("drain") => Model::TotalQueue,
        model => model,
    }))
}

/// Returns whether every invocation has the form `[null, value]`, where null stands for the
/// revision.
fn has_revisions(history: &History) -> bool {
    let mut invoked = ops(history).filter(|(_, op)| op.kind == OpType::Invoke);
    invoked.all(|(_, op)| match &op.value {
        Value::Other(Json::Array(list)) => matches!(list.as_slice(), [Json::Null, _]),
        _ => false,
    })
}

/// A set is read as a list of its elements, a counter as a number.
fn counter_or_set(history: &History) -> Model {
    let pairs = independent::has_key_value_pairs(history);
    let read = ops(history).filter(|(_, op)| op.f == "read" && op.kind == OpType::Ok);
    let mut reads = 0;
    for (_, op) in read {
        let result = match (value(op), pairs) {
            (Json::Array(mut pair), true) => pair.pop().unwrap_or_default(),
            (result, _) => result,
        };
        if !result.is_array() {
            return Model::Counter;
        }
        reads += 1;
    }
    match reads {
        0 | 1 => Model::Set,
        _ => Model::SetFull,
    }
}

fn unknown(history: &History, names: &BTreeSet<&str>) -> HistoryError {
    if let Some((at, _)) = ops(history).find(|(_, op)| op.f.is_empty()) {
        let reason = "this op has no `f` field; every op needs a name, such as read or write";
        return HistoryError::new(history.line_of(at), reason);
    }
    let known = |op: &Op| MODELS.iter().any(|(_, known)| known.contains(&&*op.f));
    let first_unknown = ops(history).find(|(_, op)| !known(op)).map(|(at, _)| at);
    let names: Vec<&str> = names.iter().copied().collect();
    let models = MODELS
        .iter()
        .map(|(model, known)| format!("{}: {}", model.name(), known.join(" ")));
    let models: Vec<String> = models.collect();
    let reason = format!(
        "no model supports the ops {}; available models: {}; --model stats counts the outcomes of any ops",
        names.join(", "),
        models.join("; ")
    );
    HistoryError::new(history.line_of(first_unknown.unwrap_or(0)), reason)
}

pub(super) fn needs_custom_checker() -> HistoryError {
    let reason = "a custom workload recorded this history; check it with that workload's checker, or choose a built-in model with --model";
    HistoryError::new(1, reason)
}
