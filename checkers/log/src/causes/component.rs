//! Names the component that is responsible for a finding of a log.
//!
//! plimsoll reads with its raw client, so what reads alone prove is due to the broker. The same
//! holds for raw sends. A delivery report from a client library is second-hand and may be wrong.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component::{Broker, Client, Configuration, Unknown};
use plimsoll_checkers_core::cause::{Cause, CauseKind, LossCause};
use plimsoll_checkers_core::finding::{Anomaly, Decision, Family, Finding, Permitted, Property};
use plimsoll_checkers_core::guarantees::{Guarantees, Scope};
use plimsoll_checkers_core::history::{DataLoss, Outcome};
use plimsoll_checkers_core::timeline::FaultWindow;

use super::batches;
use crate::anomalies::client_crash;
use crate::facts::Facts;
use crate::facts::copies::{self, Copies, StoredCopy};
use crate::facts::records::Send;
use crate::watch::other_topics::explain_disk_loss;

/// The sender and the stored batches of the records that findings refer to.
#[derive(Debug, Clone, Default)]
pub(crate) struct ComponentEvidence {
    sender: Sender,
    /// By partition and value.
    copies: BTreeMap<String, BTreeMap<i64, Copies>>,
    /// Indices of the sends that findings cite.
    sends: BTreeSet<u64>,
    /// Duplicated values whose producer had a failed or timed-out send before they completed.
    after_failure: BTreeSet<i64>,
    /// Whether a container was replaced whose data was not on a volume.
    pub(crate) lacks_volume: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Sender {
    Raw,
    Library,
    /// Another tool recorded the history.
    #[default]
    Unrecorded,
}

impl ComponentEvidence {
    pub(crate) fn collect(facts: &Facts<'_>, findings: &[Finding]) -> Self {
        if findings.is_empty() {
            return Self::default();
        }
        let mut values: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
        for finding in findings {
            values
                .entry(&finding.key)
                .or_default()
                .extend(&finding.values);
        }
        let copies = facts.partitions.iter().filter_map(|partition| {
            let values = values.remove(partition.key)?.into_iter();
            Some((partition.key.to_owned(), copies::find(partition, values)))
        });
        let is_send = |index: &u64| {
            let position = facts.history.position_of(*index);
            position.is_some_and(|position| facts.history.ops()[position].f == "send")
        };
        let cited = findings.iter().flat_map(|finding| &finding.ops);
        Self {
            sender: sender(facts),
            lacks_volume: lacks_volume(&facts.timeline.faults),
            after_failure: duplicates_after_failure(facts),
            copies: copies.collect(),
            sends: cited.copied().filter(is_send).collect(),
        }
    }

    /// Returns the cause of `finding`. `guarantees` and `decision` must reflect the settings alone,
    /// without `--strict`. `loss` is the failure that explains it, if it needs one.
    pub(crate) fn cause_of(
        &self,
        finding: &Finding,
        guarantees: &Guarantees,
        decision: &Decision,
        loss: Option<&LossCause>,
    ) -> Cause {
        if decision.permitted == Permitted::No
            && let Some(loss) = loss.filter(|loss| loss.is_disk_loss_without_fault())
        {
            let (cause, _) = explain_disk_loss(loss);
            return cause;
        }
        let mut cause = self.by_evidence(finding, guarantees, decision);
        if finding.anomaly == Anomaly::DivergentReplicas {
            cause.fill_in(match finding.values.len() {
                1 => CauseKind::MissingRecord,
                _ => CauseKind::DifferentRecords,
            });
        }
        // Unless the brokers are known to be responsible, the failure may be a coincidence.
        if cause.component != Unknown {
            cause.fill_in(loss.map(|loss| loss.kind));
        }
        cause
    }

    fn by_evidence(
        &self,
        finding: &Finding,
        guarantees: &Guarantees,
        decision: &Decision,
    ) -> Cause {
        if finding.scope == Scope::Expected {
            return Unknown.because("This is normal Kafka behavior, so no component is at fault.");
        }
        if finding.scope == Scope::Damaged {
            return Unknown
                .because("A fault damaged the node's files, so no component is at fault.");
        }
        if finding.anomaly == Anomaly::ClientCrash {
            return Client.because(client_crash::EVIDENCE);
        }
        // Retries cannot duplicate or reorder records within a batch, whatever the settings permit.
        let is_explained = guarantees.settings.is_some() && !self.is_within_one_batch(finding);
        match decision.permitted {
            Permitted::Yes if is_explained => {
                return Cause::from_settings(&decision.reason);
            }
            Permitted::Undecided if is_explained => return Unknown.because(&decision.reason),
            _ => {}
        }
        if self.lacks_volume && finding.anomaly.has(Property::Configurable) {
            return Configuration
                .because("A container was replaced, and its data directory was not on a volume.");
        }
        if let Some(cause) = self.by_batches(finding) {
            return cause;
        }
        if self.sender == Sender::Unrecorded {
            return Cause::for_third_party_history();
        }
        if guarantees.settings.is_none() && finding.anomaly.has(Property::Configurable) {
            return Unknown.because(
                "The history does not record the settings, and some settings permit this.",
            );
        }
        self.by_observers(finding)
    }

