//! Runs the broker core as a process, with real sockets, timers and files.
//!
//! The core has one thread, storage has three, and two small Tokio runtimes handle sockets. Client,
//! replication, controller and admin traffic use separate ports, so that a test can partition each
//! of these *planes* independently.

mod access;
mod admin;
mod allocation;
pub mod args;
mod broker_config;
mod budget;
mod clients;
mod core_handle;
mod core_loop;
mod data_loss;
mod feature_log;
#[doc(hidden)]
pub mod fuzzing;
mod guards;
mod http;
mod inbox;
mod limits;
mod log_throttle;
mod membership;
mod peer_calls;
mod peer_frames;
mod peers;
mod pending_handshakes;
mod produce_validator;
mod read_budget;
mod registers;
mod registry;
mod request_buffer;
mod request_cost;
mod resources;
#[cfg(test)]
mod tests;
mod topic_names;
mod write_timeout;

use std::path::PathBuf;
use std::sync::Arc;

use thiserror::Error;
use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::{Handle, Runtime};
use tokio::signal::unix::{SignalKind, signal};

use self::args::Settings;
pub use self::args::{BrokerArgs, Flush, Role};
pub use self::broker_config::BrokerSetting;
use self::core_handle::CoreHandle;
use self::core_loop::CoreExit;
use self::feature_log::FeatureLog;
use self::limits::{Limits, Plane};
use self::registry::ConnectionRegistry;
use crate::core::ids::NodeId;
use crate::core::io::Input;
use crate::storage::{IoContext, StorageError};

const LOCK_TRIES: u32 = 40;
const LOCK_RETRY: std::time::Duration = std::time::Duration::from_millis(50);
/// How long a controlled shutdown may take, after which the broker stops anyway.
pub const STOP_TIME_MAX: std::time::Duration = std::time::Duration::from_secs(10);

/// The reason a broker failed to start or had to stop.
#[derive(Debug, Error)]
pub enum BrokerError {
    /// The configuration is invalid.
    #[error("{0}")]
    Usage(String),
    /// A listener could not be bound.
    #[error("cannot listen on {addr} for {plane}: {source}")]
    Listen {
        /// The name of the listener.
        plane: &'static str,
        /// The listen address.
        addr: String,
        /// The underlying error.
        source: std::io::Error,
    },
    /// The data directory could not be used.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// An operating system call failed.
    #[error("cannot {what}: {source}")]
    System {
        /// The attempted action.
        what: &'static str,
        /// The underlying error.
        source: std::io::Error,
    },
    /// Another process uses the data directory.
    #[error("{0} is in use by another broker")]
    Locked(PathBuf),
    /// The node hit an unrecoverable error.
    #[error("{0}")]
    Fatal(String),
}

/// Runs a broker until it receives SIGTERM or SIGINT.
///
/// # Errors
/// Fails if the broker cannot start or hits an unrecoverable error.
pub fn run(args: BrokerArgs) -> Result<(), BrokerError> {
    let settings = args.resolve()?;
    init_log();
    allocation::set_mmap_threshold();
    let clients = runtime("clients", 2)?;
    // A separate runtime keeps client load from delaying heartbeats.
    let peers = runtime("peers", 1)?;
    clients.block_on(serve(settings, peers.handle()))
}

fn runtime(name: &str, threads: usize) -> Result<Runtime, BrokerError> {
    tokio::runtime::Builder::new_multi_thread()
        .thread_name(name)
        .worker_threads(threads)
        .enable_all()
        .build()
        .map_err(|source| BrokerError::System {
            what: "start the runtime",
            source,
        })
}

fn init_log() {
    let wanted = std::env::var("PLIMSOLL_LOG").ok();
    let level = wanted
        .and_then(|level| level.parse().ok())
        .unwrap_or(tracing::Level::INFO);
    // Keep the existing subscriber if one is already installed.
    let _present = tracing_subscriber::fmt()
        .with_max_level(level)
        .with_target(false)
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .try_init();
}

