//! `register` and `cas-register`: linearizable `read`, `write` and `cas` of `[from, to]`,
//! optionally keyed by the `key` field.
//!
//! Values can be any JSON. Unsuccessful reads are ignored, and [`FailedCas`] determines how a
//! failed `cas` is treated. An indeterminate op may take effect at any later time. The check takes
//! polynomial time if no value is written twice, and otherwise requires a search.

mod parse;

use plimsoll_checkers_core::history::{FailedCas, History, HistoryError, Model};
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::Value as Json;

use super::ModelOptions;
use super::subhistories::{ValueSemantics, check_subhistories, shorten};
use crate::search::register::RegisterOp;

pub(super) fn check(
    history: &History,
    model: Model,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let initial = options.initial.clone().unwrap_or(Json::Null);
    let observes = options.failed_cas == FailedCas::Observes;
    let read = parse::read(history, model, &initial, observes)?;
    let mut verdict = check_subhistories(
        history,
        model,
        &read.subhistories,
        &RegisterValues(&read),
        read.outcomes,
        options,
    );
    if observes {
        let observed = read
            .subhistories
            .iter()
            .flat_map(|subhistory| &subhistory.ops);
        let observed = observed.filter(|op| op.is_failed_cas()).count() as u64;
        verdict.counts.failed_cas_observed_count = Some(observed);
    }
    Ok(verdict)
}

struct RegisterValues<'a, 'h>(&'a parse::ParsedHistory<'h>);

impl ValueSemantics for RegisterValues<'_, '_> {
    fn format_value(&self, subhistory: usize, value: u32) -> String {
        let json = self.0.values[subhistory].get(value);
        shorten(&json.map_or_else(|| "nothing".to_owned(), Json::to_string))
    }

    fn describe_op(&self, subhistory: usize, op: &RegisterOp, position: usize) -> String {
        let is_cas = self.0.history.ops()[position].f == "cas";
        if op.is_failed_cas() {
            return format!(
                "cas from {} that failed",
                self.format_value(subhistory, op.from)
            );
        }
        match (op.is_blind(), is_cas) {
            (true, _) => format!("write of {}", self.format_value(subhistory, op.to)),
            (false, false) => format!("read of {}", self.format_value(subhistory, op.from)),
            (false, true) => format!(
                "cas from {} to {}",
                self.format_value(subhistory, op.from),
                self.format_value(subhistory, op.to)
            ),
        }
    }
}
