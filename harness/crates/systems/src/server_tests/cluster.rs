//! A test cluster on loopback addresses, with a connection to each node.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::system::{Layout, NodeSet, System};
use plimsoll_workloads::clients::registers::{
    self, RegisterOp, RegisterRequest, RegisterResponse, RegisterSettings, StoreCodec,
    StoreProtocol,
};
use plimsoll_workloads::transport::RegisterConnection;

use crate::{ClusterSettings, Dependencies, Description, TomlSystem};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Long enough for a machine that is busy with other tests.
const TIMEOUT: Duration = Duration::from_secs(300);

pub struct Cluster {
    nodes: NodeSet,
    names: Vec<String>,
    speaks: StoreProtocol,
    addresses: Vec<SocketAddr>,
    connections: RefCell<Vec<RegisterConnection>>,
    role_connections: RefCell<Vec<RegisterConnection>>,
    runtime: tokio::runtime::Runtime,
}

/// Runs `test` against a new three-node cluster of the bundled system `name`.
pub fn with(name: &str, test: impl FnOnce(&Cluster)) {
    with_vars(name, &[], test);
}

/// Like [`with`], but overrides variables of the system description.
pub(crate) fn with_vars(name: &str, vars: &[(&str, &str)], test: impl FnOnce(&Cluster)) {
    let mut description = Description::built_in(name).expect("a valid description");
    for (name, value) in vars {
        description.set(name, value).expect("a variable");
    }
    let dependencies = Dependencies::find(&description)
        .unwrap_or_else(|error| panic!("this test requires {name}: {error:#}"));
    let layout = Layout::new(3, 0)
        .on_loopback(&description.ports)
        .expect("addresses");
    let dir = tempfile::tempdir().expect("create a directory");
    let (speaks, port) = (
        description.speaks.store().expect("registers"),
        description.ports.client,
    );
    let system = TomlSystem::new(
        description,
        &layout,
        &settings(&dependencies),
        dir.path().to_owned(),
        dependencies.values,
    );
    let system: Arc<dyn System> = Arc::new(system);
    let nodes = NodeSet::new(&system, &layout, None, dir.path()).expect("create node directories");
    let cluster = Cluster {
        names: layout.names(),
        speaks,
        addresses: layout.at_port(port).map(|(_, addr)| addr).collect(),
        connections: RefCell::default(),
        role_connections: RefCell::default(),
        runtime: tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .expect("a runtime"),
        nodes: nodes.clone(),
    };
    cluster.reconnect(&RegisterSettings::new("registers"));
    let _running = nodes.start_all().expect("the node starts");
    test(&cluster);
}

pub fn settings(dependencies: &Dependencies) -> ClusterSettings {
    ClusterSettings {
        replica_lag_time_max_ms: 2000,
        replica_lag_max_messages: None,
        session_timeout_ms: 1500,
        flush: "never".into(),
        flush_messages: "1".into(),
        unclean_elections: false,
        min_insync: 2,
        replication_factor: 3,
        broker_config: String::new(),
        elr: false,
        bug: None,
        seed: 7,
        version: dependencies.version.clone().unwrap_or_default(),
        topology: Default::default(),
    }
}

impl Cluster {
    pub fn len(&self) -> usize {
        self.names.len()
    }

    /// Opens new connections with these settings.
    pub fn reconnect(&self, settings: &RegisterSettings) {
        let each = |protocol: fn(StoreProtocol, &RegisterSettings) -> StoreCodec| {
            let addresses = self.addresses.iter();
            let connect =
                |addr: &SocketAddr| RegisterConnection::new(protocol(self.speaks, settings), *addr);
            addresses.map(connect).collect()
        };
        self.connections.replace(each(registers::protocol));
        self.role_connections
            .replace(each(registers::protocol_for_roles));
    }

    /// Executes `op` on `node`. All operations use the same key.
    pub fn execute(
        &self,
        node: usize,
        op: &RegisterOp,
    ) -> Result<RegisterResponse, TransportError> {
        let (key, op) = ("k".to_owned(), op.clone());
        let request = RegisterRequest { key, op };
        let connections = match request.op {
            RegisterOp::Role => &self.role_connections,
            _ => &self.connections,
        };
        let mut connections = connections.borrow_mut();
        let call = connections[node].call(&request, Duration::from_secs(10));
        self.runtime.block_on(call)
    }

    /// Returns the nodes that claim to be the leader.
    pub fn leaders(&self) -> Vec<usize> {
        let leads = |node: &usize| {
            let role = self.execute(*node, &RegisterOp::Role);
            matches!(
                role,
                Ok(RegisterResponse::Role {
                    is_leader: true,
                    ..
                })
            )
        };
        (0..self.len()).filter(leads).collect()
    }

    /// Returns the leader, or node 0 in a leaderless system.
    pub fn writer(&self) -> usize {
        self.leaders().first().copied().unwrap_or(0)
    }

    /// Kills `node` with SIGKILL and waits for it to exit.
    pub fn kill(&self, node: usize) {
        let mut targets = self.nodes.targets();
        let node = targets.get_mut(&self.names[node]).expect("a node");
        node.expect_down();
        node.signal(Signal::SIGKILL as i32).expect("a signal");
        assert!(node.wait_for_exit(TIMEOUT).expect("reaped"));
    }

    pub fn restart(&self, node: usize) {
        let mut targets = self.nodes.targets();
        let node = targets.get_mut(&self.names[node]).expect("a node");
        node.restart().expect("the node starts");
    }

    pub fn signal(&self, node: usize, signal: Signal) {
        let mut targets = self.nodes.targets();
        let node = targets.get_mut(&self.names[node]).expect("a node");
        node.signal(signal as i32).expect("a signal");
    }

    /// Polls `condition` until it holds. Panics with the nodes' logs on timeout.
    pub fn wait_until(&self, what: &str, mut condition: impl FnMut() -> bool) {
        let started = Instant::now();
        while !condition() {
            if let Some(unexpected_exit) = self.nodes.unexpected_exit() {
                panic!("waited until {what}, but {unexpected_exit}");
            }
            if started.elapsed() > TIMEOUT {
                let logs = (0..self.len()).filter_map(|node| self.nodes.log_tail(node));
                let logs: Vec<String> = logs.collect();
                panic!("timed out waiting until {what}; {}", logs.join("\n"));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}
