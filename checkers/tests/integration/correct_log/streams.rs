//! Compares the streaming checker with the full checker.
//!
//! The streaming checker must never accept a history that the full checker rejects, and must accept
//! most valid histories. It must give the same result for operations and for JSON lines.

use plimsoll_checkers::guarantees::{Acks, Guarantees};
use plimsoll_checkers::history::{History, HistoryReader, ReadInfo};
use plimsoll_checkers::models::Level;
use plimsoll_checkers::stream::{Accuracy, LogStream, StreamReader, StreamResult, check_lines};
use plimsoll_checkers::{Anomaly, Findings, LogVerdict, Validity, check, check_full, evaluate};

use super::library_run::LibraryRun;
use super::measured::MeasuredRun;
use super::model::Model;
use crate::sample_size::cases;

fn lines(history: &History) -> Vec<u8> {
    let mut lines = Vec::new();
    if let Some(header) = history.header() {
        lines.extend(serde_json::to_vec(header).unwrap());
        lines.push(b'\n');
    }
    for op in history.ops() {
        op.write_json_line(&mut lines);
    }
    lines
}

fn streamed(history: &History) -> StreamResult {
    let mut reader = StreamReader::new();
    for piece in lines(history).chunks(777) {
        reader.push_bytes(piece).unwrap();
    }
    let by_lines = reader.finish();
    let mut stream = LogStream::new(history.header().cloned());
    for op in history.ops() {
        stream.push(op).unwrap();
    }
    let by_ops = stream.finish();
    assert_eq!(by_lines.suspicions, by_ops.suspicions);
    assert_eq!(by_lines.measures, by_ops.measures);
    by_lines
}

/// Returns whether there are no findings and no unknown reasons.
fn is_clean(findings: &Findings) -> bool {
    findings.findings.is_empty() && findings.not_tested.is_empty()
}

/// Asserts that the checkers agree. Returns whether the streaming and the full checker accept.
pub fn compare(name: &str, history: &History) -> (bool, bool) {
    let findings = check_full(history);
    let streamed = streamed(history);
    let passed = streamed.suspicions.is_empty();
    if !passed {
        compare_losses(name, history);
    }
    let clean = is_clean(&findings);
    if passed {
        let sentences: Vec<_> = findings
            .findings
            .iter()
            .map(|finding| &finding.message)
            .collect();
        assert!(
            clean,
            "{name}: passed, but {sentences:?} {:?}",
            findings.not_tested
        );
        assert_eq!(findings.measures, streamed.measures, "{name}");
        let (full, stream) = (&findings.consistency, &streamed.consistency);
        assert_eq!(full.refutable_reads, stream.refutable_reads, "{name}");
        assert_eq!(full.convergence_ms, stream.convergence_ms, "{name}");
        if stream.level != Level::Unknown {
            assert_eq!(full, stream, "{name}");
        }
    }
    (passed, clean)
}

/// Returns the verdict if the history can be streamed, after comparing it with the full checker's.
pub fn compare_losses(name: &str, history: &History) -> Option<LogVerdict> {
    let lines = lines(history);
    let result = check_lines(|reader| reader.push_bytes(&lines).ok())?;
    let (findings, _) = result.conclude(Accuracy::VerdictOnly)?;
    let guarantees = &history.header()?.guarantees;
    let mut streamed = evaluate(findings, guarantees);
    let mut full = evaluate(check_full(history), guarantees);
    if streamed.consistency.level == Level::Unknown {
        full.consistency.level = Level::Unknown;
    }
    for verdict in [&mut full, &mut streamed] {
        verdict.consistency.session_guarantees.clear();
        (verdict.findings).sort_by_key(|finding| (finding.anomaly, finding.message.clone()));
    }
    assert_eq!(streamed, full, "{name}");
    Some(streamed)
}

#[test]
fn streamed_losses_equal_those_of_the_full_checker() {
    for (acks, bug) in [(Acks::Leader, false), (Acks::All, true)] {
        let (mut lossy, mut streamed) = (0, 0);
        for seed in 100..100 + cases(60) {
            let history = Model::new(seed, acks, bug).run(400);
            let verdict = compare_losses(&format!("seed {seed} {acks:?}"), &history);
            lossy += u32::from(check_full(&history).measures.lost_acked > 0);
            streamed += u32::from(verdict.is_some_and(|verdict| verdict.measures.lost_acked > 0));
        }
        assert!(streamed * 10 > lossy * 9, "{streamed} of {lossy}");
    }
}

