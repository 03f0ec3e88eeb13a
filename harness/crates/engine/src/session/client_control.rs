//! What the `clients` and `burst` steps ask of a workload, and how much of that it has done.
//!
//! A step changes [`ClientControl`] and waits. The workload does the work, and then
//! [confirms](super::Context::confirm) it.

use plimsoll_nemesis::schedule::script::ClientsAction;

/// The life of the clients under test. A run never returns to an earlier stage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientStage {
    /// They must not exist yet, because a later step starts them.
    Absent,
    /// A step has asked for their start.
    Starting,
    /// They exist. A scenario without a step that starts them begins here.
    #[default]
    Running,
    /// A step has asked them to close.
    Closing,
    /// They have closed.
    Closed,
}

/// The requests of the steps that control the clients under test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClientControl {
    /// How far the clients have come.
    pub stage: ClientStage,
    /// The number of records in all bursts so far.
    pub burst_ordered: u64,
    /// How many of those the workload has taken.
    pub burst_taken: u64,
}

impl ClientControl {
    /// Asks the workload for `action`.
    pub(super) fn order(&mut self, action: ClientsAction) {
        let (pending, _) = stages(action);
        self.stage = self.stage.max(pending);
    }

    /// Notes that the workload has done `action`. Without a step that waits for it, nothing changes.
    pub fn complete(&mut self, action: ClientsAction) {
        let (pending, done) = stages(action);
        if self.stage == pending {
            self.stage = done;
        }
    }

    /// Returns whether the workload has yet to do `action`, although a step has asked for it.
    pub fn is_pending(&self, action: ClientsAction) -> bool {
        let (pending, _) = stages(action);
        self.stage == pending
    }
}

/// Returns the stages during and after `action`.
fn stages(action: ClientsAction) -> (ClientStage, ClientStage) {
    match action {
        ClientsAction::Start => (ClientStage::Starting, ClientStage::Running),
        ClientsAction::Close => (ClientStage::Closing, ClientStage::Closed),
    }
}
