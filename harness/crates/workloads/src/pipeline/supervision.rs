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

const INTERVAL: Duration = Duration::from_millis(25);

pub(super) fn spawn(cx: &PipelineContext) {
    cx.repeat(INTERVAL, async move |cx| {
        let control_runs = cx.config.control_runs.as_ref();
        let report = ApplicationReport {
            ends: cx.input_ends(),
            outputs: progress(cx),
            commit_interval_ms: control_runs
                .and_then(|control_runs| control_runs.commit_interval_ms),
            slowest_commit_ms: control_runs.and_then(|control_runs| control_runs.slowest_commit_ms),
            awaits_backlog: cx.awaits_backlog(),
            start_ms: control_runs.and_then(|control_runs| control_runs.start_ms),
        };
        let orders = cx
            .tasks
            .with_cluster(|cluster| cluster.observe_application(report));
        let ApplicationOrders { silenced, feeds } = orders.await;
        let mut observed = cx.observed.borrow_mut();
        observed.silenced = silenced;
        observed.feeds.extend(feeds);
    });
    cx.repeat(SLOW_INTERVAL, async |cx| record_logs(cx));
    let mut incarnations = BTreeMap::new();
    cx.repeat(POLL_INTERVAL, async move |cx| {
        evict(cx, &mut incarnations).await
    });
}

/// Returns a number that grows with the output. A sink is too slow to poll, so fetches stand in for it
/// where no commit does.
fn progress(cx: &PipelineContext) -> u64 {
    if cx.output.is_none() && cx.keeps_own_offsets() {
        cx.position().into_values().map(i64::unsigned_abs).sum()
    } else {
        cx.output_count()
    }
}

/// Records a few of the lines that each instance has logged since the last call.
pub(super) fn record_logs(cx: &PipelineContext) {
    for instance in cx.instances.iter() {
        let logs = &mut cx.observed.borrow_mut().logs;
        let (position, read_ns) = logs.entry(instance.name().to_owned()).or_default();
        let LogNews { errors, lines } = instance.log_news(position);
        if errors.is_empty() && lines.is_empty() {
            // The log of a container is only saved at the end, and then covers the whole run.
            if *position > 0 {
                *read_ns = cx.tasks.now_ns();
            }
            continue;
        }
        let log = InstanceLog {
            instance: instance.name().to_owned(),
            since_ns: std::mem::replace(read_ns, cx.tasks.now_ns()),
            errors,
            lines,
        };
        cx.tasks.record(log.to_op());
    }
}

/// `incarnations` has the incarnation of its instance at which each member was first seen.
async fn evict(cx: &PipelineContext, incarnations: &mut BTreeMap<String, u64>) {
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
        if let Some((group, node)) = coordinator(cx).filter(|_| is_gone) {
            let request = GroupRequest::Evict {
                group,
                member: member.id.clone(),
            };
            if cx.input.group_call(node, request).await == Some(GroupResponse::Evicted) {
                // A frozen member of a KIP-848 group comes back under the same id.
                incarnations.remove(&member.id);
                let (instance, member) = (instance.name().to_owned(), member.id);
                cx.tasks.record(Eviction { instance, member }.to_op());
            }
        }
    }
}
