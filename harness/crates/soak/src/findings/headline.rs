//! Says in words what a finding is, why it happened and what to do about it.

use plimsoll_checkers::CauseKind;
use plimsoll_console::text::{and_list, capitalize, join, sentence, text_if};
use plimsoll_report::TestedSystem;

use super::FindingGroup;
use crate::manifest::SoakManifest;
use plimsoll_shrink::{describe_cause, describe_fix};

impl FindingGroup {
    /// Returns what happened, and what tells it from other findings with the same anomaly.
    pub fn title(&self) -> String {
        let anomaly = self.signature.anomaly;
        let evidence = self.first.evidence.as_ref();
        let definition = evidence.and_then(|evidence| evidence.definitions.get(&anomaly));
        let what = match anomaly.title().or(definition.map(String::as_str)) {
            Some(what) => capitalize(what),
            None => format!("A run has the anomaly {anomaly}"),
        };
        let needs = text_if(
            self.is_minimal() && !self.has_specific_cause() && !self.identity.needs.is_empty(),
            format!("after {}", self.needed_faults()),
        );
        let details = join([self.signature.describe(), needs], "; ");
        format!("{what} ({details})")
    }

    fn has_specific_cause(&self) -> bool {
        self.signature.specific_cause().is_some()
    }

    fn needed_faults(&self) -> String {
        and_list(&Vec::from_iter(self.identity.needs.iter().cloned()))
    }

    /// Says which other violations count as this finding, in complete sentences.
    pub fn recognition(&self) -> String {
        if self.has_specific_cause() {
            return "It covers every violation with this cause.".to_owned();
        }
        let (runs, risk) = if self.accepted_identity().needs.is_empty() {
            ("any run".to_owned(), "other bugs")
        } else {
            let runs = format!("a run whose faults include {}", self.needed_faults());
            (runs, "other bugs, or not all of this one")
        };
        let caveat = text_if(
            !self.is_minimal(),
            format!(" Its scenario was not shrunk completely, so that may cover {risk}."),
        );
        format!("It covers its signatures in {runs}.{caveat}")
    }

    /// Returns how it came about, in complete sentences.
    pub fn cause(&self) -> String {
        if let Some(example) = self.example() {
            return describe_cause(&example.violation.cause);
        }
        if !self.is_permitted_loss() {
            return sentence(self.first.main_reason());
        }
        let evidence = self.first.evidence.as_ref();
        let kind = evidence.and_then(|evidence| evidence.loss_cause);
        let unobserved = "A storage fault destroyed the records.";
        kind.map_or(unobserved, CauseKind::description).to_owned()
    }

    /// Returns what to do about it, in complete sentences.
    pub fn fix(&self) -> String {
        if let Some(bug) = self.known_bug() {
            return format!(
                "This matches a known bug: {}. Its entry in plimsoll's track record lists the affected versions, and says whether a fix is known.",
                bug.name()
            );
        }
        let is_due_to_settings = self.is_permitted_loss() || self.first.fails_only_strict;
        if !is_due_to_settings && let Some(ids) = self.first.candidates.get(&self.signature) {
            let directories = Vec::from_iter(ids.iter().map(|id| format!("bugs/{id}")));
            return format!(
                "This may be a bug of plimsoll's track record, although others look the same. Compare it with {}, and accept it if it is that bug. Otherwise report it, with the scenario that repeats it.",
                directories.join(" or ")
            );
        }
        if is_due_to_settings && !self.losses.is_empty() {
            return self.losses.fix();
        }
        let evidence = self.first.evidence.as_ref();
        describe_fix(match self.example() {
            Some(example) => example.violation.recommendation,
            None if self.is_permitted_loss() => evidence.and_then(|evidence| evidence.loss_fix),
            None => None,
        })
    }

    /// Returns the fix, or nothing for a permitted loss under weak settings that the soak chose
    /// itself.
    pub fn fix_in(&self, manifest: &SoakManifest) -> String {
        let is_invited =
            manifest.weakens_settings() && self.is_permitted_loss() && self.known_bug().is_none();
        text_if(!is_invited, self.fix())
    }

    /// Returns the system and the client library of the first run, with their versions.
    pub(super) fn system(&self) -> TestedSystem {
        let mut system = TestedSystem::default();
        if let Some(evidence) = &self.first.evidence {
            system.names.insert(evidence.system.clone());
            if !evidence.upgrade_version.is_empty() {
                let upgrade = format!("an upgrade to {}", evidence.upgrade_version);
                system.settings.push(upgrade);
            }
            let library = evidence.client.as_ref().map(|client| client.title.clone());
            system.libraries.extend(library);
        }
        system
    }
}
