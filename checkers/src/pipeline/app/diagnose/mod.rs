//! Names the bug behind each violation, from the requests that concerned its inputs.
//!
//! A diagnosis never changes a verdict. A rule applies only if the request log shows all that it claims.

mod context;
mod life;
mod loss;
mod output;
#[cfg(test)]
mod tests;

use self::context::Context;
use super::log::Logs;
use crate::diagnosis::{Diagnosed, Diagnosis};
use crate::pipeline::Facts;
use crate::pipeline::requests::Requests;
use crate::pipeline::symptom::{Symptom, Violation};

/// Returns one entry for each diagnosis of each anomaly. Those with most inputs come first.
pub(super) fn diagnose(
    facts: &Facts<'_>,
    requests: Option<&Requests>,
    logs: &Logs<'_>,
    violations: &[Violation],
) -> Vec<Diagnosed> {
    let context = requests.map(|it| Context::new(facts, it, violations));
    let mut found: Vec<Diagnosed> = Vec::new();
    for violation in violations {
        for (id, diagnosis) in diagnose_each(context.as_ref(), &violation.symptom) {
            let is_same =
                |it: &Diagnosed| it.diagnosis == diagnosis && it.anomaly == violation.anomaly;
            let index = found.iter().position(is_same).unwrap_or_else(|| {
                let life = |(context, id)| life::of(context, logs, id, &violation.symptom);
                found.push(Diagnosed {
                    diagnosis,
                    anomaly: violation.anomaly.to_owned(),
                    inputs: 0,
                    message: violation.message.clone(),
                    life: context.as_ref().zip(id).and_then(life),
                });
                found.len() - 1
            });
            found[index].inputs += u64::from(id.is_some());
        }
    }
    found.sort_by_key(|it| (it.diagnosis.is_unknown(), std::cmp::Reverse(it.inputs)));
    found
}

/// Returns the diagnosis of each input of `symptom`, or one without an input if it names none.
fn diagnose_each(
    context: Option<&Context<'_>>,
    symptom: &Symptom,
) -> Vec<(Option<i64>, Diagnosis)> {
    let diagnose = |id: Option<i64>| {
        let input = context.zip(id);
        let input = input.and_then(|(context, id)| Some((context, context.facts.input(id)?)));
        let diagnosis = match (symptom, input) {
            (Symptom::Stalled(_), _) => Diagnosis::Stalled,
            (Symptom::CrashLoop(_), _) => Diagnosis::CrashLoop,
            (Symptom::NewIdempotencyKey(_), _) => Diagnosis::NewIdempotencyKey,
            (Symptom::Other, _) => Diagnosis::Unknown,
            _ if context.is_none() => Diagnosis::UnknownWithoutRequestLog,
            (Symptom::Anonymous, _) | (_, None) => Diagnosis::UnknownWithoutIds,
            (Symptom::Lost(_), Some((context, input))) => loss::diagnose(context, input),
            (Symptom::Duplicated(_), Some((context, input))) => output::duplicate(context, input),
            (Symptom::CountedTwice(_), Some((context, _))) => output::counted_twice(context),
            (Symptom::Wrong(_), Some((context, input))) => output::wrong(context, input),
            (Symptom::Overtaken { by, .. }, Some((context, input))) => {
                output::reordering(context, input, *by)
            }
        };
        (id, diagnosis)
    };
    match symptom.ids() {
        [] => vec![diagnose(None)],
        ids => ids.iter().map(|id| diagnose(Some(*id))).collect(),
    }
}
