//! The templates of steps in which nodes fail. `A` is the leader when the part begins.

use plimsoll_nemesis::faults::{Operation, OperationKind, TargetSelector};
use plimsoll_nemesis::schedule::script::Action;
use plimsoll_nemesis::schedule::script::Condition::{
    CatchingUp, InIsr, IsrFull, IsrShrinks, Leader, LeaderChanges, NotLeader, OperationsDone,
    OutOfIsr,
};
use plimsoll_nemesis::schedule::script::Span::{Millis, PercentOfSession};

use super::builder::{Builder, Injected};
use super::failure::{A, Failure, Target};

/// Chooses the fault that takes a follower out of the ISR. If the controller quorum cannot spare a
/// node, it cuts only replication where possible, so that the follower keeps voting.
fn absence_kind(b: &mut Builder<'_>) -> Failure {
    if b.can_lag() && (!b.has_quorum(1) || b.chance(0.3)) {
        Failure::Lag
    } else {
        b.ordinary_kind()
    }
}

fn leave_isr(b: &mut Builder<'_>, kind: Failure, follower: Target) -> Injected {
    let fault = b.inject(kind, follower);
    b.react(OutOfIsr(follower.role()));
    fault
}

/// Takes a follower out of the ISR with a random fault.
pub(super) fn fall_behind(b: &mut Builder<'_>, follower: Target) -> Injected {
    let kind = absence_kind(b);
    leave_isr(b, kind, follower)
}

/// Leaders fail in quick succession, each before it has replicated its log or repaired the others'.
pub(crate) fn failovers(b: &mut Builder<'_>) {
    b.label("failovers");
    if b.can_lag() && b.choose(&[(2, "unreplicated", true), (1, "replicated", false)]) {
        b.inject(Failure::Lag, A);
        b.await_writes(100);
    }
    let kind = b.ordinary_kind();
    b.label(kind.name());
    let mut previous = b.inject(kind, A);
    for _ in 0..b.pick(&[1, 1, 2]) {
        b.react(LeaderChanges);
        let count = b.pick(&[10, 10, 150]);
        b.await_writes(count);
        let next = b.fail(b.current_leader());
        b.heal(&previous);
        previous = next;
    }
    b.react(LeaderChanges);
    b.await_writes(20);
    b.restore();
}

/// A leader with an unreplicated tail is deposed, and returns when all other replicas have failed. Each
/// log then has records of an epoch that the other has never seen (the Raft paper, figure 8).
pub(crate) fn comeback(b: &mut Builder<'_>) {
    b.label("comeback");
    if b.can_lag() {
        b.inject(Failure::Lag, A);
        b.await_writes(100);
    }
    let deposed = b.fail(A);
    b.react(LeaderChanges);
    let count = b.pick(&[10, 150]);
    b.fill(count);
    for follower in b.followers() {
        b.fail(follower);
    }
    b.heal(&deposed);
    b.react(Leader(A.role()));
    b.await_writes(50);
    b.restore();
}

/// The leader fails while a replica is catching up, or just after it has.
pub(crate) fn catch_up(b: &mut Builder<'_>) {
    b.label("catch-up");
    let follower = b.followers().pop().unwrap_or(A);
    let absence = fall_behind(b, follower);
    b.await_writes(150);
    if b.choose(&[(1, "under a new leader", true), (1, "", false)]) && b.has_quorum(1) {
        b.fail(A);
    }
    b.heal(&absence);
    let progress = b.choose(&[
        (1, "behind", None),
        (1, "fetching", Some(CatchingUp(follower.role()))),
        (1, "rejoined", Some(InIsr(follower.role()))),
    ]);
    if let Some(condition) = progress {
        b.react(condition);
    }
    let kind = b.own_kind();
    b.inject(kind, b.current_leader());
    b.react(LeaderChanges);
    b.await_writes(20);
    b.restore();
}

/// The followers leave the ISR one after the other, and then the leader fails.
///
/// If the leader loses power, no follower is killed. A system may lose records once several replicas have
/// crashed, but it should survive one crash (KIP-966). [`outage_in_turn`] has the several crashes.
pub(crate) fn last_replica(b: &mut Builder<'_>) {
    b.label("last-replica");
    let loses_power = b.stage.kinds.own.contains(&Failure::POWER);
    for follower in b.followers() {
        let kind = absence_kind(b);
        let kind = match b.injected_kind(kind, follower) {
            Failure::KILL if loses_power => Failure::PAUSE,
            kind => kind,
        };
        leave_isr(b, kind, follower);
        b.await_writes(30);
    }
    let kind = b.own_kind();
    b.label(kind.name());
    b.inject(kind, A);
    let pause = PercentOfSession(b.pick(&[30, 150]));
    b.sleep(pause);
    b.restore();
}

fn crash_kind(b: &mut Builder<'_>) -> Failure {
    let own = b.own_kind();
    if own == Failure::POWER {
        own
    } else if b.state.is_refused(Failure::KILL.need()) {
        Failure::PAUSE
    } else {
        Failure::KILL
    }
}

/// Every node goes down at once, and they come back together.
pub(crate) fn outage(b: &mut Builder<'_>) {
    b.label("outage");
    let kind = crash_kind(b);
    b.inject(kind, Target::All);
    // A JVM takes longer than this to start. The short sleep keeps the heal from starting with the fault.
    let is_down_anyway = b.is_kafka() && kind.restarts_node();
    b.sleep(Millis(if is_down_anyway { 10 } else { 1000 }));
}

/// Every node goes down at once, right after writes that the nodes have had no time to sync.
pub(crate) fn blackout(b: &mut Builder<'_>) {
    b.fill(300);
    outage(b);
}

