//! Faults as plain data. Their targets are resolved to nodes only at injection time.

mod clock;
mod fault;
mod file_class;
mod grudge;
pub mod impairment;
mod kill;
mod kind;
mod link_selection;
mod node_order;
mod operation;
mod partition;
mod pause;
mod plane;
mod request;
mod spec;
mod strength;
mod table;
mod target_selector;
#[cfg(test)]
mod tests;
mod trigger;
mod view;

pub use clock::ClockChange;
pub use fault::{CustomFault, Fault};
pub use file_class::FileClass;
pub use grudge::{Grudge, GrudgeShape, NodePair};
pub use impairment::{Impairment, ImpairmentFault};
pub use kill::{Kill, KillMode};
pub use link_selection::LinkSelection;
pub use operation::Operation;
pub use partition::Partition;
pub use pause::Pause;
pub use plane::{Plane, PlanePorts};
pub use request::{Api, ApiErrors, ErrorCode, RequestFault, TopicChoice};
pub use spec::{DataLoss, Effect, FaultGroup, FaultSpec, FaultTargets, Need};
pub use strength::Percent;
pub use table::{FaultKind, OperationKind, RequestAction};
pub use target_selector::{TargetRole, TargetSelector};
pub use trigger::{Trigger, TriggerEvent};
pub use view::{ClusterView, PartitionView, instance_name, is_instance_name};

/// The duration of a fault that a later step heals. It is exact in JSON and outlasts any run.
pub const UNTIL_HEALED_MS: u64 = 1 << 40;
