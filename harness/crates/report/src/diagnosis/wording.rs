//! The sentences for a diagnosis and for the steps in the life of an input.

use plimsoll_checkers::diagnosis::{Diagnosis, Step};
use plimsoll_checkers::history::request_log::Reply;

use crate::numbers::counted;

/// Returns what the bug is, as a clause without a final period.
pub fn title(diagnosis: Diagnosis) -> &'static str {
    texts(diagnosis).0
}

/// Returns what to change, or else how to learn more, in complete sentences.
pub fn fix(diagnosis: Diagnosis) -> &'static str {
    texts(diagnosis).1
}

#[rustfmt::skip]
fn texts(diagnosis: Diagnosis) -> (&'static str, &'static str) {
    match diagnosis {
        Diagnosis::Skipped => (
            "inputs are skipped by an offset reset or a seek",
            "Set auto.offset.reset=earliest; the default is latest. If the application seeks, never go past an unfinished input.",
        ),
        Diagnosis::SkippedAtRestart => (
            "a restart resumes beyond inputs whose outputs were never sent",
            "Save a position in the source only after the outputs of all inputs up to it have been acknowledged, and resume there. If inputs can share a position, as the rows of one statement do, read them again.",
        ),
        Diagnosis::CommittedBeforeWork => (
            "inputs are committed before the work is done",
            "Commit an input, or save its position, only after its output has been acknowledged. Switch off auto-commit if records pass through a queue, a buffer or another thread.",
        ),
        Diagnosis::CommittedAtShutdown => (
            "a graceful shutdown commits inputs that it does not finish",
            "When the instance stops, finish the batch, or commit only the inputs that are done. Some libraries mark a whole batch as done when its handler returns.",
        ),
        Diagnosis::CommittedBeforeAck => (
            "the commit does not wait for the send",
            "Wait for the acknowledgment of every output before you commit its input or save its position. Auto-commit does not wait for it.",
        ),
        Diagnosis::AcceptedBeforeAck => (
            "a request is answered before its output is acknowledged",
            "Respond only after the broker has acknowledged the output, and respond with an error if the send fails.",
        ),
        Diagnosis::CommittedOutsideTransaction => (
            "offsets are committed outside the transaction of their outputs",
            "Switch off auto-commit, and send the offsets to the transaction.",
        ),
        Diagnosis::IgnoredDeliveryError => (
            "a delivery error is ignored",
            "Check the result of every send; flush() also returns after a failure. Send a failed output again, or stop without committing its input.",
        ),
        Diagnosis::SkippedRedelivery => (
            "a redelivered input is skipped, although its output was never written",
            "Mark an input as done only after its output has been acknowledged. If you also write to a database, keep the output in an outbox table until then.",
        ),
        Diagnosis::Dropped => (
            "inputs are dropped by an instance that keeps running",
            "Look for a full queue or a swallowed error in the log. Slow down the consumer instead, and commit only finished inputs.",
        ),
        Diagnosis::DroppedInRebalance => (
            "inputs that are held during a rebalance are dropped",
            "Finish the work in flight when partitions are revoked, or seek back to its first offset. If a library discards it, update the library or report the bug.",
        ),
        Diagnosis::DroppedInDependencyFault => (
            "inputs are dropped while a dependency fails",
            "Retry the call until it succeeds, or send the input to a dead-letter topic. Many frameworks skip a record after a few attempts.",
        ),
        Diagnosis::DroppedWhileOutputStalled => (
            "inputs are dropped while the output is slow",
            "No send was given up, so look at what happens under backpressure: a full queue, or records that are discarded when the consumer pauses.",
        ),
        Diagnosis::DroppedWithMalformedInput => (
            "a malformed input takes the rest of its batch with it",
            "Handle each record's error separately, and send that record to a dead-letter topic.",
        ),
        Diagnosis::DroppedFromSideTopic => (
            "inputs are consumed from a side topic and then have no output",
            "Produce the output or a dead letter before you commit a retry. If that topic holds dead letters, declare it in `dead-letter-topics`.",
        ),
        Diagnosis::WeakAcks => (
            "outputs are sent without acks=all",
            "Set acks=all.",
        ),
        Diagnosis::LostByCluster => (
            "the cluster lost outputs that it had acknowledged",
            "The application did its part. Run `plimsoll audit` on the cluster, without --app.",
        ),
        Diagnosis::Stalled => (
            "the application stalls; the inputs wait and are not lost",
            "Let the process exit when an error ends its work, or resume a paused partition. Give every call a timeout.",
        ),
        Diagnosis::CrashLoop => (
            "one input crashes the application every time",
            "Send an input that cannot be processed to a dead-letter topic. Treat a duplicate key after a redelivery as success.",
        ),
        Diagnosis::Redelivered => (
            "a redelivered input has its effect twice",
            "Write the output and the offset in one transaction. For another sink, store the input's id with the effect, and skip the ids that are already there.",
        ),
        Diagnosis::RetriedWithoutIdempotence => (
            "a send that was applied is retried without idempotence",
            "Set enable.idempotence=true, and leave the retries to the client library.",
        ),
        Diagnosis::RepeatedCall => (
            "a call that may have been applied is repeated",
            "Give the call an idempotency key that follows from the input, such as a unique index on its id.",
        ),
        Diagnosis::OvertakenRetry => (
            "a later output overtakes the retry of a failed send",
            "Set enable.idempotence=true, and leave the retries to the client library. If it still happens, update the library or report the bug.",
        ),
        Diagnosis::SentOutOfOrder => (
            "the inputs of one key are processed out of order",
            "Give all inputs of a key to the same thread or task.",
        ),
        Diagnosis::WrongAfterTakeover => (
            "outputs are wrong after a restart or a rebalance",
            "Look for state that only the first instance had in memory. Store it, and restore it before you process a partition. If a total is too low, also check that no input is committed before it is counted.",
        ),
        Diagnosis::WrongInDependencyFault => (
            "outputs are wrong while a dependency fails",
            "Retry the call instead of using a default. If the fallback is intended, list its field in `ignore-fields`.",
        ),
        Diagnosis::NewIdempotencyKey => (
            "a repeated output gets a new idempotency key",
            "Derive the key from the input, such as from its partition and offset.",
        ),
        Diagnosis::Unknown => (
            "the cause is unknown",
            "No rule explains these requests. The report of the run has its timeline and the logs.",
        ),
        Diagnosis::UnknownWithoutIds => (
            "the cause is unknown, because the outputs do not name their inputs",
            "Add --output-id, so that each input can be followed.",
        ),
        Diagnosis::UnknownWithoutRequestLog => (
            "there is no diagnosis, because the application's requests could not be read",
            "The request log needs --app, plaintext connections to KAFKA_BOOTSTRAP_SERVERS, and namespaces if there are several instances.",
        ),
    }
}

