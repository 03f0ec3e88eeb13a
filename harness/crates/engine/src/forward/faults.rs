//! Makes a forwarded service refuse requests, hang, or lose its responses.
//!
//! The protocol is unknown, so each read from the instance counts as a request and each read from the
//! service as a response. A fault is installed only once it has hit one.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use plimsoll_nemesis::faults::{ClusterView, FaultGroup, FaultKind};
use plimsoll_nemesis::inject::{
    HealReport, InjectError, Injection, Nemesis, Targets, VerifiedFault,
};
use plimsoll_nemesis::schedule::PlannedFault;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;

const FIRST_HIT_TIMEOUT: Duration = Duration::from_secs(15);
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

/// The fault on one dependency, shared by the nemesis and all connections.
pub struct Gate {
    destination: String,
    fault: watch::Sender<Option<Armed>>,
}

struct Armed {
    id: u64,
    kind: FaultKind,
    since: Instant,
    /// The instance of the first hit.
    instance: Option<String>,
    first_hit: Option<Instant>,
    hits: usize,
    passed: usize,
}

impl Armed {
    fn hit(&mut self, instance: &str, is_response: bool) -> bool {
        let is_spared = self.kind == FaultKind::DependencyHangs
            && self
                .first_hit
                .is_some_and(|first| first.elapsed() < HANG_DELAY);
        let is_hit = if self.kind != FaultKind::DependencyDrops {
            // These faults hit only requests. The response to a request that the service has
            // applied always passes.
            !is_response && !is_spared
        } else if is_response {
            self.passed += 1;
            PASSED_RESPONSES
                .get(self.hits)
                .is_some_and(|passed| self.passed > *passed)
        } else {
            false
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
        }
    }

    /// Relays one connection. An error or a fault resets it. Faults hit only while `instance` names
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
        let relayed = tokio::try_join!(
            self.copy(instance, false, from_client, to_host),
            self.copy(instance, true, from_host, to_client)
        );
        relayed.map(drop).or_else(|_| client.set_zero_linger())
    }

    async fn copy(
        &self,
        instance: InstanceName<'_>,
        is_response: bool,
        mut from: impl AsyncRead + Unpin,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut buffer = vec![0; 16 << 10];
        while let length @ 1.. = from.read(&mut buffer).await? {
            let mut hit = None;
            self.fault.send_if_modified(|fault| {
                if let Some(fault) = fault
                    && let Some(instance) = instance()
                    && fault.hit(&instance, is_response)
                {
                    hit = Some(fault.kind);
                }
                // Do not notify the waiters: only a heal may wake the connections that hang.
                false
            });
            if hit == Some(FaultKind::DependencyHangs) {
                // This cannot fail, because `self` owns the sender.
                let _ = self.fault.subscribe().wait_for(Option::is_none).await;
            }
            if hit.is_some() {
                return Err(io::ErrorKind::ConnectionReset.into());
            }
            to.write_all(&buffer[..length]).await?;
        }
        to.shutdown().await
    }
}

/// Injects the kinds in [`FaultGroup::Dependency`]. Each kind hits the dependencies in turn.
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
        let id = planned.id;
        let kind = planned.fault.kind();
        let turn = self.turns.entry(kind).or_default();
        let gate = self.gates.iter().cycle().nth(*turn);
        *turn += 1;
        if let Some(gate) = gate.filter(|gate| gate.fault.borrow().is_none()) {
            let armed = Armed {
                id,
                kind,
                since: Instant::now(),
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
        let is_waiting =
            |armed: &Armed| armed.hits == 0 && armed.since.elapsed() < FIRST_HIT_TIMEOUT;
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
            None => Injection::Skipped(format!("no instance used {destination}")),
        })
    }

    fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
        let healed = self.gate_of(id).and_then(|gate| {
            let fault = gate.fault.send_replace(None)?;
            Some(format!(
                "{} connections to {} were reset",
                fault.hits, gate.destination
            ))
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
