//! A proxy for clients on the host, with one free port of 127.0.0.1 per broker.
//!
//! The lab has no route to the host, but a socket stays in the namespace in which it was created. The
//! launcher therefore binds the ports, and the lab inherits them.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::sync::{Arc, Mutex, Once};

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use plimsoll_engine::mutex::lock;
use plimsoll_engine::system::Layout;
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_nemesis::lab::{Netns, Stage, stage};
use tokio::sync::oneshot;

use super::aim::CrashAim;
use super::leaders::LeaderHistory;
use super::nemesis::RequestNemesis;
use super::port::PortMirrors;
use super::recorder::{Recorder, Scope};
use super::rewrite::Endpoints;
use super::rules::{LOCAL_CLIENTS, Route, Rules};
use super::tap::Tap;
use super::{serve, socket, spawn};
use crate::request_log::RequestEvents;

/// Lists the descriptors of the inherited sockets.
const VARIABLE: &str = "PLIMSOLL_LAB_LISTENERS";

static INHERITED: Mutex<Option<HostPorts>> = Mutex::new(None);

/// Listening sockets on the host's loopback interface.
pub struct HostPorts {
    listeners: Vec<TcpListener>,
}

impl HostPorts {
    /// Binds `count` free ports.
    ///
    /// # Errors
    /// If a socket cannot be bound.
    pub fn bind(count: usize) -> io::Result<Self> {
        let listeners = (0..count).map(|_| socket::listen((Ipv4Addr::LOCALHOST, 0).into()));
        Ok(Self {
            listeners: listeners.collect::<Result<_, _>>()?,
        })
    }

    /// Lets child processes inherit the sockets, and returns the variable by which a lab finds them.
    ///
    /// # Errors
    /// If the flags of a descriptor cannot be set.
    pub fn share(&self) -> io::Result<(OsString, OsString)> {
        self.set_flags(FdFlag::empty())?;
        let numbers = Vec::from_iter(
            self.listeners
                .iter()
                .map(|listener| listener.as_raw_fd().to_string()),
        );
        Ok((VARIABLE.into(), numbers.join(",").into()))
    }

    /// In a lab, takes over the launcher's sockets for the proxy, so that no node inherits them.
    ///
    /// # Errors
    /// If a descriptor is not open.
    pub fn inherit() -> io::Result<()> {
        static ONCE: Once = Once::new();
        ONCE.call_once(|| {
            if stage() == Stage::Runner
                && let Ok(numbers) = std::env::var(VARIABLE)
            {
                let listeners = numbers
                    .split(',')
                    .filter_map(|number| number.parse::<RawFd>().ok())
                    // SAFETY: the launcher passed these descriptors to this process, which takes them once.
                    .map(|fd| unsafe { TcpListener::from_raw_fd(fd) })
                    .collect();
                *lock(&INHERITED) = Some(Self { listeners });
            }
        });
        lock(&INHERITED)
            .iter()
            .try_for_each(|ports| ports.set_flags(FdFlag::FD_CLOEXEC))
    }

    fn set_flags(&self, flags: FdFlag) -> io::Result<()> {
        let set = |listener| fcntl(listener, FcntlArg::F_SETFD(flags)).map(drop);
        Ok(self.listeners.iter().try_for_each(set)?)
    }
}

/// A running proxy that also records the requests of its clients. Dropping it closes its connections.
pub struct HostProxy {
    /// The address of each broker, by node id.
    pub addresses: BTreeMap<i32, SocketAddr>,
    /// The clients' requests in order. They wait here between two runs.
    pub requests: Arc<tokio::sync::Mutex<RequestEvents>>,
    /// The ports, which follow those of the brokers.
    pub ports: PortMirrors,
    rules: Rules,
    _thread: oneshot::Sender<()>,
}

impl HostProxy {
    /// Starts a proxy that connects from `netns`, if any, to the brokers that listen on `port`.
    ///
    /// # Errors
    /// If a socket cannot be bound or a thread cannot be started.
    pub fn start(layout: &Layout, port: u16, netns: Option<&Netns>) -> anyhow::Result<Self> {
        let ports = lock(&INHERITED)
            .take()
            .map_or_else(|| HostPorts::bind(layout.nodes.len()), Ok)?;
        let listen = || Self::listen(layout, port, ports);
        Ok(match netns {
            Some(netns) => netns.within(listen)?,
            None => listen()?,
        })
    }

    fn listen(layout: &Layout, port: u16, ports: HostPorts) -> io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let brokers = Vec::from_iter(
            layout
                .nodes
                .iter()
                .filter(|node| node.is_broker)
                .zip(ports.listeners),
        );
        let addresses = brokers
            .iter()
            .map(|(node, listener)| Ok((node.id, listener.local_addr()?)));
        let addresses = addresses.collect::<io::Result<BTreeMap<_, _>>>()?;
        let endpoints = Endpoints::recorded(addresses.clone()).advertised_as(layout, port);
        let (rules, recorder) = (Rules::default(), Recorder::default());
        let names = brokers
            .iter()
            .map(|(node, _)| (addresses[&node.id], node.name.clone()));
        recorder.start(Scope::Fixture, names.collect());
        let requests = recorder.events();
        let (mut mirrors, leaders) = (PortMirrors::default(), LeaderHistory::default());
        for (node, listener) in brokers {
            let tap = Tap {
                rules: rules.clone(),
                leaders: leaders.clone(),
                route: Route {
                    client: LOCAL_CLIENTS.to_owned(),
                    broker: node.name.clone(),
                },
                recorder: recorder.clone(),
                aim: CrashAim::default(),
            };
            let (broker, endpoints) = (node.socket(port), endpoints.clone());
            let serve = move |stream| serve(stream, broker, endpoints.clone(), tap.clone());
            runtime.spawn(mirrors.add(listener, broker, serve));
        }
        Ok(Self {
            addresses,
            requests: Arc::new(requests.into()),
            ports: mirrors,
            rules,
            _thread: spawn(runtime)?,
        })
    }

    /// Returns a nemesis that injects request faults through this proxy.
    pub fn nemesis(&self) -> Box<dyn Nemesis> {
        Box::new(RequestNemesis::new(self.rules.clone()))
    }
}
