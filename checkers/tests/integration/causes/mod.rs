//! Each rule for permitting a loss, with a history that satisfies it and one that does not.

mod changes;
mod elections;
mod tier;

use plimsoll_checkers::guarantees::{FaultClasses, Guarantees, Settings};
use plimsoll_checkers::history::History;
use plimsoll_checkers::{CauseKind, Component, LogVerdict, Validity, check, evaluate, formats};
use serde_json::{Value, json};

use CauseKind::{DiskLoss, LeaderChange, LogStartMoved, PowerLoss, UncleanElection, Unknown};
use Validity::{Invalid, Valid};

/// One partition with three replicas. n1 leads, and acknowledges record 1 at offset 0 at 10 s.
/// Times are in seconds.
struct Run {
    settings: Value,
    extra: Value,
    ops: Vec<Value>,
}

impl Run {
    fn new(changes: Value, isr: &[u8]) -> Self {
        let mut settings = json!({"acks": "all", "min_insync": 1, "replication_factor": 3,
            "unclean_elections": false, "flush": "never"});
        for (name, value) in changes.as_object().unwrap() {
            settings[name] = value.clone();
        }
        let acks = settings["acks"].as_i64().unwrap_or(-1);
        let run = Self {
            settings,
            extra: json!({}),
            ops: Vec::new(),
        };
        run.leads(1, 1, 0, isr).send(10, "send", acks, (0, 1), 1)
    }

    fn op(mut self, at: u64, mut op: Value) -> Self {
        op["time"] = json!(at * 1_000_000_000);
        self.ops.push(op);
        self
    }

    fn nemesis(self, at: u64, f: &str, value: Value) -> Self {
        self.op(
            at,
            json!({"process": "nemesis", "type": "info", "f": f, "value": value}),
        )
    }

    /// Wipes a disk of n1 and of n2 that does not have the partition `spared`.
    fn wipes_all_but(self, at: u64, spared: &str) -> Self {
        let spared = json!({"n1": [spared], "n2": [spared]});
        let wipe =
            |phase| json!({"id": 9, "phase": phase, "targets": ["n1", "n2"], "spared": spared});
        self.nemesis(at, "wipe", wipe("installed"))
            .nemesis(at + 1, "wipe", wipe("healed"))
    }

    fn observe(self, at: u64, node: u8, mut state: Value) -> Self {
        (state["key"], state["role"], state["leader"]) =
            (json!("log-0"), json!("leader"), json!(node));
        self.nemesis(
            at,
            "observe",
            json!({"node": format!("n{node}"), "took_ms": 1, "partitions": [state]}),
        )
    }

    /// `node` reports that it leads with an empty log.
    fn leads(self, at: u64, node: u8, epoch: u8, isr: &[u8]) -> Self {
        self.observe(
            at,
            node,
            json!({"leader_epoch": epoch, "leo": 0, "isr": isr}),
        )
    }

    /// n1 reports that it has the record.
    fn has_record(self, at: u64, high_watermark: u8, isr: &[u8]) -> Self {
        self.observe(
            at,
            1,
            json!({"leader_epoch": 0, "leo": 1, "hw": high_watermark, "isr": isr}),
        )
    }

    /// Adds a fault that lasts for two seconds.
    fn fault(self, at: u64, f: &str, nodes: &[&str]) -> Self {
        let id = self.ops.len();
        let value = |phase| json!({"id": id, "phase": phase, "targets": nodes});
        self.nemesis(at, f, value("installed"))
            .nemesis(at + 2, f, value("healed"))
    }

    fn send(self, at: u64, f: &str, acks: i64, record: (i64, i64), node: u8) -> Self {
        let op = |kind, value| {
            json!({"process": 0, "type": kind, "f": f, "acks": acks,
            "node": format!("n{node}"), "value": [["send", "log-0", value]]})
        };
        self.op(at, op("invoke", json!(record.1)))
            .op(at, op("ok", json!(record)))
    }

