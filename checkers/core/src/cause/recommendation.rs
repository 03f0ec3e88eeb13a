//! What each bug of an application is called, and how to fix it.
//!
//! Each bug has a usual fix. If that asks for a [`Practice`], the bug also has a fix for an application
//! that already follows the practice. A test checks this for every combination.

use super::{CauseKind, Practice, Practices};

/// The fix of both ways to commit too early, which the requests cannot always tell apart.
const COMMIT_LAST: &str = "Commit an input's offset only after its output has been delivered: flush the producer, check every send, and then commit. Automatic commits do not wait for that, so if they are on, set enable.auto.commit=false.";
/// The fix of a transaction that Kafka cannot tell from that of the partition's current owner.
const FENCE_TRANSACTIONS: &str = "Pass the consumer's current group metadata with the offsets of each transaction, so that Kafka refuses those of an instance that has lost its partitions. Get it from the consumer every time, and abort the transaction if the offsets are refused.";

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

    /// Returns what to change in an application with these `practices`, or else how to learn more, in
    /// complete sentences.
    pub fn recommendation(self, practices: Practices) -> Option<&'static str> {
        let usual = wording(self)?.recommendation;
        let mut alternatives = alternatives(self).iter();
        let fitting = alternatives.find(|(practice, _)| practices.contains(*practice));
        Some(fitting.map_or(usual, |(_, text)| *text))
    }
}

