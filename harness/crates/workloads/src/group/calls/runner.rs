//! Runs the programs of one member. The checker has its own model, so this state only keeps the calls legal.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use plimsoll_checkers::history::Value;
use plimsoll_checkers::history::calls::{Ability, BEGINNING, ConsumerCall, END};
use plimsoll_checkers::history::events::topic_of;
use plimsoll_checkers::history::member::CommitMode;
use plimsoll_checkers::history::pipeline::Offsets;
use plimsoll_engine::session::{Phase, key};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::program::{Step, Swarm};
use super::progress::Advance;
use super::{CallsSubject, topics};
use crate::clients::library::{AdapterError, PartitionOffset};
use crate::group::consumer::{Consumer, POLL_TIMEOUT, tolerate};
use crate::member::{Member, complete};

/// An offset that no log reaches in a run.
const OUT_OF_RANGE: i64 = 1 << 30;
/// The pause between the polls of a member that only consumes.
const POLL_INTERVAL: Duration = Duration::from_millis(40);
/// The probability that a member reacts to a rebalance with a few calls.
const REACTION_SHARE: f64 = 0.4;
/// The probability that a program may cause rebalances. They take seconds, in which few calls are possible.
const REBALANCE_SHARE: f64 = 0.3;
/// The probability that a member is impatient, which means that it keeps running programs during a
/// fault. The other members wait for deliveries, because a call can end a stall that the fault has
/// caused.
const IMPATIENT_SHARE: f64 = 0.5;
/// During a fault, how long an impatient member waits for its partitions to deliver records before
/// it starts its next program.
const PATIENCE: Duration = Duration::from_millis(300);

type Result<T> = std::result::Result<T, AdapterError>;

pub(super) struct Runner<'a> {
    subject: &'a CallsSubject,
    consumer: Consumer<'a>,
    name: String,
    swarm: Swarm,
    /// Whether the member keeps running programs during a fault, so that its calls race with the
    /// library's recovery.
    is_impatient: bool,
    /// The subscription, which is empty if there is none.
    topics: Vec<String>,
    /// The partitions of a manual assignment.
    manual: BTreeSet<String>,
    /// The partitions that may be paused.
    paused: BTreeSet<String>,
    /// When each partition last delivered a record, and the offset after it.
    reached: BTreeMap<String, Advance>,
}

impl<'a> Runner<'a> {
    pub fn new(subject: &'a CallsSubject, member: &'a mut Member) -> Self {
        Self {
            subject,
            name: member.incarnation.instance.name().to_owned(),
            swarm: (subject.swarm.clone()).limited_to(&member.adapter.ready().supports),
            is_impatient: member.rng.random_bool(IMPATIENT_SHARE),
            consumer: Consumer::new(&subject.config, member),
            topics: Vec::new(),
            manual: BTreeSet::new(),
            paused: BTreeSet::new(),
            reached: BTreeMap::new(),
        }
    }

    /// Runs until a program or the scenario closes the client, or the client becomes unusable.
    pub async fn run(mut self) -> Result<()> {
        let all = topics::names(self.subject, &self.consumer.member.cx);
        while !self.consumer.member.must_close() {
            // A member must return to the input topic, because scenario steps and the drain wait
            // for commits there.
            let lacks_input = all
                .first()
                .is_some_and(|topic| !self.topics.contains(topic));
            let must_widen = !self.subject.is_mixed && self.can_resubscribe() && self.topics != all;
            if lacks_input || must_widen && self.is_calling() && self.is_group_moving() {
                let is_pattern = self.swarm.has(Step::SubscribePattern) && self.rng().random();
                self.subscribe(is_pattern, true).await?;
            }
            self.await_deliveries().await?;
            if !self.is_calling() {
                continue;
            }
            let may_rebalance = self.is_group_moving() && self.rng().random_bool(REBALANCE_SHARE);
            let program = self
                .swarm
                .program(may_rebalance, &mut self.consumer.member.rng);
            if !self.execute(program).await? {
                return Ok(());
            }
            if !self.manual.is_empty() {
                self.await_deliveries().await?;
            }
        }
        Ok(())
    }

