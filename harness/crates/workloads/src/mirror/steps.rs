//! Takes the `mirror` steps of a scenario, and says whether the mirror is in the state that one awaits.

use plimsoll_engine::session::{ObservedCluster, Phase, WorkloadSteps};
use plimsoll_nemesis::schedule::script::{Action, Condition, MirrorAction, MirrorState};

use super::{Cx, MirrorWorkload};

/// What the steps have asked for, and what the tasks have found for them.
#[derive(Default)]
pub(super) struct StepState {
    /// The action that a step has asked for, until the tasks take it.
    pub requested: Option<MirrorAction>,
    /// What keeps that action from being complete. Its last task clears this.
    pub obstacle: Option<String>,
    /// Whether the group has a checkpoint for every partition with records.
    pub has_checkpoints: bool,
    /// Whether the group has a committed offset on the backup for every partition with records.
    pub has_synced_offsets: bool,
}

impl StepState {
    /// Says why the setup or a step is not complete, for the message after a timeout.
    pub fn report_obstacle(&mut self, obstacle: String, cx: &Cx) {
        if cx.phase() == Phase::Setup || self.obstacle.is_some() {
            self.obstacle = Some(obstacle);
        }
    }
}

impl WorkloadSteps for MirrorWorkload {
    fn begin(&mut self, action: &Action) {
        if let Action::Mirror(action) = action {
            self.steps.requested = Some(*action);
            self.steps.obstacle = Some("the workload has not begun".to_owned());
        }
    }

    fn obstacle(&self) -> Option<&str> {
        self.steps.obstacle.as_deref()
    }

    fn unmet_condition(
        &self,
        condition: &Condition,
        cluster: &ObservedCluster,
        since_ns: u64,
    ) -> Option<String> {
        let Condition::Mirror(state) = condition else {
            return None;
        };
        let steps = &self.steps;
        match state {
            MirrorState::CaughtUp => cluster
                .partitions()
                .find(|(number, _)| !self.arrivals.has_copied_since(*number, since_ns))
                .map(|(_, key)| format!("the backup has no new record of {key}")),
            MirrorState::OffsetsTranslated => {
                if !steps.has_checkpoints && !steps.has_synced_offsets {
                    return Some(
                        "a partition has neither a checkpoint nor a synced offset".to_owned(),
                    );
                }
                (!self.translation.has_changed_since(since_ns))
                    .then(|| "the translated offsets have not changed".to_owned())
            }
            MirrorState::OffsetsSynced => {
                if !steps.has_synced_offsets {
                    return Some("a partition has no synced offset".to_owned());
                }
                (!self.translation.is_synced_since(since_ns))
                    .then(|| "the synced offsets are older than the checkpoints".to_owned())
            }
        }
    }
}