/// Returns the fixes for applications that follow a practice. The first that applies replaces the usual one.
fn alternatives(kind: CauseKind) -> &'static [(Practice, &'static str)] {
    match kind {
        CauseKind::Skipped => &[(
            Practice::ResetsToEarliest,
            "Without a commit, the consumer already starts at the oldest record. Look for a seek, or for a commit of an offset that the instance has not reached, as in a rebalance callback.",
        )],
        CauseKind::CommittedBeforeWork | CauseKind::CommittedBeforeAck => &[(
            Practice::CommitsOnlyInTransactions,
            "Give a transaction only the offsets of inputs whose outputs are in it. The position of the consumer can be ahead of those.",
        )],
        CauseKind::CommittedBeforeFlush => &[(
            Practice::CommitsOnlyInTransactions,
            "Give a transaction only the offsets of inputs whose window is in it, either as an output or as stored state.",
        )],
        CauseKind::CommittedOutsideTransaction => &[(
            Practice::OffsetsInTransactions,
            "The transactions already have offsets, but the consumer also commits by itself. Set enable.auto.commit=false, and remove every other commit.",
        )],
        CauseKind::SkippedRedelivery => &[(
            Practice::Transactions,
            "Mark an input as done only after the transaction with its output has committed. An abort must also undo that mark.",
        )],
        CauseKind::DroppedInDependencyFault => &[(
            Practice::DeadLetters,
            "Retry the call until it succeeds. The application sets other inputs aside in a topic, so check why this error does not reach that handler.",
        )],
        CauseKind::DroppedWithMalformedInput => &[(
            Practice::DeadLetters,
            "Handle each record's error separately, and go on with the rest of the batch after setting that record aside.",
        )],
        CauseKind::CrashLoop => &[(
            Practice::DeadLetters,
            "Catch the error, and set that input aside like the others that fail. An error in a deserializer often comes before that handler. If you write to a database, treat a duplicate key as success.",
        )],
        CauseKind::Redelivered => &[
            (
                Practice::FencedTransactions,
                "The transactions already have the offsets and are fenced, so look for what an abort does not undo, such as state in memory, a database or a second producer. Also check that each transaction has the offset after its last input.",
            ),
            (Practice::OffsetsInTransactions, FENCE_TRANSACTIONS),
            (
                Practice::Transactions,
                "The outputs are already in transactions, but the offsets are not. Send the offsets to the transaction, with the consumer's group metadata, and commit them in no other way.",
            ),
        ],
        CauseKind::RetriedWithoutIdempotence => &[(
            Practice::Idempotence,
            "The producer is already idempotent, but that covers only the library's own retries. Do not send a record again after a timeout, because it may have been written. Let the library retry for longer, or let the receiver skip the ids that it has seen.",
        )],
        CauseKind::OvertakenRetry => &[(
            Practice::Idempotence,
            "The producer is already idempotent, but that orders only the library's own retries. If the application sends a failed output again, hold back the later outputs of its key until then. If it exits instead, stop the producer at the first failure, as enable.gapless.guarantee=true does in librdkafka. Otherwise update the library or report the bug.",
        )],
        CauseKind::WrongAfterTakeover => &[(
            Practice::Transactions,
            "Look for state that only the first instance had in memory, or that an abort does not undo. Store it in the same transaction as the outputs, as in a changelog topic, and restore it before you process a partition.",
        )],
        _ => &[],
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
        CauseKind::CommittedOutOfOrder => Wording {
            title: "the commit of a finished input also covers older ones that are still in progress",
            recommendation: "Commit each partition only up to its oldest unfinished input, because a committed offset covers all earlier ones. Let one task commit in the order of fetching, or give each partition to a single worker. Neither the workers nor a timer can commit on their own.",
        },
        CauseKind::AcceptedBeforeAck => Wording {
            title: "a request is answered before its output is acknowledged",
            recommendation: "Respond only after the broker has acknowledged the output, and respond with an error if the send fails.",
        },
        CauseKind::CommittedOutsideTransaction => Wording {
            title: "offsets are committed outside the transaction of their outputs",
            recommendation: "Set enable.auto.commit=false, and send the offsets to the transaction.",
        },
        CauseKind::SkippedAfterAbort => Wording {
            title: "the inputs of an aborted transaction are not processed again",
            recommendation: "After an abort, seek back to the committed offsets, or exit. An abort does not move the consumer back.",
        },
        CauseKind::IgnoredDeliveryError => Wording {
            title: "the application goes on after a failed send, and never repeats it",
            recommendation: "After a failed send, send the output again, seek back to its input, or exit without a commit. Leaving out one commit is not enough, because the next one covers that input too. Check the result of every send if you do not yet; flush() also returns after a failure.",
        },
        CauseKind::SkippedAfterFailedSend => Wording {
            title: "a batch with a failed send is left uncommitted, but the next commit covers it",
            recommendation: "After a failed send, seek back to the first input of the batch, send the output again, or exit. Leaving out a commit does not deliver an input again: the consumer has moved on, and a committed offset covers all earlier ones.",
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
        CauseKind::StalledAfterRebalance => Wording {
            title: "a partition is never fetched again after a rebalance; its inputs wait and are not lost",
            recommendation: "If the application pauses partitions, resume them when they are revoked, or keep track of them until they are assigned again: some libraries keep a pause across a rebalance. Otherwise look in the log for an error during the rebalance, and let the process exit on it. If there is none, update the library or report the bug.",
        },
        CauseKind::CrashLoop => Wording {
            title: "one input crashes the application every time",
            recommendation: "Catch the error, send that input to a dead-letter topic, and go on. If you write to a database, treat a duplicate key as success, because the input is already stored.",
        },
        CauseKind::CrashAtStartup => Wording {
            title: "the application keeps exiting when it is started again",
            recommendation: "It exits before it fetches any input. Look in its log for what the previous process left behind, such as a lock file or half-written state, and let a new process recover from that.",
        },
        CauseKind::CommittedOneShort => Wording {
            title: "commits stay one short of the end, so each restart repeats an input; nothing is lost",
            recommendation: "Once a record is processed, commit its offset plus 1. A committed offset names the next record to read, and not the last one that is done.",
        },
        CauseKind::CommittedTooFar => Wording {
            title: "commits go too far, so a restart skips an input",
            recommendation: "Commit the offset of the last processed record of that partition plus 1, and no more. Do not add 1 to the consumer's position, or in a call that adds it by itself.",
        },
        CauseKind::MissedHeartbeats => Wording {
            title: "the consumer sends no heartbeat during a batch, and its session expires before it commits",
            recommendation: "Send heartbeats while you work on a batch, as by calling heartbeat() after each record in KafkaJS, and do not block the thread that sends them. Or fetch so few records that a batch takes much less than the session timeout.",
        },
        CauseKind::PollIntervalExceeded => Wording {
            title: "a full batch takes longer than max.poll.interval.ms, so it is never committed",
            recommendation: "Take fewer records from each poll, as with a lower max.poll.records, or raise max.poll.interval.ms well above the time that a full batch takes. A longer session timeout does not help.",
        },
        CauseKind::UnfencedTransaction => Wording {
            title: "an instance that has lost its partition can still commit its transaction",
            recommendation: FENCE_TRANSACTIONS,
        },
        CauseKind::TransactionAcrossRebalance => Wording {
            title: "a transaction commits inputs from before a rebalance",
            recommendation: "End the open transaction in the callback for revoked partitions, and abort it if they were lost. Also discard the inputs that are still buffered. Kafka checks only the generation at the commit, and not the one in which an input was fetched.",
        },
        CauseKind::Redelivered => Wording {
            title: "a redelivered input has its effect twice",
            recommendation: "Write the output and the offset in one transaction. For another sink, store the input's id with the effect, and skip the ids that are already there.",
        },
        CauseKind::RetriedWithoutIdempotence => Wording {
            title: "a send that was already applied is repeated",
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
            recommendation: "Give all inputs of a key to the same thread or task, and send their outputs in the order of the inputs.",
        },
        CauseKind::PartitionerIgnoresKey => Wording {
            title: "the producer ignores the key when it chooses a partition",
            recommendation: "Choose the partition from a hash of the key. Remove any round-robin or random partitioner, and any partition that the code sets itself. In kafka-go, give the Writer a Balancer such as Murmur2Balancer, because its default is round-robin.",
        },
        CauseKind::UnstablePartitioner => Wording {
            title: "a key moves to another partition after a restart, a rebalance or a failure",
            recommendation: "Let the partition depend only on the key and the number of partitions. Use a hash that is the same in every process, such as murmur2, and do not avoid partitions that are unavailable.",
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

#[cfg(test)]
mod tests {
    use strum::VariantArray;

    use super::*;

    /// Returns the words, in lowercase, with which a recommendation asks for `practice`.
    fn requests_for(practice: Practice) -> &'static [&'static str] {
        match practice {
            Practice::ResetsToEarliest => &["auto.offset.reset"],
            Practice::Idempotence => &["enable.idempotence"],
            Practice::Transactions => &[
                "in one transaction",
                "transactions prevent",
                "use transactions",
            ],
            Practice::OffsetsInTransactions => &["send the offsets to"],
            Practice::FencedTransactions => &["group metadata"],
            Practice::CommitsOnlyInTransactions => &["enable.auto.commit"],
            Practice::DeadLetters => &["to a dead-letter topic"],
        }
    }

    /// Returns whether a run can show these `practices`, and have a finding of this `kind`.
    fn is_possible(kind: CauseKind, practices: Practices) -> bool {
        let implies = |one, other| !practices.contains(one) || practices.contains(other);
        let contradiction = match kind {
            CauseKind::UnfencedTransaction => Some(Practice::FencedTransactions),
            CauseKind::CommittedOutsideTransaction => Some(Practice::CommitsOnlyInTransactions),
            _ => None,
        };
        implies(
            Practice::FencedTransactions,
            Practice::OffsetsInTransactions,
        ) && implies(
            Practice::CommitsOnlyInTransactions,
            Practice::OffsetsInTransactions,
        ) && contradiction.is_none_or(|practice| !practices.contains(practice))
    }

    #[test]
    fn no_recommendation_asks_for_what_the_application_already_does() {
        for subset in 0..1_u32 << Practice::VARIANTS.len() {
            let all = Practice::VARIANTS.iter().copied();
            let followed = Vec::from_iter(all.filter(|each| subset & (1 << *each as u32) != 0));
            let practices = Practices::from(followed.clone());
            for &kind in CauseKind::VARIANTS {
                if !is_possible(kind, practices) {
                    continue;
                }
                let text = kind.recommendation(practices).unwrap_or_default();
                for words in followed.iter().flat_map(|each| requests_for(*each)) {
                    let asks = text.to_lowercase().contains(*words);
                    assert!(!asks, "{kind:?} with {followed:?}: {text}");
                }
            }
        }
    }

    #[test]
    fn each_step_toward_exactly_once_is_recommended_until_it_is_taken() {
        let mut followed = Vec::new();
        for next in [
            Practice::Transactions,
            Practice::OffsetsInTransactions,
            Practice::FencedTransactions,
        ] {
            let fix = CauseKind::Redelivered.recommendation(followed.clone().into());
            let text = fix.unwrap().to_lowercase();
            assert!(text.contains(requests_for(next)[0]), "{text}");
            followed.push(next);
        }
    }
}
