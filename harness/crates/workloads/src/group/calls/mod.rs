//! `churn=calls`: each member runs random programs of consumer calls, while extra topics change.
//!
//! After each program, a member undoes its pauses and only polls until each of its partitions has delivered
//! a record, and nobody causes a rebalance while a partition is silent. Either could end a stall too early.
//! Only during a fault, in which a stall is permitted anyway, do some members go on at once.

mod program;
mod progress;
mod runner;
mod topics;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::calls::{CallSettings, ProgramsEnded};
use plimsoll_checkers::history::member::GroupSettings;
use plimsoll_checkers::history::{Header, Observation};
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tokio::time::{Instant, sleep};

use self::program::Swarm;
use self::progress::Progress;
use self::runner::Runner;
pub use self::topics::TopicRights;
use super::GroupConfig;
use crate::clients::library::{AdapterError, Feature, Hello};
use crate::member::{Member, MemberLoop, Supervisor};
use crate::pipeline::{PipelineContext, Subject};

const RESET: &str = "auto.offset.reset";
const METADATA_AGE: &str = "metadata.max.age.ms";
/// The seed chooses a value for each of these settings that the user has not given.
const SETTINGS: [(&str, &[&str]); 5] = [
    (RESET, &["earliest", "earliest", "latest"]),
    // With small polls and fetches, more calls meet records that are buffered or in flight.
    ("max.poll.records", &["500", "500", "20"]),
    ("max.partition.fetch.bytes", &["1048576", "1048576", "4096"]),
    ("fetch.max.wait.ms", &["100", "500"]),
    (METADATA_AGE, &["2000"]),
];
/// Lets a stall that begins at the end of the run reach the checker's limit.
const STALL_MARGIN: Duration = Duration::from_secs(10);
/// The probability that a run has a mixed group.
const MIXED_SHARE: f64 = 0.3;
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A consumer group whose members make random calls.
pub struct CallsSubject {
    config: GroupConfig,
    supervisor: Supervisor,
    rights: TopicRights,
    swarm: Swarm,
    /// Whether members keep different subscriptions. Otherwise they return to all topics.
    is_mixed: bool,
    progress: RefCell<Progress>,
}

impl CallsSubject {
    /// Chooses the run's calls and consumer settings from `seed`.
    pub fn new(
        mut config: GroupConfig,
        supervisor: Supervisor,
        rights: TopicRights,
        seed: u64,
    ) -> Self {
        let mut rng = Self::choose_settings(&mut config, seed);
        Self {
            swarm: Swarm::new(&mut rng),
            is_mixed: rng.random_bool(MIXED_SHARE),
            config,
            supervisor,
            rights,
            progress: RefCell::default(),
        }
    }

    /// Adds the consumer settings of the run with `seed`. Returns the generator of its other choices.
    pub fn choose_settings(config: &mut GroupConfig, seed: u64) -> ChaCha8Rng {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        for (name, values) in SETTINGS {
            let value = values.choose(&mut rng).copied().unwrap_or_default();
            (config.overrides.entry(name.to_owned())).or_insert(value.to_owned());
        }
        rng
    }

    fn recorded(&self) -> GroupSettings {
        let settings = self.config.recorded();
        let reset = self.config.overrides.get(RESET);
        // Both a new partition and its leader may have to be discovered.
        let discovery_ms = 2 * self.config.number((METADATA_AGE, 0));
        GroupSettings {
            assignment_limit_ms: settings.assignment_limit_ms + discovery_ms,
            calls: Some(CallSettings {
                resets_to_end: reset.is_some_and(|value| value == "latest"),
            }),
            ..settings
        }
    }
}

impl Subject for CallsSubject {
    fn start(self: Rc<Self>, cx: &PipelineContext) -> Result<Launch> {
        topics::spawn(&self, cx);
        Ok(self.supervisor.start(cx, Rc::clone(&self)))
    }

    fn describe(&self, header: &mut Header) {
        header.group = Some(self.recorded());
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

    /// Waits until the programs have ended and every partition has delivered a record since then.
    fn before_drain<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, ()> {
        let limit = Duration::from_millis(self.recorded().assignment_limit_ms) + STALL_MARGIN;
        Box::pin(async move {
            self.progress.borrow_mut().mark_all_busy();
            let (start, mut since) = (Instant::now(), Instant::now());
            let pending = loop {
                sleep(CHECK_INTERVAL).await;
                let progress = self.progress.borrow();
                let mut pending = Vec::from_iter(progress.busy.iter().cloned());
                if !pending.is_empty() {
                    since = Instant::now();
                } else {
                    pending.extend(progress.pending(since).cloned());
                }
                if pending.is_empty() || start.elapsed() > limit {
                    break pending;
                }
            };
            self.progress.borrow_mut().has_ended = true;
            cx.tasks.record(ProgramsEnded { pending }.to_op());
        })
    }
}

impl MemberLoop for CallsSubject {
    fn features(&self) -> Vec<Feature> {
        self.config.features()
    }

    fn hello(&self, instance: &str) -> Hello {
        let mut consumer = self.config.consumer_defaults(instance);
        consumer.extend(self.config.overrides.clone());
        Hello {
            consumer,
            topics_change: true,
            ..Hello::default()
        }
    }

    async fn run(&self, member: &mut Member) -> Result<(), AdapterError> {
        let name = member.incarnation.instance.name().to_owned();
        let supports = member.adapter.ready().supports.clone();
        self.progress.borrow_mut().supports = Some(supports);
        let result = Runner::new(self, member).run().await;
        if result.is_err() {
            self.progress.borrow_mut().forget(&name);
        }
        result
    }

    /// Keeps the member busy without a limit, so that a close that never returns is found.
    async fn close(&self, member: &mut Member) -> Result<(), AdapterError> {
        let name = member.incarnation.instance.name().to_owned();
        self.progress.borrow_mut().subscriptions.remove(&name);
        let result = member.close().await;
        self.progress.borrow_mut().forget(&name);
        result
    }
}
