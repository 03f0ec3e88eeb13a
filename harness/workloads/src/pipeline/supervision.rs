//! Reports an application's progress to the session, and does what the faults need from the workload.
//!
//! The member of a dead or frozen instance is removed at once. Waiting for its session to expire would
//! leave the application idle for 45 s after every fault.

use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{Eviction, InstanceLog, Observation};
use plimsoll_engine::session::{ApplicationOrders, ApplicationReport};
use tokio::time::Instant;

use super::PipelineContext;
use super::group_observer::coordinator;
use crate::clients::groups::{GroupRequest, GroupResponse};

const INTERVAL: Duration = Duration::from_millis(25);
const EVICTION_INTERVAL: Duration = Duration::from_millis(100);
const LOG_INTERVAL: Duration = Duration::from_secs(10);

pub(super) fn spawn(cx: &PipelineContext) {
    let mut logged: Option<Instant> = None;
    cx.repeat(INTERVAL, async move |cx| {
        let reference = cx.config.reference.as_ref();
        let report = ApplicationReport {
            ends: cx.input_ends(),
            outputs: cx.output_count(),
            commit_interval_ms: reference.and_then(|it| it.commit_interval_ms),
            start_ms: reference.and_then(|it| it.start_ms),
        };
        let orders = cx
            .tasks
            .with_cluster(|cluster| cluster.observe_application(report));
        let ApplicationOrders {
            silenced,
            feeds,
            is_frozen,
        } = orders.await;
        if is_frozen && logged.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            logged = Some(Instant::now());
            record_logs(cx);
        }
        let mut observed = cx.observed.borrow_mut();
        observed.silenced = silenced;
        observed.feeds.extend(feeds);
    });
    let mut incarnations = BTreeMap::new();
    cx.repeat(EVICTION_INTERVAL, async move |cx| {
        evict(cx, &mut incarnations).await
    });
}

/// Records the end of each instance's log.
pub(super) fn record_logs(cx: &PipelineContext) {
    for instance in cx.instances.iter().filter(|it| it.status().incarnation > 0) {
        // The first line names the file.
        let lines = instance
            .log_tail()
            .lines()
            .skip(1)
            .map(|it| it.trim().to_owned())
            .collect();
        let instance = instance.name().to_owned();
        cx.tasks.record(InstanceLog { instance, lines }.to_op());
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
