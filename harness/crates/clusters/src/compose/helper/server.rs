//! The program inside the helper container. It serves requests until its standard input closes.

use std::net::SocketAddrV4;
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex};

use anyhow::Context;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plimsoll_engine::forward::DependencyNemesis;
use plimsoll_engine::mutex::lock;
use plimsoll_nemesis::faults::{ClusterView, PlanePorts};
use plimsoll_nemesis::inject::{Nemesis, OverlayFaults, SiteLatency, Targets};
use plimsoll_nemesis::lab::{Attachment, Overlay};
use plimsoll_nemesis::schedule::PlannedFault;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::net::unix::pipe;

use super::connect::connect;
use super::intercept::{Addresses, intercept};
use super::mux::{Channel, accept_all};
use super::procfs;

/// The first message of a channel. The response is a JSON `Result` with a string as its error.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Opening {
    /// Connects from inside the container of a process. The channel then carries the connection.
    Connect(i32, SocketAddrV4),
    Call(Box<Request>),
}

/// A request with a single response. Process ids are those of the Docker host.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Returns the identity of the Docker engine's network namespace.
    EngineNetwork,
    /// Returns a snapshot of the container of each main process.
    Snapshots(Vec<i32>),
    KafkaVersion(i32),
    IsRunning(i32),
    /// Returns whether a FUSE file system is mounted on this directory of a container.
    IsOnFuse(i32, String),
    /// Sends SIGTERM to a container's processes if its main process, typically a shell, ignores it.
    ForwardTermination(i32),
    /// Routes the traffic between these nodes through the helper.
    BuildOverlay(Vec<(String, Attachment)>, Vec<PlanePorts>),
    /// Delays links of the overlay for as long as it exists, and measures them.
    DelaySites(SiteLatency),
    /// Reconnects a restarted node to the overlay, if there is one.
    Reattach(String, Attachment),
    RemoveOverlay,
    /// Relays the connections to these services, given the main processes of their containers.
    Intercept(Vec<(String, Vec<i32>)>),
    /// Asks what the instances have sent to those services.
    Traffic,
    Start(PlannedFault, ClusterView),
    IsPending(u64),
    Inject(PlannedFault, ClusterView),
    Heal {
        id: u64,
        is_dependency: bool,
    },
}

#[derive(Default)]
struct Faults {
    network: Mutex<Option<OverlayFaults>>,
    dependencies: Mutex<DependencyNemesis>,
    instances: Addresses,
}

/// Runs the helper.
///
/// # Errors
/// If standard input or output is not a pipe.
pub fn serve() -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let input = pipe::Receiver::from_owned_fd(std::io::stdin().as_fd().try_clone_to_owned()?)?;
        let output = pipe::Sender::from_owned_fd(std::io::stdout().as_fd().try_clone_to_owned()?)?;
        let faults = Arc::new(Faults::default());
        accept_all(tokio::io::join(input, output), |channel| {
            tokio::spawn(serve_channel(channel, Arc::clone(&faults)));
        })
        .await;
        Ok(())
    })
}

async fn serve_channel(mut channel: Channel, faults: Arc<Faults>) -> anyhow::Result<()> {
    match channel.receive().await?.context("no request")? {
        Opening::Call(request) => {
            let result = tokio::task::spawn_blocking(move || execute(*request, &faults)).await?;
            respond(&mut channel, result).await?;
        }
        Opening::Connect(pid, addr) => match connect(pid, addr).await {
            Ok(stream) => {
                respond(&mut channel, Ok(Value::Null)).await?;
                channel.relay(stream).await;
            }
            Err(error) => respond(&mut channel, Err(error)).await?,
        },
    }
    Ok(())
}

async fn respond(channel: &mut Channel, result: anyhow::Result<Value>) -> std::io::Result<()> {
    let response = result.map_err(|error| format!("{error:#}"));
    channel.send(&response).await
}

fn execute(request: Request, faults: &Faults) -> anyhow::Result<Value> {
    const NO_OVERLAY: &str = "network faults were not set up";
    let (dependencies, targets) = (|| lock(&faults.dependencies), &mut Targets::default());
    Ok(match request {
        // Our parent is the container runtime, which runs beside the engine.
        Request::EngineNetwork => {
            json!(procfs::network_identity(std::os::unix::process::parent_id()))
        }
        Request::Snapshots(pids) => json!(procfs::snapshots(&pids)),
        Request::KafkaVersion(pid) => json!(procfs::kafka_version(pid)),
        Request::IsRunning(pid) => json!(procfs::is_running(pid)),
        Request::IsOnFuse(pid, dir) => json!(procfs::is_on_fuse(pid, &dir)),
        Request::ForwardTermination(pid) => {
            forward_termination(pid);
            Value::Null
        }
        Request::BuildOverlay(nodes, ports) => {
            *lock(&faults.network) = Some(OverlayFaults::new(Overlay::build(&nodes)?, ports));
            Value::Null
        }
        Request::DelaySites(latency) => {
            let mut network = lock(&faults.network);
            network
                .as_mut()
                .context(NO_OVERLAY)?
                .delay_sites(&latency)?;
            Value::Null
        }
        Request::Reattach(name, attachment) => {
            faults.instances.assign(&name, &attachment);
            if let Some(faults) = lock(&faults.network).as_mut() {
                faults.reattach(&name, &attachment)?;
            }
            Value::Null
        }
        Request::RemoveOverlay => {
            *lock(&faults.network) = None;
            Value::Null
        }
        Request::Intercept(services) => {
            *lock(&faults.dependencies) = intercept(&services, &faults.instances)?;
            Value::Null
        }
        Request::Start(planned, view) if planned.fault.kind().affects_dependency() => {
            json!(dependencies().start(&planned, &view, targets)?)
        }
        Request::Traffic => json!(dependencies().traffic()),
        Request::IsPending(id) => json!(dependencies().is_pending(id, targets)),
        Request::Inject(planned, view) if planned.fault.kind().affects_dependency() => {
            json!(dependencies().inject(&planned, &view, targets)?)
        }
        Request::Heal {
            id,
            is_dependency: true,
        } => json!(dependencies().heal(id, targets)?),
        Request::Start(planned, view) => json!(
            lock(&faults.network)
                .as_mut()
                .context(NO_OVERLAY)?
                .start(&planned, &view)?
        ),
        Request::Inject(planned, view) => json!(
            lock(&faults.network)
                .as_mut()
                .context(NO_OVERLAY)?
                .inject(&planned, &view)?
        ),
        Request::Heal { id, .. } => json!(
            lock(&faults.network)
                .as_mut()
                .context(NO_OVERLAY)?
                .heal(id)?
        ),
    })
}

fn forward_termination(main_pid: i32) {
    if procfs::handles_signal(main_pid, Signal::SIGTERM as i32) {
        return;
    }
    for pid in plimsoll_nemesis::inject::process_tree(main_pid) {
        // The caller verifies that the container exits.
        let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
    }
}