    /// Ends with a log that has only the barrier, at `offset`.
    fn finish(self, leader: u8, offset: i64) -> LogVerdict {
        self.send(90, "barrier", -1, (offset, -1), leader)
            .read_barrier(offset)
            .check(true)
    }

    fn read_barrier(self, offset: i64) -> Self {
        let reads = json!({"log-0": {"from": offset, "log_start": offset, "final": true}});
        let poll = |kind, value| json!({"process": 1, "type": kind, "f": "poll", "value": [value], "reads": reads});
        self.op(91, poll("invoke", json!(["poll"])))
            .op(91, poll("ok", json!(["poll", {"log-0": [[offset, -1]]}])))
    }

    /// Checks the history as it is. The run may have had disk faults only if `has_disk_faults`.
    fn check(self, has_disk_faults: bool) -> LogVerdict {
        let (history, guarantees) = self.history(has_disk_faults);
        evaluate(check(&history), &guarantees)
    }

    fn history(self, has_disk_faults: bool) -> (History, Guarantees) {
        let mut run = self;
        let settings: Settings = serde_json::from_value(run.settings).unwrap();
        let classes = FaultClasses {
            process: true,
            // A watch injects no storage faults.
            disk: has_disk_faults && run.extra.get("external").is_none(),
            ..FaultClasses::default()
        };
        let guarantees = Guarantees::resolve(&settings, classes, false);
        let mut header = run.extra;
        (header["plimsoll"], header["guarantees"]) = (json!(1), json!(guarantees));
        header["topics"] = json!({"log-0": {"cleanup": {}}});
        run.ops.sort_by_key(|op| op["time"].as_u64());
        let text = String::from_iter(
            [header]
                .iter()
                .chain(&run.ops)
                .map(|line| format!("{line}\n")),
        );
        (formats::read(text.as_bytes()).unwrap(), guarantees)
    }

    #[track_caller]
    fn assert(self, leader: u8, valid: Validity, kind: CauseKind) -> LogVerdict {
        let verdict = self.finish(leader, 0);
        let causes = &verdict.measures.causes;
        assert_eq!(
            (verdict.valid(), causes[0].kind),
            (valid, kind),
            "{causes:?} {:?}",
            verdict.reason()
        );
        verdict
    }
}

const ALL: &[u8] = &[1, 2, 3];
const EVERY_NODE: &[&str] = &["n1", "n2", "n3"];

fn killed(settings: Value, isr: &[u8]) -> Run {
    Run::new(settings, isr).fault(12, "kill", &["n1"])
}

#[test]
fn acks_1_permits_a_leader_change_only_before_the_record_is_replicated() {
    let run = || killed(json!({"acks": 1}), ALL).leads(15, 2, 1, &[2, 3]);
    run().has_record(11, 0, ALL).assert(2, Valid, LeaderChange);
    run()
        .has_record(11, 1, ALL)
        .assert(2, Invalid, LeaderChange);
}

#[test]
fn an_isr_report_is_seconds_late_only_if_the_header_says_so() {
    for (extra, valid, kind) in [
        (json!({"isr_report_lag_ms": 60_000}), Valid, UncleanElection),
        (
            json!({"system": "Kafka with ZooKeeper"}),
            Invalid,
            LeaderChange,
        ),
    ] {
        let mut run = Run::new(json!({"unclean_elections": true}), ALL);
        run.extra = extra;
        run.has_record(14, 1, ALL)
            .has_record(16, 1, &[1])
            .fault(17, "kill", &["n1"])
            .leads(20, 2, 1, &[2])
            .assert(2, valid, kind);
    }
}

