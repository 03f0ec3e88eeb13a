//! Holds back the faults until the subject consumes, and explains why it does not.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail};
use plimsoll_checkers::history::pipeline::is_streams_topic;
use plimsoll_engine::session::ClientStage;
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use tokio::time::{Instant, sleep, timeout};

use super::drain::rest_if_missing;
use super::feeder::Feeder;
use super::group_observer::{is_rebalancing, owned};
use super::pacing::{POLL_INTERVAL, QUICK_INTERVAL, until};
use super::topic::Topic;
use super::{PipelineContext, final_read, other_topics, routing};
use crate::PipelineKind;

const PROBE_INTERVAL: Duration = Duration::from_millis(400);
/// How long to wait for the other instances once one consumes.
const JOIN_GRACE: Duration = Duration::from_secs(20);
/// How long to wait for the other instances if no group with members is known.
const DISCOVERY_GRACE: Duration = Duration::from_secs(3);
/// An instance that exits this often during setup does not start.
const EXITS_MAX: u64 = 3;
/// An application may be idle for this share of `settle-limit`. That is 25 s with the default limit.
const IDLE_SHARE: f32 = 25.0 / 90.0;
const IDLE_MIN: Duration = Duration::from_secs(25);
/// The time for a new member to look up its first offsets. It may skip the records before that.
const POSITION_DELAY: Duration = Duration::from_secs(1);

/// Waits until the topics and coordinators serve, and checks that the topics are empty.
pub(super) async fn await_cluster(cx: &PipelineContext) -> Result<()> {
    let start = Instant::now();
    let limit = Duration::from_millis(cx.config.start_limit_ms);
    while let Some(obstacle) = cluster_obstacle(cx).await {
        if start.elapsed() > limit {
            bail!(
                "the cluster was not ready within {} s: {obstacle}",
                limit.as_secs()
            );
        }
        sleep(QUICK_INTERVAL).await;
    }
    if let Some((key, _)) = cx.end_offsets().hw.iter().find(|(_, end)| **end > 0) {
        bail!(
            "{key} already has records, which would be mistaken for this run's; delete the topic, or name another with --input or --output"
        );
    }
    Ok(())
}

/// Says why the cluster is not ready, if it is not.
async fn cluster_obstacle(cx: &PipelineContext) -> Option<String> {
    // The first lookup makes Kafka create the internal topic.
    let any_group = CoordinatorKey::Group("plimsoll".to_owned());
    let own_keys = routing::coordinator_keys(cx);
    for key in own_keys.iter().chain([&any_group]) {
        let Some(node) = routing::find_coordinator(cx, 0, key).await else {
            let (kind, prefix) = match key {
                CoordinatorKey::Group(_) => ("group", "offsets.topic"),
                CoordinatorKey::Transaction(_) => ("transaction", "transaction.state.log"),
            };
            return Some(format!(
                "it has no {kind} coordinator; check that {prefix}.replication.factor does not exceed the number of brokers"
            ));
        };
        if own_keys.contains(key) {
            routing::adopt_first_coordinator(cx, key.clone(), node);
        }
    }
    routing::refresh_ends(cx).await;
    let ends = cx.end_offsets().hw;
    let mut keys = cx.topics().flat_map(|topic| topic.keys());
    if let Some(key) = keys.find(|key| !ends.contains_key(key)) {
        return Some(format!("no leader reports the end offset of {key}"));
    }
    cx.tasks
        .with_cluster(|cluster| cluster.first_not_in_sync())
        .await
}

/// Feeds probes until the subject processes them and all its instances have joined, unless a step starts it.
pub(super) async fn await_subject(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    if cx.tasks.control().stage == ClientStage::Absent {
        // A step that waits for consumers must know that it is waiting for the commits of a group.
        until(|| cx.observed.borrow().is_reported).await;
        return Ok(());
    }
    await_members(cx).await?;
    await_consumption(cx, feeder).await?;
    let consuming_since = Instant::now();
    while consuming_since.elapsed() < join_grace(cx) {
        probe(cx, feeder).await?;
    }
    require_one_group(cx)?;
    if !cx.config.warms_up {
        sleep(POSITION_DELAY).await;
    }
    if !cx.output_reader.properties.holds_lines {
        final_read::require_ids(cx, &cx.output_reader.read(cx).await?)?;
    }
    Ok(())
}

