//! Checks the journal of a long watch without loading it, so that the report needs little more memory
//! than the run did.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use plimsoll_checkers::history::History;
use plimsoll_checkers::stream::{Accuracy, StreamReader};
use plimsoll_checkers::{Verdict, evaluate};
use plimsoll_report::unmeasured_by_stream;

/// A smaller journal is loaded, because its report is more detailed.
const LARGE_BYTES: u64 = 32 << 20;

/// Returns the verdict on a large journal, and its history without the client operations. `None` means
/// that the full checker is needed, which also reports any error in the file.
pub(super) fn check_if_large(journal: &Path) -> Option<(History, Verdict)> {
    let file = File::open(journal).ok()?;
    (file.metadata().ok()?.len() >= LARGE_BYTES).then(|| check(file))?
}

fn check(mut journal: impl Read) -> Option<(History, Verdict)> {
    let (mut reader, mut chunk) = (StreamReader::new(), vec![0; 1 << 20]);
    while let length @ 1.. = journal.read(&mut chunk).ok()? {
        reader.push_bytes(&chunk[..length]).ok()?;
    }
    let streamed = reader.finish();
    tracing::debug!(suspicions = ?streamed.suspicions, "streamed the journal");
    streamed.nemesis_ops.as_ref()?;
    let (findings, history) = streamed.conclude(Accuracy::VerdictOnly)?;
    let mut verdict = evaluate(findings, &history.header()?.guarantees);
    verdict.unmeasured = unmeasured_by_stream(&verdict, true);
    Some((history, verdict))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Validity;

    use super::*;

    fn streamed_verdict(options: &str) -> Option<Validity> {
        let out = tempfile::tempdir().expect("a directory");
        let given = format!("simulate seed=1 {options} out={}", out.path().display());
        let spec = plimsoll_clusters::resolve(&given.parse().unwrap()).expect("valid options");
        crate::run(&spec, Default::default()).expect("a run");
        let file = File::open(out.path().join("latest/history.jsonl.zst")).expect("a journal");
        let journal = zstd::Decoder::new(file).expect("a decoder");
        check(journal).map(|(_, verdict)| verdict.valid)
    }

    #[test]
    fn a_loss_is_left_to_the_full_checker() {
        assert_eq!(
            streamed_verdict("faults=none time-limit=1"),
            Some(Validity::Valid)
        );
        assert_eq!(
            streamed_verdict("scenario=isr-shrink-kill-leader acks=1 unclean-elections"),
            None
        );
    }
}
