//! One occurrence of an anomaly, with its evidence.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::recommendation::write_with_text;
use super::{Anomaly, Decision, Permitted, Property, Recommendation};
use crate::cause::{Cause, CauseKind, Component};
use crate::guarantees::Scope;
use crate::history::words::RecordValue;
use crate::history::{History, Moment, Op, Operation};

/// The maximum number of findings, and of lost records, in a verdict's JSON. All are counted.
pub const LISTED_IN_JSON: usize = 5_000;

/// Further evidence that only one checker has, by its key in JSON.
pub type Details = BTreeMap<String, serde_json::Value>;

/// One verified occurrence of an anomaly. A new finding is a violation with an unknown cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// What kind of thing happened.
    pub anomaly: Anomaly,
    /// The affected partition or key. Empty if the finding concerns none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub key: String,
    /// The affected offset, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset: Option<i64>,
    /// The values of the affected records, if they are known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(serialize_with = "write_values", deserialize_with = "read_values")]
    pub values: Vec<i64>,
    /// The number of records or operations that it stands for, if it can stand for several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// The indices of the operations that prove it.
    pub ops: Vec<u64>,
    /// The id of the request that led to it, if its checker found one in the request log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<u64>,
    /// The time of the affected operation, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// A description of this occurrence.
    pub message: String,
    /// Whether the settings permit it.
    pub permitted: Permitted,
    /// Whether it is a violation that would not be one without `--strict`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_due_to_strict: bool,
    /// Why it is permitted, or why that is undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// How it came about, and in which component.
    pub cause: Cause,
    /// The change that fixes it, if one is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(serialize_with = "write_with_text")]
    pub recommendation: Option<Recommendation>,
    /// The circumstances that determine whether the guarantees permit it.
    #[serde(skip)]
    pub scope: Scope,
    /// Further evidence, such as the longest linearizable prefix.
    #[serde(flatten)]
    pub details: Details,
}

impl Finding {
    /// Returns a finding without evidence, for use in a struct expression.
    pub fn of(anomaly: Anomaly) -> Self {
        Self {
            anomaly,
            key: String::new(),
            offset: None,
            values: Vec::new(),
            count: None,
            ops: Vec::new(),
            request: None,
            time_ns: 0,
            message: String::new(),
            permitted: Permitted::No,
            is_due_to_strict: false,
            reason: None,
            cause: Cause::default(),
            recommendation: None,
            scope: Scope::Any,
            details: Details::new(),
        }
    }

    /// Returns a finding that `supporting_ops` prove.
    ///
    /// `message` should be one complete sentence. Timelines mark the last of `supporting_ops`.
    pub fn new(
        anomaly: Anomaly,
        message: impl Into<String>,
        supporting_ops: &[Operation<'_>],
    ) -> Self {
        let events = supporting_ops
            .iter()
            .map(|op| op.completion.unwrap_or(op.invocation));
        Self::from_events(anomaly, message, events)
    }

    /// Like [`Self::new`], for evidence that consists of single events, such as observations.
    pub fn from_events(
        anomaly: Anomaly,
        message: impl Into<String>,
        events: impl IntoIterator<Item = impl Into<Moment>>,
    ) -> Self {
        let mut events: Vec<Moment> = events.into_iter().map(Into::into).collect();
        events.dedup_by_key(|event| event.index);
        Self {
            ops: events.iter().map(|event| event.index).collect(),
            time_ns: events.last().map_or(0, |event| event.time_ns),
            message: message.into(),
            ..Self::of(anomaly)
        }
    }

    /// Sets the number of records or operations that it stands for.
    pub fn with_count(mut self, count: u64) -> Self {
        self.count = Some(count);
        self
    }

    /// Sets the affected key or partition.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.key = key.into();
        self
    }

    /// Sets the value of the affected record.
    pub fn with_value(mut self, value: i64) -> Self {
        self.values = vec![value];
        self
    }

    /// Adds evidence under the JSON key `name`.
    pub fn with_detail(mut self, name: &str, value: impl Into<serde_json::Value>) -> Self {
        self.details.insert(name.to_owned(), value.into());
        self
    }

    /// Sets the cause.
    pub fn with_cause(mut self, cause: Cause) -> Self {
        self.cause = cause;
        self
    }

    /// Names the responsible component. `evidence` is one or more complete sentences.
    pub fn caused_by(self, component: Component, evidence: impl Into<String>) -> Self {
        self.with_cause(component.because(evidence))
    }

    /// Says how it came about, if that was observed. Call it after [`Self::caused_by`].
    pub fn through(mut self, kind: impl Into<Option<CauseKind>>) -> Self {
        self.cause = self.cause.through(kind);
        self
    }

    /// Sets the change that fixes it. `None` means that none is known.
    pub fn with_recommendation(
        mut self,
        recommendation: impl Into<Option<Recommendation>>,
    ) -> Self {
        self.recommendation = recommendation.into();
        self
    }

    /// Records whether it is permitted, and why.
    pub fn decide(&mut self, decision: Decision) {
        self.permitted = decision.permitted;
        self.is_due_to_strict &= decision.permitted == Permitted::No;
        self.reason = (decision.permitted != Permitted::No).then_some(decision.reason);
    }

    /// Like [`Self::decide`], for a finding under construction.
    pub fn decided(mut self, decision: Decision) -> Self {
        self.decide(decision);
        self
    }