#[test]
fn a_large_loss_is_counted_in_full_and_listed_in_part() {
    const LOST: i64 = 5_100;
    let mut run = LibraryRun::new(&[]);
    for offset in 0..=LOST {
        run.submit("a", &[offset + 1]).ack(&[(offset, offset + 1)]);
    }
    let verdict = compare_losses("a large loss", &run.history(&[(0, 1)])).unwrap();
    assert_eq!(verdict.anomaly_counts[&Anomaly::LostWrite], LOST as u64);
    assert_eq!(verdict.measures.lost.len(), LOST as usize);
    assert!(verdict.findings.len() < LOST as usize);
    let json = serde_json::to_value(&verdict).unwrap();
    assert_eq!(json["lost"].as_array().map(Vec::len), Some(5_000));
    assert_eq!(json["lost_omitted"], 100);
}

#[test]
fn streaming_checker_accepts_exactly_the_clean_histories() {
    let (mut passed, mut clean) = (0, 0);
    let seeds = cases(40);
    for seed in 0..seeds {
        for acks in [Acks::All, Acks::Leader] {
            for bug in [false, true] {
                let history = Model::new(seed, acks, bug).run(300);
                let name = format!("seed {seed} {acks:?} bug {bug}");
                let (accepted, was_clean) = compare(&name, &history);
                passed += u32::from(accepted);
                clean += u32::from(was_clean);
            }
        }
    }
    assert!(u64::from(clean) > cases(24), "only {clean} clean histories");
    assert_eq!(passed, clean, "the stream passes everything that is clean");
}

#[test]
fn both_checkers_report_identical_measurements() {
    let seeds = cases(24);
    let (mut passed, mut seen) = (0, [0_u64; 8]);
    for seed in 0..seeds {
        let history = MeasuredRun::new(seed).run(400);
        let (accepted, clean) = compare(&format!("seed {seed}"), &history);
        passed += u64::from(accepted);
        assert!(clean, "seed {seed} generated an invalid log");
        let measures = check_full(&history).measures;
        let counts = [
            measures.indeterminate,
            measures.failed,
            measures.faults,
            measures.leader_changes,
            measures.isr_shrinks,
            measures.acks_in_fault_windows,
            measures.unavailable.writes.worst_ms,
            measures.worst_realtime_lag.map_or(0, |worst| worst.lag),
        ];
        seen.iter_mut()
            .zip(counts)
            .for_each(|(seen, count)| *seen += u64::from(count > 0));
    }
    assert!(passed * 10 > seeds * 9, "{passed} of {seeds} passed");
    assert!(seen.iter().all(|seen| seen * 2 > seeds), "{seen:?}");
}

/// Makes the invocation of each poll name its partition, as in a real run. Without that the stream
/// leaves the whole history to the full checker, and none of its own checks is tested.
fn with_partitions_in_invocations(history: &History) -> History {
    let mut ops = history.ops().to_vec();
    for operation in history.operations() {
        let Some(completion) = operation.completion else {
            continue;
        };
        if !operation.invocation.reads.is_empty() {
            continue;
        }
        let position = ops.partition_point(|op| op.index < operation.invocation.index);
        for (key, read) in completion.reads.iter() {
            let request = ReadInfo {
                from: read.from,
                is_final: read.is_final,
                ..ReadInfo::default()
            };
            ops[position].reads.insert(key.clone(), request);
        }
    }
    History::new(history.header().cloned(), ops).unwrap()
}

#[test]
fn no_golden_history_with_a_finding_passes_the_stream() {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden");
    let mut compared = 0;
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|end| end != "jsonl") {
            continue;
        }
        let mut reader = HistoryReader::new();
        reader.push_bytes(&std::fs::read(&path).unwrap()).unwrap();
        let history = reader.finish().unwrap();
        if history.header().is_some() {
            let name = path.display().to_string();
            compare(&name, &history);
            compare(&name, &with_partitions_in_invocations(&history));
            compared += 1;
        }
    }
    assert!(compared > 50, "{compared}");
}

#[test]
fn detects_violations_before_the_run_ends() {
    let mut detected = 0;
    for seed in 0..200 {
        let history = Model::new(seed, Acks::All, true).run(300);
        let guarantees = history.header().unwrap().guarantees.clone();
        if evaluate(check(&history), &guarantees).valid() != Validity::Invalid {
            continue;
        }
        let mut stream = LogStream::new(history.header().cloned());
        let strict = Guarantees::unspecified();
        for (count, op) in history.ops().iter().enumerate() {
            stream.push(op).unwrap();
            if stream.violation(&strict).is_some() {
                detected += u32::from(count + 1 < history.ops().len());
                break;
            }
        }
    }
    assert!(detected > 30, "detected early in only {detected} runs");
}
