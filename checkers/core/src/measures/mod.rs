//! Latency and downtime, measured the same way for every workload.

mod latency;
mod outages;
mod topic_outages;

pub use latency::{Latency, LatencyHistogram};
pub use outages::{MIN_OUTAGE_NS, OutageTracker, Outages, PartitionOutages, Spans};
pub use topic_outages::TopicOutages;