#[test]
fn a_fault_without_a_leader_change_is_no_cause() {
    let verdict = Run::new(json!({"acks": 1}), ALL)
        .fault(9, "pause", &["n2"])
        .assert(1, Invalid, Unknown);
    assert_eq!(
        verdict.measures.causes[0].evidence,
        "Observed: n2 was paused at 9.0 s."
    );
    assert_eq!(verdict.measures.fault_windows[0].lost, 0);
}

#[test]
fn without_a_final_read_a_lower_offset_is_a_reordering_only_if_no_loss_is_permitted() {
    use plimsoll_checkers::{Anomaly, Permitted};

    for (has_disk_faults, expected) in [(true, Permitted::Undecided), (false, Permitted::No)] {
        let verdict = Run::new(json!({}), ALL)
            .send(11, "send", -1, (1, 2), 1)
            .fault(12, "power", EVERY_NODE)
            .leads(15, 1, 1, &[1])
            .send(16, "send", -1, (0, 3), 1)
            .check(has_disk_faults);
        for anomaly in [Anomaly::RealtimeOrder, Anomaly::MonotonicWrites] {
            let mut findings = verdict.findings.iter();
            let finding = findings.find(|finding| finding.anomaly == anomaly).unwrap();
            assert_eq!(finding.permitted, expected, "{finding:?}");
        }
    }
}

#[test]
fn a_power_loss_permits_nothing_that_was_already_lost() {
    let run = killed(json!({}), ALL).leads(15, 2, 1, &[2, 3]);
    let verdict = run
        .fault(30, "power", EVERY_NODE)
        .leads(33, 2, 2, &[2])
        .assert(2, Invalid, LeaderChange);
    assert_eq!(verdict.findings[0].cause.component, Component::Broker);
}

#[test]
fn an_election_from_outside_the_isr_must_be_allowed_or_forced() {
    let run = |settings| killed(settings, &[1]).leads(15, 2, 1, &[2]);
    run(json!({"unclean_elections": true})).assert(2, Valid, UncleanElection);
    run(json!({})).assert(2, Invalid, UncleanElection);
    run(json!({}))
        .fault(14, "force-election", &[])
        .assert(2, Valid, UncleanElection);
}

#[test]
fn an_unclean_election_of_the_leader_that_appended_a_record_does_not_explain_its_loss() {
    killed(json!({"unclean_elections": true}), ALL)
        .observe(15, 2, json!({"leader_epoch": 1, "leo": 1, "isr": [2, 3]}))
        .leads(30, 1, 2, &[1])
        .assert(1, Invalid, Unknown);
}

#[test]
fn a_replaced_record_that_returns_with_its_leader_is_lost_only_at_a_later_election() {
    let poll = |kind, value| json!({"process": 2, "type": kind, "f": "poll", "value": [value]});
    for (unclean_elections, valid) in [(true, Valid), (false, Invalid)] {
        let settings = json!({"acks": 1, "unclean_elections": unclean_elections});
        let verdict = killed(settings, ALL)
            .has_record(11, 0, ALL)
            .leads(15, 2, 1, &[2, 3])
            .send(16, "send", 1, (0, 2), 2)
            .fault(20, "kill", &["n2", "n3"])
            .observe(
                25,
                1,
                json!({"leader_epoch": 2, "leo": 1, "hw": 1, "isr": [1]}),
            )
            .op(26, poll("invoke", json!(["poll"])))
            .op(26, poll("ok", json!(["poll", {"log-0": [[0, 1]]}])))
            .fault(30, "kill", &["n1"])
            .leads(35, 3, 3, &[3])
            .finish(3, 0);
        assert_eq!(verdict.valid(), valid, "{:?}", verdict.measures.causes);
    }
}

#[test]
fn allowing_unclean_elections_does_not_permit_a_clean_one() {
    let run = || killed(json!({"unclean_elections": true}), ALL);
    run()
        .leads(15, 2, 1, &[2, 3])
        .assert(2, Invalid, LeaderChange);
    run()
        .has_record(11, 1, ALL)
        .leads(15, 2, 1, &[2])
        .assert(2, Invalid, LeaderChange);
    // The ISR may have shrunk just before the kill.
    run()
        .leads(15, 2, 1, &[2])
        .assert(2, Validity::Unknown, Unknown);
}

