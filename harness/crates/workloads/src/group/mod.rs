//! The `group` workload: members poll, process and commit, and sometimes stall or leave.

mod async_commits;
mod calls;
mod config;
mod consumer;
mod positions;

use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::Header;
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;
use tokio::time::timeout;

pub use self::calls::{CallsSubject, TopicRights};
pub use self::config::{Churn, GroupConfig, SHORT_ASSIGNMENT_LIMIT_MS};
use self::consumer::Consumer;
use crate::clients::library::{AdapterError, Feature, Hello};
use crate::member::{Member, MemberLoop, Supervisor};
use crate::pipeline::{PipelineContext, Subject, until};

/// Lets members complete a poll after the assignment limit, which shows that they are alive.
const ASSIGNMENT_MARGIN: Duration = Duration::from_secs(2);

/// A consumer group whose members the harness drives through a client library.
pub struct GroupSubject {
    /// The behavior of the members.
    pub config: GroupConfig,
    /// Runs the members.
    pub supervisor: Supervisor,
}

impl Subject for GroupSubject {
    fn start(self: Rc<Self>, cx: &PipelineContext) -> Result<Launch> {
        Ok(self.supervisor.start(cx, Rc::clone(&self)))
    }

    fn describe(&self, header: &mut Header) {
        header.group = Some(self.config.recorded());
    }

    fn group(&self) -> Option<String> {
        Some(self.config.id.clone())
    }

    fn has_checked_commits(&self) -> bool {
        true
    }

    fn is_idle(&self) -> bool {
        self.supervisor.is_idle()
    }

    fn stuck_limit(&self, stalled: Duration) -> Duration {
        self.until_overdue(stalled, Duration::ZERO)
    }

    /// Waits until every partition has an owner, or should have one.
    fn after_drain<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        let partitions = cx.config.input.partitions.unsigned_abs() as usize;
        Box::pin(async move {
            let limit = self.until_overdue(cx.steady_stall().await, cx.stuck_for());
            let is_assigned = || self.supervisor.owned().len() >= partitions;
            let _ = timeout(limit, until(is_assigned)).await;
            Ok(())
        })
    }
}

impl GroupSubject {
    /// Returns the time until the checker calls a stall a violation, if the group has been stuck for these
    /// times in the scenario and in the drain.
    fn until_overdue(&self, in_scenario: Duration, in_drain: Duration) -> Duration {
        let limit = Duration::from_millis(self.config.recorded().assignment_limit_ms);
        // The checker measures a stall from the last churn or the last client start. Churn lasts
        // until the scenario ends, so with churn only the time in the drain counts.
        let stuck = if self.config.churn == Churn::None {
            in_scenario + in_drain
        } else {
            in_drain
        };
        let counted = stuck.min(self.supervisor.since_last_start());
        (limit + ASSIGNMENT_MARGIN).saturating_sub(counted)
    }
}

impl MemberLoop for GroupSubject {
    fn features(&self) -> Vec<Feature> {
        self.config.features()
    }

    fn hello(&self, instance: &str) -> Hello {
        Hello {
            consumer: self.config.consumer_defaults(instance),
            ..Hello::default()
        }
    }

    async fn run(&self, member: &mut Member) -> Result<(), AdapterError> {
        Consumer::new(&self.config, member).run().await
    }
}
