//! Faults as plain data. Their targets are resolved to nodes only at injection time.

mod fault;
mod grudge;
mod impairment;
mod kill;
mod kind;
mod link_selection;
mod machine;
mod node_order;
mod operation;
mod partition;
mod pause;
mod plane;
mod request;
mod spec;
mod strength;
mod target_selector;
mod trigger;
mod view;

pub use fault::{CustomFault, Fault};
pub use grudge::{Grudge, GrudgeShape, NodePair};
pub use impairment::{
    Bandwidth, Delay, Flapping, Impairment, ImpairmentFault, PacketShare, Reorder,
};
pub use kill::{Kill, KillMode};
pub use kind::FaultKind;
pub use link_selection::LinkSelection;
pub use machine::{ClockChange, MachineFault, MachineFaultKind};
pub use operation::{Operation, OperationKind};
pub use partition::Partition;
pub use pause::Pause;
pub use plane::{Plane, PlanePorts};
pub use request::{Api, RequestAction, RequestFault, RetriableError};
pub use spec::{DataLoss, Effect, FaultSpec};
pub use strength::Percent;
pub use target_selector::{TargetRole, TargetSelector};
pub use trigger::{Trigger, TriggerEvent};
pub use view::{ClusterView, PartitionView, instance_name};
