//! The poll loop of one member.
//!
//! A poll is never abandoned: auto-commit would then cover records that the history does not show.

use std::ops::Range;
use std::time::Duration;

use plimsoll_checkers::history::Value;
use plimsoll_checkers::history::member::{COMMIT, CommitMode, PROCESS, STALL, commit_value};
use plimsoll_engine::session::{Phase, key};
use rand::RngExt;
use tokio::time::{Instant, sleep};

use super::async_commits::AsyncCommits;
use super::positions::Positions;
use super::{Churn, GroupConfig};
use crate::clients::library::{AdapterError, ConsumedRecord, ErrorKind, PartitionOffset};
use crate::member::{Member, complete};

pub(super) const POLL_TIMEOUT: Duration = Duration::from_millis(200);
const ERROR_BACKOFF: Duration = Duration::from_millis(100);
/// The time to process a batch. It is long enough that most faults find a batch in progress.
const PROCESS_MS: Range<u64> = 20..120;

type Result<T> = std::result::Result<T, AdapterError>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Leave,
    Stall,
}

pub(super) struct Consumer<'a> {
    config: &'a GroupConfig,
    pub member: &'a mut Member,
    positions: Positions,
    async_commits: AsyncCommits,
    next_action: Option<Instant>,
}

impl<'a> Consumer<'a> {
    pub fn new(config: &'a GroupConfig, member: &'a mut Member) -> Self {
        Self {
            config,
            positions: Positions::default(),
            async_commits: AsyncCommits::new(
                member.cx.tasks.clone(),
                member.incarnation.instance.name(),
            ),
            next_action: None,
            member,
        }
    }

    /// Consumes until the member decides to leave, must close, or its client becomes unusable.
    pub async fn run(mut self) -> Result<()> {
        self.member.subscribe().await?;
        while !self.member.must_close() {
            let has_records = !self.poll(POLL_TIMEOUT, None).await?.is_empty();
            let action = if has_records { self.due_action() } else { None };
            if action == Some(Action::Stall) {
                self.stall().await;
            }
            let mode = self.config.commit;
            // After a failed commit, another member may process the same records.
            let may_process = mode != CommitMode::Before || self.commit().await?;
            if has_records && may_process {
                self.process().await;
            }
            if matches!(mode, CommitMode::After | CommitMode::Async) {
                self.commit().await?;
            }
            if action == Some(Action::Leave) {
                break;
            }
        }
        Ok(())
    }

    /// Polls once. With a `batch` size, the adapter uses the library's call for many records.
    pub async fn poll(
        &mut self,
        timeout: Duration,
        batch: Option<u32>,
    ) -> Result<Vec<ConsumedRecord>> {
        let member = &mut *self.member;
        let result = member.poll(timeout, batch).await;
        // A fatal error also fails the next poll.
        if !self.async_commits.collect(&mut member.adapter) {
            self.positions.commit_failed();
        }
        let records = tolerate(result).await?.unwrap_or_default();
        self.positions.advance(&member.assignment(), &records);
        if !records.is_empty() {
            member.cx.tasks.count_read();
        }
        Ok(records)
    }

    /// Returns the positions in the member's partitions that have changed since the last call.
    pub fn take_uncommitted(&mut self) -> Vec<PartitionOffset> {
        self.positions.advance(&self.member.assignment(), &[]);
        self.positions.take_uncommitted()
    }

    /// Returns whether the positions are known to be committed.
    async fn commit(&mut self) -> Result<bool> {
        let offsets = self.positions.take_uncommitted();
        let is_async = self.config.commit == CommitMode::Async;
        self.commit_offsets(&offsets, is_async).await
    }

    /// Returns whether `offsets` are known to be committed.
    pub async fn commit_offsets(
        &mut self,
        offsets: &[PartitionOffset],
        is_async: bool,
    ) -> Result<bool> {
        if offsets.is_empty() {
            return Ok(false);
        }
        let value = commit_value(
            offsets
                .iter()
                .map(|offset| (key(&offset.topic, offset.partition), offset.offset)),
        );
        let Member { adapter, ops, .. } = &mut *self.member;
        if is_async {
            self.async_commits.start(adapter, offsets, value).await?;
            return Ok(false);
        }
        let op = ops.invoke(COMMIT, value);
        let result = adapter.commit(offsets).await;
        complete(op, &result, |()| Value::None);
        if result.is_err() {
            self.positions.commit_failed();
        }
        Ok(tolerate(result).await?.is_some())
    }

    async fn process(&mut self) {
        let Member {
            ops,
            rng,
            incarnation,
            ..
        } = &mut *self.member;
        let op = ops.invoke(PROCESS, Value::None);
        incarnation
            .sleep(Duration::from_millis(rng.random_range(PROCESS_MS)))
            .await;
        // On SIGTERM the adapter auto-commits the batch, like an application that has finished it.
        let may_finish = self.config.commit != CommitMode::Before;
        if incarnation.is_running() || may_finish && !incarnation.was_killed() {
            op.ok(Value::None);
        } else {
            op.fail("the client exited");
        }
    }

    /// Half of the stalls exceed `max.poll.interval.ms`, which turns the member into a zombie.
    async fn stall(&mut self) {
        let Member {
            ops,
            rng,
            incarnation,
            cx,
            ..
        } = &mut *self.member;
        let percent = if rng.random() { 140 } else { 20 };
        let duration = Duration::from_millis(self.config.max_poll_interval_ms() * percent / 100);
        let op = ops.invoke(STALL, Value::None);
        tokio::select! {
            () = incarnation.sleep(duration) => {}
            () = cx.tasks.reached(Phase::Heal) => {}
        }
        op.ok(Value::None);
    }

    fn due_action(&mut self) -> Option<Action> {
        let Member { rng, cx, .. } = &mut *self.member;
        if cx.tasks.phase() != Phase::Faults {
            return None;
        }
        let mean = Duration::from_millis(self.config.churn_interval_ms);
        self.next_action
            .get_or_insert_with(|| Instant::now() + mean.mul_f64(rng.random_range(0.25..1.75)));
        self.next_action.take_if(|at| *at <= Instant::now())?;
        match self.config.churn {
            Churn::None | Churn::Topics | Churn::Calls => None,
            Churn::All if rng.random() => Some(Action::Leave),
            Churn::Leave => Some(Action::Leave),
            Churn::All | Churn::Stall => Some(Action::Stall),
        }
    }
}

/// Backs off and returns `None` after an error that leaves the client usable.
pub(super) async fn tolerate<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if matches!(error.kind, ErrorKind::Other | ErrorKind::Retriable) => {
            sleep(ERROR_BACKOFF).await;
            Ok(None)
        }
        result => result.map(Some),
    }
}
