//! The mechanisms by which nodes fail. `A` is the leader when the episode begins.

use super::episode::{Builder, Injected};

/// Takes a follower out of the ISR. It keeps its vote if the controllers need it.
fn fall_behind(b: &mut Builder<'_>, follower: &'static str) -> Injected {
    let fault = match b.can_lag() && (!b.has_quorum(1) || b.chance(0.3)) {
        true => b.inject("lag", follower),
        false => b.fail(follower),
    };
    b.react("out-of-isr", follower);
    fault
}

/// Leaders fail in quick succession, each before it has replicated its log or repaired the others'.
pub fn failovers(b: &mut Builder<'_>) {
    b.label("failovers");
    if b.can_lag() && b.choose(&["unreplicated", "unreplicated", "replicated"]) == "unreplicated" {
        b.inject("lag", "A");
        b.traffic(100);
    }
    let kind = b.ordinary_kind();
    b.label(kind);
    let mut previous = b.inject(kind, "A");
    for _ in 0..b.pick(&[1, 1, 2]) {
        b.react("leader-changes", "");
        let count = b.pick(&[10, 10, 150]);
        b.traffic(count);
        let next = b.fail(b.current_leader());
        b.heal(&previous);
        previous = next;
    }
    b.react("leader-changes", "");
    b.traffic(20);
    b.restore();
}

/// A leader with an unreplicated tail is deposed, and returns when all other replicas have failed. Each
/// log then has records of an epoch that the other has never seen (the Raft paper, figure 8).
pub fn comeback(b: &mut Builder<'_>) {
    b.label("comeback");
    if b.can_lag() {
        b.inject("lag", "A");
        b.traffic(100);
    }
    let deposed = b.fail("A");
    b.react("leader-changes", "");
    let count = b.pick(&[10, 150]);
    b.fill(count);
    b.followers().into_iter().for_each(|it| _ = b.fail(it));
    b.heal(&deposed);
    b.react("leader", "A");
    b.traffic(50);
    b.restore();
}

/// The leader fails while a replica is catching up, or just after it has.
pub fn catch_up(b: &mut Builder<'_>) {
    b.label("catch-up");
    let follower = b.followers().pop().unwrap_or("A");
    let absence = fall_behind(b, follower);
    b.traffic(150);
    if !b.choose(&["under a new leader", ""]).is_empty() && b.has_quorum(1) {
        b.fail("A");
    }
    b.heal(&absence);
    match b.choose(&["behind", "fetching", "rejoined"]) {
        "fetching" => b.react("catching-up", follower),
        "rejoined" => b.react("in-isr", follower),
        _ => {}
    }
    let kind = b.own_kind();
    b.inject(kind, b.current_leader());
    b.react("leader-changes", "");
    b.traffic(20);
    b.restore();
}

/// The followers leave the ISR one after the other, and then the leader fails.
pub fn last_replica(b: &mut Builder<'_>) {
    b.label("last-replica");
    for follower in b.followers() {
        fall_behind(b, follower);
        b.traffic(30);
    }
    let kind = b.own_kind();
    b.label(kind);
    b.inject(kind, "A");
    let pause = b.pick(&["30% session", "150% session"]);
    b.sleep(pause);
    b.restore();
}

