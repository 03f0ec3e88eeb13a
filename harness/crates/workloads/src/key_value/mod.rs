//! The register, set and counter workloads, for any key-value store. After the faults are healed,
//! every replica is read in rounds until all agree or the settle limit passes.

mod clients;
mod final_read;
mod generator;
mod op;
mod outcome;
mod setup;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub use generator::{DataType, GeneratorSettings};
use plimsoll_checkers::guarantees::Store;
use plimsoll_checkers::history::Header;
use plimsoll_checkers::models::Model;
use plimsoll_checkers::{Checker, KeyValueChecker};
use plimsoll_engine::session::{ClientId, Context, NodeIndex, Phase, SessionSettings, TimerKind};
use plimsoll_engine::{ClientError, Workload};
pub(crate) use setup::topic_creation_result;

use self::clients::Client;
use self::final_read::FinalRead;
use self::generator::{Generator, Next};
use self::setup::Setup;
use crate::clients::registers::{ReadLevel, RegisterRequest, RegisterResponse};

type Cx = Context<RegisterRequest>;
type Reply = Result<RegisterResponse, ClientError>;

const MS: u64 = 1_000_000;
const STREAM_WORKLOAD: u64 = 0x006f_626a_6563_7473;

/// How long a client waits for a response.
pub const REQUEST_TIMEOUT_MS: u64 = 1500;

/// The settings of a [`KeyValueWorkload`].
pub struct KeyValueConfig {
    /// The replication factor of the keyspace.
    pub replicas: u16,
    /// The operations to generate.
    pub workload: GeneratorSettings,
    /// The consistency that reads request.
    pub reads: ReadLevel,
    /// The time limit of one operation, including redirects.
    pub request_timeout_ms: u64,
    /// The store and its guarantees. Without a mode, reports name the system.
    pub store: Store,
}

/// Clients that read and update keys.
pub struct KeyValueWorkload {
    config: KeyValueConfig,
    setup: Setup,
    clients: Vec<Client>,
    free: Vec<usize>,
    generator: Option<Generator>,
    /// The last value of each key that any client observed.
    seen: BTreeMap<String, String>,
    /// Every key used so far.
    keys: BTreeSet<String>,
    final_read: FinalRead,
}

impl KeyValueWorkload {
    /// Creates the workload for a session with `settings`.
    pub fn new(config: KeyValueConfig, settings: &SessionSettings) -> Self {
        let plans = settings.clients.iter().cloned().zip(0..);
        Self {
            setup: Setup::new(&config, settings),
            config,
            clients: plans
                .map(|(plan, process)| Client::new(plan, process))
                .collect(),
            free: (0..settings.clients.len()).collect(),
            generator: None,
            seen: BTreeMap::new(),
            keys: BTreeSet::new(),
            final_read: FinalRead::default(),
        }
    }
}

impl Workload for KeyValueWorkload {
    type Request = RegisterRequest;
    type Response = RegisterResponse;

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        vec![Box::<KeyValueChecker>::default()]
    }

    fn describe(&self, header: &mut Header) {
        let config = &self.config;
        header.model = Some(match config.workload.kind {
            DataType::Register => Model::CasRegister,
            DataType::Set => Model::SetFull,
            DataType::Counter => Model::Counter,
        });
        let store = header.store.insert(config.store.clone());
        if store.mode.is_empty() {
            store.mode.clone_from(&header.system);
        }
    }

    fn on_phase(&mut self, cx: &mut Cx) {
        match cx.phase() {
            Phase::Setup => self.send_setup_request(cx),
            Phase::WarmUp => {
                let seed = cx.settings.seed ^ STREAM_WORKLOAD;
                self.generator = Some(Generator::new(seed, self.config.workload, cx.now_ns));
            }
            Phase::Settle => self.start_final_read(cx),
            _ => {}
        }
    }

    fn on_response(&mut self, client: ClientId, response: Reply, cx: &mut Cx) {
        if client < self.clients.len() {
            self.on_client_response(client, response, cx);
        } else if client == self.setup_client() {
            self.on_setup_response(response, cx);
        } else {
            self.on_final_read_response(client - self.setup_client() - 1, response, cx);
        }
    }

    fn on_timer(&mut self, client: ClientId, cx: &mut Cx) {
        if client < self.clients.len() {
            self.free.push(client);
        } else if client == self.setup_client() {
            self.send_setup_request(cx);
        } else {
            self.next_round(cx);
        }
    }

    fn advance(&mut self, cx: &mut Cx) {
        if !cx.phase().runs_clients() {
            return;
        }
        while let Some(generator) = &mut self.generator {
            match generator.next(cx.now_ns, &self.free) {
                Next::Op {
                    client,
                    key,
                    action,
                } => {
                    self.free.retain(|free| *free != client);
                    self.start(client, key, action, cx);
                }
                Next::Pending { until_ns } => {
                    return cx.timers.set(TimerKind::Generate, until_ns);
                }
                Next::Busy => return,
            }
        }
    }

    fn is_ready(&self, _: &Cx) -> bool {
        self.setup.is_complete()
    }

    fn setup_error(&self, cx: &Cx) -> (String, Option<NodeIndex>) {
        self.setup.timeout_error(cx.settings.setup_limit_ms)
    }

    fn is_idle(&self) -> bool {
        self.clients.iter().all(Client::is_idle)
    }

    fn abandon(&mut self, reason: &str, cx: &mut Cx) {
        for client in 0..self.clients.len() {
            self.abandon_op(client, reason, cx);
        }
    }
}