async fn serve(settings: Settings, peers: &Handle) -> Result<(), BrokerError> {
    let _lock = lock(&settings.data_dir).await?;
    claim(&settings.data_dir, settings.node.node_id)?;
    let (data_dir, recovered) = data_loss::recover(&settings)?;
    let listeners = Listeners::bind(&settings, peers).await?;
    let limits = Limits::new(settings.memory_limit, limits::descriptors());
    let feature_log = FeatureLog::new(settings.missing_features.clone());
    let registry = Arc::new(ConnectionRegistry::new(limits).with_feature_log(feature_log));
    let (core, exit) =
        core_loop::start(&settings, data_dir, recovered, Arc::clone(&registry), peers)?;
    tracing::info!(
        "node {} listening on {} (replication), {} (controllers), {} (admin)",
        settings.node.node_id,
        settings.replication_listen,
        settings.controller_listen,
        settings.admin_listen
    );
    tokio::spawn(allocation::trim_periodically());
    if settings.node.is_broker {
        tokio::spawn(serve_clients(
            listeners.clients,
            settings.listen.clone(),
            core.clone(),
            Arc::clone(&registry),
        ));
        peers.spawn(peers::serve(
            listeners.replication,
            Plane::Replication,
            core.clone(),
            Arc::clone(&registry),
        ));
    }
    peers.spawn(peers::serve(
        listeners.controllers,
        Plane::Controllers,
        core.clone(),
        Arc::clone(&registry),
    ));
    let access = settings.admin_access.clone();
    tokio::spawn(admin::serve(
        listeners.admin,
        access,
        core.clone(),
        registry,
    ));
    until_stopped(&core, exit).await
}

/// Starts listening on the already bound client socket once the core is ready.
async fn serve_clients(
    port: TcpSocket,
    addr: String,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
) {
    core.ready().notified().await;
    match port.listen(BACKLOG) {
        Ok(listener) => {
            tracing::info!("accepting clients on {addr}");
            clients::serve(listener, core, registry).await;
        }
        Err(error) => core.fail(format!("cannot listen on {addr} for clients: {error}")),
    }
}

async fn until_stopped(
    core: &CoreHandle,
    mut exit: tokio::sync::oneshot::Receiver<CoreExit>,
) -> Result<(), BrokerError> {
    let system = |source| BrokerError::System {
        what: "listen for signals",
        source,
    };
    let mut terminate = signal(SignalKind::terminate()).map_err(system)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(system)?;
    let end = tokio::select! {
        end = &mut exit => end,
        _ = terminate.recv() => stop(core, &mut exit).await,
        _ = interrupt.recv() => stop(core, &mut exit).await,
    };
    match end {
        Ok(CoreExit::Stopped) => {
            tracing::info!("stopped");
            Ok(())
        }
        Ok(CoreExit::Fatal(reason)) => Err(BrokerError::Fatal(reason)),
        Err(_) => Err(BrokerError::Fatal(
            "the core thread panicked; see the log above".to_owned(),
        )),
    }
}

/// Performs a controlled shutdown, and forces the core to stop if it times out.
async fn stop(
    core: &CoreHandle,
    exit: &mut tokio::sync::oneshot::Receiver<CoreExit>,
) -> Result<CoreExit, tokio::sync::oneshot::error::RecvError> {
    tracing::info!("shutting down: transferring leadership");
    core.send(Input::Stop);
    if let Ok(end) = tokio::time::timeout(STOP_TIME_MAX, &mut *exit).await {
        return end;
    }
    tracing::warn!("leadership transfer timed out; stopping anyway");
    core.finish();
    exit.await
}

struct Listeners {
    clients: TcpSocket,
    replication: TcpListener,
    controllers: TcpListener,
    admin: TcpListener,
}

