//! Makes the log workload's producer write to further topics, which are created, extended, deleted and
//! created again for as long as the faults last.
//!
//! The producer is the one that also writes to the run's topic, so the checks of that topic show
//! whether the changes disturb it.

mod admin;
mod link;
mod writer;

use std::cell::Cell;
use std::ops::{Range, RangeInclusive};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use plimsoll_checkers::history::events::{FOLLOW_LIMIT_NS, TopicRead};
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_engine::session::{Phase, key};
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::{NewTopic, RecordFormat, is_cleanup_setting};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::admin::{Barrier, TopicAdmin};
use self::writer::Writer;
use super::producers::Queue;
use crate::log::Companion;

const PARTITIONS: RangeInclusive<i32> = 1..=3;
/// The time between two changes of a topic.
const STAGE_MS: Range<u64> = 1000..4000;
/// How long a name has no topic. A client may or may not notice a short absence.
const ABSENCES_MS: [u64; 4] = [0, 0, 300, 1500];
const PAUSE: Duration = Duration::from_millis(150);
/// How long the brokers get to agree on a topic once the faults have ended.
const RECOVERY_LIMIT: Duration = Duration::from_secs(60);

/// The plan for the changing topics of a run.
pub struct ChangingTopics {
    template: NewTopic,
    adds_partitions: bool,
    seed: u64,
    phase: watch::Receiver<Phase>,
    ops: Sender<Op>,
}

impl ChangingTopics {
    /// Returns the plan for topics that are named and configured after `topic`, and the workload's end of it.
    pub fn new(
        mut topic: NewTopic,
        adds_partitions: bool,
        seed: u64,
    ) -> (Self, Box<dyn Companion>) {
        topic.configs.retain(|(name, _)| !is_cleanup_setting(name));
        let ((phases, phase), (ops, recorded)) = (watch::channel(Phase::Setup), channel());
        let plan = Self {
            template: topic,
            adds_partitions,
            seed,
            phase,
            ops,
        };
        (
            plan,
            Box::new(link::Link {
                phase: phases,
                ops: recorded,
            }),
        )
    }

    pub(super) async fn run(self, client: KafkaClient, queue: Queue, format: RecordFormat) {
        let writer = Writer::new(queue, format, self.ops.clone());
        let [first, second, control] = ["a", "b", "c"].map(|suffix| {
            let template = NewTopic {
                name: format!("{}-{suffix}", self.template.name),
                ..self.template.clone()
            };
            Topic {
                plan: &self,
                writer: &writer,
                admin: TopicAdmin::new(&client, template),
                partitions: Cell::new(1),
                creations: Cell::new(0),
            }
        });
        self.reached(Phase::Faults).await;
        let (first_life, second_life) = tokio::join!(first.run(1), second.run(2));
        let lives = [(&first, first_life), (&second, second_life)];
        let has_stall = [first_life, second_life]
            .iter()
            .flatten()
            .any(|life| life.probe == Some(false));
        if has_stall && writer.can_send() {
            control.probe().await;
        }
        for (topic, life) in lives {
            if let Some(life) = life {
                topic.read(life).await;
            }
        }
    }

    async fn reached(&self, phase: Phase) {
        // An error means that the run has ended.
        let _ = self.phase.clone().wait_for(|now| *now >= phase).await;
    }

    fn is_running(&self) -> bool {
        *self.phase.borrow() < Phase::Heal
    }

    /// Waits for `ms`, or until the faults end.
    async fn pause(&self, ms: u64) {
        tokio::select! {
            () = sleep(Duration::from_millis(ms)) => {}
            () = self.reached(Phase::Heal) => {}
        }
    }
}

/// A period in which every broker has the same topic under a name.
#[derive(Clone, Copy)]
struct Life {
    from_ns: u64,
    partitions: i32,
    /// A record written at the start of the period. A request that timed out can still replace the
    /// topic at any time, and the absence of this record reveals that.
    barrier: Barrier,
    /// Whether the producer succeeded after the faults, if they have ended.
    probe: Option<bool>,
}

/// The topics that have one name in turn.
struct Topic<'a> {
    plan: &'a ChangingTopics,
    writer: &'a Writer,
    admin: TopicAdmin,
    /// The last known number of partitions.
    partitions: Cell<i32>,
    creations: Cell<u32>,
}

