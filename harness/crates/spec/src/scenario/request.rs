//! The fields of a request fault in a scenario file.

use std::num::NonZeroU32;

use plimsoll_engine::duration::Duration;
use plimsoll_nemesis::faults::{
    Api, Percent, RequestAction, RequestFault, TargetSelector, TopicChoice,
};
use plimsoll_nemesis::schedule::UNTIL_HEALED_MS;
use toml::Value;

use super::error::StepError;
use super::fault::{RawFault, time};

/// The `count` of a fault that hits requests until it is healed.
const ALL: &str = "all";
/// The `delay` that only healing ends.
const UNTIL_HEALED: &str = "until-healed";

impl RawFault {
    /// Returns the name of a field that is set and applies only to request faults.
    pub(super) fn request_field(&self) -> Option<&'static str> {
        let fields = [
            ("api", self.api.is_some()),
            ("committed", self.committed.is_some()),
            ("count", self.count.is_some()),
            ("chance", self.chance.is_some()),
            ("error", self.error.is_some()),
            ("partitions", self.partitions.is_some()),
            ("topic", self.topic.is_some()),
            ("new-topic", self.new_topic.is_some()),
            ("release-after", self.release_after.is_some()),
            ("delay", self.delay.is_some()),
            ("timeout", self.timeout.is_some()),
            ("background", self.background.is_some()),
        ];
        fields
            .into_iter()
            .find_map(|(name, is_set)| is_set.then_some(name))
    }

    pub(super) fn request_fault(
        &self,
        action: RequestAction,
        selector: TargetSelector,
    ) -> Result<RequestFault, StepError> {
        let default = RequestFault::once(action, selector);
        let percent = |text| {
            Percent::parse(text)
                .ok_or_else(|| StepError::wrong_value("chance", "a percentage such as \"25%\""))
        };
        let fault = RequestFault {
            apis: self.api.as_ref().map_or(Ok(Vec::new()), apis)?,
            committed: self.committed,
            count: self.count.as_ref().map_or(Ok(default.count), count)?,
            chance: self.chance.as_deref().map(percent).transpose()?,
            error: self.error,
            partitions: Vec::from_iter(
                self.partitions
                    .iter()
                    .flatten()
                    .map(|partition| i32::from(*partition)),
            ),
            topics: self.topics()?,
            release_after: self.release_after.as_ref().map(apis).transpose()?,
            delay_ms: self.delay.as_ref().map(delay).transpose()?,
            timeout_ms: self.timeout.as_ref().map_or(Ok(default.timeout_ms), time)?,
            in_background: self.background.unwrap_or(false),
            ..default
        };
        fault.validate().map_err(StepError::Invalid)?;
        Ok(fault)
    }

    fn topics(&self) -> Result<TopicChoice, StepError> {
        match (&self.topic, self.new_topic.unwrap_or(false)) {
            (None, false) => Ok(TopicChoice::Any),
            (Some(name), false) => Ok(TopicChoice::Named(name.clone())),
            (None, true) => Ok(TopicChoice::New { usual: [].into() }),
            (Some(_), true) => Err(StepError::invalid("use either `topic` or `new-topic`")),
        }
    }
}

fn apis(value: &Value) -> Result<Vec<Api>, StepError> {
    let names = value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice);
    let names: Option<Vec<_>> = names.iter().map(Value::as_str).collect();
    let names = names.ok_or_else(|| StepError::invalid("an API is a name such as \"Produce\""))?;
    Api::parse_list(&names).map_err(StepError::Invalid)
}

pub(super) fn apis_value(apis: &[Api]) -> Value {
    if apis == Api::ALL {
        return Api::ALL_NAME.into();
    }
    Vec::from_iter(apis.iter().map(Api::to_string)).into()
}

fn count(value: &Value) -> Result<Option<NonZeroU32>, StepError> {
    if value.as_str() == Some(ALL) {
        return Ok(None);
    }
    let count = value.clone().try_into().map(Some);
    count.map_err(|_| StepError::wrong_value("count", format!("a positive integer or \"{ALL}\"")))
}

pub(super) fn count_value(count: Option<NonZeroU32>) -> Option<Value> {
    match count {
        Some(NonZeroU32::MIN) => None,
        Some(count) => Some(count.get().into()),
        None => Some(ALL.into()),
    }
}

fn delay(value: &Value) -> Result<u64, StepError> {
    match value.as_str() {
        Some(UNTIL_HEALED) => Ok(UNTIL_HEALED_MS),
        _ => time(value),
    }
}

pub(super) fn delay_value(ms: u64) -> Value {
    match ms {
        UNTIL_HEALED_MS => UNTIL_HEALED.into(),
        ms => Duration { ms }.to_string().into(),
    }
}
