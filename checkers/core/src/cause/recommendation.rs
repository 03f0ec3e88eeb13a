//! What each bug of an application is called, and how to fix it.

use super::CauseKind;

/// The fix of both ways to commit too early, which the requests cannot always tell apart.
const COMMIT_LAST: &str = "Commit an input's offset only after its output has been delivered: flush the producer, check every send, and then commit. Automatic commits do not wait for that, so if they are on, set enable.auto.commit=false.";

struct Wording {
    title: &'static str,
    recommendation: &'static str,
}

impl CauseKind {
    /// Returns what an application's bug is, as a clause without a final period. Any other cause has
    /// its [label](Self::label).
    pub fn title(self) -> &'static str {
        wording(self).map_or(self.label(), |wording| wording.title)
    }

    /// Returns what to change in an application, or else how to learn more, in complete sentences.
    pub fn recommendation(self) -> Option<&'static str> {
        wording(self).map(|wording| wording.recommendation)
    }
}

fn wording(kind: CauseKind) -> Option<Wording> {
    Some(match kind {
        CauseKind::Skipped => Wording {
            title: "inputs are skipped by an offset reset or a seek",
            recommendation: "Set auto.offset.reset=earliest; the default is latest. If the application seeks, never go past an unfinished input.",
        },
        CauseKind::SkippedAtRestart => Wording {
            title: "a restart resumes beyond inputs whose outputs were never sent",
            recommendation: "Save a position in the source only after the outputs of all inputs up to it have been acknowledged, and resume there. If inputs can share a position, as the rows of one statement do, read them again.",
        },
        CauseKind::CommittedBeforeWork => Wording {
            title: "inputs are committed before the work is done",
            recommendation: COMMIT_LAST,
        },
        CauseKind::CommittedAtShutdown => Wording {
            title: "a graceful shutdown commits inputs that it does not finish",
            recommendation: "When the instance stops, finish the batch, or commit only the inputs that are done. Some libraries mark a whole batch as done when its handler returns.",
        },
        CauseKind::CommittedBeforeFlush => Wording {
            title: "inputs are committed while their sums are only in memory",
            recommendation: "Commit only after the outputs of a window have been sent and acknowledged, or store the open window durably before each commit. Automatic commits do not wait for that, so if they are on, set enable.auto.commit=false.",
        },
        CauseKind::CommittedBeforeJoin => Wording {
            title: "inputs are committed while they wait in memory for the other part of their join",
            recommendation: "Store a waiting input durably before you commit it, as in a changelog topic or a database, and restore it when a partition is assigned. Or commit no further than the oldest input that is still waiting.",
        },
        CauseKind::CommittedBeforeAck => Wording {
            title: "the commit does not wait for the send",
            recommendation: COMMIT_LAST,
        },
        CauseKind::AcceptedBeforeAck => Wording {
            title: "a request is answered before its output is acknowledged",
            recommendation: "Respond only after the broker has acknowledged the output, and respond with an error if the send fails.",
        },
        CauseKind::CommittedOutsideTransaction => Wording {
            title: "offsets are committed outside the transaction of their outputs",
            recommendation: "Set enable.auto.commit=false, and send the offsets to the transaction.",
        },
        CauseKind::IgnoredDeliveryError => Wording {
            title: "a delivery error is ignored",
            recommendation: "Check the result of every send; flush() also returns after a failure. Send a failed output again, or stop without committing its input.",
        },
        CauseKind::SkippedRedelivery => Wording {
            title: "a redelivered input is skipped, although its output was never written",
            recommendation: "Mark an input as done only after its output has been acknowledged. If you also write to a database, keep the output in an outbox table until then.",
        },
        CauseKind::Dropped => Wording {
            title: "inputs are dropped by an instance that keeps running",
            recommendation: "Look for a full queue or a swallowed error in the log. Slow down the consumer instead, and commit only finished inputs.",
        },
        CauseKind::DroppedInRebalance => Wording {
            title: "inputs that are held during a rebalance are dropped",
            recommendation: "Finish the work in flight when partitions are revoked, or seek back to its first offset. If a library discards it, update the library or report the bug.",
        },
        CauseKind::DroppedInDependencyFault => Wording {
            title: "inputs are dropped while a dependency fails",
            recommendation: "Retry the call until it succeeds, or send the input to a dead-letter topic. Many frameworks skip a record after a few attempts.",
        },
        CauseKind::DroppedWhileOutputStalled => Wording {
            title: "inputs are dropped while the output is slow",
            recommendation: "No send was given up, so look at what happens under backpressure: a full queue, or records that are discarded when the consumer pauses.",
        },
        CauseKind::DroppedWithMalformedInput => Wording {
            title: "a malformed input takes the rest of its batch with it",
            recommendation: "Handle each record's error separately, and send that record to a dead-letter topic.",
        },
        CauseKind::DroppedFromSideTopic => Wording {
            title: "inputs are consumed from a side topic and then have no output",
            recommendation: "Produce the output or a dead letter before you commit a retry. If that topic holds dead letters, declare it in `dead-letter-topics`.",
        },
        CauseKind::WeakAcks => Wording {
            title: "outputs are sent without acks=all",
            recommendation: "Set acks=all.",
        },
        CauseKind::LostByCluster => Wording {
            title: "the cluster lost outputs that it had acknowledged",
            recommendation: "The application did its part. Run `plimsoll audit` on the cluster, without --app.",
        },
        CauseKind::Stalled => Wording {
            title: "the application stalls; the inputs wait and are not lost",
            recommendation: "Let the process exit when an error ends its work, or resume a paused partition. Give every call a timeout.",
        },
        CauseKind::CrashLoop => Wording {
            title: "one input crashes the application every time",
            recommendation: "Catch the error, send that input to a dead-letter topic, and go on. If you write to a database, treat a duplicate key as success, because the input is already stored.",
        },
        CauseKind::Redelivered => Wording {
            title: "a redelivered input has its effect twice",
            recommendation: "Write the output and the offset in one transaction. For another sink, store the input's id with the effect, and skip the ids that are already there.",
        },
        CauseKind::RetriedWithoutIdempotence => Wording {
            title: "a send that was applied is retried without idempotence",
            recommendation: "Set enable.idempotence=true, and leave the retries to the client library.",
        },
        CauseKind::RepeatedCall => Wording {
            title: "a call that may have been applied is repeated",
            recommendation: "Give the call an idempotency key that follows from the input, such as a unique index on its id.",
        },
        CauseKind::OvertakenRetry => Wording {
            title: "a later output overtakes the retry of a failed send",
            recommendation: "Set enable.idempotence=true, and leave the retries to the client library. If it still happens, update the library or report the bug.",
        },
        CauseKind::ProcessedOutOfOrder => Wording {
            title: "the inputs of one key are processed out of order",
            recommendation: "Give all inputs of a key to the same thread or task.",
        },
        CauseKind::WrongAfterTakeover => Wording {
            title: "outputs are wrong after a restart or a rebalance",
            recommendation: "Look for state that only the first instance had in memory. Store it, and restore it before you process a partition. If a total is too low, also check that no input is committed before it is counted, and that an instance cannot overwrite newer state after it has lost its partition. Transactions prevent both.",
        },
        CauseKind::WrongInDependencyFault => Wording {
            title: "outputs are wrong while a dependency fails",
            recommendation: "Retry the call instead of using a default. If the fallback is intended, list its field in `ignore-fields`.",
        },
        CauseKind::NewIdempotencyKey => Wording {
            title: "a repeated output gets a new idempotency key",
            recommendation: "Derive the key from the input, such as from its partition and offset.",
        },
        CauseKind::Unknown => Wording {
            title: "the cause is unknown",
            recommendation: "No rule explains these requests. The report of the run has its timeline and the logs.",
        },
        CauseKind::UnknownWithoutIds => Wording {
            title: "the cause is unknown, because the outputs do not name their inputs",
            recommendation: "Add --output-id, so that each input can be followed.",
        },
        CauseKind::UnknownWithoutRequestLog => Wording {
            title: "the cause is unknown, because the application's requests could not be read",
            recommendation: "The request log needs --app, plaintext connections to KAFKA_BOOTSTRAP_SERVERS, and namespaces if there are several instances.",
        },
        _ => return None,
    })
}
