//! The templates of steps for Kafka's remote tier, its log directories and its files. `A` is the leader when
//! the part begins.

use plimsoll_nemesis::faults::{FaultKind, FileClass, OperationKind};
use plimsoll_nemesis::schedule::script::Condition::{
    CatchingUp, InIsr, LeaderChanges, Offloaded, OperationsDone, OutOfIsr,
};
use plimsoll_nemesis::schedule::script::Span::{Millis, PercentOfSession};

use super::builder::{Builder, Injected};
use super::failure::{A, Failure, Target};
use super::nodes::{fall_behind, operate, outage};

/// At the rate of these profiles, segments roll, move and are deleted locally within this many writes.
const WRITES_UNTIL_OFFLOADED: u64 = 500;
const WIPE: Failure = Failure::Of(FaultKind::Wipe);

/// With a retention by size, the local disks may keep everything.
fn await_tier(b: &mut Builder<'_>) {
    b.allow(Offloaded, Some(Millis(10_000)));
}

fn fail_leader(b: &mut Builder<'_>) {
    b.fail(b.current_leader());
    b.react(LeaderChanges);
    b.await_writes(150);
}

/// Takes a follower out of the ISR until the records that it lacks are only in the tier.
fn fall_behind_tier(b: &mut Builder<'_>, follower: Target) -> Injected {
    await_tier(b);
    if b.choose(&[(1, "wiped", true), (2, "away", false)]) {
        b.need(WIPE.need());
        let absence = b.inject(WIPE, follower);
        b.react(OutOfIsr(follower.role()));
        return absence;
    }
    let absence = fall_behind(b, follower);
    b.fill(WRITES_UNTIL_OFFLOADED);
    absence
}

/// A follower has to rebuild its state from the tier. It may then have to lead.
pub(crate) fn rebuild(b: &mut Builder<'_>) {
    b.label("rebuild");
    let follower = b.followers().pop().unwrap_or(A);
    let absence = fall_behind_tier(b, follower);
    b.heal(&absence);
    let progress = b.pick(&[CatchingUp(follower.role()), InIsr(follower.role())]);
    b.react(progress);
    fail_leader(b);
    b.restore();
}

/// The tier fails or is slow while a follower needs it.
pub(crate) fn rebuild_without_tier(b: &mut Builder<'_>) {
    b.label("rebuild");
    let follower = b.followers().pop().unwrap_or(A);
    let absence = fall_behind_tier(b, follower);
    let kind = b.own_kind();
    b.label(kind.name());
    b.inject(kind, Target::Tier);
    b.heal(&absence);
    b.await_writes(200);
}

/// The tier fails or is slow while leadership moves, so that copies are left unfinished.
pub(crate) fn tier_outage(b: &mut Builder<'_>) {
    let kind = b.own_kind();
    b.label("tier");
    b.label(kind.name());
    await_tier(b);
    b.inject(kind, Target::Tier);
    b.await_writes(200);
    fail_leader(b);
    b.restore();
}

/// Every node crashes once the start of the log is only in the tier. Their checkpoints may still refer to it.
pub(crate) fn outage_after_offload(b: &mut Builder<'_>) {
    b.label("offloaded");
    await_tier(b);
    b.fill(WRITES_UNTIL_OFFLOADED);
    outage(b);
}

/// One of a broker's disks fails. The broker may restart without it, or the leader may fail too.
pub(crate) fn disk_failure(b: &mut Builder<'_>) {
    let kind = b.own_kind();
    fail_disk(b, kind);
}

/// Like [`disk_failure`], but certainly with a disk that leaves its broker running.
pub(crate) fn first_disk_failure(b: &mut Builder<'_>) {
    fail_disk(b, Failure::Of(FaultKind::IoError));
}