/// The leader crashes, its followers fail at the same time, and they come back in random order.
pub(crate) fn outage_in_turn(b: &mut Builder<'_>) {
    b.label("staggered-outage");
    let followers = b.followers();
    let kind = crash_kind(b);
    if let Some(&follower) = followers.first()
        && b.chance(0.5)
    {
        fall_behind(b, follower);
        b.await_writes(50);
    }
    b.inject(kind, A);
    for follower in followers {
        b.fail(follower);
    }
    b.sleep(Millis(1000));
    b.restore();
}

/// One disk fails. Sometimes the leader fails too, before the node has been repaired.
pub(crate) fn damage(b: &mut Builder<'_>) {
    let kind = b.own_kind();
    let node = b.any_replica();
    b.label(kind.name());
    b.label(if node == A { "leader" } else { "follower" });
    // Other systems keep their latest records in caches and Raft logs.
    b.fill(if b.is_kafka() { 150 } else { 600 });
    let fault = b.inject(kind, node);
    b.await_writes(100);
    b.heal(&fault);
    if b.chance(0.4) {
        b.fail(b.current_leader());
        b.react(LeaderChanges);
    }
}

/// One node is slow or has a wrong clock, while leadership moves.
pub(crate) fn degradation(b: &mut Builder<'_>) {
    let kind = b.own_kind();
    let node = b.any_replica();
    b.label(kind.name());
    b.inject(kind, node);
    b.sleep(PercentOfSession(150));
    match b.pick(&[0, 1, 2]) {
        0 => {
            b.label("alone");
            b.await_writes(300);
        }
        1 => {
            b.label("with a failover");
            b.fail(A);
            b.react(LeaderChanges);
        }
        _ => {
            b.label("with a catch-up");
            let absence = fall_behind(b, node);
            b.heal(&absence);
            b.fail(A);
        }
    }
    b.await_writes(50);
    b.restore();
}

/// Faults and heals follow each other at random, for the interleavings that no other template has.
pub(crate) fn walk(b: &mut Builder<'_>) {
    b.label("walk");
    for number in 0..b.pick(&[3, 4, 5]) {
        let has_healed = (b.chance(0.4) || !b.has_quorum(0)) && b.heal_any();
        if !has_healed {
            let mut targets = b.replicas();
            targets.extend([b.current_leader(), Target::Controller]);
            let mut kinds = vec![b.own_kind(), b.ordinary_kind()];
            if b.can_lag() {
                kinds.push(Failure::Lag);
            }
            let kind = b.pick(&kinds);
            let target = b.pick(&targets);
            if number == 0 {
                b.label(kind.name());
            }
            b.inject(kind, target);
        }
        match b.pick(&[0, 1, 2, 3]) {
            0 => b.sleep(PercentOfSession(30)),
            1 => b.await_writes(30),
            2 => b.react_to_latest(IsrShrinks(None)),
            _ => b.react_to_latest(LeaderChanges),
        }
    }
    b.restore();
}

/// A node fails during an operator's work.
pub(crate) fn maintenance(b: &mut Builder<'_>) {
    use OperationKind::{ElectLeaders, ForceElection, Reassign, ReplaceDisk};
    let node = b.followers().pop().unwrap_or(A);
    let kind = b.pick(&[Reassign, ReplaceDisk, ElectLeaders, ForceElection]);
    b.label(kind.spec().name);
    b.need(kind.spec().name);
    if kind == ForceElection {
        last_replica_down(b);
        b.step(operate(kind, node, false));
        return b.await_writes(50);
    }
    if kind == ElectLeaders {
        // The preferred replica gets its partition back as soon as it has rejoined the ISR.
        let fault = b.fail(A);
        b.react(LeaderChanges);
        b.heal(&fault);
        b.require(IsrFull);
    }
    b.step(operate(kind, node, true));
    let delay = Millis(b.pick(&[500, 2000, 4000]));
    b.sleep(delay);
    let failure = b.ordinary_kind();
    let target = if kind == ElectLeaders { node } else { A };
    b.inject_for(failure, target, PercentOfSession(200));
    b.require(OperationsDone);
}

/// Returns the step of an operation, which acts on `node` if it takes a target.
pub(crate) fn operate(kind: OperationKind, node: Target, in_background: bool) -> Action {
    let role = kind.has_target().then(|| node.role());
    let operation = Operation {
        kind,
        selector: TargetSelector::new(role.unwrap_or_default(), 0),
        replicas: Vec::new(),
    };
    Action::Operate {
        operation,
        in_background,
    }
}

/// Leaves a partition with only replicas that are out of sync.
fn last_replica_down(b: &mut Builder<'_>) {
    let followers = b.followers().into_iter();
    let absences = Vec::from_iter(followers.map(|follower| fall_behind(b, follower)));
    b.inject(Failure::KILL, A);
    for absence in &absences {
        b.heal(absence);
    }
    b.react(NotLeader(A.role()));
}

/// A replica is away for longer than the others keep their tombstones and transaction markers.
pub(crate) fn absence(b: &mut Builder<'_>) {
    let kind = b.ordinary_kind();
    let node = b.any_replica();
    b.label("absence");
    b.label(kind.name());
    b.sleep(Millis(2000));
    b.inject(kind, node);
    b.react(OutOfIsr(node.role()));
    // Removing a tombstone takes two passes of the cleaner, which by default are 15 s apart.
    let absence_ms = if b.stage.is_discovered {
        40_000
    } else {
        10_000
    };
    b.sleep(Millis(absence_ms));
}
