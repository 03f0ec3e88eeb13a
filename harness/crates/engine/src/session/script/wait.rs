//! Runs a `wait` step until its condition holds or it times out, and says what stalled if it does.
//!
//! A required wait for `consumed` starts its default timeout again whenever the consumers reach another
//! partition or reduce their lag. If a required wait for the recovery times out although no fault is left,
//! the scenario ends with a stall. The time that it waited then counts against `settle-limit`, so that no
//! limit is spent twice.

use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_checkers::history::events::{Stall, StepOutcome};
use plimsoll_nemesis::schedule::script::{ApplicationState, Condition, Wait};
use serde_json::json;

use super::context::{Progress, StepContext, StepFailure};
use super::injections::Injections;
use super::names::Names;
use crate::session::MS;
use crate::session::cluster::ObservedStall;
use crate::session::condition::ConditionContext;
use crate::session::instance_watch::InstanceWatch;

/// How long a broker that serves again may take to report its replicas.
const TOPIC_LOAD_MS: u64 = 3_000;
/// How long after an election an error may still make a client refresh its metadata.
const REFRESH_MS: u64 = 1_000;

/// A `wait` step that has begun.
#[derive(Debug)]
pub(super) struct Waiting {
    since_ns: u64,
    acked_before: u64,
    /// The nodes that the target of the condition referred to.
    nodes: Vec<String>,
    /// The partition for a condition that names none. `None` means the first partition.
    default_partition: Option<String>,
    /// The high watermark of each partition when the step began.
    ends: BTreeMap<String, i64>,
    least_backlog: Option<Backlog>,
    /// How long the step had run when the backlog last fell. The timeout counts from then.
    progress_ms: u64,
    /// Since when every broker has responded, and none has had the topic.
    lacks_topic_since_ns: Option<u64>,
    pub instances: InstanceWatch,
}

/// What the consumers have left to read. Backlogs are ordered by the number of unreached partitions
/// first, and only then by the number of records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Backlog {
    unreached_partitions: usize,
    uncommitted_records: i64,
}

/// Why an optional step has ended although its condition does not hold, with what it saw.
enum Unmet {
    TimedOut(String),
    RuledOut(String),
}

impl Waiting {
    pub fn begin(
        wait: &Wait,
        names: &Names,
        injections: &Injections,
        context: &mut StepContext<'_>,
    ) -> Result<Self, StepFailure> {
        if matches!(wait.condition, Condition::Working { .. }) {
            // Work that was done during the previous fault does not count.
            context.cluster.group.disturbed_ns = context.now_ns;
        }
        let fault_targets = injections.last_targets(context.faults);
        Ok(Self {
            since_ns: context.now_ns,
            acked_before: context.acked,
            nodes: target_brokers(wait, names, context)?,
            default_partition: names.default_partition.clone(),
            ends: context.cluster.high_watermarks(),
            least_backlog: None,
            progress_ms: 0,
            lacks_topic_since_ns: None,
            instances: InstanceWatch::new(&context.cluster.group, fault_targets, context.now_ns),
        })
    }

    /// Looks at the cluster once.
    pub fn check(
        &mut self,
        wait: &Wait,
        timeout_ms: u64,
        injections: &Injections,
        context: &StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        self.note_progress(wait, injections, context);
        let lacked_topic_ms = self.lacked_topic_ms(context);
        let observed = self.condition_context(injections, context);
        let Some(state) = observed.unmet(wait) else {
            // An ISR that was full before the step began says nothing about a node that was just healed.
            if wait.condition == Condition::IsrFull
                && !context.cluster.was_polled_since(self.since_ns)
            {
                return Ok(context.check_again());
            }
            return Ok(self.done(wait, None, context));
        };
        let is_refresh_due = context.settings.metadata_age_ms < timeout_ms;
        if let Some(reason) =
            why_ruled_out(wait, lacked_topic_ms, is_refresh_due, &observed, context)
        {
            return Ok(self.done(wait, Some(Unmet::RuledOut(reason)), context));
        }
        if self.waited_ms(context) - self.progress_ms < timeout_ms {
            return Ok(context.check_again());
        }
        if wait.is_optional {
            return Ok(self.done(wait, Some(Unmet::TimedOut(state)), context));
        }
        let seconds = Duration::from_millis(self.waited_ms(context)).as_secs_f64();
        let awaited = self.describe(&wait.condition);
        let is_stall = context.faults.by_id.is_empty() && awaits_recovery(wait);
        Err(StepFailure {
            reason: format!("timed out after {seconds:.1} s waiting for {awaited}: {state}"),
            stall: is_stall.then(|| ObservedStall {
                kind: suspect(&wait.condition, &observed),
                waited_ms: timeout_ms,
            }),
        })
    }

    fn lacked_topic_ms(&mut self, context: &StepContext<'_>) -> u64 {
        if !context.cluster.lacks_own_topic() {
            self.lacks_topic_since_ns = None;
            return 0;
        }
        let since_ns = *self.lacks_topic_since_ns.get_or_insert(context.now_ns);
        (context.now_ns - since_ns) / MS
    }

