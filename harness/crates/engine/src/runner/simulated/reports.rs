//! Converts a simulated node's replica states into a [`NodeReport`].

use plimsoll_broker::core::messages::admin::{ReplicaState, ReplicaStates};

use crate::session::{NodeReport, ReplicaReport};

pub fn report(states: ReplicaStates) -> NodeReport {
    NodeReport {
        node_id: states.node_id,
        controller_leader: states.controller_leader,
        partitions: states.partitions.into_iter().map(replica).collect(),
        failed_dirs: Vec::new(),
        took_ms: 1,
    }
}

fn replica(state: ReplicaState) -> ReplicaReport {
    ReplicaReport {
        topic: state.topic,
        partition: state.partition,
        role: state.role.to_owned(),
        leader: state.leader,
        leader_epoch: state.leader_epoch,
        leo: state.leo,
        hw: state.hw,
        bytes: None,
        local_start: None,
        isr: state.isr,
        replicas: state.replicas,
    }
}
