//! Parses the `observe` operations that the cluster monitor records.
//!
//! The monitor records a node when its leadership or ISR changes, and a few times per second while
//! its logs grow. The state between two observations is unknown.

use plimsoll_checkers::history::Op;
use serde_json::Value as Json;

/// One node's response to the monitor.
pub(crate) struct Observation<'h> {
    pub time_ns: u64,
    pub node: &'h str,
    pub is_up: Option<bool>,
    pub failed_dirs: Vec<&'h str>,
    pub replicas: Vec<ReplicaState<'h>>,
}

/// The state of one partition according to one node.
pub(crate) struct ReplicaState<'h> {
    pub key: &'h str,
    pub node: &'h str,

    /// The time of the response.
    pub time_ns: u64,
    pub is_leader: bool,
    pub leader_id: Option<i64>,
    pub epoch: i64,
    pub log_end: Option<i64>,
    pub high_watermark: Option<i64>,
    pub isr: Vec<i64>,
    pub bytes: Option<u64>,
}

impl<'h> Observation<'h> {
    pub(super) fn parse(&(op, value): &(&'h Op, &'h Json)) -> Option<Self> {
        let node = value["node"].as_str().filter(|_| op.f == "observe")?;

        let list = |json: &'h Json| json.as_array().into_iter().flatten();
        let replica = |json: &'h Json| {
            let known = |name: &str| json[name].as_i64().filter(|number| *number >= 0);
            Some(ReplicaState {
                key: json["key"].as_str()?,
                node,

                time_ns: op.time,
                is_leader: json["role"] == "leader",
                leader_id: known("leader"),
                epoch: json["leader_epoch"].as_i64()?,
                log_end: known("leo"),
                high_watermark: known("hw"),
                isr: list(&json["isr"]).filter_map(Json::as_i64).collect(),
                bytes: json["bytes"].as_u64(),
            })
        };
        Some(Self {
            time_ns: op.time,
            node,
            is_up: value["up"].as_bool(),
            failed_dirs: list(&value["failed_dirs"])
                .filter_map(Json::as_str)
                .collect(),
            replicas: list(&value["partitions"]).filter_map(replica).collect(),
        })
    }
}