/// Feeds probes until the subject processes them. If it does not, the error says what to check.
async fn await_consumption(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let start = Instant::now();
    // This first read fails if the output already has results, which would hide losses.
    cx.output_reader.count(cx).await?;
    let mut idleness = Idleness::new();
    let mut rejections = Rejections::default();
    let limit = cx.settle_limit() + start_allowance(cx);
    loop {
        probe(cx, feeder).await?;
        if is_consuming(cx).await? {
            return Ok(());
        }
        if rejections.are_likely(cx).await {
            let written = other_topics::written(cx).await;
            bail!(explain_rejections(cx, &written));
        }
        // An application that has begun to fetch is slow, and not misconfigured.
        let is_slow = cx.has_fetched() && !cx.has_committed();
        if is_slow && start.elapsed() < 2 * limit {
            continue;
        }
        if start.elapsed() > limit || idleness.is_hopeless(cx) {
            let written = other_topics::written(cx).await;
            bail!(explain_silence(cx, feeder, start.elapsed(), &written));
        }
    }
}

/// Feeds one round of probes if the subject needs them, and gives it a moment to process them.
async fn probe(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    if !cx.input_writer.properties().is_consumed {
        // The subject refuses inputs until it has started.
        feeder.feed_burst(1).await;
    } else if cx.config.warms_up {
        let fed = timeout(cx.settle_limit(), feeder.feed_each_partition()).await;
        if fed.is_err() {
            bail!(
                "cannot write to topic {}: {}",
                cx.config.input_names(),
                feeder.last_error()
            );
        }
    }
    let _ = timeout(PROBE_INTERVAL, until(|| are_members_working(cx))).await;
    require_running(cx)
}

/// Returns whether the members that the harness drives have all joined, and need no further probe.
fn are_members_working(cx: &PipelineContext) -> bool {
    let has_output = cx.output.is_none() || cx.output_count() > 0;
    cx.config.kind != PipelineKind::App
        && cx.has_committed()
        && has_output
        && join_grace(cx).is_zero()
}

/// Holds back the input of a control run until all instances have joined. A rebalance would lose state
/// that is kept in memory, and the wrong values would then be ignored as varying.
async fn await_members(cx: &PipelineContext) -> Result<()> {
    let has_members = cx
        .control_runs()
        .is_some_and(|control_runs| control_runs.has_members);
    if !cx.is_control_run() || !has_members {
        return Ok(());
    }
    let deadline = Instant::now() + JOIN_GRACE + start_allowance(cx);
    while !join_grace(cx).is_zero() && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        require_running(cx)?;
    }
    Ok(())
}

/// Returns the extra time for an application whose control runs showed that it is slow to start.
fn start_allowance(cx: &PipelineContext) -> Duration {
    2 * cx.startup_time().unwrap_or(Duration::ZERO)
}

/// Fails if the group consumes only some of the input topics. Only one group is observed and has its
/// members evicted, so a second one would look stuck.
fn require_one_group(cx: &PipelineContext) -> Result<()> {
    let state = cx.group_state().unwrap_or_default();
    let is_read = |topic: &&Rc<Topic>| owned(&state).any(|key| topic.contains(key));
    let (read, unread): (Vec<_>, Vec<_>) = cx.inputs.iter().partition(is_read);
    if let (Some(read), Some(unread)) = (read.first(), unread.first()) {
        bail!(
            "group {} consumes topic {} but not {}; check --input, and test the topics of each group separately",
            state.group,
            read.name,
            unread.name
        );
    }
    Ok(())
}

/// Detects an application that has finished starting and does not consume the input.
struct Idleness {
    /// A value that keeps changing while the application starts. Until a group exists, it is the
    /// end of the application's log. After that it is the number of groups, because an application
    /// that has joined a group has started.
    activity: String,
    /// When it last changed.
    since: Instant,
}

impl Idleness {
    fn new() -> Self {
        Self {
            activity: String::new(),
            since: Instant::now(),
        }
    }

