//! Holds back the faults until the subject consumes, and explains why it does not.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use tokio::time::{Instant, sleep, timeout};

use super::feeder::Feeder;
use super::group_observer::{is_rebalancing, owned};
use super::pacing::POLL_INTERVAL;
use super::topic::Topic;
use super::{PipelineContext, final_read, other_topics, routing};
use crate::PipelineKind;

const PROBE_INTERVAL: Duration = Duration::from_millis(400);
/// How long to wait for the other instances once one consumes.
const JOIN_GRACE: Duration = Duration::from_secs(20);
/// The same, if no group with members is known.
const DISCOVERY_GRACE: Duration = Duration::from_secs(3);
/// An instance that exits this often during setup does not start.
const EXITS_MAX: u64 = 3;
/// An application may be idle for this share of `settle-limit`, which is 25 s by default.
const IDLE_SHARE: f32 = 25.0 / 90.0;
const IDLE_MIN: Duration = Duration::from_secs(25);
/// Time for a new member to look up its first offsets. Earlier records are not owed to it.
const POSITION_DELAY: Duration = Duration::from_secs(1);

/// Waits until the topics and coordinators serve, and checks that the topics are empty.
pub(super) async fn await_cluster(cx: &PipelineContext) -> Result<()> {
    let (start, limit) = (
        Instant::now(),
        Duration::from_millis(cx.config.start_limit_ms),
    );
    while let Some(obstacle) = cluster_obstacle(cx).await {
        if start.elapsed() > limit {
            bail!(
                "the cluster was not ready within {} s: {obstacle}",
                limit.as_secs()
            );
        }
        sleep(POLL_INTERVAL).await;
    }
    match cx.end_offsets().hw.iter().find(|(_, end)| **end > 0) {
        Some((key, _)) => bail!(
            "{key} already has records, which would be mistaken for this run's; delete the topic, or name another with --input or --output"
        ),
        None => Ok(()),
    }
}

async fn cluster_obstacle(cx: &PipelineContext) -> Option<String> {
    // The first lookup makes Kafka create the internal topic.
    let any_group = CoordinatorKey::Group("plimsoll".to_owned());
    for key in routing::coordinator_keys(cx).into_iter().chain([any_group]) {
        if routing::find_coordinator(cx, 0, &key).await.is_none() {
            let (kind, prefix) = match key {
                CoordinatorKey::Group(_) => ("group", "offsets.topic"),
                CoordinatorKey::Transaction(_) => ("transaction", "transaction.state.log"),
            };
            return Some(format!(
                "it has no {kind} coordinator; check that {prefix}.replication.factor does not exceed the number of brokers"
            ));
        }
    }
    let ends = cx.end_offsets().hw;
    let mut keys = cx.topics().flat_map(|topic| topic.keys());
    match keys.find(|key| !ends.contains_key(key)) {
        Some(key) => Some(format!("no leader reports the end offset of {key}")),
        None => {
            cx.tasks
                .with_cluster(|cluster| cluster.first_not_in_sync())
                .await
        }
    }
}