impl Listeners {
    async fn bind(settings: &Settings, peers: &Handle) -> Result<Self, BrokerError> {
        let own = &Handle::current();
        Ok(Self {
            clients: bind("clients", &settings.listen).await?,
            replication: listen("replication", &settings.replication_listen, peers).await?,
            controllers: listen("controllers", &settings.controller_listen, peers).await?,
            admin: listen("admin", &settings.admin_listen, own).await?,
        })
    }
}

/// The listen backlog. It must absorb bursts, because a dropped SYN costs a client one second.
const BACKLOG: u32 = 4096;

/// Creates a listener that is registered with `runtime`.
async fn listen(
    plane: &'static str,
    addr: &str,
    runtime: &Handle,
) -> Result<TcpListener, BrokerError> {
    let socket = bind(plane, addr).await?;
    let _runtime = runtime.enter();
    socket.listen(BACKLOG).map_err(listen_error(plane, addr))
}

async fn bind(plane: &'static str, addr: &str) -> Result<TcpSocket, BrokerError> {
    bind_socket(addr).await.map_err(listen_error(plane, addr))
}

fn listen_error(plane: &'static str, addr: &str) -> impl FnOnce(std::io::Error) -> BrokerError {
    let addr = addr.to_owned();
    move |source| BrokerError::Listen {
        plane,
        addr,
        source,
    }
}

async fn bind_socket(addr: &str) -> std::io::Result<TcpSocket> {
    let mut addrs = tokio::net::lookup_host(addr).await?;
    let no_address = || std::io::Error::other("the host name has no address");
    let addr = addrs.next().ok_or_else(no_address)?;
    let socket = if addr.is_ipv4() {
        TcpSocket::new_v4()?
    } else {
        TcpSocket::new_v6()?
    };
    // Let a restarted broker rebind while old connections are in TIME_WAIT.
    socket.set_reuseaddr(true)?;
    socket.bind(addr)?;
    Ok(socket)
}

/// Locks the data directory against other brokers. Retries briefly, because a killed predecessor
/// may still be exiting.
async fn lock(dir: &std::path::Path) -> Result<std::fs::File, BrokerError> {
    std::fs::create_dir_all(dir).context("create the data directory", dir)?;
    let path = dir.join("lock");
    let file = std::fs::File::create(&path).context("create", &path)?;
    for _ in 0..LOCK_TRIES {
        if file.try_lock().is_ok() {
            return Ok(file);
        }
        tokio::time::sleep(LOCK_RETRY).await;
    }
    Err(BrokerError::Locked(dir.to_owned()))
}

/// Checks that the data directory belongs to `node`, and writes the node ID on first use. This
/// keeps a node from using another node's votes and records.
fn claim(dir: &std::path::Path, node: NodeId) -> Result<(), BrokerError> {
    let path = dir.join("node-id");
    let text = match std::fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            if dir.join("partitions").exists() {
                tracing::warn!(
                    "{} is missing; assuming that the data belongs to node {node}",
                    path.display()
                );
            }
            // Write, sync and rename, so that a power loss never leaves a partial file.
            let temp_path = path.with_extension("new");
            std::fs::write(&temp_path, node.to_string()).context("write", &temp_path)?;
            std::fs::File::open(&temp_path)
                .and_then(|file| file.sync_all())
                .context("sync", &temp_path)?;
            return Ok(std::fs::rename(&temp_path, &path).context("write", &path)?);
        }
        Err(error) => return Ok(Err(error).context("read", &path)?),
    };
    let owner = std::str::from_utf8(&text).ok();
    match owner.and_then(|owner| owner.trim().parse::<NodeId>().ok()) {
        Some(owner) if owner == node => Ok(()),
        Some(owner) => Err(BrokerError::Usage(format!(
            "--data-dir {} belongs to node {owner}, not to node {node} (see its node-id file)",
            dir.display(),
        ))),
        None => Err(BrokerError::Usage(format!(
            "{} is damaged: expected a node ID; if you are sure that the data belongs to this \
             node, write {node} to the file",
            path.display()
        ))),
    }
}
