//! Makes a forwarded service refuse requests, hang, lose its responses, or respond with errors.
//!
//! The protocol is unknown, so each read from the instance counts as a request and each read from the
//! service as a response. Only errors need a protocol, which is HTTP. A fault is installed only once it has
//! hit a request or a response.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hyper::StatusCode;
use plimsoll_nemesis::faults::{ClusterView, FaultGroup, FaultKind, TargetRole};
use plimsoll_nemesis::inject::{
    HealReport, InjectError, Injection, Nemesis, Targets, VerifiedFault,
};
use plimsoll_nemesis::schedule::PlannedFault;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;

use super::http;
use crate::mutex::lock;

const FIRST_HIT_TIMEOUT: Duration = Duration::from_secs(15);
/// The same for a fault that names its dependency. Its first request may have to wait for an instance to start.
const NAMED_HIT_TIMEOUT: Duration = Duration::from_secs(60);
/// After the first request hangs, those on other connections pass for this long. If all workers of a pool
/// stopped at once, none could commit past the input of another.
///
/// The protocol is unknown, so nothing shows when a worker has finished an input. The time is enough for many
/// requests, and ends before a client can time out and get past the fault on a new connection. It cannot
/// cause a finding, but a pool whose workers need longer for an input may not show its early commits.
const HANG_DELAY: Duration = Duration::from_millis(500);
/// The number of responses that pass before each dropped one. The counts are consecutive so that
/// the drops hit every step of a short transaction, and large enough for the client to reconnect in
/// between.
const PASSED_RESPONSES: [usize; 6] = [0, 9, 10, 11, 12, 13];

type InstanceName<'a> = &'a (dyn Fn() -> Option<String> + Sync);

/// What the instances have sent to one dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    /// The number of requests.
    pub requests: u64,
    /// Whether one of them was HTTP/1 without TLS.
    pub is_http: bool,
}

/// Returns the [`Traffic`] so far, by dependency.
pub type TrafficSource = Arc<dyn Fn() -> io::Result<BTreeMap<String, Traffic>> + Send + Sync>;

/// The fault on one dependency, shared by the nemesis and all connections.
pub struct Gate {
    destination: String,
    fault: watch::Sender<Option<Armed>>,
    traffic: Mutex<Traffic>,
    /// The number of faults with an error status that have hit it, and have been healed.
    past_errors: AtomicUsize,
}

/// The bytes of one read.
#[derive(Clone, Copy, PartialEq)]
enum Chunk {
    /// The start of an HTTP request, on a connection that awaits no response.
    HttpRequest,
    /// Anything else from an instance.
    Request,
    Response,
}

/// Why a relay ends before its peers have closed.
enum Interruption {
    Reset,
    /// The client gets this status in place of the service's response.
    Status(StatusCode),
}

impl From<io::Error> for Interruption {
    fn from(_: io::Error) -> Self {
        Self::Reset
    }
}

/// What both directions of a connection share.
struct Connection<'a> {
    instance: InstanceName<'a>,
    /// Whether the client was the last to send.
    awaits_response: AtomicBool,
}

impl Connection<'_> {
    fn classify(&self, bytes: &[u8], is_response: bool) -> Chunk {
        let was_waiting = self.awaits_response.swap(!is_response, Ordering::Relaxed);
        if is_response {
            Chunk::Response
        } else if !was_waiting && http::starts_request(bytes) {
            Chunk::HttpRequest
        } else {
            Chunk::Request
        }
    }
}

struct Armed {
    id: u64,
    kind: FaultKind,
    /// When it is skipped, unless it has had a hit.
    deadline: Instant,
    /// The instance of the first hit.
    instance: Option<String>,
    first_hit: Option<Instant>,
    hits: usize,
    passed: usize,
}

impl Armed {
    fn hit(&mut self, instance: &str, chunk: Chunk) -> bool {
        let is_spared = self.kind == FaultKind::DependencyHangs
            && self
                .first_hit
                .is_some_and(|first| first.elapsed() < HANG_DELAY);
        let is_hit = match (self.kind, chunk) {
            (FaultKind::DependencyDrops, Chunk::Response) => {
                self.passed += 1;
                PASSED_RESPONSES
                    .get(self.hits)
                    .is_some_and(|passed| self.passed > *passed)
            }
            // The other faults hit only requests. The response to a request that the service has
            // applied always passes.
            (FaultKind::DependencyDrops, _) | (_, Chunk::Response) => false,
            (FaultKind::DependencyErrors, _) => chunk == Chunk::HttpRequest,
            _ => !is_spared,
        };
        if is_hit {
            self.first_hit.get_or_insert_with(Instant::now);
            self.hits += 1;
            self.passed = 0;
            self.instance.get_or_insert_with(|| instance.to_owned());
        }
        is_hit
    }
}

