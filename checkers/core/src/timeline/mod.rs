//! The history, indexed once, so that it can say what was true at a time.
//!
//! A [`Timeline`] has the faults in force, the leaders and ISRs, the outages of the nodes, and the
//! topics with their settings. Checkers, coverage and reports ask it, and do not scan the history for
//! these themselves. A run that is too long to hold in memory feeds a [`TimelineBuilder`] instead.

mod builder;
mod faults;
mod index;
mod leadership;
mod nodes;
mod request_faults;
mod terms;
mod topics;

pub use builder::TimelineBuilder;
pub use faults::{FAULT_MARGIN_NS, FaultWindow, Faults};
pub use index::{Leaders, Timeline};
pub use leadership::{Change, Leadership, PartitionLeaders, Role};
pub use nodes::Nodes;
pub(crate) use nodes::ShortenedLog;
pub(crate) use terms::{Isr, MONITOR_LAG_NS, Term};
pub use topics::{Deletion, METADATA_LAG_NS, Topics};