    fn can_resubscribe(&self) -> bool {
        Ability::Resubscribe.is_in(&self.consumer.member.adapter.ready().supports)
    }

    fn is_group_moving(&self) -> bool {
        self.subject.progress.borrow().is_moving()
    }

    fn is_calling(&self) -> bool {
        let member = &self.consumer.member;
        member.cx.tasks.phase() == Phase::Faults && !member.must_close()
    }

    fn rng(&mut self) -> &mut ChaCha8Rng {
        &mut self.consumer.member.rng
    }

    fn pick<T: Copy, const N: usize>(&mut self, choices: [T; N]) -> T {
        choices[self.rng().random_range(..N)]
    }

    fn set_busy(&self, is_busy: bool) {
        let busy = &mut self.subject.progress.borrow_mut().busy;
        if is_busy {
            busy.insert(self.name.clone())
        } else {
            busy.remove(&self.name)
        };
    }

    /// Resumes the member's partitions, and consumes until each has delivered a record.
    async fn await_deliveries(&mut self) -> Result<()> {
        let mut since = Instant::now();
        while !self.consumer.member.must_close() {
            let paused = Vec::from_iter(
                self.owned()
                    .into_iter()
                    .filter(|key| self.paused.contains(key)),
            );
            if !paused.is_empty() {
                self.resume(paused).await?;
                since = Instant::now();
            }
            self.set_busy(!self.manual.is_empty());
            let assignment = self.consumer.member.assignment();
            let has_strays = self.poll(POLL_TIMEOUT, None).await?;
            let has_rebalanced = self.consumer.member.assignment() != assignment;
            if has_rebalanced && self.is_calling() && self.rng().random_bool(REACTION_SHARE) {
                let reaction = self.swarm.reaction(&mut self.consumer.member.rng);
                self.execute(reaction).await?;
                since = Instant::now();
                continue;
            }
            self.commit().await?;
            if has_strays || has_rebalanced {
                since = Instant::now();
            } else if self.has_delivered(since) || self.has_lost_patience(since) {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    fn has_lost_patience(&self, since: Instant) -> bool {
        let has_faults = self.consumer.member.cx.tasks.has_faults();
        self.is_impatient && has_faults && since.elapsed() >= PATIENCE
    }

    fn has_delivered(&self, since: Instant) -> bool {
        let progress = self.subject.progress.borrow();
        let is_pending = |key: &String| {
            let is_wanted = self.manual.contains(key) || self.is_subscribed(topic_of(key));
            let last = self.reached.get(key).map(|reached| reached.time);
            is_wanted && progress.is_active(key) && last < Some(since)
        };
        !self.owned().iter().any(is_pending)
    }

    fn is_subscribed(&self, topic: &str) -> bool {
        self.topics.iter().any(|name| name == topic)
    }

    /// Returns `false` if the program closes the client.
    async fn execute(&mut self, program: Vec<Step>) -> Result<bool> {
        self.set_busy(true);
        for step in program {
            if !self.is_calling() {
                break;
            }
            if step == Step::Close {
                return Ok(false);
            }
            self.step(step).await?;
        }
        Ok(true)
    }

    async fn step(&mut self, step: Step) -> Result<()> {
        let partitions = self.some_of(self.owned());
        match step {
            Step::Poll | Step::BatchPoll => {
                let timeout = self.pick([Duration::ZERO, POLL_TIMEOUT, POLL_TIMEOUT]);
                let batch = (step == Step::BatchPoll).then(|| self.pick([1, 3, 50, 1000]));
                self.poll(timeout, batch).await?;
            }
            Step::Sleep => sleep(Duration::from_millis(self.pick([20, 150, 600]))).await,
            Step::Linger => self.linger().await?,
            Step::Subscribe => self.subscribe(false, false).await?,
            Step::SubscribePattern => self.subscribe(true, false).await?,
            Step::Unsubscribe => self.replace_interest(ConsumerCall::Unsubscribe).await?,
            Step::Assign => self.assign().await?,
            Step::Commit => self.commit().await?,
            Step::OverlappingCommits => self.commit_repeatedly().await?,
            // The remaining steps act on partitions.
            _ if partitions.is_empty() => {}
            Step::Pause => {
                self.paused.extend(partitions.iter().cloned());
                self.call(ConsumerCall::Pause { partitions }).await?;
            }
            Step::Resume => self.resume(partitions).await?,
            Step::Seek | Step::SeekToEnds | Step::SeekOutOfRange => {
                let offsets = self.targets(partitions, step);
                self.call(ConsumerCall::Seek { offsets }).await?;
            }
            Step::Position => _ = self.call(ConsumerCall::Position { partitions }).await?,
            Step::Committed => _ = self.call(ConsumerCall::Committed { partitions }).await?,
            Step::Close => {}
        }
        Ok(())
    }

    /// Records a call and returns its result.
    async fn perform(&mut self, call: &ConsumerCall) -> Result<Offsets> {
        let Member { adapter, ops, .. } = &mut *self.consumer.member;
        let op = ops.invoke(call.name(), json!(call).into());
        let result = adapter.perform(call).await;
        complete(op, &result, |offsets| Value::from(json!(offsets)));
        result
    }

    /// Makes a call that may fail, and returns whether it succeeded.
    async fn call(&mut self, call: ConsumerCall) -> Result<bool> {
        let result = self.perform(&call).await;
        Ok(tolerate(result).await?.is_some())
    }

    /// Returns whether the poll had records of a topic that is not in the subscription.
    async fn poll(&mut self, timeout: Duration, batch: Option<u32>) -> Result<bool> {
        let records = self.consumer.poll(timeout, batch).await?;
        let delivered = &mut self.subject.progress.borrow_mut().delivered;
        let (now, mut has_strays) = (Instant::now(), false);
        for record in records {
            let key = key(&record.topic, record.partition);
            if self.is_subscribed(&record.topic) {
                delivered.insert(key.clone(), now);
            } else {
                has_strays |= !self.manual.contains(&key);
            }
            let end = record.offset.saturating_add(1);
            self.reached.insert(key, Advance { time: now, end });
        }
        Ok(has_strays)
    }

    async fn linger(&mut self) -> Result<()> {
        let long_ms = self.subject.config.max_poll_interval_ms().min(10_000) * 6 / 5;
        let duration = Duration::from_millis(self.pick([1000, 1000, 1000, 2500, long_ms]));
        let start = Instant::now();
        while start.elapsed() < duration && self.is_calling() {
            self.poll(POLL_TIMEOUT, None).await?;
            self.commit().await?;
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    fn ends(&self) -> Offsets {
        self.subject.progress.borrow().ends()
    }

    fn owned(&self) -> Vec<String> {
        let assigned = self.consumer.member.assignment().into_keys();
        let assigned = assigned.map(|assigned| key(&assigned.topic, assigned.partition));
        assigned.chain(self.manual.iter().cloned()).collect()
    }

    /// Returns one of `keys`, about half of them, or all.
    fn some_of(&mut self, mut keys: Vec<String>) -> Vec<String> {
        let (share, certain) = (self.pick([0.0, 0.5, 1.0]), keys.choose(self.rng()).cloned());
        keys.retain(|key| Some(key) == certain.as_ref() || self.rng().random_bool(share));
        keys
    }

    async fn resume(&mut self, partitions: Vec<String>) -> Result<()> {
        let resumed = partitions.clone();
        if self.call(ConsumerCall::Resume { partitions }).await? {
            self.paused.retain(|key| !resumed.contains(key));
        }
        Ok(())
    }

    /// Chooses an offset in each partition for a kind of seek.
    fn targets(&mut self, partitions: Vec<String>, step: Step) -> Offsets {
        let ends = self.ends();
        let target = |key: String| {
            let end = ends.get(&key).copied().unwrap_or(0);
            let near = self.reached.get(&key).map_or(end, |reached| reached.end);
            let offset = match step {
                Step::SeekToEnds => self.pick([BEGINNING, END, END]),
                Step::SeekOutOfRange => OUT_OF_RANGE,
                _ => (near + self.pick([-200, -20, -5, -2, -1, 0, 1, 3, 20])).clamp(0, end),
            };
            (key, offset)
        };
        partitions.into_iter().map(target).collect()
    }

    /// Subscribes to random topics, of which at least one exists. With `needs_input`, the subscription is
    /// one that the member can keep.
    async fn subscribe(&mut self, is_pattern: bool, needs_input: bool) -> Result<()> {
        let share = match self.can_resubscribe() {
            true if needs_input && !self.subject.is_mixed => 1.0,
            true => 0.7,
            false => 0.0,
        };
        let mut topics = topics::names(self.subject, &self.consumer.member.cx);
        let index = usize::from(!needs_input && self.rng().random());
        let certain = topics.get(index).or(topics.first()).cloned();
        topics.retain(|topic| Some(topic) == certain.as_ref() || self.rng().random_bool(share));
        let pattern = is_pattern.then(|| format!("^({})$", topics.join("|").replace('.', "[.]")));
        let call = ConsumerCall::Subscribe { topics, pattern };
        self.replace_interest(call).await
    }

    async fn assign(&mut self) -> Result<()> {
        let partitions = self.some_of(self.ends().into_keys().collect());
        let step = self.pick([Step::Seek, Step::Seek, Step::SeekToEnds]);
        let offsets = self.targets(partitions, step);
        self.replace_interest(ConsumerCall::Assign { offsets })
            .await
    }

    /// Makes a call that replaces the member's subscription or manual assignment. After an error
    /// the subscription is unknown, so every error is returned and the member restarts.
    async fn replace_interest(&mut self, call: ConsumerCall) -> Result<()> {
        self.perform(&call).await?;
        (self.topics, self.manual) = Default::default();
        match call {
            ConsumerCall::Subscribe { topics, .. } => self.topics = topics,
            ConsumerCall::Assign { offsets } => {
                self.consumer.member.forget_assignment();
                self.manual = offsets.into_keys().collect();
            }
            _ => {}
        }
        let subscriptions = &mut self.subject.progress.borrow_mut().subscriptions;
        subscriptions.insert(self.name.clone(), self.topics.clone());
        Ok(())
    }

    /// Returns the positions that need a commit. Deleted topics are left out, because some
    /// libraries retry a commit for a deleted topic until it times out.
    fn uncommitted(&mut self) -> Vec<PartitionOffset> {
        let (mut offsets, ends) = (self.consumer.take_uncommitted(), self.ends());
        offsets.retain(|offset| ends.keys().any(|key| topic_of(key) == offset.topic));
        offsets
    }

    async fn commit(&mut self) -> Result<()> {
        let (mode, offsets) = (self.subject.config.commit, self.uncommitted());
        if mode != CommitMode::Auto {
            let is_async = mode == CommitMode::Async;
            self.consumer.commit_offsets(&offsets, is_async).await?;
        }
        Ok(())
    }

    /// Commits rising offsets up to the positions without waiting in between, and reads the result.
    async fn commit_repeatedly(&mut self) -> Result<()> {
        let positions = self.uncommitted();
        if positions.is_empty() || self.subject.config.commit == CommitMode::Auto {
            return Ok(());
        }
        for distance in (0..self.pick([2, 3, 6])).rev() {
            let mut offsets = positions.clone();
            (offsets.iter_mut())
                .for_each(|offset| offset.offset = (offset.offset - distance).max(0));
            let is_async = distance > 0 || self.rng().random();
            self.consumer.commit_offsets(&offsets, is_async).await?;
        }
        // Libraries report the results during a poll.
        self.poll(POLL_TIMEOUT, None).await?;
        let partitions = Vec::from_iter(
            positions
                .iter()
                .map(|position| key(&position.topic, position.partition)),
        );
        self.call(ConsumerCall::Committed { partitions }).await?;
        Ok(())
    }
}
