//! The history, indexed once, so that it can say what was true at a time.
//!
//! A [`Timeline`] has the faults in force, the leaders and ISRs, the outages of the nodes, and the
//! topics with their settings. Checkers, coverage and reports ask it, and do not scan the history for
//! these themselves. A run that is too long to hold in memory feeds a [`TimelineBuilder`] instead.

mod builder;
mod faults;
mod group;
mod index;
mod instances;
mod leadership;
mod members;
mod nodes;
mod recorded;
mod request_faults;
mod requests;
mod terms;
#[cfg(test)]
mod tests;
mod topics;

pub use builder::TimelineBuilder;
pub use faults::{FAULT_MARGIN_NS, FaultWindow, Faults};
pub use group::{Departure, Group};
pub use index::{Leaders, Timeline};
pub use instances::{InstanceProcess, InstanceProcessId, Instances};
pub use leadership::{Change, Leadership, PartitionLeaders, Role};
pub use members::{MemberReport, Members, MembershipCall};
pub use nodes::Nodes;
pub(crate) use nodes::ShortenedLog;
pub use recorded::Recorded;
pub use requests::{Requests, SentRequest};
pub(crate) use terms::{Isr, MONITOR_LAG_NS, Term};
pub use topics::{Deletion, METADATA_LAG_NS, Topics};
