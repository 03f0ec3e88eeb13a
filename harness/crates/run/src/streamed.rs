//! Checks the journal of a long run without loading it, so that the report needs little more memory
//! than the run did.

use std::fs::File;
use std::io::Read;

use plimsoll_checkers::history::History;
use plimsoll_checkers::stream::{Accuracy, check_lines};
use plimsoll_checkers::{LogVerdict, evaluate};
use plimsoll_report::unmeasured_by_stream;

use crate::context::Run;

/// A smaller journal is loaded, because its report is more detailed. That takes about three times its
/// size in memory.
const LARGE_BYTES: u64 = 128 << 20;
/// The same for a watch, which may share its host with the cluster.
const LARGE_WATCH_BYTES: u64 = 32 << 20;

/// Returns the verdict on a large journal, and its history without the client operations. `None` means
/// that the full checker is needed, which also reports any error in the file.
pub(super) fn check_if_large(run: Run<'_>) -> Option<(History, LogVerdict)> {
    let journal = run.record.dir.journal();
    let is_shared = run.cluster.capabilities.is_shared;
    let large = if is_shared {
        LARGE_WATCH_BYTES
    } else {
        LARGE_BYTES
    };
    // The measurements of a scenario's steps need the client operations.
    let has_steps = run.spec.ends_with_last_step();
    if journal.metadata().ok()?.len() < large
        || has_steps
        || !run.options.workload.properties().has_streaming_checker
    {
        return None;
    }
    let (history, mut verdict) = check(|| File::open(&journal).ok())?;
    verdict.unmeasured.extend((!is_shared).then_some("disks"));
    Some((history, verdict))
}

fn check<R: Read>(open: impl Fn() -> Option<R>) -> Option<(History, LogVerdict)> {
    let mut chunk = vec![0; 1 << 20];
    let streamed = check_lines(|reader| {
        let mut journal = open()?;
        while !reader.is_stuck()
            && let length @ 1.. = journal.read(&mut chunk).ok()?
        {
            reader.push_bytes(&chunk[..length]).ok()?;
        }
        Some(())
    })?;
    let has_observations = streamed.has_observations;
    let (findings, history) = streamed.conclude(Accuracy::VerdictOnly)?;
    let header = history.header().filter(|header| !header.is_custom())?;
    let mut verdict = evaluate(findings, &header.guarantees);
    verdict.unmeasured = unmeasured_by_stream(&verdict, has_observations);
    Some((history, verdict))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::{Anomaly, Validity, check_full, formats};

    use super::*;

    /// Simulates a run, and returns its streamed verdict after comparing it with the full checker's.
    fn streamed_verdict(options: &str) -> LogVerdict {
        let out = tempfile::tempdir().expect("a directory");
        let given = format!("simulate {options} out={}", out.path().display());
        let spec = plimsoll_clusters::resolve(&given.parse().unwrap()).expect("valid options");
        crate::run(&spec, Default::default()).expect("a run");
        let file = File::open(out.path().join("latest/history.jsonl.zst")).expect("a journal");
        let journal = zstd::decode_all(file).expect("a compressed journal");
        let (_, mut streamed) = check(|| Some(&journal[..])).expect("no need for a full check");
        let history = formats::read(&journal[..]).expect("a history");
        let mut full = evaluate(check_full(&history), &streamed.guarantees);
        full.unmeasured.clone_from(&streamed.unmeasured);
        full.consistency.session_guarantees = streamed.consistency.session_guarantees.clone();
        for verdict in [&mut full, &mut streamed] {
            (verdict.findings).sort_by_key(|finding| (finding.anomaly, finding.message.clone()));
        }
        assert!(full == streamed, "{options}");
        streamed
    }

    #[test]
    fn streamed_losses_equal_those_of_the_full_checker() {
        for (options, valid, anomaly) in [
            (
                "seed=3 acks=1 fault-target=leader time-limit=20",
                Validity::Valid,
                Anomaly::LostWrite,
            ),
            (
                "seed=1 scenario=isr-shrink-kill-leader acks=1 unclean-elections default-timers=false",
                Validity::Valid,
                Anomaly::VanishedRead,
            ),
            (
                "seed=1 bug=ack-all-on-local-append fault-target=leader faults=kill,partition",
                Validity::Invalid,
                Anomaly::LostWrite,
            ),
        ] {
            let verdict = streamed_verdict(options);
            assert_eq!(verdict.valid(), valid, "{options}");
            assert!(verdict.anomaly_counts.contains_key(&anomaly), "{options}");
        }
    }
}