    fn note_progress(&mut self, wait: &Wait, injections: &Injections, context: &StepContext<'_>) {
        let group = &context.cluster.group;
        if matches!(wait.condition, Condition::Working { .. }) {
            self.instances.observe_work(group, context.now_ns);
        }
        // A consumer works through a backlog one partition after another, which is not a stall.
        // Newer records do not count, or a healthy partition would hide a stuck one forever.
        if wait.condition == Condition::Consumed && wait.timeout.is_none() && !wait.is_optional {
            let backlog = Backlog {
                unreached_partitions: self
                    .condition_context(injections, context)
                    .unconsumed()
                    .count(),
                uncommitted_records: group.uncommitted_below(&self.ends),
            };
            if self.least_backlog.is_none_or(|least| backlog < least) {
                self.least_backlog = Some(backlog);
                self.progress_ms = self.waited_ms(context);
            }
        }
    }

    fn condition_context<'a>(
        &'a self,
        injections: &'a Injections,
        context: &'a StepContext<'_>,
    ) -> ConditionContext<'a> {
        ConditionContext {
            cluster: context.cluster,
            workload: context.workload.as_deref(),
            nodes: &self.nodes,
            default_partition: self.default_partition.as_ref(),
            before_fault: &injections.view_before_last,
            since_ns: self.since_ns,
            fault_ns: injections.last_ns,
            acked: context.acked - self.acked_before,
            operation: context.faults.running_operation(),
            awaits_expiry: injections.awaits_expiry(context.faults),
            acked_since_heal: context.acked - context.faults.acked_at_last_heal,
            instances: &self.instances,
            now_ns: context.now_ns,
        }
    }

    fn done(&self, wait: &Wait, unmet: Option<Unmet>, context: &StepContext<'_>) -> Progress {
        let is_ruled_out = matches!(unmet, Some(Unmet::RuledOut(_)));
        Progress::Done(StepOutcome::Waited {
            condition: json!(wait.condition),
            waited_for: self.describe(&wait.condition),
            waited_ms: self.waited_ms(context),
            timed_out: unmet.map(|(Unmet::TimedOut(state) | Unmet::RuledOut(state))| state),
            is_ruled_out,
        })
    }

    fn waited_ms(&self, context: &StepContext<'_>) -> u64 {
        (context.now_ns - self.since_ns) / MS
    }

    fn describe(&self, condition: &Condition) -> String {
        let nodes = self.nodes.join(", ");
        match condition.target() {
            Some(role) if role.to_string() != nodes => format!("{condition} ({role} = {nodes})"),
            _ => condition.to_string(),
        }
    }
}

/// Returns the reason that an optional `wait` can never be met, if there is one. Waiting longer
/// would only add to the downtime.
///
/// A step with its own timeout is never ruled out, because it may be meant to take that long.
/// Neither is a step of an open script, whose caller may use topics that the session does not know.
fn why_ruled_out(
    wait: &Wait,
    lacked_topic_ms: u64,
    is_refresh_due: bool,
    observed: &ConditionContext<'_>,
    context: &StepContext<'_>,
) -> Option<String> {
    if !wait.is_optional || wait.timeout.is_some() || context.settings.is_open {
        return None;
    }
    match wait.condition {
        Condition::IsrFull if lacked_topic_ms >= TOPIC_LOAD_MS => {
            Some("no broker had the topic".to_owned())
        }
        Condition::IsrFull if context.cluster.has_lost_every_broker() => {
            Some("no broker could start".to_owned())
        }
        Condition::NotLeader(_) | Condition::Writes => {
            let key = context.cluster.disabled_partition()?;
            Some(format!("no replica of {key} was running"))
        }
        Condition::Consumed if !is_refresh_due => {
            let node = observed.misleading_leader(observed.since_ns + REFRESH_MS * MS)?;
            Some(format!(
                "{node} was replaced, but still answered its clients"
            ))
        }
        _ => None,
    }
}

/// Returns the brokers that the condition refers to. The controllers of a rack are left out.
fn target_brokers(
    wait: &Wait,
    names: &Names,
    context: &StepContext<'_>,
) -> Result<Vec<String>, StepFailure> {
    let Some(role) = wait.condition.target() else {
        return Ok(Vec::new());
    };
    let view = context.cluster.view();
    let mut nodes = names.resolve(role, wait.partition.as_ref(), &view)?;
    if role.is_rack() {
        nodes.retain(|node| view.brokers.contains(node));
    }
    match nodes.iter().find(|node| !view.brokers.contains(node)) {
        Some(node) => Err(StepFailure::new(format!(
            "cannot wait for {node}, which is not a broker"
        ))),
        None => Ok(nodes),
    }
}

/// Returns whether any healthy system meets the condition of `wait` within its timeout.
fn awaits_recovery(wait: &Wait) -> bool {
    use Condition::{Application, Consumed, Flushed, IsrFull, Serving, Writes};
    wait.timeout.is_none()
        && matches!(
            wait.condition,
            Serving(_)
                | IsrFull
                | Writes
                | Flushed
                | Consumed
                | Application(ApplicationState::Progress)
        )
}

/// Returns what has stalled if `condition` does not hold in time. Clients are suspected only if the
/// cluster can serve them.
fn suspect(condition: &Condition, observed: &ConditionContext<'_>) -> Stall {
    use Condition::{Application, Consumed, Flushed, IsrFull, Writes};
    let holds = |other| observed.unmet(&Wait::new(other)).is_none();
    match condition {
        Consumed | Application(ApplicationState::Progress) if holds(Writes) => Stall::Consumers,
        Writes | Flushed if holds(IsrFull) => Stall::Producer,
        _ => Stall::Cluster,
    }
}
