//! Chooses the recommendation for each finding of a log.

use std::collections::BTreeMap;
use std::slice;

use plimsoll_checkers_core::cause::{CauseKind, Component, LossCause};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Permitted, Recommendation};
use plimsoll_checkers_core::guarantees::{Guarantees, SaferSettings, Scope};

use crate::watch::other_topics::explain_disk_loss;

/// Chooses recommendations under one set of guarantees.
pub(super) struct Recommender<'g> {
    /// What the settings guarantee without `--strict`.
    configured: &'g Guarantees,
    /// A cache of the safer settings for each kind of finding. Computing them derives new
    /// guarantees, and thousands of findings can have the same result.
    safer_settings: BTreeMap<(Anomaly, Scope, CauseKind, bool), Option<SaferSettings>>,
}

impl<'g> Recommender<'g> {
    pub(super) fn new(configured: &'g Guarantees) -> Self {
        Self {
            configured,
            safer_settings: BTreeMap::new(),
        }
    }

    /// Returns the fix for a `finding` that has its cause. `by_settings` is whether the settings alone
    /// permit it, and `loss` is the failure that explains it, if it needs one.
    pub(super) fn recommend(
        &mut self,
        finding: &Finding,
        by_settings: Permitted,
        loss: Option<&LossCause>,
    ) -> Option<Recommendation> {
        if by_settings == Permitted::No
            && let Some(loss) = loss.filter(|loss| loss.is_disk_loss_without_fault())
        {
            let (_, recommendation) = explain_disk_loss(loss);
            return recommendation;
        }
        match finding.cause.component {
            Component::Configuration if by_settings == Permitted::Yes => self
                .settings_against(finding, loss)
                .map(Recommendation::from),
            // If the settings do not permit the finding, the configuration can be responsible only
            // because data was not on a volume.
            Component::Configuration => Some(Recommendation::UseVolumes),
            component if finding.is_violation() => Recommendation::bug_report(component),
            _ => None,
        }
    }

    fn settings_against(
        &mut self,
        finding: &Finding,
        loss: Option<&LossCause>,
    ) -> Option<SaferSettings> {
        let (anomaly, scope, cause) = (finding.anomaly, finding.scope, finding.cause.kind);
        // A second copy prevents only the loss, and not a duplicate that followed it.
        let is_about_loss = !matches!(anomaly, Anomaly::Duplicate | Anomaly::ProducerOrder);
        let lone_copy = loss.filter(|loss| loss.had_one_replica && is_about_loss);
        let question = (anomaly, scope, cause, lone_copy.is_some());
        let known = self.safer_settings.entry(question);
        *known.or_insert_with(|| match lone_copy {
            Some(loss) => self
                .configured
                .settings_against_events(slice::from_ref(loss)),
            None => self.configured.settings_against(anomaly, scope, cause),
        })
    }
}
