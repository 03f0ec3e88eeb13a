//! The system under test, and the supervision of its nodes and of client instances.

mod admin_command;
mod bounded_log;
mod definition;
mod instances;
mod layout;
mod lifetime;
mod log_tail;
mod machine;
mod node_set;
mod process;
mod process_group;
mod sites;
mod supervisor;

pub use bounded_log::BoundedLog;
pub use definition::{DataDir, System};
pub use instances::{Instance, InstanceProcess, InstanceStatus, Instances, Launch, Pipes};
pub use layout::{Layout, NodeSpec, Ports};
pub use lifetime::die_with_thread;
pub use log_tail::{LogNews, excerpt, exit_cause, log_tail};
pub use machine::{DISK_SERVER, MachineSetup, disk_server};
pub use node_set::{AttachedNode, NodeSet, RunningNodes};
pub use process::Node;
pub use sites::{Site, Sites};
pub use supervisor::{Reaction, Supervisor};
