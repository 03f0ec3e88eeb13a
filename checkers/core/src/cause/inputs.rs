//! The causes of an application's violations, and the life of an input as the evidence for one.
//!
//! These are only the types. The rules are in the checker of the `app` workload.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{CauseKind, Practices};
use crate::finding::Anomaly;
use crate::history::pipeline::Irregularity;
use crate::history::request_log::Reply;

/// The violations of one run of an application that have the same anomaly and cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CauseSummary {
    /// How they came about.
    pub kind: CauseKind,
    /// The anomaly, such as `lost-input`.
    pub anomaly: Anomaly,
    /// The number of affected inputs. It is 0 if the violation names none.
    pub inputs: u64,
    /// The output topics that were affected, if the application has several.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub topics: BTreeSet<String>,
    /// The description of the first violation.
    pub message: String,
    /// What happened to the first of those inputs.
    pub life: Option<Life>,
    /// What the application was seen to do in that run.
    #[serde(default)]
    pub practices: Practices,
}

impl CauseSummary {
    /// Returns what to change in the application, or else how to learn more.
    pub fn recommendation(&self) -> Option<&'static str> {
        self.kind.recommendation(self.practices)
    }
}

/// What happened to one input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    /// The input's id.
    pub id: i64,
    /// Whether the harness sent an unreadable value in place of its usual one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_malformed: bool,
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
    /// An input with which this one is to be joined was acknowledged, at this offset of this
    /// partition.
    PartWritten(String, i64),
    /// The harness wrote an irregularity at this offset of this partition.
    Irregular(Irregularity, String, i64),
    /// An input that is not a record of a topic was accepted.
    Accepted,
    /// The instance received the offsets in this range, whose end is exclusive.
    Fetched(i64, i64),
    /// The instance received an input with which this one is to be joined.
    FetchedPart,
    /// The instance sent an output of the input with this id to this partition.
    Sent(i64, String),
    /// The instance got this reply to its send.
    Replied(Reply),
    /// The instance got no reply, because the proxy discarded its send.
    Discarded,
    /// This many further attempts to send are left out.
    Retried(u64),
    /// The instance committed this offset.
    Committed(i64),
    /// The instance asked to commit this offset, and got an error.
    TriedToCommit(i64),
    /// The instance added this offset to its transaction, with this generation of its group if it sent one.
    AddedOffset(i64, Option<i32>),
    /// The instance asked to commit its transaction.
    CommittedTransaction,
    /// The instance asked to abort its transaction.
    AbortedTransaction,
    /// The instance asked to join its group.
    Joined,
    /// The instance became a member of this generation of its group, or got this member epoch (KIP-848).
    EnteredGeneration(i32),
    /// The instance sent no further heartbeat before it dropped out of its group.
    LastHeartbeat,
    /// The instance asked to leave its group.
    Left,
    /// The coordinator no longer listed the instance, which was still running.
    DroppedOut,
    /// The instance got SIGTERM.
    Terminated,
    /// The instance started.
    Started,
    /// The harness ended the instance with SIGKILL.
    Killed,
    /// The instance exited with this status.
    Exited(String),
    /// This many further exits of a crash loop are left out.
    ExitedAgain(u64),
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
