//! Sorts the bugs of a run into those that are new and those that are known, which do not fail a soak.

use plimsoll_report::Effect;

use crate::evidence::{Identity, Known};
use crate::manifest::SoakManifest;
use crate::signature::{Signature, separate_bugs};
use crate::soak_run::SoakRun;

impl SoakRun {
    /// Notes what the soak of `manifest` knows of each signature. The run is known if each of its bugs is.
    pub fn apply_known(&mut self, manifest: &SoakManifest) {
        for signature in &self.signatures {
            let explains = |bug: &Identity| bug.explains(signature, &self.injected.classes);
            if let Some(known) = self.why_known(signature, manifest) {
                self.known.insert(*signature, known);
            } else if manifest.confirmed.iter().any(explains) {
                self.confirmed_earlier.insert(*signature);
            }
        }
        let bugs = self.bugs();
        let are_known = !bugs.is_empty() && bugs.iter().all(|bug| self.known.contains_key(*bug));
        self.is_known = self.is_invalid() && are_known;
    }

    fn why_known(&self, signature: &Signature, manifest: &SoakManifest) -> Option<Known> {
        let mut accepted = manifest.accepted.iter();
        let faults = &self.injected.classes;
        if let Some((name, _)) = accepted.find(|(_, bug)| bug.explains(signature, faults)) {
            return Some(Known::Accepted(name.clone()));
        }
        if let Some(name) = self.recognized.get(signature) {
            return (!manifest.fails_on_known).then(|| Known::TrackRecord(name.clone()));
        }
        let is_of_library = self.library_signatures.contains(signature);
        (is_of_library && manifest.tests_brokers()).then_some(Known::ClientLibrary)
    }

    /// Returns one signature for each bug that the run may show.
    ///
    /// Anomalies that follow from a known bug are attributed to it. A loss is the exception: it
    /// counts as a separate bug unless it has the same specific cause.
    pub fn bugs(&self) -> Vec<&Signature> {
        let separate = separate_bugs(&self.signatures);
        let is_unexplained_loss = |signature: &Signature| {
            let mut bugs = separate.iter();
            Effect::of(signature.anomaly) == Effect::Loss
                && !bugs.any(|bug| bug.shares_specific_cause(signature))
        };
        let is_known = |signature: &Signature| self.known.contains_key(signature);
        let new = separate_bugs(self.signatures.iter().filter(|signature| {
            !is_known(signature) && (separate.contains(signature) || is_unexplained_loss(signature))
        }));
        let is_bug = |signature: &&Signature| {
            new.contains(signature) || (is_known(signature) && separate.contains(signature))
        };
        self.signatures.iter().filter(is_bug).collect()
    }

    /// Returns whether each bug that the run shows is one of `identities`.
    pub fn shows_only(&self, identities: &[Identity]) -> bool {
        self.bugs().into_iter().all(|signature| {
            let mut identities = identities.iter();
            identities.any(|identity| identity.explains(signature, &self.injected.classes))
        })
    }
}