impl Gate {
    /// Creates a gate without a fault. Reports call the dependency `destination`.
    pub fn new(destination: &str) -> Self {
        Self {
            destination: destination.to_owned(),
            fault: watch::Sender::new(None),
            traffic: Mutex::default(),
            past_errors: AtomicUsize::new(0),
        }
    }

    /// Relays one connection. An error or a fault ends it. Faults hit only while `instance` names
    /// the client.
    ///
    /// # Errors
    /// If the client's socket cannot be configured.
    pub async fn relay(
        &self,
        instance: InstanceName<'_>,
        mut client: TcpStream,
        host: impl AsyncRead + AsyncWrite,
    ) -> io::Result<()> {
        client.set_nodelay(true)?;
        let ((from_client, to_client), (from_host, to_host)) =
            (client.split(), tokio::io::split(host));
        let connection = Connection {
            instance,
            awaits_response: AtomicBool::new(false),
        };
        let relayed = tokio::try_join!(
            self.copy(&connection, false, from_client, to_host),
            self.copy(&connection, true, from_host, to_client)
        );
        match relayed {
            Ok(_) => Ok(()),
            Err(Interruption::Reset) => client.set_zero_linger(),
            Err(Interruption::Status(status)) => http::respond(&mut client, status).await,
        }
    }

    async fn copy(
        &self,
        connection: &Connection<'_>,
        is_response: bool,
        mut from: impl AsyncRead + Unpin,
        mut to: impl AsyncWrite + Unpin,
    ) -> Result<(), Interruption> {
        let mut buffer = vec![0; 16 << 10];
        while let length @ 1.. = from.read(&mut buffer).await? {
            let chunk = connection.classify(&buffer[..length], is_response);
            if let Some(instance) = (connection.instance)() {
                self.count(chunk);
                self.admit(&instance, chunk).await?;
            }
            to.write_all(&buffer[..length]).await?;
        }
        Ok(to.shutdown().await?)
    }

    fn count(&self, chunk: Chunk) {
        let mut traffic = lock(&self.traffic);
        traffic.requests += u64::from(chunk != Chunk::Response);
        traffic.is_http |= chunk == Chunk::HttpRequest;
    }

    /// Lets `chunk` pass, unless a fault hits it.
    async fn admit(&self, instance: &str, chunk: Chunk) -> Result<(), Interruption> {
        let mut hit = None;
        self.fault.send_if_modified(|fault| {
            if let Some(fault) = fault
                && fault.hit(instance, chunk)
            {
                hit = Some(fault.kind);
            }
            // Do not notify the waiters: only a heal may wake the connections that hang.
            false
        });
        match hit {
            None => Ok(()),
            Some(FaultKind::DependencyErrors) => {
                let earlier = self.past_errors.load(Ordering::Relaxed);
                Err(Interruption::Status(http::status(earlier)))
            }
            Some(FaultKind::DependencyHangs) => {
                // This cannot fail, because `self` owns the sender.
                let _ = self.fault.subscribe().wait_for(Option::is_none).await;
                Err(Interruption::Reset)
            }
            Some(_) => Err(Interruption::Reset),
        }
    }
}

/// Injects the kinds in [`FaultGroup::Dependency`]. Unless its target is the name of a dependency, each
/// kind hits the dependencies in turn.
#[derive(Default)]
pub struct DependencyNemesis {
    gates: Vec<Arc<Gate>>,
    turns: BTreeMap<FaultKind, usize>,
}

impl DependencyNemesis {
    /// Creates a nemesis for the dependencies behind `gates`.
    pub fn new(gates: Vec<Arc<Gate>>) -> Self {
        Self {
            gates,
            turns: BTreeMap::new(),
        }
    }

