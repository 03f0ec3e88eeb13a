//! Reports an application's progress to the session, and does what the faults need from the workload.
//!
//! The member of a dead or frozen instance is removed at once. Waiting for its session to expire would
//! leave the application idle for 45 s after every fault.

use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{Eviction, InstanceLog, Observation};
use plimsoll_engine::session::{ApplicationOrders, ApplicationReport};
use plimsoll_engine::system::LogNews;
use plimsoll_kafka_client::messages::groups::{GroupRequest, GroupResponse};

use super::PipelineContext;
use super::group_observer::coordinator;
use super::pacing::{POLL_INTERVAL, SLOW_INTERVAL};

const REPORT_INTERVAL: Duration = Duration::from_millis(25);

pub(super) fn spawn(cx: &PipelineContext) {
    cx.repeat(REPORT_INTERVAL, async |cx| report(cx).await);
    cx.repeat(SLOW_INTERVAL, async |cx| record_logs(cx));
    super::missing_topic::spawn(cx);
    let mut incarnations = BTreeMap::new();
    cx.repeat(POLL_INTERVAL, async move |cx| {
        evict_gone_members(cx, &mut incarnations).await
    });
}

/// Tells the session how far the application has got, and takes what the scenario asks for in return.
async fn report(cx: &PipelineContext) {
    let control_runs = cx.control_runs();
    let report = ApplicationReport {
        ends: cx.input_ends(),
        outputs: progress(cx),
        commit_interval_ms: control_runs.and_then(|runs| runs.commit_interval_ms),
        slowest_commit_ms: control_runs.and_then(|runs| runs.slowest_commit_ms),
        awaits_backlog: cx.awaits_backlog(),
        is_sending_backlog: cx.is_sending_backlog(),
        awaits_batch: super::batches::awaits_batch(cx),
        lacks_part: cx.observed.borrow().lacks_part,
        start_ms: control_runs.and_then(|runs| runs.start_ms),
    };
    let ApplicationOrders { silenced, feeds } = cx
        .tasks
        .with_cluster(|cluster| cluster.observe_application(report))
        .await;
    let mut observed = cx.observed.borrow_mut();
    observed.silenced = silenced;
    observed.feeds.extend(feeds);
}

/// Returns a number that grows with the output. A sink is too slow to poll. If the application does not
/// commit either, its fetches are the only sign of progress.
fn progress(cx: &PipelineContext) -> u64 {
    if cx.output.is_none() && cx.keeps_own_offsets() {
        cx.position().into_values().map(i64::unsigned_abs).sum()
    } else {
        cx.output_count()
    }
}

/// Returns whether a `line` that is no error reads as if the application had left an input out. A miss
/// costs only time, because an application without outputs is then given the whole `settle-limit`.
fn is_complaint(line: &str) -> bool {
    let line = line.to_lowercase();
    let words = ["skip", "reject", "invalid", "malformed", "discard"];
    words.iter().any(|word| line.contains(word))
}

/// Records a few of the lines that each instance has logged since the last call.
pub(super) fn record_logs(cx: &PipelineContext) {
    for instance in cx.instances.iter() {
        let observed = &mut *cx.observed.borrow_mut();
        let position = observed.logs.entry(instance.name().to_owned()).or_default();
        // The log of a container is only saved at the end, and then covers the whole run.
        let Some(LogNews { errors, lines }) = instance.log_news(&mut position.bytes) else {
            continue;
        };
        let since_ns = std::mem::replace(&mut position.read_ns, cx.tasks.now_ns());
        if errors.is_empty() && lines.is_empty() {
            continue;
        }
        position.complaints +=
            errors.len() + lines.iter().filter(|line| is_complaint(line)).count();
        for line in errors.iter().chain(&lines) {
            observed.missing_topic.observe_line(line);
        }
        let log = InstanceLog {
            instance: instance.name().to_owned(),
            since_ns,
            errors,
            lines,
        };
        cx.tasks.record(log.to_op());
    }
}

/// Removes the members whose process is dead, replaced or cut off from the brokers.
///
/// `incarnations` has the incarnation of its instance at which each member was first seen.
async fn evict_gone_members(cx: &PipelineContext, incarnations: &mut BTreeMap<String, u64>) {
    for member in cx.group_state().unwrap_or_default().members {
        let Some(instance) = member
            .instance
            .as_deref()
            .and_then(|name| cx.instances.get(name))
        else {
            continue;
        };
        let status = instance.status();
        let joined_as = *incarnations
            .entry(member.id.clone())
            .or_insert(status.incarnation);
        let is_gone = !status.is_running
            || joined_as < status.incarnation
            || cx.observed.borrow().silenced.contains(instance.name());
        if is_gone && evict(cx, &member.id).await {
            // A frozen member of a KIP-848 group comes back under the same id.
            incarnations.remove(&member.id);
            let eviction = Eviction {
                instance: instance.name().to_owned(),
                member: member.id,
            };
            cx.tasks.record(eviction.to_op());
        }
    }
}

/// Asks the coordinator to remove a member, and returns whether it did.
async fn evict(cx: &PipelineContext, member: &str) -> bool {
    let Some((group, node)) = coordinator(cx) else {
        return false;
    };
    let request = GroupRequest::Evict {
        group,
        member: member.to_owned(),
    };
    cx.input.group_call(node, request).await == Some(GroupResponse::Evicted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_of_a_service_that_collects_a_window_has_no_complaint() {
        assert!(!is_complaint("INFO added 100 orders to the window"));
        assert!(is_complaint("Skipping an event id that is not a UUID: 17"));
    }
}