/// Feeds probes until the subject processes them and all its instances have joined.
pub(super) async fn await_subject(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    await_members(cx).await?;
    let start = Instant::now();
    // Results that precede all input would hide losses.
    cx.output_reader.count(cx).await?;
    let (mut consuming_since, mut idleness) = (None, Idleness::new());
    let limit = cx.settle_limit() + start_allowance(cx);
    loop {
        if !cx.writer.properties().is_consumed {
            // The subject refuses inputs until it has started.
            feeder.feed_burst(1).await;
        } else if cx.config.warms_up {
            let fed = timeout(cx.settle_limit(), feeder.feed_each_partition()).await;
            fed.map_err(|_| {
                anyhow!(
                    "cannot write to topic {}: {}",
                    cx.config.input_names(),
                    feeder.last_error()
                )
            })?;
        }
        sleep(PROBE_INTERVAL).await;
        require_running(cx)?;
        if consuming_since.is_none() && is_consuming(cx).await? {
            consuming_since = Some(Instant::now());
        }
        match consuming_since {
            Some(since) if since.elapsed() >= join_grace(cx) => break,
            // An application that has begun to fetch is slow, and not misconfigured.
            None if cx.has_fetched() && start.elapsed() < 2 * limit && !has_committed(cx) => {}
            None if start.elapsed() > limit || idleness.is_hopeless(cx) => {
                let written = other_topics::written(cx).await;
                bail!(explain_silence(cx, feeder, start.elapsed(), &written))
            }
            _ => {}
        }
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

/// Holds back the input of a control run until all instances have joined. A rebalance would lose state
/// that is kept in memory, and the wrong values would then be ignored as varying.
async fn await_members(cx: &PipelineContext) -> Result<()> {
    let control_runs = cx.config.control_runs.as_ref();
    if !cx.is_recording() || !control_runs.is_some_and(|control_runs| control_runs.has_members) {
        return Ok(());
    }
    let deadline = Instant::now() + JOIN_GRACE + start_allowance(cx);
    while !join_grace(cx).is_zero() && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        require_running(cx)?;
    }
    Ok(())
}

/// Returns the extra time for an application that has been seen to start, however silently.
fn start_allowance(cx: &PipelineContext) -> Duration {
    let start_ms = cx
        .config
        .control_runs
        .as_ref()
        .and_then(|control_runs| control_runs.start_ms);
    2 * Duration::from_millis(start_ms.unwrap_or(0))
}

/// Only one group is observed and has its members evicted, so another would look stuck.
fn require_one_group(cx: &PipelineContext) -> Result<()> {
    let state = cx.group_state().unwrap_or_default();
    let is_read = |topic: &&Rc<Topic>| owned(&state).any(|key| topic.contains(key));
    let (read, unread): (Vec<_>, Vec<_>) = cx.inputs.iter().partition(is_read);
    match read.first().zip(unread.first()) {
        Some((read, unread)) => bail!(
            "group {} consumes topic {} but not {}; check --input, and test the topics of each group separately",
            state.group,
            read.name,
            unread.name
        ),
        None => Ok(()),
    }
}

/// Detects an application that has finished starting and does not consume the input.
struct Idleness {
    /// Its log, or else its groups: an application that has joined one has started.
    activity: String,
    since: Instant,
}

impl Idleness {
    fn new() -> Self {
        Self {
            activity: String::new(),
            since: Instant::now(),
        }
    }

    fn is_hopeless(&mut self, cx: &PipelineContext) -> bool {
        let observed = cx.observed.borrow();
        let activity = match observed.listed_groups.len() {
            0 => cx.log_tail(),
            groups => groups.to_string(),
        };
        // A rebalance waits for a silent member until its session expires.
        if activity != self.activity || observed.listed_groups.values().any(|is_new| *is_new) {
            (self.activity, self.since) = (activity, Instant::now());
        }
        let limit = cx.settle_limit().mul_f32(IDLE_SHARE).max(IDLE_MIN) + start_allowance(cx);
        observed.group.is_none() && self.since.elapsed() > limit
    }
}

fn require_running(cx: &PipelineContext) -> Result<()> {
    let hint = if cx.config.kind == PipelineKind::App && cx.group_state().is_none() {
        "; check that it connects to KAFKA_BOOTSTRAP_SERVERS or {bootstrap}"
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

/// Commits are not enough if there is an output: the subject might write to the wrong topic.
async fn is_consuming(cx: &PipelineContext) -> Result<bool> {
    if !cx.config.warms_up {
        return Ok(cx
            .group_state()
            .is_some_and(|state| owned(&state).next().is_some()));
    }
    Ok(match cx.output_reader.count(cx).await? {
        Some(count) => count > 0,
        None => has_committed(cx),
    })
}

fn has_committed(cx: &PipelineContext) -> bool {
    cx.committed().values().any(|offset| *offset > 0)
}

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
    let is_complete = state.members.len() >= instances
        && keys.all(|key| owned(&state).any(|owned_key| *owned_key == key));
    if is_complete && !is_rebalancing(&state) {
        Duration::ZERO
    } else {
        JOIN_GRACE
    }
}

/// `written` are the topics that have records, other than the input and the output.
fn explain_silence(
    cx: &PipelineContext,
    feeder: &Feeder,
    waited: Duration,
    written: &[String],
) -> String {
    let (input, seconds) = (cx.config.input_names(), waited.as_secs());
    let observed = cx.observed.borrow();
    let never =
        format!("did not consume topic {input} within {seconds} s (`settle-limit` extends that)");
    let description = cx.writer.properties().description;
    let unit = description
        .as_ref()
        .map_or("record", |description| &description.unit);
    let problem = match (&observed.group, observed.listed_groups.first_key_value()) {
        _ if !cx.writer.properties().is_consumed => match feeder.acked_since_start() {
            0 => format!(
                "accepted no {unit} within {seconds} s ({}); check --input or --input-command",
                feeder.last_error()
            ),
            _ => format!("accepted {unit}s but wrote no output within {seconds} s; check --output"),
        },
        _ if has_committed(cx) || cx.has_fetched() => {
            let (place, option) = match &cx.output {
                Some(topic) => (
                    format!("topic {}", topic.name),
                    "--output, or use --output-command for another sink",
                ),
                None => ("its sink".to_owned(), cx.output_reader.properties.option),
            };
            format!(
                "consumed topic {input} but wrote nothing to {place} within {seconds} s; check {option}, and clear any state from earlier runs with --setup-command"
            )
        }
        (Some(group), _) => format!("{never}: group {group} has no commit and no output"),
        (None, Some((group, true))) => format!("{never}: group {group} is still rebalancing"),
        (None, Some((group, false))) => {
            format!("{never}: group {group} is not assigned that topic; check --input")
        }
        (None, None) => format!(
            "{never}: no consumer group exists; check --input, and that it connects to KAFKA_BOOTSTRAP_SERVERS or {{bootstrap}}"
        ),
    };
    let elsewhere = match written {
        [] => String::new(),
        _ => format!("; it wrote to {}", written.join(", ")),
    };
    format!(
        "{} {problem}{elsewhere}; {}",
        cx.subject.name(),
        cx.log_tail()
    )
}