    fn is_within_one_batch(&self, finding: &Finding) -> bool {
        let copies = finding
            .values
            .iter()
            .filter_map(|value| self.copies.get(&finding.key)?.get(value));
        let batches: Vec<_> = copies.flat_map(Copies::values).collect();
        matches!(finding.anomaly, Anomaly::Duplicate | Anomaly::ProducerOrder)
            && batches.len() > 1
            && batches
                .iter()
                .all(|batch| batch.is_some() && *batch == batches[0])
    }

    fn by_batches(&self, finding: &Finding) -> Option<Cause> {
        let copies = |value| self.copies.get(&finding.key)?.get(value);
        let first = |value| {
            let copies: &Copies = copies(value)?;
            StoredCopy::at(copies, *copies.keys().next()?)
        };
        match (finding.anomaly, &finding.values[..]) {
            (Anomaly::Duplicate, [value]) => {
                let copies = copies(value)?;
                let stored = copies
                    .keys()
                    .filter_map(|&offset| StoredCopy::at(copies, offset));
                batches::duplicate(
                    &stored.collect::<Vec<_>>(),
                    self.after_failure.contains(value),
                )
            }
            (Anomaly::ProducerOrder, [earlier, later]) => {
                Some(batches::reordering(first(earlier)?, first(later)?))
            }
            _ => None,
        }
    }

    fn by_observers(&self, finding: &Finding) -> Cause {
        if let Some(reason) = why_no_component(finding.anomaly) {
            return Unknown.because(reason);
        }
        if self.sender == Sender::Raw {
            return Cause::from_direct_observation();
        }
        let read_offsets = |value| self.copies.get(&finding.key)?.get(value)?.keys().next();
        let all_read = finding
            .values
            .iter()
            .all(|value| read_offsets(value).is_some());
        let cites_send = finding.ops.iter().any(|op| self.sends.contains(op));
        match finding.anomaly {
            Anomaly::Duplicate | Anomaly::ProducerOrder => {
                Unknown.because("No read recorded the batch headers at all of these offsets.")
            }
            Anomaly::LostWrite if all_read => Broker.because(
                "A broker returned this record to a consumer, so it had been committed before it was lost.",
            ),
            Anomaly::LostWrite => Unknown.because(
                "Only the client's delivery report shows that a broker accepted this record. Repeat the run with --client raw to test the broker alone.",
            ),
            _ => {
                if all_read && !cites_send {
                    return Cause::from_direct_observation();
                }
                Unknown.because(
                    "This depends on the client's delivery reports; the broker's responses to it were not recorded. Repeat the run with --client raw to test the broker alone.",
                )
            }
        }
    }
}

/// Explains why no observer can name the component for `anomaly`, if that is so.
fn why_no_component(anomaly: Anomaly) -> Option<&'static str> {
    if anomaly.family() == Some(Family::ChangingTopics) {
        return Some(
            "This depends on the client's delivery reports. Its log may show what it knew about the topic.",
        );
    }
    match anomaly {
        Anomaly::FailedRestart => Some(
            "The node refuses its files, and its log gives the reason. It may need an operator's repair.",
        ),
        Anomaly::NotRecovered => {
            Some("The cluster may be stuck, or it may need longer than the settle limit.")
        }
        Anomaly::PhantomRead => {
            Some("The record may have been corrupted, or another producer may have written it.")
        }
        _ => None,
    }
}

fn duplicates_after_failure(facts: &Facts<'_>) -> BTreeSet<i64> {
    // An epoch bump affects all partitions of a producer.
    let sends = facts
        .partitions
        .iter()
        .flat_map(|partition| &partition.sends);
    let mut first_failure = BTreeMap::new();
    for send in sends.clone().filter(|send| send.outcome != Outcome::Ok) {
        let first = first_failure.entry(send.producer).or_insert(send.invoke);
        *first = send.invoke.min(*first);
    }
    let is_duplicated = |send: &&Send| send.read_offsets.is_some_and(|(low, high)| low != high);
    let follows = |send: &&Send| {
        first_failure
            .get(&send.producer)
            .is_some_and(|first| *first < send.completion)
    };
    sends
        .filter(is_duplicated)
        .filter(follows)
        .map(|send| send.value)
        .collect()
}

/// A recreated node reports 0 bytes lost only if all of its data was on volumes.
pub(crate) fn lacks_volume(faults: &[FaultWindow]) -> bool {
    faults.iter().any(|fault| {
        let lost_data = |node| fault.injection.bytes_lost.get(node) != Some(&0);
        fault.description.data_loss == DataLoss::Volatile && fault.targets.iter().any(lost_data)
    })
}

fn sender(facts: &Facts<'_>) -> Sender {
    let Some(header) = facts.history.header() else {
        return Sender::Unrecorded;
    };
    if facts.has_producer_instances {
        return Sender::Library;
    }
    let setup = header.setup.as_ref();
    if let Some(is_library) = setup.and_then(|setup| setup.uses_client_library) {
        return if is_library {
            Sender::Library
        } else {
            Sender::Raw
        };
    }
    if facts
        .partitions
        .iter()
        .all(|partition| partition.is_third_party)
    {
        return Sender::Unrecorded;
    }
    // An empty list of attempts means that a library did the retrying.
    let mut ops = facts.history.ops().iter();
    if ops.any(|op| op.attempts.as_ref().is_some_and(Vec::is_empty)) {
        Sender::Library
    } else {
        Sender::Raw
    }
}