#[test]
fn a_power_loss_must_reach_the_copies_that_the_guarantee_relies_on() {
    let run = |settings, isr, nodes| {
        Run::new(settings, isr)
            .fault(12, "power", nodes)
            .leads(15, 1, 1, &[1])
    };
    run(json!({}), ALL, EVERY_NODE).assert(1, Valid, PowerLoss);
    run(json!({}), &[1], &["n1"]).assert(1, Valid, PowerLoss);
    run(json!({}), ALL, &["n1"]).assert(1, Invalid, PowerLoss);
    run(json!({}), &[1], &["n2"]).assert(1, Invalid, Unknown);
    run(json!({"flush": "batch"}), ALL, EVERY_NODE).assert(1, Invalid, Unknown);
}

#[test]
fn a_node_can_store_a_record_until_its_power_loss_is_verified() {
    // The record is sent at 10 s. A node that was certainly down by then had no copy to lose,
    // and nobody observed which node led in its place.
    for (verified_at, valid, kind) in [(11, Valid, PowerLoss), (9, Validity::Unknown, Unknown)] {
        let power = |phase| json!({"id": 1, "phase": phase, "targets": ["n1"]});
        Run::new(json!({}), &[1])
            .nemesis(8, "power", power("started"))
            .nemesis(verified_at, "power", power("installed"))
            .nemesis(13, "power", power("healed"))
            .leads(15, 1, 1, &[1])
            .assert(1, valid, kind);
    }
}

#[test]
fn a_follower_that_was_seen_down_before_the_send_had_no_copy_to_lose() {
    // The record is sent at 10 s, while the power loss is not yet verified.
    for (seen_down_at, valid) in [(11, Valid), (9, Invalid)] {
        let power = |phase| json!({"id": 1, "phase": phase, "targets": ["n2"]});
        let down = json!({"node": "n2", "up": false, "partitions": []});
        let verdict = Run::new(json!({}), ALL)
            .nemesis(8, "power", power("started"))
            .nemesis(seen_down_at, "observe", down)
            .nemesis(11, "power", power("installed"))
            .nemesis(13, "power", power("healed"))
            .fault(14, "kill", &["n1", "n3"])
            .leads(15, 2, 1, &[2])
            .finish(2, 0);
        assert_eq!(verdict.valid(), valid, "{:?}", verdict.measures.causes);
    }
}

#[test]
fn elr_survives_fewer_unclean_shutdowns_than_min_insync_replicas() {
    let run = |elr, other| {
        let run = Run::new(json!({"elr": elr, "min_insync": 2}), &[1, 2]).fault(11, other, &["n2"]);
        run.has_record(12, 1, &[1])
            .fault(13, "power", &["n1"])
            .leads(16, 1, 1, &[1])
    };
    run(false, "partition").assert(1, Valid, PowerLoss);
    run(true, "partition").assert(1, Invalid, PowerLoss);
    run(true, "kill").assert(1, Valid, PowerLoss);
    run(true, "io-error").assert(1, Valid, PowerLoss);
    run(true, "slow-disk").assert(1, Invalid, PowerLoss);
}

#[test]
fn a_replica_that_rejoined_the_isr_must_have_recovered() {
    let run = Run::new(json!({}), &[1, 2])
        .fault(11, "wipe", &["n2"])
        .has_record(12, 1, &[1])
        .has_record(14, 1, &[1, 2]);
    run.fault(15, "kill", &["n1"])
        .leads(17, 2, 1, &[2])
        .assert(2, Invalid, LeaderChange);
}

