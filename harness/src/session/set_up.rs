//! The set-up: makes the topic, and waits until every side of clients knows
//! its leaders. Where that does not come, it says what it waited for last and
//! what it got.

use super::config::key;
use super::messages::{ClientId, Command, NodeIndex};
use super::phase::Phase;
use super::timers::TimerKind;
use super::{CreationError, Out, Reply, Session, TopicCreation, record};
use crate::clients::{Metadata, Request, Response, outcome};

const MS: u64 = 1_000_000;
const RETRY_NS: u64 = 15 * MS;
const TIMEOUT_MS: u64 = 3000;

/// What the set-up needs to remember.
#[derive(Debug, Default)]
pub struct Setup {
    begun: bool,
    /// The limit counts from the first request, since starting the client libraries may have taken long.
    deadline_ns: u64,
    topic_exists: bool,
    creation: TopicCreation,
    attempts: usize,
    /// The node that answered last, or did not, and how.
    last: Option<(NodeIndex, String)>,
    pub(super) clients_started_ns: u64,
}

impl Session {
    /// Tells the session that its topic has been created already.
    pub fn skip_topic_creation(&mut self) {
        self.setup.topic_exists = true;
    }

    pub(super) fn setup_client(&self) -> ClientId {
        self.workers.len() + self.sides.len()
    }

    pub(super) fn advance_setup(&mut self, out: Out<'_>) {
        if self.stopping {
            self.enter(Phase::Done, out);
            return out.push(Command::Finished);
        }
        if !self.setup.begun {
            return self.begin(out);
        }
        let in_sync = || self.cluster.agreement().len() == self.partitions();
        if self.setup.topic_exists
            && self.knows_leaders()
            && (!self.config.starts_settled || in_sync())
        {
            self.setup.clients_started_ns = self.now_ns;
            self.enter(Phase::WarmUp, out);
            let (faults, mut stage) = self.nemesis();
            faults.start(&mut stage);
            self.start_clients(out);
            self.set_warm_up_limit();
        } else if self.now_ns > self.setup.deadline_ns {
            out.push(self.give_up_set_up());
        }
    }

    fn give_up_set_up(&self) -> Command {
        let limit = self.config.setup_limit_ms / 1000;
        let awaited = match (self.setup.topic_exists, self.cluster.first_not_in_sync()) {
            (false, _) => "could not create a topic".to_owned(),
            (true, Some(behind)) if self.config.starts_settled && self.knows_leaders() => {
                format!("did not get all replicas in sync: {behind}")
            }
            (true, _) => "did not elect leaders".to_owned(),
        };
        let node = self.setup.last.as_ref().map(|(node, _)| *node);
        let said = match &self.setup.last {
            Some((node, said)) => {
                format!("the last answer, of {}: {said}", self.cluster.name(*node))
            }
            None => "no node was asked".to_owned(),
        };
        let why = format!("the cluster {awaited} within {limit} s; {said}");
        Command::GiveUp { why, node }
    }

    fn knows_leaders(&self) -> bool {
        let partitions = self.config.topic.partitions;
        self.sides
            .iter()
            .all(|side| side.knows_all_leaders(partitions))
    }

    /// Keeps what a node said of the topic's leaders, for when they never come.
    pub(super) fn hear_metadata(&mut self, node: NodeIndex, result: &Reply) {
        if self.phase != Phase::Setup || !self.setup.topic_exists {
            return;
        }
        let said = match result {
            Ok(Response::Metadata(metadata)) => self.summary(metadata),
            Ok(_) => "an answer of another kind".to_owned(),
            Err(broken) => broken.text().to_owned(),
        };
        self.setup.last = Some((node, said));
    }

    fn summary(&self, metadata: &Metadata) -> String {
        let topic = &self.config.topic.name;
        let leaderless = metadata
            .partitions
            .iter()
            .find(|partition| partition.leader < 0);
        let mut said = match leaderless {
            _ if metadata.partitions.is_empty() => {
                format!(
                    "it has no partition of {topic} ({})",
                    outcome::name(metadata.code)
                )
            }
            Some(partition) => {
                let key = key(topic, partition.partition);
                format!(
                    "{key} has no leader here ({})",
                    outcome::name(partition.code)
                )
            }
            None => format!(
                "it names a leader for {} partitions",
                metadata.partitions.len()
            ),
        };
        if let Some(stranger) = metadata.strangers.first() {
            said.push_str(&format!(
                "; it names {stranger}, which is the address of none of this run's nodes"
            ));
        }
        said
    }

    fn begin(&mut self, out: Out<'_>) {
        self.setup.begun = true;
        self.enter(Phase::Setup, out);
        for node in &self.config.nodes {
            let value = serde_json::json!({ "node": node.name, "incarnation": 1 });
            out.push(Command::Record(Box::new(record::nemesis("start", value))));
        }
        self.setup.deadline_ns = self.now_ns + self.config.setup_limit_ms * MS;
        self.timers
            .set(TimerKind::Phase, self.setup.deadline_ns + MS);
        self.set_up(out);
        for side in 0..self.sides.len() {
            self.refresh(side, out);
        }
    }

    fn setup_node(&self, attempt: usize) -> usize {
        attempt % self.config.brokers().count().max(1)
    }

    /// One broker after another.
    pub(super) fn next_setup_node(&mut self) -> usize {
        let node = self.setup_node(self.setup.attempts);
        self.setup.attempts += 1;
        node
    }

    /// Asks one broker after another to create the topic.
    pub(super) fn set_up(&mut self, out: Out<'_>) {
        if self.setup.topic_exists || self.phase != Phase::Setup {
            return;
        }
        let node = self.next_setup_node();
        let request = Request::CreateTopic(self.config.topic.clone());
        let client = self.setup_client();
        out.push(Command::Send {
            client,
            node,
            request,
            timeout_ms: TIMEOUT_MS,
        });
    }

    pub(super) fn setup_reply(&mut self, result: Reply, out: Out<'_>) {
        if self.phase != Phase::Setup {
            return self.topic_made_again(&result, out);
        }
        let node = self.setup_node(self.setup.attempts.saturating_sub(1));
        let said = match self
            .setup
            .creation
            .interpret(&self.config.topic.name, result)
        {
            Ok(()) => {
                self.setup.topic_exists = true;
                return (0..self.sides.len()).for_each(|side| self.want_refresh(side));
            }
            Err(CreationError::InvalidOptions(why) | CreationError::Permanent(why)) => {
                return out.push(Command::GiveUp { why, node: None });
            }
            Err(CreationError::Retriable(why)) => why,
        };
        self.setup.last = Some((node, said));
        let client = self.setup_client();
        self.timers
            .set(TimerKind::Client(client), self.now_ns + RETRY_NS);
    }
}
