//! The history, indexed once, so that it can say what was true at a time.
//!
//! A history is a list of events, but a checker asks about states: which faults were in force when this send
//! failed, who led the partition, who owned it, and which process sent this commit. Each answer needs rules,
//! because the harness sees changes late and its sources can disagree. The [`Timeline`] has those rules, so
//! that checkers, coverage and reports all get the same answer.
//!
//! # An example
//! Suppose that a history has these events:
//!
//! ```text
//! 1.0 s  instance-start  app-1
//! 2.0 s  observe         n1 says that it leads input-0 in leader epoch 0
//! 3.0 s  group-state     member m1 of app-1 has input-0
//! 4.0 s  partition       n1 is isolated, and the fault is verified
//! 5.0 s  observe         n2 says that it leads input-0 in leader epoch 1
//! 6.0 s  observe         n1 still says that it leads input-0 in leader epoch 0
//! 7.0 s  instance-exit   app-1 exits by itself
//! 8.0 s  instance-start  app-1
//! ```
//!
//! At 6.5 s, [`Faults::during`] returns the network partition, because it has not been healed.
//! [`PartitionLeaders::at`] names n2 although n1 reported last, because the newest leader epoch counts. The
//! term of n1 is kept as well, since a deposed leader can still acknowledge a record that is then lost.
//!
//! At 8.5 s, [`Group::owner`] still names m1, because the coordinator has described nothing newer. But
//! [`Instances::latest`] shows that app-1 now runs its second process. A request that app-1 sent at 6.5 s
//! belongs to the first process, whose memory is gone.
//!
//! # The parts
//! | Field | Type | Answers |
//! |---|---|---|
//! | `faults` | [`Faults`] | Which verified faults were in force? |
//! | `leaders` | [`Leaders`] | Who led a partition, and with which ISR? |
//! | `nodes` | [`Nodes`] | When was a node started, and when did it not respond? |
//! | `topics` | [`Topics`] | Did a topic exist, and with which settings? A topic is identified by its id, and not by its name |
//! | `instances` | [`Instances`] | Which process of an application or test client was running, and how did it end? |
//! | `group` | [`Group`] | Who was in the consumer group, according to its coordinator? |
//! | `members` | [`Members`] | Who meant to be in the group, according to the members themselves? |
//! | `requests` | [`Requests`] | Which requests did a process send, and what did it learn from the responses? |
//!
//! The timeline borrows no events. It refers to one by its [`Moment`](crate::history::Moment), which a finding
//! can cite. It does not index sends, polls and commits, because each workload has its own model of those.
//!
//! # Building one
//! [`Timeline::new`] indexes a whole history. The checkers of a run share one timeline. Its report builds
//! another, because a report must work from stored files alone. A run that is too long to hold in memory feeds
//! a [`TimelineBuilder`] one event at a time instead.
//!
//! Read `builder.rs` first, which hands each event to its part.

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
pub use members::{Incarnation, MemberReport, Members, MembershipCall};
pub use nodes::Nodes;
pub(crate) use nodes::ShortenedLog;
pub use recorded::Recorded;
pub use requests::{Requests, SentRequest};
pub(crate) use terms::{Isr, MONITOR_LAG_NS, Term};
pub use topics::{Deletion, METADATA_LAG_NS, Topics};
