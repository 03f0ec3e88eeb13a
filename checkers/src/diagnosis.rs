//! The bugs that the request log of an application can show, and the evidence for one.
//!
//! These are only the types. The rules are in the checker of the `app` workload.

use serde::{Deserialize, Serialize};

use crate::history::request_log::Reply;

/// Why an application violated its guarantee. Each is a rule over its requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Diagnosis {
    /// The instance that went past a lost input never fetched it.
    Skipped,
    /// It came from a database or a file, no output was sent, and a restarted instance went on with newer ones.
    SkippedAtRestart,
    /// It was fetched and committed before any attempt to send its output.
    CommittedBeforeWork,
    /// The same, by an instance that had been told to shut down.
    CommittedAtShutdown,
    /// Its output was sent, and it was committed before any acknowledgment.
    CommittedBeforeAck,
    /// The application accepted it as a request before its output was acknowledged.
    AcceptedBeforeAck,
    /// Its output was in an aborted transaction, and its offset was not.
    CommittedOutsideTransaction,
    /// Its output failed and was never sent again.
    IgnoredDeliveryError,
    /// It was fetched again after a restart or a failed send, and then no output was sent.
    SkippedRedelivery,
    /// An instance fetched it, sent nothing for it, and lived on.
    Dropped,
    /// The same, with a rebalance while the instance held it.
    DroppedInRebalance,
    /// The same, while a dependency had a fault.
    DroppedInDependencyFault,
    /// The same, while the sends of other outputs failed.
    DroppedWhileOutputStalled,
    /// The same, while the instance also held a malformed input.
    DroppedWithMalformedInput,
    /// It was written to another topic and consumed from there.
    DroppedFromSideTopic,
    /// Its output was sent without acks=all.
    WeakAcks,
    /// Its output was acknowledged with acks=all, and is not in the topic.
    LostByCluster,
    /// It was neither committed nor processed, although no fault was active.
    Stalled,
    /// The application kept exiting at one offset.
    CrashLoop,
    /// An input that was delivered again had its effect twice.
    Redelivered,
    /// The broker applied a send whose acknowledgment was lost, and also its retry.
    RetriedWithoutIdempotence,
    /// It was fetched once, and had its effect twice while a dependency had a fault.
    RepeatedCall,
    /// The output of a later input was applied between a failed send and its retry.
    OvertakenRetry,
    /// One instance made its first attempts in the wrong order.
    SentOutOfOrder,
    /// A wrong output came from an instance that had taken over the partition, or got it again in a rebalance.
    WrongAfterTakeover,
    /// An output is wrong whose input was held while a dependency had a fault.
    WrongInDependencyFault,
    /// A repeated output has another idempotency key.
    NewIdempotencyKey,
    /// No rule applies.
    Unknown,
    /// The outputs do not name their inputs, so none can be followed.
    UnknownWithoutIds,
    /// The requests could not be read.
    UnknownWithoutRequestLog,
}

impl Diagnosis {
    /// Returns whether it names no bug.
    pub fn is_unknown(self) -> bool {
        matches!(
            self,
            Self::Unknown | Self::UnknownWithoutIds | Self::UnknownWithoutRequestLog
        )
    }

    /// Returns whether this bug also shows as `other`, depending on the moment of a fault.
    pub fn explains(self, other: Self) -> bool {
        use Diagnosis::{
            AcceptedBeforeAck, CommittedAtShutdown, CommittedBeforeAck, CommittedBeforeWork,
            Dropped, DroppedInDependencyFault, DroppedInRebalance, DroppedWhileOutputStalled,
            IgnoredDeliveryError,
        };
        match (self, other) {
            // A record in the producer's buffer looks like one that has not been processed.
            (CommittedBeforeWork, CommittedBeforeAck)
            | (CommittedBeforeAck, CommittedBeforeWork) => true,
            // One that always commits too early also does so when it stops.
            (CommittedBeforeWork | CommittedBeforeAck, CommittedAtShutdown) => true,
            // An application that does not wait for a send does not see it fail.
            (
                CommittedBeforeWork | CommittedBeforeAck | AcceptedBeforeAck,
                IgnoredDeliveryError,
            ) => true,
            // One that drops inputs in calm times also does so during a fault.
            (
                Dropped,
                DroppedInRebalance | DroppedInDependencyFault | DroppedWhileOutputStalled,
            ) => true,
            _ => self == other,
        }
    }
}

/// The violations of one run that have the same diagnosis.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosed {
    /// The diagnosis.
    pub diagnosis: Diagnosis,
    /// The name of the anomaly, such as `lost-input`.
    pub anomaly: String,
    /// The number of affected inputs. It is 0 if the violation names none.
    pub inputs: u64,
    /// The description of the first violation.
    pub message: String,
    /// What happened to the first of those inputs.
    pub life: Option<Life>,
}

/// What happened to one input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    /// The input's id.
    pub id: i64,
    /// The events in order of time.
    pub events: Vec<LifeEvent>,
    /// What the last instance that held it logged at that time.
    pub log: Option<LogExcerpt>,
}

/// One event in a [`Life`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LifeEvent {
    /// Nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The instance, unless it concerns none.
    pub instance: Option<String>,
    /// What happened.
    pub step: Step,
}

/// What happened in a [`LifeEvent`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// The input was acknowledged, at this offset of this partition.
    Written(String, i64),
    /// An input that is not a record of a topic was accepted.
    Accepted,
    /// The instance received the offsets in this range, whose end is exclusive.
    Fetched(i64, i64),
    /// The instance sent an output of the input with this id to this partition.
    Sent(i64, String),
    /// The instance got this reply to its send.
    Replied(Reply),
    /// This many further attempts to send are left out.
    Retried(u64),
    /// The instance committed this offset, which is past the input.
    Committed(i64),
    /// The instance asked to join its group.
    Joined,
    /// The instance got SIGTERM.
    Terminated,
    /// The instance started.
    Started,
    /// The instance exited with this status.
    Exited(String),
    /// The fault with this label began.
    Fault(String),
    /// The fault with this label ended.
    Healed(String),
}

/// A few lines of an instance's log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogExcerpt {
    /// The instance.
    pub instance: String,
    /// The lines that report an error, and then the last of the others.
    pub lines: Vec<String>,
}
