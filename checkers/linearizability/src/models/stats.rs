//! `stats`: counts outcomes in total and by `f`. The history is invalid if some `f` never
//! succeeded.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, Model, OpType};
use plimsoll_checkers_core::verdict::ModelVerdict;
use serde_json::{Value as Json, json};

use super::client_ops::ops;

#[derive(Debug, Default, Clone, Copy)]
struct Counts {
    ok: u64,
    fail: u64,
    info: u64,
    last: usize,
}

pub(super) fn check(history: &History) -> ModelVerdict {
    let mut verdict = ModelVerdict::of(Model::Stats);
    let mut all = Counts::default();
    let mut by_f: BTreeMap<&str, Counts> = BTreeMap::new();
    for (position, op) in ops(history) {
        if op.kind == OpType::Invoke {
            continue;
        }
        let f_counts = by_f.entry(&op.f).or_default();
        for counts in [&mut all, f_counts] {
            counts.last = position;
            match op.kind {
                OpType::Ok => counts.ok += 1,
                OpType::Fail => counts.fail += 1,
                OpType::Info | OpType::Invoke => counts.info += 1,
            }
        }
    }
    for (f, counts) in &by_f {
        if counts.ok == 0 {
            verdict.add(never_succeeded(history, f, counts));
        }
    }
    verdict.counts.count = Some(all.ok + all.fail + all.info);
    verdict.counts.ok_count = Some(all.ok);
    verdict.counts.fail_count = Some(all.fail);
    verdict.counts.info_count = Some(all.info);
    let by_f = by_f
        .into_iter()
        .map(|(f, counts)| (f.to_owned(), to_json(&counts)));
    verdict.details.insert("by_f", Json::Object(by_f.collect()));
    verdict
}

fn to_json(counts: &Counts) -> Json {
    json!({
        "valid": counts.ok > 0,
        "count": counts.ok + counts.fail + counts.info,
        "ok_count": counts.ok,
        "fail_count": counts.fail,
        "info_count": counts.info,
    })
}

fn never_succeeded(history: &History, f: &str, counts: &Counts) -> Finding {
    let op = &history.ops()[counts.last];
    Finding {
        ops: vec![op.index],
        time_ns: op.time,
        message: format!(
            "No {f} succeeded: {} failed, {} are indeterminate.",
            counts.fail, counts.info
        ),
        ..Finding::of(Anomaly::NeverSucceeded)
    }
}
