//! Reads the events of older histories, which recorded some facts only as text or as flags.
//!
//! The literals here are frozen. They are what earlier versions wrote, and must not follow today's
//! messages.

use serde::Deserialize;
use serde_json::{Map, Value as Json};

use super::events::{ScenarioIncomplete, Stall};

/// Returns the current name of the event that was recorded as `f`.
pub(super) fn event_name(f: &str) -> &str {
    match f {
        "test-bed-failed" => "harness-failed",
        current => current,
    }
}

/// Returns the exit code and the signal in the `status` of an older instance exit.
pub(super) fn code_and_signal(status: &str) -> (Option<i32>, Option<i32>) {
    let number = |prefix: &str| {
        status
            .strip_prefix(prefix)?
            .split(' ')
            .next()?
            .parse::<i32>()
            .ok()
    };
    (number("exit status: "), number("signal: "))
}

/// Adds the fields that an older fault event lacks.
pub(super) fn fault(fields: &mut Map<String, Json>) {
    let detail = fields.get("detail").and_then(Json::as_str).unwrap_or("");
    let (parameters, target) = detail.split_once("target: ").unwrap_or((detail, ""));
    let parameters = parameters.trim_end_matches(", ");
    let (strength, scope) = match parameters.split_once(", ") {
        Some(both) if parameters.starts_with(|c: char| c.is_ascii_digit()) => both,
        _ if target.is_empty() => ("", ""),
        _ => ("", parameters),
    };
    let requests = fields.get("requests").and_then(Json::as_array);
    let requests = requests.into_iter().flatten().filter_map(Json::as_str);
    let applied_late = requests
        .filter(|it| it.contains("released as planned") && it.contains("the broker accepted it"));
    let recovered: [(&str, Json); 5] = [
        ("role", target.split(", ").next().into()),
        ("strength", strength.into()),
        ("scope", scope.into()),
        ("reason", detail.into()),
        ("applied_late", applied_late.count().into()),
    ];
    for (name, value) in recovered {
        fields.entry(name).or_insert(value);
    }
}

/// The end of a scenario in either form. Older histories have three flags instead of `stall`.
#[derive(Deserialize)]
pub(super) struct StoredScenarioIncomplete {
    reason: String,
    stall: Option<Stall>,
    #[serde(default)]
    is_unrecovered: bool,
    #[serde(default)]
    is_consumer_stall: bool,
    #[serde(default)]
    is_producer_stall: bool,
}

impl From<StoredScenarioIncomplete> for ScenarioIncomplete {
    fn from(stored: StoredScenarioIncomplete) -> Self {
        let stall = (stored.stall)
            .or(stored.is_consumer_stall.then_some(Stall::Consumers))
            .or(stored.is_producer_stall.then_some(Stall::Producer))
            .or(stored.is_unrecovered.then_some(Stall::Cluster));
        Self {
            reason: stored.reason,
            stall,
        }
    }
}
