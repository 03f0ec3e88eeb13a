//! The lifecycle of a run as a state machine without I/O: events go in and commands come out.
//!
//! The session owns the phases, the timers, the script of faults and the observed cluster state.
//! Everything specific to a data model belongs to its [`Workload`].

mod active_faults;
mod application;
mod client_control;
mod cluster;
mod condition;
mod config;
mod context;
mod driver;
mod fault_events;
mod faults;
mod group;
mod instance_watch;
mod lifecycle;
mod membership;
mod messages;
mod node;
mod placement;
pub mod record;
mod script;
mod stats;
mod timers;
mod topics;
mod workload;
mod workload_steps;

pub use client_control::{ClientControl, ClientStage};
pub use cluster::{
    AgreedState, Agreement, LAST_CHANCE_MS, ObservedCluster, ObservedStall, PartitionState,
};
pub use config::{SessionSettings, UNTIL_STOPPED_MS, key};
pub use context::Context;
pub use driver::Driver;
pub use group::{ApplicationOrders, ApplicationReport, GroupReport, InstanceEvent};
pub use lifecycle::Session;
pub use membership::MemberEvent;
pub use messages::{
    ClientId, Command, Event, FaultStep, NodeReport, Payload, ReplicaReport, StepFailed, StepResult,
};
pub use node::{NodeIndex, NodeInfo};
pub use placement::{ClientPlan, Placement, Role, Side, plan_clients, spread_over_sites};
pub use plimsoll_checkers::history::events::Phase;
pub use stats::Stats;
pub use timers::{TimerKind, Timers};
pub use topics::TopicReport;
pub use workload::Workload;
pub use workload_steps::WorkloadSteps;

const MS: u64 = 1_000_000;

type Out<'a> = &'a mut Vec<Command>;
