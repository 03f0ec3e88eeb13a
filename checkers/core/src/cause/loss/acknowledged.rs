//! Explains the loss of an acknowledged record, for the workloads that do not use the log checker.

use crate::cause::{Component, MissingRecord};
use crate::finding::{Anomaly, Finding, Permitted};
use crate::guarantees::{Guarantees, Scope, Settings};
use crate::timeline::Timeline;

impl Timeline {
    /// Adds the cause and the decision to the `finding` that the partition `key` lost a record.
    /// `evidence` says, in complete sentences, why the loss is due to the brokers.
    pub fn explain_lost_write(
        &self,
        finding: Finding,
        guarantees: &Guarantees,
        key: &str,
        missing: &MissingRecord,
        evidence: &str,
    ) -> Finding {
        let settings = guarantees.settings.clone();
        let event = self.explain(&settings.unwrap_or_else(Settings::assumed), key, missing);
        let settings_permit_loss = permits_loss(&guarantees.without_strict());
        let component = match event.permitted {
            Permitted::Yes if settings_permit_loss => Component::Configuration,
            Permitted::Undecided if settings_permit_loss => Component::Unknown,
            _ => Component::Broker,
        };
        let mut finding = finding
            .caused_by(component, format!("{evidence} {}", event.evidence))
            .through(event.kind);
        if permits_loss(guarantees) {
            finding.decide(event.decision());
        }
        finding.due_to_strict_if(component != Component::Broker)
    }
}

fn permits_loss(guarantees: &Guarantees) -> bool {
    guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some()
}
