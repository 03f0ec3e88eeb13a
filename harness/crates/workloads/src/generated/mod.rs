//! A workload defined by a function that generates operations, each of which is one request.

mod operation;
mod state_machine;

pub use operation::Request;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use plimsoll_checkers::models::Model;
use plimsoll_checkers::{Checker, ModelChecker};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use self::state_machine::Worker;

/// The deterministic inputs of a generator.
pub struct Generator {
    rng: ChaCha8Rng,
    last_unique: u64,
    nodes: Vec<String>,
}

impl Generator {
    /// Returns 1, 2, 3 and so on. Unique values let a checker match each read to its write.
    pub fn unique(&mut self) -> u64 {
        self.last_unique += 1;
        self.last_unique
    }

    /// Returns a seeded random number in `0..bound`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.rng.random_range(0..bound.max(1))
    }

    /// Returns the names of the nodes that serve clients, for [`Request::with_node`].
    pub fn nodes(&self) -> &[String] {
        &self.nodes
    }
}

/// A [`Workload`](plimsoll_engine::Workload) that runs generated operations at `--rate`.
///
/// Its client takes a [`Request`] and responds with a JSON value. By default, a client that is
/// pinned to a node uses that node, and other clients choose one at random for each operation.
/// [`Request::with_node`] overrides this.
///
/// ```
/// use plimsoll_checkers::models::Model;
/// use plimsoll_workloads::generated::{GeneratedWorkload, Request};
///
/// let workload = GeneratedWorkload::new(|generator| Request::write("add", generator.unique()))
///     .finally([Request::read("read")])
///     .model(Model::Set);
/// ```
#[must_use]
pub struct GeneratedWorkload {
    generate: Box<dyn FnMut(&mut Generator) -> Request>,
    generator: Generator,
    setup: VecDeque<Request>,
    finally: VecDeque<Request>,
    /// The last read of each function, key and chosen node: the default final operations.
    reads: BTreeMap<(&'static str, Option<String>, Option<String>), Request>,
    model: Option<Model>,
    checkers: Vec<Box<dyn Checker>>,
    leader_only: bool,
    timeout_ms: u64,
    recovery_ms: u64,
    /// The session's clients, followed by one for the setup and one for the final operations.
    workers: Vec<Worker>,
    next_due_ns: u64,
    settle_deadline_ns: u64,
    healthy_since_ns: Option<u64>,
    /// Since when every node has reported an unknown role during setup.
    roles_unknown_since_ns: Option<u64>,
    last_setup_error: Option<String>,
}

impl GeneratedWorkload {
    /// Creates a workload that calls `generate` for each operation.
    pub fn new(generate: impl FnMut(&mut Generator) -> Request + 'static) -> Self {
        Self {
            generate: Box::new(generate),
            generator: Generator {
                rng: ChaCha8Rng::seed_from_u64(0),
                last_unique: 0,
                nodes: Vec::new(),
            },
            setup: VecDeque::new(),
            finally: VecDeque::new(),
            reads: BTreeMap::new(),
            model: None,
            checkers: Vec::new(),
            leader_only: false,
            timeout_ms: 1000,
            recovery_ms: 3000,
            workers: Vec::new(),
            next_due_ns: 0,
            settle_deadline_ns: 0,
            healthy_since_ns: None,
            roles_unknown_since_ns: None,
            last_setup_error: None,
        }
    }

    /// Adds requests that run once all nodes serve, for example to create a table. They are not
    /// recorded. Each is retried until it succeeds, so it must be idempotent.
    ///
    /// The checkers cannot see these requests. Write initial values with [`Self::initially`].
    pub fn setup(mut self, requests: impl IntoIterator<Item = Request>) -> Self {
        self.setup
            .extend(requests.into_iter().map(|request| Request {
                is_recorded: false,
                ..request
            }));
        self
    }

    /// Like [`Self::setup`], but records the operations, for example the first write of a register.
    pub fn initially(mut self, requests: impl IntoIterator<Item = Request>) -> Self {
        self.setup.extend(requests);
        self
    }

    /// Adds operations that run in order, each on one node, after recovery and on new connections.
    /// Each is retried until it succeeds. If `settle-limit` passes first, the run cannot be valid.
    ///
    /// By default, the last generated read of each function, key and chosen node is repeated, so
    /// that data lost in the last fault is noticed.
    pub fn finally(mut self, requests: impl IntoIterator<Item = Request>) -> Self {
        self.finally.extend(requests);
        self
    }

    /// Checks the history against a built-in model. [`Model`] lists the function names of each.
    ///
    /// Write [unique](Generator::unique) values. Adding a set element again hides its earlier
    /// loss, so such a run cannot be valid.
    pub fn model(mut self, model: Model) -> Self {
        self.model.get_or_insert(model);
        self.checkers.push(Box::new(ModelChecker::new(model)));
        self
    }

    /// Sends every request to the leader that [`Client::role`](plimsoll_engine::Client::role)
    /// last reported. The workload waits for a leader to start. During a failover, the default
    /// routing applies. Setup fails if all nodes serve for 5 s and none reports a role.
    pub fn leader_only(mut self) -> Self {
        self.leader_only = true;
        self
    }

    /// Sets the time limit of one operation, including its connection setup. The default is 1 s.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout_ms = millis(timeout);
        self
    }

    /// Sets how long all nodes must serve before the final operations. The default is 3 s.
    ///
    /// Allow enough time for an eventually consistent system to converge. Otherwise writes that are
    /// merely delayed will look lost.
    pub fn recovery_time(mut self, time: Duration) -> Self {
        self.recovery_ms = millis(time);
        self
    }
}

/// Saturates at 49 days, so that the result can be converted to nanoseconds.
fn millis(duration: Duration) -> u64 {
    u32::try_from(duration.as_millis())
        .unwrap_or(u32::MAX)
        .into()
}
