//! Simulated faults whose only parameter is their nodes, such as disk and clock faults.

use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::simulation::Cluster;
use plimsoll_broker::simulation::disk::{Failure, Loss};
use plimsoll_nemesis::faults::{ClockChange, FaultKind};

/// The reason to skip a fault that the simulator does not implement.
pub const NOT_SIMULATED: &str = "it cannot be simulated";
/// The latency multiplier of a slow disk.
const SLOW_DISK_FACTOR: u64 = 100;

/// Injects a fault, or returns the reason to skip it.
pub fn inject(
    cluster: &mut Cluster,
    node: NodeId,
    kind: FaultKind,
    salt: u64,
) -> Result<(), &'static str> {
    match kind {
        FaultKind::IoError => cluster.fail_disk(node, Some(Failure::Io)),
        FaultKind::DiskFull => cluster.fail_disk(node, Some(Failure::Full)),
        FaultKind::SlowDisk => cluster.slow_disk(node, SLOW_DISK_FACTOR),
        // A simulated log has no file. After either fault it cannot be read beyond a batch, and ends
        // there once the node has restarted.
        FaultKind::BitFlip | FaultKind::Truncate => {
            // Let the node restart with records missing. Otherwise the partition could stay offline
            // and its remaining records unreadable.
            cluster.accept_losses(node);
            let flipped = cluster.flip_bit(node);
            flipped.ok_or("the disk does not have enough data to corrupt")?;
        }
        FaultKind::ClockDrift => change_clock(cluster, node, ClockChange::drift(salt)),
        FaultKind::ClockJump => change_clock(cluster, node, ClockChange::jump(salt)),
        _ => return Err(NOT_SIMULATED),
    }
    Ok(())
}

/// Returns whether a node may exit with a fatal error while it has the fault.
pub fn is_fatal(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::IoError | FaultKind::DiskFull)
}

/// Heals a fault. The caller restarts any stopped nodes. A node with a damaged log is killed here,
/// because only recovery at startup detects the corruption.
pub fn heal(cluster: &mut Cluster, node: NodeId, kind: FaultKind, salt: u64) {
    match kind {
        FaultKind::IoError | FaultKind::DiskFull => cluster.fail_disk(node, None),
        FaultKind::SlowDisk => cluster.slow_disk(node, 1),
        FaultKind::BitFlip | FaultKind::Truncate => {
            cluster.kill(node, Loss::Process);
        }
        FaultKind::ClockDrift => change_clock(cluster, node, ClockChange::drift(salt).undo()),
        FaultKind::ClockJump => change_clock(cluster, node, ClockChange::jump(salt).undo()),
        _ => {}
    }
}

fn change_clock(cluster: &mut Cluster, node: NodeId, change: ClockChange) {
    match change {
        ClockChange::JumpMs(offset_ms) => cluster.jump_clock(node, offset_ms),
        ClockChange::RatePerMille(rate) => cluster.drift(node, rate.into()),
    }
}