fn fail_disk(b: &mut Builder<'_>, kind: Failure) {
    let node = b.any_replica();
    b.label(kind.name());
    b.inject(kind, node);
    b.react(OutOfIsr(node.role()));
    b.await_writes(150);
    match b.pick(&[0, 1, 2]) {
        0 => b.label("alone"),
        1 if kind != WIPE => {
            b.label("with a restart");
            let restart = b.inject(Failure::KILL, node);
            b.sleep(Millis(10));
            b.heal(&restart);
            b.await_writes(150);
        }
        _ => {
            b.label("with a failover");
            fail_leader(b);
        }
    }
    b.restore();
}

/// A broker or the leader fails while the broker moves its replicas between its disks, or gets a new disk.
pub(crate) fn disk_maintenance(b: &mut Builder<'_>) {
    use OperationKind::{MoveReplicas, ReplaceDisk};
    let operation = b.pick(&[MoveReplicas, MoveReplicas, MoveReplicas, ReplaceDisk]);
    maintain_disks(b, operation);
}

/// Like [`disk_maintenance`], but certainly with a move.
pub(crate) fn replica_move(b: &mut Builder<'_>) {
    maintain_disks(b, OperationKind::MoveReplicas);
}

/// A broker moves its replicas while one of its disks is slow, so that work on the old files is still pending.
pub(crate) fn move_on_slow_disk(b: &mut Builder<'_>) {
    let (node, operation) = (b.any_replica(), OperationKind::MoveReplicas);
    b.label(operation.spec().name);
    b.label(FaultKind::SlowDisk.name());
    b.need(operation.spec().name);
    let slowness = b.inject(Failure::Of(FaultKind::SlowDisk), node);
    b.await_writes(100);
    b.step(operate(operation, node, true));
    // The copy may never catch up while the disk is slow.
    b.allow(OperationsDone, Some(Millis(10_000)));
    b.heal(&slowness);
    b.require(OperationsDone);
}

fn maintain_disks(b: &mut Builder<'_>, operation: OperationKind) {
    let node = b.any_replica();
    b.label(operation.spec().name);
    b.need(operation.spec().name);
    b.step(operate(operation, node, true));
    let delay = Millis(b.pick(&[1500, 2500, 4000]));
    b.sleep(delay);
    let others = b.replicas().into_iter().filter(|other| *other != node);
    let mut targets = Vec::from_iter(others);
    // A node that is getting a new disk is down anyway.
    if operation == OperationKind::MoveReplicas || targets.is_empty() {
        targets.extend([node; 3]);
    }
    let (kind, target) = (b.ordinary_kind(), b.pick(&targets));
    b.inject_for(kind, target, PercentOfSession(200));
    b.require(OperationsDone);
}

/// A file that describes a log is damaged.
pub(crate) fn damaged_file(b: &mut Builder<'_>) {
    use FileClass::{Checkpoint, Index, Metadata, Snapshot};
    let class = b.pick(&[Index, Checkpoint, Snapshot, Metadata]);
    damage(b, class);
}

/// A file that the coordinators or the transactions of a log rely on is damaged.
pub(crate) fn damaged_state(b: &mut Builder<'_>) {
    use FileClass::{Index, InternalTopic, Snapshot};
    let class = b.pick(&[InternalTopic, InternalTopic, Index, Snapshot]);
    damage(b, class);
}

/// The node then starts from its files, and may have to lead. After a clean shutdown it trusts them all.
fn damage(b: &mut Builder<'_>, class: FileClass) {
    let (kind, node) = (b.own_kind(), b.any_replica());
    b.label(kind.name());
    b.label(class.name());
    b.fill(200);
    let stop = b.choose(&[
        (2, "after a shutdown", Failure::Shutdown),
        (1, "after a crash", Failure::KILL),
    ]);
    let stopped = b.inject(stop, node);
    b.react(OutOfIsr(node.role()));
    let damage = b.damage(kind, class, node);
    // Healing the damage first would wait for a node that is still down.
    b.heal(&stopped);
    b.react(InIsr(node.role()));
    if b.chance(0.5) {
        b.heal(&damage);
    } else {
        fail_leader(b);
    }
    b.restore();
}
