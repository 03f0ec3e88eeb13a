//! Delays faults until their trigger event occurs. If it does not occur in time, the fault is
//! injected anyway.

use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::simulation::Cluster;
use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::schedule::PlannedFault;

use super::trigger_detector::TriggerDetector;

/// How long a fault waits for its trigger, in nanoseconds.
pub const MAX_WAIT_NS: u64 = 2_000_000_000;

struct ArmedFault {
    planned: PlannedFault,
    view: ClusterView,
    /// Whether the trigger has fired, so that only its delay remains.
    is_triggered: bool,
}

/// The faults that are waiting for a trigger.
#[derive(Default)]
pub struct PendingFaults {
    armed: Vec<ArmedFault>,
    trigger_detector: TriggerDetector,
}

impl PendingFaults {
    /// Starts watching for the trigger of `planned`.
    pub fn arm(&mut self, cluster: &Cluster, planned: PlannedFault, view: ClusterView) {
        if self.all_triggered() {
            self.trigger_detector = TriggerDetector::from_now(cluster);
        }
        self.armed.push(ArmedFault {
            planned,
            view,
            is_triggered: false,
        });
    }

    fn all_triggered(&self) -> bool {
        self.armed.iter().all(|armed| armed.is_triggered)
    }

    /// Returns the id and delay in milliseconds of each fault that the last step of node `id`
    /// triggered.
    pub fn after_step(&mut self, cluster: &Cluster, id: NodeId) -> Vec<(u64, u64)> {
        if self.all_triggered() {
            return Vec::new();
        }
        let Some(node) = cluster.node(id) else {
            return Vec::new();
        };
        let mut due = Vec::new();
        for (trigger_event, partition) in self.trigger_detector.after_step(id, node) {
            for armed in self.armed.iter_mut().filter(|armed| !armed.is_triggered) {
                let selector = armed.planned.fault.selector_mut();
                if let Some(when) = selector.trigger.filter(|when| when.event == trigger_event) {
                    selector.partition = Some(partition.to_string());
                    armed.is_triggered = true;
                    due.push((armed.planned.id, when.after_ms));
                }
            }
        }
        due
    }

    /// Removes fault `id` for injection if its trigger state equals `triggered`. A timeout
    /// therefore does not preempt a fault that has been triggered.
    pub fn take(&mut self, id: u64, triggered: bool) -> Option<(PlannedFault, ClusterView)> {
        let due = |armed: &ArmedFault| armed.planned.id == id && armed.is_triggered == triggered;
        let at = self.armed.iter().position(due)?;
        let armed = self.armed.remove(at);
        Some((armed.planned, armed.view))
    }
}
