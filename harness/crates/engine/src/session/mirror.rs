//! What a scenario asks of the mirror workload, and what that workload has observed.

use std::collections::BTreeMap;

use plimsoll_nemesis::schedule::script::{MirrorAction, MirrorState};

/// The state that the steps of a scenario share with the mirror workload.
#[derive(Debug, Default)]
pub struct MirrorProgress {
    /// The names of the backup's nodes.
    pub backup: Vec<String>,
    /// The action that a step has asked for, until the workload takes it.
    pub requested: Option<MirrorAction>,
    /// What keeps that action from being complete. The workload clears it at the end.
    pub obstacle: Option<String>,
    /// By source partition, when the newest record in the backup was acknowledged.
    pub copied_ns: BTreeMap<i32, u64>,
    /// Whether the group has a checkpoint for every partition with records.
    pub has_checkpoints: bool,
    /// The same for committed offsets on the backup.
    pub has_synced_offsets: bool,
    /// How often the mirror has exited by itself.
    pub exits: u64,
}

impl MirrorProgress {
    /// Describes the mirror if it is not in `state`. The step began at `since_ns`.
    pub(super) fn unmet(
        &self,
        state: MirrorState,
        mut partitions: impl Iterator<Item = (i32, String)>,
        since_ns: u64,
    ) -> Option<String> {
        match state {
            MirrorState::CaughtUp => partitions
                .find(|(number, _)| self.copied_ns.get(number).is_none_or(|ns| *ns <= since_ns))
                .map(|(_, key)| format!("the backup has no new record of {key}")),
            MirrorState::OffsetsTranslated => (!self.has_checkpoints && !self.has_synced_offsets)
                .then(|| "a partition has neither a checkpoint nor a synced offset".to_owned()),
            MirrorState::OffsetsSynced => {
                (!self.has_synced_offsets).then(|| "a partition has no synced offset".to_owned())
            }
        }
    }
}