impl Topic<'_> {
    /// Changes the topic while the producer writes to it, and then probes the last one.
    async fn run(&self, stream: u64) -> Option<Life> {
        let rng = |stream| {
            let mut rng = ChaCha8Rng::seed_from_u64(self.plan.seed);
            rng.set_stream(stream);
            rng
        };
        tokio::join!(
            self.change(rng(2 * stream)),
            self.write(rng(2 * stream + 1))
        );
        self.probe().await
    }

    /// A burst is small, because a library can block in each send while the topic is missing.
    async fn write(&self, mut rng: ChaCha8Rng) {
        while self.plan.is_running() {
            let count = rng.random_range(1..=3);
            let burst = (0..count).map(|_| rng.random_range(0..self.partitions.get()));
            self.writer.send(self.admin.name(), burst).await;
            sleep(PAUSE).await;
        }
    }

    async fn change(&self, mut rng: ChaCha8Rng) {
        let plan = self.plan;
        while plan.is_running() {
            let Some(life) = self.begin(rng.random_range(PARTITIONS)).await else {
                sleep(PAUSE).await;
                continue;
            };
            plan.pause(rng.random_range(STAGE_MS)).await;
            let larger = life.partitions + rng.random_range(PARTITIONS);
            if plan.adds_partitions && rng.random() && self.admin.extend(larger).await {
                self.partitions.set(larger);
            }
            plan.pause(rng.random_range(STAGE_MS)).await;
            self.read(life).await;
            self.admin.delete().await;
            plan.pause(ABSENCES_MS[rng.random_range(..ABSENCES_MS.len())])
                .await;
        }
    }

    /// Creates the topic unless it exists. Returns `None` until every broker has it.
    async fn begin(&self, partitions: i32) -> Option<Life> {
        if self.admin.create(partitions).await {
            self.partitions.set(partitions);
            self.creations.set(self.creations.get() + 1);
        }
        let partitions = self.admin.agreed_size().await?;
        self.partitions.set(partitions);
        let (_, barrier) = self.admin.barrier(0).await?;
        Some(Life {
            from_ns: self.writer.now_ns(),
            partitions,
            barrier,
            probe: None,
        })
    }

    /// Sends to partition 0 until a send is acknowledged or the time limit passes. The other
    /// partitions are not probed, because a client learns of them only when its metadata expires.
    async fn probe(&self) -> Option<Life> {
        let deadline = Instant::now() + RECOVERY_LIMIT;
        let mut life = self.begin(1).await;
        while life.is_none() && Instant::now() < deadline {
            sleep(PAUSE).await;
            life = self.begin(1).await;
        }
        let (life, mut is_acked) = (life?, false);
        while !is_acked
            && self.writer.can_send()
            && self.writer.now_ns() < life.from_ns + FOLLOW_LIMIT_NS
        {
            is_acked = self.writer.send(self.admin.name(), [0]).await;
            sleep(PAUSE).await;
        }
        Some(Life {
            probe: Some(is_acked),
            ..life
        })
    }

    /// Reads the partitions and records their contents. Partition 0 is read last: if it still has
    /// the barrier, the topic was not replaced during the reads. Otherwise nothing is recorded.
    async fn read(&self, life: Life) {
        let (to_ns, mut reads) = (self.writer.now_ns(), Vec::new());
        for partition in (0..self.partitions.get()).rev() {
            let records = self.admin.read(partition).await;
            reads.extend(records.map(|read| (partition, read)));
        }
        if !matches!(reads.last(), Some((0, records)) if records.contains(&life.barrier)) {
            return;
        }
        for (partition, mut records) in reads {
            // Drop the barriers, which have negative numbers. Keep `i64::MIN`, which marks a
            // corrupt record.
            records.retain(|(_, value)| *value >= 0 || *value == i64::MIN);
            let read = TopicRead {
                key: key(self.admin.name(), partition),
                from_ns: life.from_ns,
                to_ns,
                records,
                is_recreated: self.creations.get() > 1,
                is_added: partition >= life.partitions,
                is_probed: life.probe.is_some() && partition == 0,
            };
            let _ = self.plan.ops.send(read.to_op());
        }
    }
}