    /// Notes any new activity, and returns whether there has been none for too long.
    fn is_hopeless(&mut self, cx: &PipelineContext) -> bool {
        let observed = cx.observed.borrow();
        let activity = match observed.listed_groups.len() {
            0 => cx.log_tail(),
            groups => groups.to_string(),
        };
        // A rebalance waits for a silent member until its session expires.
        let is_any_rebalancing = observed
            .listed_groups
            .values()
            .any(|is_rebalancing| *is_rebalancing);
        if activity != self.activity || is_any_rebalancing {
            self.activity = activity;
            self.since = Instant::now();
        }
        let limit = cx.settle_limit().mul_f32(IDLE_SHARE).max(IDLE_MIN) + start_allowance(cx);
        observed.group.is_none() && self.since.elapsed() > limit
    }
}

/// Detects an application that rejects every input, while it has no output yet.
///
/// It commits them, and complains in its log or writes to a topic that nothing reads instead. Any other
/// application may be collecting a window, and a topic with a reader may lead to the output, so those get
/// more time.
#[derive(Default)]
struct Rejections {
    /// When it was first seen to have committed, and the complaints in its log until then.
    first_commit: Option<(Instant, usize)>,
}

impl Rejections {
    async fn are_likely(&mut self, cx: &PipelineContext) -> bool {
        let has_had_outputs = cx.control_runs().is_some_and(|runs| runs.inputs > 0);
        if cx.config.kind != PipelineKind::App || has_had_outputs || !cx.has_committed() {
            return false;
        }
        let (complaints, reads_other_topics) = {
            let observed = cx.observed.borrow();
            let complaints = observed.logs.values().map(|log| log.complaints).sum();
            (
                complaints,
                observed.fetched.keys().any(|key| !cx.is_input(key)),
            )
        };
        let (since, earlier) = *self
            .first_commit
            .get_or_insert((Instant::now(), complaints));
        if reads_other_topics || since.elapsed() < rest_if_missing(cx.settle_limit()) {
            return false;
        }
        if complaints > earlier {
            return true;
        }
        // Kafka Streams writes a changelog while it collects a window.
        let written = other_topics::written(cx).await;
        written.iter().any(|topic| !is_streams_topic(topic))
    }
}

/// Returns the error for an application that has [`Rejections`]. It has `written` to these other topics.
fn explain_rejections(cx: &PipelineContext, written: &[String]) -> String {
    let committed: i64 = cx
        .committed()
        .into_values()
        .map(|offset| offset.max(0))
        .sum();
    let (place, option) = describe_output(cx);
    format!(
        "the application seems to reject every input: it committed {committed} of them, and wrote nothing to {place}{}. \
         Give it inputs that it accepts, with --record-template or --input-file. \
         If it does accept them, check {option}, or raise `settle-limit` to six times the delay of its first output; {}",
        describe_other_writes(written),
        cx.log_tail()
    )
}

/// Fails if an instance keeps exiting.
fn require_running(cx: &PipelineContext) -> Result<()> {
    let hint = if cx.config.kind == PipelineKind::App && cx.group_state().is_none() {
        "; check that it connects without TLS to KAFKA_BOOTSTRAP_SERVERS, {bootstrap} or, in the lab, port 9092 of any host name"
    } else {
        ""
    };
    for instance in cx.instances.iter() {
        let status = instance.status();
        if status.unexpected_exits >= EXITS_MAX {
            bail!(
                "{} does not start: {} exited {} times before any fault ({}){hint}; {}",
                cx.subject.name(),
                instance.name(),
                status.unexpected_exits,
                status.last_exit.unwrap_or_default(),
                instance.log_tail()
            );
        }
    }
    Ok(())
}

/// Returns whether the subject has started to work. Commits are not enough if there is an output, because
/// the subject might write to the wrong topic.
async fn is_consuming(cx: &PipelineContext) -> Result<bool> {
    if !cx.config.warms_up {
        return Ok(cx
            .group_state()
            .is_some_and(|state| owned(&state).next().is_some()));
    }
    Ok(match cx.output_reader.count(cx).await? {
        Some(count) => count > 0,
        None => cx.has_committed(),
    })
}

/// Returns how long to wait for more members. It is zero once the group is complete and stable.
fn join_grace(cx: &PipelineContext) -> Duration {
    let Some(state) = cx.group_state().filter(|state| !state.members.is_empty()) else {
        return DISCOVERY_GRACE;
    };
    let instances = cx
        .instances
        .iter()
        .filter(|instance| !instance.is_spare())
        .count();
    let mut keys = cx.inputs.iter().flat_map(|topic| topic.keys());
    let is_input_assigned = keys.all(|key| owned(&state).any(|owned_key| *owned_key == key));
    if state.members.len() >= instances && is_input_assigned && !is_rebalancing(&state) {
        Duration::ZERO
    } else {
        JOIN_GRACE
    }
}

