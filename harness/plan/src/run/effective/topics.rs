//! Creates the run's topics.

use anyhow::{Result, bail};
use plimsoll_engine::usage::usage_error;
use plimsoll_workloads::clients::{ConfigResource, NewTopic};
use plimsoll_workloads::transport::{Admin, AdminError};

use super::adopt::explain_rejection;
use super::{EffectiveConfig, values};
use crate::run::plan::Plan;

/// Creates the topics, and leaves the run's main topic selected in `admin`.
pub(super) fn create_all(plan: &mut Plan<'_>, admin: &mut Admin<'_>, brokers: usize) -> Result<()> {
    if !plan.options().workload.is_pipeline() {
        let mut topic = plan.topic();
        if plan.remote.is_some() && !plan.config.is_set("replication-factor") {
            topic.replication_factor = default_replication_factor(&plan.effective);
        }
        return create(plan, admin, &topic, brokers);
    }
    if let Some(name) = plan.options().output_topic() {
        let output = NewTopic {
            name,
            ..plan.topic()
        };
        plan.effective.output = Some(create_or_adopt(plan, admin, output, brokers)?);
    }
    let input = create_or_adopt(plan, admin, plan.topic(), brokers)?;
    let config = plan.config.to_mut();
    for (option, value, actual) in [
        (
            "partitions",
            &mut config.options.partitions,
            u16::try_from(input.partitions)?,
        ),
        (
            "replication-factor",
            &mut config.options.replication_factor,
            u16::try_from(input.replication_factor)?,
        ),
    ] {
        if std::mem::replace(value, actual) != actual && config.overrides.contains(option) {
            bail!(usage_error(&format!(
                "--{option} conflicts with the existing topic {}, which has {actual}; remove the option",
                input.name
            )));
        }
    }
    Ok(())
}

/// Returns the brokers' `default.replication.factor`, or -1 to let the controller choose (KIP-464).
fn default_replication_factor(effective: &EffectiveConfig) -> i16 {
    let reported = values(&effective.brokers, "default.replication.factor").min();
    // A dedicated controller may be the only node that has the setting. A cluster without feature
    // levels may be too old for -1.
    let is_reliable = |factor: &i16| *factor > 1 || effective.features.is_empty();
    reported.filter(is_reliable).unwrap_or(-1)
}

/// Adopts the replication factor that an existing cluster gave the topic, and the defaults that
/// must fit it.
pub(super) fn adopt_replication_factor(plan: &mut Plan<'_>, admin: &mut Admin<'_>) -> Result<()> {
    let replicas = admin
        .await_partitions()?
        .into_iter()
        .map(|it| it.replicas.len());
    let config = plan.config.to_mut();
    config.options.replication_factor = u16::try_from(replicas.min().unwrap_or(0))?;
    let inherited = plan.effective.inherit_topic_defaults(config);
    inherited
        .map_err(|reason| usage_error(&format!("{reason}, or raise --replication-factor")).into())
}

/// Accepts an existing topic, because a compose file often creates those of its application.
fn create_or_adopt(
    plan: &Plan<'_>,
    admin: &mut Admin<'_>,
    mut topic: NewTopic,
    brokers: usize,
) -> Result<NewTopic> {
    admin.select_topic(&topic.name);
    let existing = admin.partitions()?;
    match existing.first() {
        None => create(plan, admin, &topic, brokers)?,
        Some(first) => {
            say!(
                "using the existing topic {} with its own settings",
                topic.name
            );
            topic.partitions = i32::try_from(existing.len())?;
            topic.replication_factor = i16::try_from(first.replicas.len())?;
        }
    }
    let settings = admin.describe(0, ConfigResource::Topic)?;
    if values(&settings, "cleanup.policy").any(|policy: String| policy.contains("compact")) {
        bail!(usage_error(&format!(
            "topic {} is compacted, so removed records would look lost; use cleanup.policy=delete",
            topic.name
        )));
    }
    Ok(topic)
}

fn create(plan: &Plan<'_>, admin: &mut Admin<'_>, topic: &NewTopic, brokers: usize) -> Result<()> {
    match admin.create_topic(topic, brokers) {
        Err(AdminError::InvalidOptions(reason)) => {
            bail!(usage_error(&explain_rejection(
                &reason,
                &plan.options().topic_config
            )))
        }
        other => Ok(other?),
    }
}