    /// Marks the finding as permitted if there is a `reason`.
    pub fn permitted_if(self, reason: Option<&str>) -> Self {
        match reason {
            Some(reason) => self.decided(Decision::new(Permitted::Yes, reason)),
            None => self,
        }
    }

    /// Records whether the settings alone may permit it. Call it after the decision.
    pub fn due_to_strict_if(mut self, may_be_permitted: bool) -> Self {
        self.is_due_to_strict = may_be_permitted && self.is_violation();
        self
    }

    /// Returns a key that sorts violations first, and among them those that need no `--strict`.
    pub fn rank(&self) -> (Reverse<Permitted>, bool) {
        (Reverse(self.permitted), self.is_due_to_strict)
    }

    /// Returns whether it is a violation with or without `--strict`.
    pub fn is_violation_without_strict(&self) -> bool {
        self.is_violation() && !self.is_due_to_strict
    }

    /// Returns whether the `findings` of a run have violations, and would have none without `--strict`.
    pub fn fail_only_strict(findings: &[Self]) -> bool {
        findings.iter().any(|finding| finding.is_due_to_strict)
            && !findings.iter().any(Self::is_violation_without_strict)
    }

    /// Returns the affected partition or key, if the finding concerns one.
    pub fn affected_key(&self) -> Option<&str> {
        (!self.key.is_empty()).then_some(&self.key)
    }

    /// Returns the events of `history` that prove it.
    pub fn events<'h>(&self, history: &'h History) -> impl Iterator<Item = &'h Op> {
        let positions = self
            .ops
            .iter()
            .filter_map(|index| history.position_of(*index));
        positions.map(|position| &history.ops()[position])
    }

    /// Returns the time from the first invocation to the last completion of the operations that prove it.
    pub fn span_ns(&self, history: &History) -> Option<RangeInclusive<u64>> {
        let cited = self
            .ops
            .iter()
            .filter_map(|index| history.position_of(*index));
        let both_ends =
            cited.flat_map(|position| history.partner(position).into_iter().chain([position]));
        let times = both_ends.map(|position| history.ops()[position].time);
        Some(times.clone().min()?..=times.max()?)
    }

    /// Returns the first and the last of its events, which may be the same one.
    pub fn first_and_last<'h>(&self, history: &'h History) -> Option<(&'h Op, &'h Op)> {
        self.events(history).next().zip(self.events(history).last())
    }

    /// Returns whether the settings are known to permit it.
    pub fn is_permitted(&self) -> bool {
        self.permitted == Permitted::Yes
    }

    /// Returns whether it makes the verdict invalid.
    pub fn is_violation(&self) -> bool {
        self.permitted == Permitted::No && !self.anomaly.has(Property::AboutProgress)
    }
}

/// Writes the first [`LISTED_IN_JSON`] of `items`, for use in `#[serde(serialize_with)]`.
///
/// # Errors
/// If the serializer fails.
pub fn serialize_first<T: Serialize, S: Serializer>(
    items: &[T],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(items.iter().take(LISTED_IN_JSON))
}

fn write_values<S: Serializer>(values: &[i64], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(values.iter().map(|&value| RecordValue(value)))
}

fn read_values<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<i64>, D::Error> {
    let values = Vec::<RecordValue>::deserialize(deserializer)?;
    Ok(values.into_iter().map(|RecordValue(value)| value).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::guarantees::SaferSetting;
    use crate::history::words;

    #[test]
    fn a_finding_is_read_back_from_its_json() {
        let finding = Finding::of(Anomaly::LostWrite)
            .with_key("log-0")
            .with_value(words::encode("word").unwrap())
            .with_detail("prefix", json!([1, 2]))
            .caused_by(Component::Broker, "A consumer had read it.")
            .through(CauseKind::LeaderChange)
            .decided(Decision::new(Permitted::Undecided, "No poll saw the ISR."));
        let json = json!(finding);
        assert_eq!(json["permitted"], json!(null));
        assert_eq!(json["cause"]["kind"], "leader-change");
        assert_eq!(Finding::deserialize(json).unwrap(), finding);
    }

    #[test]
    fn a_recommendation_is_stored_with_its_text_and_read_back() {
        let settings = vec![SaferSetting::AcksAll, SaferSetting::Flush].into();
        let application = Recommendation::FixApplication {
            cause: CauseKind::WeakAcks,
            practices: vec![crate::cause::Practice::DeadLetters].into(),
        };
        for (recommendation, expected) in [
            (
                Recommendation::ChangeSettings { settings },
                json!({"kind": "change-settings", "settings": ["acks-all", "flush"], "text": "Set acks=all and flush.messages=1."}),
            ),
            (
                application,
                json!({"kind": "fix-application", "cause": "weak-acks", "practices": ["dead-letters"], "text": "Set acks=all."}),
            ),
            (
                Recommendation::SyncWrites,
                json!({"kind": "sync-writes", "text": Recommendation::SyncWrites.to_string()}),
            ),
        ] {
            let finding = Finding::of(Anomaly::LostWrite).with_recommendation(recommendation);
            let json = json!(finding);
            assert_eq!(json["recommendation"], expected);
            assert_eq!(Finding::deserialize(json).unwrap(), finding);
        }
        assert!(size_of::<Option<Recommendation>>() <= 2);
    }

    #[test]
    fn a_lack_of_progress_is_never_a_violation() {
        assert!(Finding::of(Anomaly::LostWrite).is_violation());
        assert!(!Finding::of(Anomaly::NotRecovered).is_violation());
    }
}
