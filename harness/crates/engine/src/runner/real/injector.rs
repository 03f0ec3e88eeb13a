//! Runs the nemesis on a dedicated thread, so that slow verification and restarts do not block
//! clients.

use std::collections::BTreeSet;
use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::inject::{InjectError, Injection, Nemesis, Targets};
use plimsoll_nemesis::schedule::PlannedFault;

use super::{Message, Messages};
use crate::panics::catch_panic;
use crate::session::{Event, FaultStep};
use crate::system::NodeSet;

const PENDING_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A fault, and the cluster state that its target is resolved against.
type Request = (PlannedFault, ClusterView);

enum Instruction {
    Inject(Vec<Request>),
    Heal(u64),
    Stop,
}

pub(super) struct Injector {
    instructions: Sender<Instruction>,
    queued: Vec<Request>,
    thread: Option<JoinHandle<()>>,
}

impl Injector {
    pub fn start(
        nemesis: Box<dyn Nemesis>,
        nodes: NodeSet,
        messages: Messages,
    ) -> io::Result<Injector> {
        let (instructions, receiver) = channel();
        let targets = nodes.targets();
        let failures = messages.clone();
        let worker = Worker {
            nemesis,
            nodes,
            targets,
            messages,
            active: BTreeSet::new(),
            unverified: Vec::new(),
        };
        let thread = std::thread::Builder::new()
            .name("nemesis".to_owned())
            .spawn(move || {
                // Report a panic as a failure. Otherwise the session would wait forever for a
                // user-defined fault that panicked.
                if let Err(panic) = catch_panic(|| worker.run(&receiver)) {
                    let _ =
                        failures.send(Message::Failed(format!("the nemesis panicked: {panic}")));
                }
            })?;
        Ok(Injector {
            instructions,
            queued: Vec::new(),
            thread: Some(thread),
        })
    }

    /// Queues a fault until the next [`Injector::flush`].
    pub fn inject(&mut self, planned: PlannedFault, view: ClusterView) {
        self.queued.push((planned, view));
    }

    /// Starts the queued faults together.
    pub fn flush(&mut self) {
        if !self.queued.is_empty() {
            // If the thread has exited, it has already reported a failure.
            let _ = self
                .instructions
                .send(Instruction::Inject(std::mem::take(&mut self.queued)));
        }
    }

    pub fn heal(&mut self, id: u64) {
        self.flush();
        let _ = self.instructions.send(Instruction::Heal(id));
    }