/// Describes a step in the life of the input `id`. The name of any instance comes before it.
pub(super) fn step(step: &Step, id: i64) -> String {
    match step {
        Step::Written(partition, offset) => format!("written to {partition} at offset {offset}"),
        Step::Accepted => "accepted".to_owned(),
        Step::Fetched(first, end) => match end.saturating_sub(1) {
            last if last == *first => format!("fetched offset {first}"),
            last => format!("fetched offsets {first} to {last}"),
        },
        Step::Sent(own, partition) if *own == id => format!("sent its output to {partition}"),
        Step::Sent(other, partition) => format!("sent the output of input {other} to {partition}"),
        Step::Replied(Reply::Ok) => "got an acknowledgment".to_owned(),
        Step::Replied(Reply::Error { name, .. }) => format!("got the error {name}"),
        Step::Replied(Reply::Missing) => "got no response".to_owned(),
        Step::Retried(count) => format!("made {}", counted(*count, "more attempt")),
        Step::Committed(offset) => format!("committed offset {offset}"),
        Step::Joined => "asked to join the group".to_owned(),
        Step::Terminated => "got SIGTERM".to_owned(),
        Step::Started => "started".to_owned(),
        Step::Exited(status) => format!("exited ({status})"),
        Step::Fault(label) => format!("fault began: {label}"),
        Step::Healed(label) => format!("fault ended: {label}"),
    }
}