/// Says that the subject has accepted no input, or has written no output for it. Inputs that are not
/// records reach it directly.
fn describe_direct_input(cx: &PipelineContext, feeder: &Feeder, seconds: u64) -> String {
    let description = cx.input_writer.properties().description;
    let unit = description
        .as_ref()
        .map_or("record", |description| &description.unit);
    if feeder.acked_since_start() > 0 {
        return format!("accepted {unit}s but wrote no output within {seconds} s; check --output");
    }
    format!(
        "accepted no {unit} within {seconds} s ({}); check --input or --input-command",
        feeder.last_error()
    )
}

/// Says that the subject has consumed its input, but has written no output.
fn describe_missing_output(cx: &PipelineContext, seconds: u64) -> String {
    let input = cx.config.input_names();
    let (place, option) = describe_output(cx);
    format!(
        "consumed topic {input} but wrote nothing to {place} within {seconds} s; check that it accepts the inputs, check {option}, and clear any state from earlier runs with --setup-command"
    )
}

/// Returns where the outputs are expected, and the option that says so.
fn describe_output(cx: &PipelineContext) -> (String, &'static str) {
    match &cx.output {
        Some(topic) => (
            format!("topic {}", topic.name),
            "--output, or use --output-command for another sink",
        ),
        None => ("its sink".to_owned(), cx.output_reader.properties.option),
    }
}

/// Returns a clause about the other topics that were `written`, if there are any.
fn describe_other_writes(written: &[String]) -> String {
    match written {
        [] => String::new(),
        _ => format!("; it wrote to {}", written.join(", ")),
    }
}

/// Says that the subject has not consumed its input, and what the groups show about that.
fn describe_unconsumed_input(cx: &PipelineContext, seconds: u64) -> String {
    let input = cx.config.input_names();
    let observed = cx.observed.borrow();
    let groups = match &observed.group {
        Some(group) => format!("group {group} has no commit and no output"),
        None => describe_unassigned_groups(&observed.listed_groups),
    };
    format!(
        "did not consume topic {input} within {seconds} s (`settle-limit` extends that): {groups}"
    )
}

/// Says why none of the cluster's `groups` has the input. Each comes with whether it is rebalancing, and
/// any of them may be the subject's.
fn describe_unassigned_groups(groups: &BTreeMap<String, bool>) -> String {
    if let Some((group, _)) = groups.iter().find(|(_, is_rebalancing)| **is_rebalancing) {
        return format!("group {group} is still rebalancing");
    }
    let names = Vec::from_iter(groups.keys().map(String::as_str));
    match names.as_slice() {
        [] => "no consumer group exists; check --input, and that it connects without TLS to KAFKA_BOOTSTRAP_SERVERS, {bootstrap} or, in the lab, port 9092 of any host name".to_owned(),
        [group] => format!("group {group} is not assigned that topic; check --input"),
        _ => format!("none of the groups {} is assigned that topic; check --input", names.join(", ")),
    }
}

/// Returns the error for a subject that has not started to work. `written` are the topics that have
/// records, other than the input and the output.
fn explain_silence(
    cx: &PipelineContext,
    feeder: &Feeder,
    waited: Duration,
    written: &[String],
) -> String {
    let seconds = waited.as_secs();
    let problem = if !cx.input_writer.properties().is_consumed {
        describe_direct_input(cx, feeder, seconds)
    } else if cx.has_committed() || cx.has_fetched() {
        describe_missing_output(cx, seconds)
    } else {
        describe_unconsumed_input(cx, seconds)
    };
    let elsewhere = describe_other_writes(written);
    format!(
        "{} {problem}{elsewhere}; {}",
        cx.subject.name(),
        cx.log_tail()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unrelated_group_is_not_taken_for_that_of_the_subject() {
        for (is_rebalancing, expected) in [
            (true, "group orders is still rebalancing"),
            (false, "none of the groups billing, orders is assigned"),
        ] {
            let groups = [
                ("billing".to_owned(), false),
                ("orders".to_owned(), is_rebalancing),
            ];
            let text = describe_unassigned_groups(&groups.into());
            assert!(text.starts_with(expected), "{text}");
        }
    }
}