    pub fn stop(&mut self) {
        let _ = self.instructions.send(Instruction::Stop);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

struct Worker {
    nemesis: Box<dyn Nemesis>,
    nodes: NodeSet,
    targets: Targets,
    messages: Messages,
    /// Faults that may still need healing.
    active: BTreeSet<u64>,
    unverified: Vec<Request>,
}

impl Worker {
    fn run(mut self, instructions: &Receiver<Instruction>) {
        loop {
            let timeout = if self.unverified.is_empty() {
                Duration::MAX
            } else {
                PENDING_POLL_INTERVAL
            };
            match instructions.recv_timeout(timeout) {
                Ok(Instruction::Inject(faults)) => self.start(faults),
                Ok(Instruction::Heal(id)) => {
                    self.stop_waiting(id);
                    let result = self.heal(id);
                    self.report(id, result);
                }
                Err(RecvTimeoutError::Timeout) => {}
                Ok(Instruction::Stop) | Err(RecvTimeoutError::Disconnected) => break,
            }
            self.verify();
        }
        if self.nodes.is_attached() {
            self.unverified
                .retain(|(planned, _)| !planned.fault.kind().affects_requests());
            // A node that is still shutting down cannot be restarted yet.
            while !self.unverified.is_empty() {
                std::thread::sleep(PENDING_POLL_INTERVAL);
                self.verify();
            }
            self.heal_remaining();
        }
    }

    /// Applies all faults before any is verified, because verification can take seconds.
    fn start(&mut self, mut faults: Vec<Request>) {
        let is_group = faults.len() > 1;
        // Network faults go first: they enter the nodes' namespaces, which a kill can remove.
        faults.sort_by_key(|(planned, _)| !planned.fault.kind().affects_links());
        let mut started = Vec::new();
        for (planned, view) in faults {
            // Even a failed injection may leave state to clean up.
            self.active.insert(planned.id);
            // On an existing cluster, a fault is verified long after it takes effect.
            if is_group || planned.fault.is_deferred() || self.nodes.is_external() {
                match self.nemesis.start(&planned, &view, &mut self.targets) {
                    Ok(applied) => started.extend(applied.then_some(planned.id)),
                    Err(error) => return self.report(planned.id, Err(error)),
                }
            }
            if planned.fault.kind().affects_requests() {
                self.report(planned.id, Ok(FaultStep::Armed));
            }
            self.unverified.push((planned, view));
        }
        for id in started {
            self.report(id, Ok(FaultStep::Started));
        }
    }

    /// Verifies the faults that are ready. A slow shutdown does not delay other faults.
    fn verify(&mut self) {
        let mut faults = std::mem::take(&mut self.unverified);
        // Kills and pauses go first: they are quick, and probes need to know which nodes are left.
        faults.sort_by_key(|(planned, _)| {
            let kind = planned.fault.kind();
            (kind.affects_links(), kind)
        });
        for (planned, view) in faults {
            if planned.fault.is_deferred() && self.nemesis.is_pending(planned.id, &mut self.targets)
            {
                self.unverified.push((planned, view));
            } else {
                self.verify_now(&planned, &view);
            }
        }
    }

    /// Verifies fault `id` now if it is still waiting for a request or an operation.
    fn stop_waiting(&mut self, id: u64) {
        let waiting = self
            .unverified
            .iter()
            .position(|(planned, _)| planned.id == id);
        if let Some((planned, view)) = waiting.map(|at| self.unverified.remove(at)) {
            self.verify_now(&planned, &view);
        }
    }

    fn verify_now(&mut self, planned: &PlannedFault, view: &ClusterView) {
        let injection = self.nemesis.inject(planned, view, &mut self.targets);
        let step = injection.map(|injection| match injection {
            Injection::Installed(verified) => FaultStep::Installed(verified),
            Injection::Skipped(reason) => FaultStep::Skipped { reason },
        });
        self.report(planned.id, step);
    }

    fn report(&self, id: u64, result: Result<FaultStep, InjectError>) {
        // The receiver is gone only after the run has ended.
        let _ = self.messages.send(match result {
            Ok(step) => Message::Event(Event::Fault { id, step }),
            Err(error) => Message::Failed(error.to_string()),
        });
    }

    /// Heals all remaining faults, so that none persists in a cluster that outlives the run.
    fn heal_remaining(&mut self) {
        for id in std::mem::take(&mut self.active) {
            if let Err(error) = self.nemesis.heal(id, &mut self.targets) {
                say!("plimsoll: a fault may still be active: {error}");
            }
        }
    }

    /// Heals a fault and determines which nodes were restarted.
    fn heal(&mut self, id: u64) -> Result<FaultStep, InjectError> {
        let before = self.nodes.incarnations();
        let report = self.nemesis.heal(id, &mut self.targets)?;
        self.active.remove(&id);
        let mut started = self.nodes.incarnations();
        started.retain(|node| !before.contains(node));
        Ok(FaultStep::Healed { started, report })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use plimsoll_nemesis::faults::{
        Fault, FaultKind, Kill, KillMode, Pause, TargetRole, TargetSelector,
    };
    use plimsoll_nemesis::inject::{HealReport, VerifiedFault};
    use tokio::sync::mpsc::unbounded_channel;

    use super::*;

    /// Accepts every fault and records the ids that it heals.
    struct RecordingNemesis(Arc<Mutex<Vec<u64>>>);

    impl Nemesis for RecordingNemesis {
        fn kinds(&self) -> Vec<FaultKind> {
            FaultKind::built_in().collect()
        }

        fn inject(
            &mut self,
            _: &PlannedFault,
            _: &ClusterView,
            _: &mut Targets,
        ) -> Result<Injection, InjectError> {
            Ok(Injection::Installed(VerifiedFault::default()))
        }

        fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
            self.0.lock().expect("no panic").push(id);
            Ok(HealReport::default())
        }
    }

    fn healed_by(nodes: NodeSet) -> Vec<u64> {
        let healed = Arc::new(Mutex::new(Vec::new()));
        let (messages, _unread) = unbounded_channel();
        let nemesis = Box::new(RecordingNemesis(Arc::clone(&healed)));
        let mut injector = Injector::start(nemesis, nodes, messages).expect("a thread");
        for id in 1..=3 {
            let selector = TargetSelector::new(TargetRole::Node("n1".to_owned()), 0);
            let planned = PlannedFault {
                id,
                at_ms: 0,
                lasts_ms: 0,
                fault: Fault::Pause(Pause { selector }),
            };
            injector.inject(planned, ClusterView::default());
        }
        injector.heal(2);
        injector.stop();
        let healed = healed.lock().expect("no panic");
        healed.clone()
    }

    #[test]
    fn stopping_heals_active_faults_only_on_attached_nodes() {
        let containers = NodeSet::from_containers(Vec::new()).expect("a thread");
        assert_eq!(healed_by(containers), [2, 1, 3]);
        assert_eq!(
            healed_by(NodeSet::default()),
            [2],
            "processes end with the run"
        );
    }

    /// Logs its calls. Its shutdowns never complete.
    struct LoggingNemesis(Sender<(&'static str, u64)>);

    impl Nemesis for LoggingNemesis {
        fn kinds(&self) -> Vec<FaultKind> {
            FaultKind::built_in().collect()
        }

        fn start(
            &mut self,
            planned: &PlannedFault,
            _: &ClusterView,
            _: &mut Targets,
        ) -> Result<bool, InjectError> {
            self.0.send(("start", planned.id)).expect("a receiver");
            Ok(true)
        }

        fn is_pending(&mut self, _: u64, _: &mut Targets) -> bool {
            true
        }

        fn inject(
            &mut self,
            planned: &PlannedFault,
            _: &ClusterView,
            _: &mut Targets,
        ) -> Result<Injection, InjectError> {
            self.0.send(("verify", planned.id)).expect("a receiver");
            Ok(Injection::Installed(VerifiedFault::default()))
        }

        fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
            self.0.send(("heal", id)).expect("a receiver");
            Ok(HealReport::default())
        }
    }

    #[test]
    fn simultaneous_faults_start_before_any_is_verified_and_a_shutdown_blocks_nothing() {
        let (log, calls) = channel();
        let (messages, _unread) = unbounded_channel();
        let mut injector =
            Injector::start(Box::new(LoggingNemesis(log)), NodeSet::default(), messages)
                .expect("a thread");
        for (id, how) in (1..).zip([KillMode::Term, KillMode::Kill, KillMode::Kill]) {
            let fault = Fault::Kill(Kill {
                selector: TargetSelector::default(),
                mode: how,
            });
            injector.inject(
                PlannedFault {
                    id,
                    at_ms: 0,
                    lasts_ms: 0,
                    fault,
                },
                ClusterView::default(),
            );
        }
        injector.heal(2);
        injector.stop();
        let calls: Vec<_> = calls.try_iter().collect();
        assert_eq!(calls[..3], [("start", 1), ("start", 2), ("start", 3)]);
        assert_eq!(calls[3..], [("verify", 2), ("verify", 3), ("heal", 2)]);
    }
}
