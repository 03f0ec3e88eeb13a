//! The templates of steps in which the voters of a dynamic quorum change (KIP-853).
//!
//! Each leaves as many voters as it found, so that the parts can follow each other in any order.

use plimsoll_nemesis::faults::OperationKind::{
    self, AddController, RemoveController, ReplaceController,
};
use plimsoll_nemesis::schedule::script::Condition::OperationsDone;
use plimsoll_nemesis::schedule::script::Span::{Millis, PercentOfSession};

use super::builder::Builder;
use super::failure::{A, Failure, Target};
use super::nodes::operate;

/// Runs an operation on the active controller, with a short fault at some point of it.
fn operate_under_fault(b: &mut Builder<'_>, operation: OperationKind) {
    b.need(operation.spec().name);
    b.step(operate(operation, Target::Controller, true));
    let delay = Millis(b.pick(&[1500, 3000, 6000]));
    b.sleep(delay);
    // A shutdown can hang while the quorum has no majority.
    let kind = match b.ordinary_kind() {
        Failure::Shutdown => Failure::KILL,
        kind => kind,
    };
    let target = b.pick(&[Target::Controller, Target::Controller, A]);
    b.inject_for(kind, target, PercentOfSession(200));
    b.require(OperationsDone);
}

/// A new controller joins, and the active one leaves.
pub(crate) fn handover(b: &mut Builder<'_>) {
    b.label("handover");
    operate_under_fault(b, AddController);
    b.await_writes(200);
    operate_under_fault(b, RemoveController);
}

/// The active controller returns with an empty disk.
pub(crate) fn replacement(b: &mut Builder<'_>) {
    b.label("replacement");
    operate_under_fault(b, ReplaceController);
}
