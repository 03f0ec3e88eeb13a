//! Losses in a partition with a remote tier.

use plimsoll_checkers::CauseKind::{DiskLoss, LogStartMoved, PowerLoss, Unknown};
use plimsoll_checkers::Validity::{Invalid, Valid};
use serde_json::{Value, json};

use super::{ALL, EVERY_NODE, Run};

impl Run {
    /// n1 reports that it has the record, and where its local log starts.
    fn starts_locally(self, at: u64, start: Value, isr: &[u8]) -> Self {
        let state = json!({"leader_epoch": 0, "leo": 1, "hw": 1, "isr": isr, "local_start": start});
        self.observe(at, 1, state)
    }
}

#[test]
fn a_tier_is_forgotten_only_if_every_replica_loses_data() {
    for (local_start, nodes, expected) in [
        (json!(1), EVERY_NODE, (Valid, PowerLoss)),
        (json!(1), &["n1"], (Invalid, LogStartMoved)),
        (Value::Null, EVERY_NODE, (Invalid, LogStartMoved)),
    ] {
        let verdict = Run::new(json!({}), ALL)
            .starts_locally(15, local_start, ALL)
            .fault(20, "power", nodes)
            .finish(1, 1);
        assert_eq!((verdict.valid(), verdict.measures.causes[0].kind), expected);
    }
}

#[test]
fn damage_to_the_local_log_permits_no_loss_in_the_tier() {
    let description = json!({"action": "corrupt-records", "data_loss": "any", "effect": "disk",
        "label": "bit-flip", "past_tense": "had a disk fault"});
    let flip =
        |phase| json!({"id": 9, "phase": phase, "targets": ["n1"], "description": description});
    for (local_start, valid, kind) in [(0, Valid, DiskLoss), (1, Invalid, Unknown)] {
        Run::new(json!({"replication_factor": 1}), &[1])
            .starts_locally(15, json!(local_start), &[1])
            .nemesis(20, "bit-flip", flip("installed"))
            .nemesis(22, "bit-flip", flip("healed"))
            .leads(25, 1, 1, &[1])
            .assert(1, valid, kind);
    }
}