fn crash_kind(b: &mut Builder<'_>) -> &'static str {
    match b.own_kind() {
        "power" => "power",
        _ if b.experience.is_refused("kill") => "pause",
        _ => "kill",
    }
}

/// Every node goes down at once, and they come back together.
pub fn outage(b: &mut Builder<'_>) {
    b.label("outage");
    let kind = crash_kind(b);
    b.inject(kind, "all");
    b.sleep("1s");
}

/// The same, with writes that the nodes have had no time to sync.
pub fn blackout(b: &mut Builder<'_>) {
    b.fill(300);
    outage(b);
}

/// The leader crashes, its followers fail at the same time, and they come back in random order.
pub fn outage_in_turn(b: &mut Builder<'_>) {
    b.label("staggered-outage");
    let (followers, kind) = (b.followers(), crash_kind(b));
    if let Some(follower) = followers.first().filter(|_| b.chance(0.5)) {
        fall_behind(b, follower);
        b.traffic(50);
    }
    b.inject(kind, "A");
    followers.into_iter().for_each(|it| _ = b.fail(it));
    b.sleep("1s");
    b.restore();
}

/// One disk fails. Sometimes the leader fails too, before the node has been repaired.
pub fn damage(b: &mut Builder<'_>) {
    let (kind, node) = (b.own_kind(), b.any_replica());
    b.label(kind);
    b.label(if node == "A" { "leader" } else { "follower" });
    b.fill(600);
    let fault = b.inject(kind, node);
    b.traffic(100);
    b.heal(&fault);
    if b.chance(0.4) {
        b.fail(b.current_leader());
        b.react("leader-changes", "");
    }
}

/// One node is slow or has a wrong clock, while leadership moves.
pub fn degradation(b: &mut Builder<'_>) {
    let (kind, node) = (b.own_kind(), b.any_replica());
    b.label(kind);
    b.inject(kind, node);
    b.sleep("150% session");
    match b.choose(&["alone", "with a failover", "with a catch-up"]) {
        "alone" => b.traffic(300),
        "with a failover" => {
            b.fail("A");
            b.react("leader-changes", "");
        }
        _ => {
            let absence = fall_behind(b, node);
            b.heal(&absence);
            b.fail("A");
        }
    }
    b.traffic(50);
    b.restore();
}

/// Faults and heals follow each other at random, for the interleavings that no other mechanism has.
pub fn walk(b: &mut Builder<'_>) {
    b.label("walk");
    for number in 0..b.pick(&[3, 4, 5]) {
        let has_healed = (b.chance(0.4) || !b.has_quorum(0)) && b.heal_any();
        if !has_healed {
            let mut targets = b.replicas();
            targets.extend([b.current_leader(), "controller"]);
            let mut kinds = vec![b.own_kind(), b.ordinary_kind()];
            kinds.extend(b.can_lag().then_some("lag"));
            let (kind, target) = (b.pick(&kinds), b.pick(&targets));
            b.label(if number == 0 { kind } else { "" });
            b.inject(kind, target);
        }
        match b.pick(&[0, 1, 2, 3]) {
            0 => b.sleep("30% session"),
            1 => b.traffic(30),
            2 => b.react("isr-shrinks", ""),
            _ => b.react("leader-changes", ""),
        }
    }
    b.restore();
}

/// A node fails during an operator's work.
pub fn maintenance(b: &mut Builder<'_>) {
    let node = b.followers().pop().unwrap_or("A");
    let operation = b.choose(&[
        "reassign",
        "replace-disk",
        "elect-leaders",
        "force-election",
    ]);
    b.need(operation);
    let target = match operation {
        "force-election" => {
            last_replica_down(b);
            b.step("operation = \"force-election\"");
            return b.traffic(50);
        }
        "elect-leaders" => {
            // The preferred replica gets its partition back as soon as it has rejoined the ISR.
            let fault = b.fail("A");
            b.react("leader-changes", "");
            b.heal(&fault);
            b.step("wait = \"isr-full\"");
            String::new()
        }
        "replace-disk" => format!(", target = \"{node}\""),
        _ => String::new(),
    };
    b.step(format!(
        "operation = \"{operation}\"{target}, background = true"
    ));
    let delay = b.pick(&["500ms", "2s", "4s"]);
    b.sleep(delay);
    let kind = b.ordinary_kind();
    let fault = b.fault(
        kind,
        if operation == "elect-leaders" {
            node
        } else {
            "A"
        },
    );
    b.step(format!("{fault}, lasts = \"200% session\""));
    b.step("wait = \"operations\"");
}

/// Leaves a partition with only replicas that are out of sync.
fn last_replica_down(b: &mut Builder<'_>) {
    let followers = b.followers().into_iter();
    let absences = Vec::from_iter(followers.map(|it| fall_behind(b, it)));
    b.inject("kill", "A");
    absences.iter().for_each(|it| b.heal(it));
    b.react("not-leader", "A");
}

/// A replica is away for longer than the others keep their tombstones and transaction markers.
pub fn absence(b: &mut Builder<'_>) {
    let (kind, node) = (b.ordinary_kind(), b.any_replica());
    b.label("absence");
    b.label(kind);
    b.sleep("2s");
    b.inject(kind, node);
    b.react("out-of-isr", node);
    // Removing a tombstone takes two passes of the cleaner, which by default are 15 s apart.
    b.sleep(if b.stage.is_discovered { "40s" } else { "10s" });
}
