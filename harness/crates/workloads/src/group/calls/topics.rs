//! Writes the extra topics in compressed batches of several records, and changes them now and then.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::calls::Ability;
use plimsoll_checkers::history::events::topic_of;
use plimsoll_engine::session::{Phase, key};
use plimsoll_kafka_client::messages::Compression;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use strum::VariantNames;
use tokio::time::{Instant, sleep};

use super::CallsSubject;
use super::progress::Advance;
use crate::pipeline::{ExtraTopic, PipelineContext};

const WRITE_INTERVAL: Duration = Duration::from_millis(200);
const BATCH_RECORDS: Range<i64> = 1..8;
const PARTITIONS_MAX: i32 = 3;
const CHANGE_INTERVAL_MS: Range<u64> = 5000..30_000;
/// The probability that a run deletes a topic that may be deleted. Its positions are not checked afterward.
const DELETION_SHARE: f64 = 0.6;

/// What the cluster lets a run do with topics of its own.
#[derive(Clone, Copy, Debug)]
pub struct TopicRights {
    /// Whether it may create and delete them.
    pub can_create: bool,
    /// Whether it may add partitions (KIP-195).
    pub can_grow: bool,
}

#[derive(Clone, Copy)]
struct Plan {
    suffix: &'static str,
    is_created_late: bool,
    may_be_deleted: bool,
}

/// The extra topics. The first one is created at the start and is never deleted.
#[rustfmt::skip]
const PLANS: [Plan; 3] = [
    Plan { suffix: "a", is_created_late: false, may_be_deleted: false },
    Plan { suffix: "b", is_created_late: true, may_be_deleted: true },
    Plan { suffix: "c", is_created_late: false, may_be_deleted: true },
];

/// Returns the names of the input and then of the extra topics, whether or not they exist.
pub(super) fn names(subject: &CallsSubject, cx: &PipelineContext) -> Vec<String> {
    let input = &cx.config.input.name;
    let mut names = vec![input.clone()];
    if subject.rights.can_create {
        names.extend(PLANS.iter().map(|plan| format!("{input}-{}", plan.suffix)));
    }
    names
}

pub(super) fn spawn(subject: &Rc<CallsSubject>, cx: &PipelineContext) {
    cx.tasks.spawn(follow_input(Rc::clone(subject), cx.clone()));
    let extra = names(subject, cx).into_iter().skip(1);
    for ((name, plan), stream) in extra.zip(PLANS).zip(1..) {
        let mut rng = ChaCha8Rng::seed_from_u64(cx.tasks.settings().seed);
        rng.set_stream(stream);
        let writer = Writer {
            subject: Rc::clone(subject),
            cx: cx.clone(),
            topic: ExtraTopic::new(cx, &name),
            may_be_deleted: plan.may_be_deleted && rng.random_bool(DELETION_SHARE),
            name,
            rng,
        };
        cx.tasks.spawn(writer.run(plan));
    }
}

async fn follow_input(subject: Rc<CallsSubject>, cx: PipelineContext) -> Result<()> {
    loop {
        for (key, end) in cx.end_offsets().hw {
            subject.progress.borrow_mut().observe_end(key, end);
        }
        sleep(WRITE_INTERVAL).await;
    }
}

struct Writer {
    subject: Rc<CallsSubject>,
    cx: PipelineContext,
    name: String,
    topic: ExtraTopic,
    may_be_deleted: bool,
    rng: ChaCha8Rng,
}

impl Writer {
    async fn run(mut self, plan: Plan) -> Result<()> {
        while self.subject.progress.borrow().supports.is_none() {
            sleep(WRITE_INTERVAL).await;
        }
        if !self.client_has(Ability::Resubscribe) {
            return Ok(());
        }
        if !plan.is_created_late {
            self.create().await?;
        }
        let (mut due, mut may_change) = (self.next_change(), true);
        while !self.subject.progress.borrow().has_ended {
            self.write().await;
            sleep(WRITE_INTERVAL).await;
            if self.cx.tasks.phase() != Phase::Faults {
                due += WRITE_INTERVAL;
            } else if may_change && self.topic.may_resize() && self.is_ready(due) {
                may_change = self.change().await?;
                due = self.next_change();
            }
        }
        Ok(())
    }

    fn client_has(&self, ability: Ability) -> bool {
        let progress = self.subject.progress.borrow();
        ability.is_in(progress.supports.as_deref().unwrap_or_default())
    }

    fn next_change(&mut self) -> Instant {
        Instant::now() + Duration::from_millis(self.rng.random_range(CHANGE_INTERVAL_MS))
    }

    fn is_ready(&self, due: Instant) -> bool {
        due <= Instant::now() && self.subject.progress.borrow().is_moving()
    }

    async fn create(&mut self) -> Result<()> {
        let partitions = self.rng.random_range(1..PARTITIONS_MAX);
        self.topic.resize(partitions).await
    }

    /// Makes one change. Returns whether more can follow.
    async fn change(&mut self) -> Result<bool> {
        let partitions = self.topic.partitions();
        let can_grow = self.subject.rights.can_grow && partitions < PARTITIONS_MAX;
        if partitions == 0 {
            self.create().await?;
        } else if can_grow && (!self.may_be_deleted || self.rng.random()) {
            self.topic.resize(partitions + 1).await?;
        } else if self.may_be_deleted {
            return self.delete().await;
        }
        Ok(true)
    }

    async fn delete(&mut self) -> Result<bool> {
        let is_other = |key: &String, _: &mut Advance| topic_of(key) != self.name;
        self.subject.progress.borrow_mut().written.retain(is_other);
        self.topic.resize(0).await?;
        let may_return = self.client_has(Ability::RecreatedTopics);
        // Sometimes recreate the topic at once, so that a client may never notice that it was
        // deleted.
        if may_return && self.topic.may_resize() && self.rng.random() {
            self.create().await?;
        }
        Ok(may_return)
    }

    async fn write(&mut self) {
        for partition in 0..self.topic.partitions() {
            let codec = Compression::VARIANTS.choose(&mut self.rng);
            let codec = codec.and_then(|name| name.parse().ok()).unwrap_or_default();
            let count = self.rng.random_range(BATCH_RECORDS);
            if let Some(end) = self.topic.write(partition, count, codec).await {
                let mut progress = self.subject.progress.borrow_mut();
                progress.observe_end(key(&self.name, partition), end);
            }
        }
    }
}