#[test]
fn a_record_that_was_acknowledged_before_its_commit_is_never_permitted() {
    let run = Run::new(json!({}), ALL)
        .has_record(11, 0, ALL)
        .fault(12, "power", EVERY_NODE);
    run.leads(15, 2, 1, &[2]).assert(2, Invalid, LeaderChange);
}

#[test]
fn a_fault_does_not_permit_the_loss_of_a_partition_that_it_spared() {
    for (spared, valid, kind) in [("log-0", Invalid, LeaderChange), ("log-1", Valid, DiskLoss)] {
        Run::new(json!({}), &[1, 2])
            .has_record(11, 1, &[1, 2])
            .wipes_all_but(12, spared)
            .leads(17, 2, 1, &[2])
            .assert(2, valid, kind);
    }
}

#[test]
fn raft_does_not_permit_the_loss_of_a_partition_that_a_fault_spared() {
    for (spared, valid, kind) in [("log-0", Invalid, Unknown), ("log-1", Valid, DiskLoss)] {
        Run::new(json!({"mode": "raft"}), ALL)
            .leads(2, 2, 0, ALL)
            .leads(2, 3, 0, ALL)
            .wipes_all_but(20, spared)
            .assert(1, valid, kind);
    }
}

#[test]
fn a_wipe_does_not_permit_a_record_that_an_in_sync_replica_never_had() {
    for (log_end, valid, kind) in [(0, Invalid, LeaderChange), (1, Valid, DiskLoss)] {
        let follower = json!({"key": "log-0", "role": "follower", "leader": 1, "leader_epoch": 0, "isr": [1, 2], "leo": log_end});
        Run::new(json!({}), &[1, 2])
            .fault(11, "wipe", &["n1"])
            .nemesis(
                12,
                "observe",
                json!({"node": "n2", "took_ms": 1, "partitions": [follower]}),
            )
            .fault(14, "wipe", &["n2"])
            .leads(17, 2, 1, &[2])
            .assert(2, valid, kind);
    }
}

#[test]
fn a_record_can_be_lost_in_a_term_that_is_first_seen_together_with_the_next() {
    for (fault, valid, kind) in [("wipe", Valid, DiskLoss), ("kill", Invalid, Unknown)] {
        let verdict = Run::new(json!({}), ALL)
            .has_record(11, 1, ALL)
            .fault(12, fault, EVERY_NODE)
            .send(16, "barrier", -1, (0, -1), 1)
            .observe(17, 2, json!({"leader_epoch": 1, "leo": 1, "isr": [1, 2]}))
            .observe(17, 1, json!({"leader_epoch": 2, "leo": 1, "isr": [1, 3]}))
            .read_barrier(0)
            .check(true);
        let cause = &verdict.measures.causes[0];
        assert_eq!((verdict.valid(), cause.kind), (valid, kind), "{cause:?}");
    }
}

#[test]
fn a_record_can_be_replaced_in_an_epoch_that_nobody_reported() {
    for (fault, valid, kind) in [("wipe", Valid, DiskLoss), ("kill", Invalid, LeaderChange)] {
        let verdict = Run::new(json!({}), ALL)
            .has_record(11, 1, ALL)
            .fault(12, fault, EVERY_NODE)
            .send(16, "barrier", -1, (0, -1), 1)
            .observe(17, 2, json!({"leader_epoch": 4, "leo": 1, "isr": ALL}))
            .read_barrier(0)
            .check(true);
        let cause = &verdict.measures.causes[0];
        assert_eq!((verdict.valid(), cause.kind), (valid, kind), "{cause:?}");
    }
}