    /// Returns what the instances have sent so far, by dependency.
    pub fn traffic(&self) -> BTreeMap<String, Traffic> {
        let entry = |gate: &Arc<Gate>| (gate.destination.clone(), *lock(&gate.traffic));
        self.gates.iter().map(entry).collect()
    }

    /// Returns the gate that `planned` is meant for, and how long the fault waits there for a request.
    fn choose_gate(&mut self, planned: &PlannedFault) -> Option<(&Gate, Duration)> {
        if let TargetRole::Node(name) = &planned.fault.selector().role
            && let Some(gate) = self.gates.iter().find(|gate| gate.destination == *name)
        {
            return Some((gate, NAMED_HIT_TIMEOUT));
        }
        let turn = self.turns.entry(planned.fault.kind()).or_default();
        let gate = self.gates.iter().cycle().nth(*turn)?;
        *turn += 1;
        Some((gate, FIRST_HIT_TIMEOUT))
    }

    fn gate_of(&self, id: u64) -> Option<&Gate> {
        let has_fault = |gate: &&Gate| {
            gate.fault
                .borrow()
                .as_ref()
                .is_some_and(|armed| armed.id == id)
        };
        self.gates.iter().map(Arc::as_ref).find(has_fault)
    }
}

impl Nemesis for DependencyNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        FaultGroup::Dependency.kinds()
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        _: &ClusterView,
        _: &mut Targets,
    ) -> Result<bool, InjectError> {
        if let Some((gate, timeout)) = self.choose_gate(planned)
            && gate.fault.borrow().is_none()
        {
            let armed = Armed {
                id: planned.id,
                kind: planned.fault.kind(),
                deadline: Instant::now() + timeout,
                instance: None,
                first_hit: None,
                hits: 0,
                passed: 0,
            };
            gate.fault.send_replace(Some(armed));
        }
        Ok(false)
    }

    fn is_pending(&mut self, id: u64, _: &mut Targets) -> bool {
        let is_waiting = |armed: &Armed| armed.hits == 0 && Instant::now() < armed.deadline;
        self.gate_of(id)
            .is_some_and(|gate| gate.fault.borrow().as_ref().is_some_and(is_waiting))
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        _: &ClusterView,
        _: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Some(gate) = self.gate_of(planned.id) else {
            return Ok(Injection::Skipped(
                "the dependency already has a fault".to_owned(),
            ));
        };
        let destination = &gate.destination;
        let mut instance = None;
        // A fault without a hit is removed atomically, so no hit goes unrecorded.
        gate.fault.send_modify(|fault| {
            fault.take_if(|fault| fault.hits == 0);
            instance = fault.as_ref().and_then(|fault| fault.instance.clone());
        });
        Ok(match instance {
            Some(instance) => Injection::Installed(VerifiedFault {
                proof: format!("it hit a connection from {instance} to {destination}"),
                impaired: vec![(instance.clone(), destination.clone())],
                targets: vec![instance],
                ..VerifiedFault::default()
            }),
            None if planned.fault.kind().needs_http() => Injection::Skipped(format!(
                "no instance sent {destination} a request in HTTP/1 without TLS"
            )),
            None => Injection::Skipped(format!("no instance used {destination}")),
        })
    }

    fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
        let healed = self.gate_of(id).and_then(|gate| {
            let Armed { kind, hits, .. } = gate.fault.send_replace(None)?;
            let destination = &gate.destination;
            Some(if kind == FaultKind::DependencyErrors {
                let status = http::status(gate.past_errors.fetch_add(1, Ordering::Relaxed));
                format!("{hits} requests to {destination} got the status {status}")
            } else {
                format!("{hits} connections to {destination} were reset")
            })
        });
        Ok(HealReport {
            requests: Vec::from_iter(healed),
            ..HealReport::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::{Fault, TargetSelector};
    use tokio::io::{copy, sink};
    use tokio::net::{TcpListener, UnixStream};

    use super::*;

    /// Sends one byte under a fault. Returns whether the service got it, and whether it was answered.
    async fn exchange(kind: Option<FaultKind>) -> (bool, bool) {
        let gate = Arc::new(Gate::new("db:5432"));
        let (mut nemesis, view, targets) = (
            DependencyNemesis::new(vec![Arc::clone(&gate)]),
            ClusterView::default(),
            &mut Targets::default(),
        );
        let fault = kind.and_then(|kind| Fault::on_nodes(kind, TargetSelector::default()));
        let planned = fault.map(|fault| PlannedFault {
            id: 1,
            at_ms: 0,
            lasts_ms: 0,
            fault,
        });
        planned
            .iter()
            .for_each(|planned| _ = nemesis.start(planned, &view, targets).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap())
            .await
            .unwrap();
        let ((accepted, _), (host, mut service)) = (
            listener.accept().await.unwrap(),
            UnixStream::pair().unwrap(),
        );
        tokio::spawn(async move {
            gate.relay(&|| Some("app-1".to_owned()), accepted, host)
                .await
        });
        let served = tokio::spawn(async move {
            service.read_u8().await.is_ok() && service.write_u8(2).await.is_ok()
        });
        client.write_u8(1).await.unwrap();
        if let Some(planned) = &planned {
            while nemesis.is_pending(1, targets) {
                tokio::task::yield_now().await;
            }
            assert!(matches!(
                nemesis.inject(planned, &view, targets),
                Ok(Injection::Installed(_))
            ));
            nemesis.heal(1, targets).unwrap();
        }
        (served.await.unwrap(), client.read_u8().await.is_ok())
    }

    /// Sends `request` through `gate` to a service that responds with `ok`, and returns the response.
    async fn response_to(gate: &Arc<Gate>, request: &[u8]) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut client = TcpStream::connect(address).await.unwrap();
        let (accepted, _) = listener.accept().await.unwrap();
        let (host, mut service) = UnixStream::pair().unwrap();
        let gate = Arc::clone(gate);
        let instance = || Some("app-1".to_owned());
        tokio::spawn(async move { gate.relay(&instance, accepted, host).await });
        tokio::spawn(async move {
            if copy(&mut service, &mut sink()).await.unwrap() > 0 {
                service.write_all(b"ok").await.unwrap();
            }
        });
        client.write_all(request).await.unwrap();
        client.shutdown().await.unwrap();
        let mut response = String::new();
        client.read_to_string(&mut response).await.unwrap();
        response
    }

    #[tokio::test]
    async fn errors_replace_only_the_http_responses_of_the_named_dependency() {
        let [other, api] = ["other:80", "api:80"].map(|name| Arc::new(Gate::new(name)));
        let mut nemesis = DependencyNemesis::new(vec![Arc::clone(&other), Arc::clone(&api)]);
        let selector = TargetSelector::new(TargetRole::Node("api:80".to_owned()), 0);
        let planned = PlannedFault {
            id: 1,
            at_ms: 0,
            lasts_ms: 0,
            fault: Fault::on_nodes(FaultKind::DependencyErrors, selector).unwrap(),
        };
        let (view, targets) = (ClusterView::default(), &mut Targets::default());
        nemesis.start(&planned, &view, targets).unwrap();

        assert_eq!(response_to(&api, b"PING\r\n").await, "ok");
        assert!(nemesis.is_pending(1, targets));
        assert!(!nemesis.traffic()["api:80"].is_http);

        // The body does not fit into the buffers of the sockets.
        let head = b"POST /hook HTTP/1.1\r\nContent-Length: 8000000\r\n\r\n";
        let request = [&head[..], &vec![b' '; 8_000_000]].concat();
        for status in ["500", "503", "429", "500"] {
            for _ in 0..2 {
                let response = response_to(&api, &request).await;
                let expected = format!("HTTP/1.1 {status} ");
                assert!(response.starts_with(&expected), "{response}");
            }
            nemesis.heal(1, targets).unwrap();
            nemesis.start(&planned, &view, targets).unwrap();
        }
        assert_eq!(response_to(&other, head).await, "ok");
        assert!(nemesis.traffic()["api:80"].is_http);
        nemesis.heal(1, targets).unwrap();
        assert_eq!(response_to(&api, head).await, "ok");
    }

    #[tokio::test]
    async fn only_a_dropped_response_has_been_applied() {
        assert_eq!(exchange(None).await, (true, true));
        assert_eq!(
            exchange(Some(FaultKind::DependencyDrops)).await,
            (true, false)
        );
        assert_eq!(
            exchange(Some(FaultKind::DependencyRefuses)).await,
            (false, false)
        );
        assert_eq!(
            exchange(Some(FaultKind::DependencyHangs)).await,
            (false, false)
        );
    }
}