#[test]
fn an_isr_that_was_too_small_for_a_later_write_does_not_show_who_was_in_sync() {
    let run = |settings| Run::new(settings, &[1]).fault(12, "kill", &["n1"]);
    let unclean = || run(json!({"min_insync": 2, "unclean_elections": true}));
    unclean()
        .leads(15, 2, 1, &[2])
        .assert(2, Validity::Unknown, Unknown);
    // The ISR was seen again after the write.
    unclean()
        .has_record(11, 1, &[1])
        .leads(15, 2, 1, &[2])
        .assert(2, Valid, UncleanElection);

    let clean = || run(json!({"min_insync": 2})).leads(15, 2, 1, &[2]);
    clean()
        .fault(12, "power", &["n2"])
        .assert(2, Validity::Unknown, Unknown);
    // In sync or not, an intact replica must not lead without the record.
    clean().assert(2, Invalid, UncleanElection);
}

#[test]
fn a_bit_flip_does_not_permit_a_loss_from_a_log_that_was_emptied_after_it() {
    let run = || {
        Run::new(json!({}), &[1])
            .fault(8, "bit-flip", &["n1"])
            .fault(12, "kill", &["n1"])
            .leads(15, 1, 1, &[1])
    };
    run().assert(1, Valid, DiskLoss);
    run().leads(9, 1, 0, &[1]).assert(1, Invalid, Unknown);
}

#[test]
fn the_cause_is_the_wipe_and_not_an_earlier_reassignment() {
    let run = Run::new(json!({"replication_factor": 1}), &[1]).fault(9, "reassign", &[]);
    let moved = run.observe(13, 2, json!({"leader_epoch": 1, "leo": 1, "isr": [2]}));
    let verdict = moved
        .fault(40, "wipe", &["n2"])
        .leads(43, 2, 2, &[2])
        .assert(2, Valid, DiskLoss);
    assert!(
        verdict.measures.causes[0]
            .evidence
            .starts_with("n2 lost its disk at 40.0 s")
    );
    assert_eq!(
        Vec::from_iter(
            verdict
                .measures
                .fault_windows
                .iter()
                .map(|window| window.lost)
        ),
        [0, 1]
    );
}

#[test]
fn raft_permits_a_storage_fault_only_on_a_quorum() {
    let run = || {
        Run::new(json!({"mode": "raft"}), ALL)
            .leads(2, 2, 0, ALL)
            .leads(2, 3, 0, ALL)
    };
    run()
        .fault(20, "power", &["n1", "n2"])
        .assert(1, Valid, PowerLoss);
    run()
        .fault(20, "power", &["n1"])
        .fault(20, "pause", &["n3"])
        .assert(1, Valid, PowerLoss);
    run()
        .fault(20, "power", &["n1"])
        .assert(1, Invalid, Unknown);
    run()
        .fault(20, "wipe", &["n1"])
        .fault(40, "wipe", &["n2"])
        .assert(1, Validity::Unknown, Unknown);
    // The paused node may have caught up in the second between the faults.
    run()
        .fault(20, "pause", &["n3"])
        .fault(23, "power", &["n1"])
        .assert(1, Validity::Unknown, Unknown);
}

#[test]
fn without_a_monitor_the_verdict_is_unknown() {
    let mut run = Run::new(json!({"unclean_elections": true}), ALL);
    run.ops.remove(0);
    let verdict = run.assert(2, Validity::Unknown, Unknown);
    assert!(verdict.reason().unwrap().contains("were not observed"));
    assert_eq!(verdict.totals.loss_permitted, None);
}

#[test]
fn records_below_the_log_start_offset_were_deleted_and_not_truncated() {
    for (extra, valid, component) in [
        (
            json!({"external": {}}),
            Validity::Unknown,
            Component::Unknown,
        ),
        (json!({}), Invalid, Component::Broker),
    ] {
        let run = killed(json!({}), ALL).observe(
            15,
            2,
            json!({"leader_epoch": 1, "leo": 1, "isr": [2, 3]}),
        );
        let verdict = Run { extra, ..run }.finish(2, 1);
        let found = (
            verdict.valid(),
            verdict.measures.causes[0].kind,
            verdict.findings[0].cause.component,
        );
        assert_eq!(found, (valid, LogStartMoved, component));
    }
}
