//! Chooses the recommendation for each finding of a log.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Permitted, Recommendation};
use plimsoll_checkers_core::guarantees::{Guarantees, SaferSettings, Scope};

/// Chooses recommendations under one set of guarantees.
pub(super) struct Recommender<'g> {
    /// What the settings guarantee without `--strict`.
    configured: &'g Guarantees,
    /// Thousands of findings share one answer, and each answer derives new guarantees.
    safer_settings: BTreeMap<(Anomaly, Scope, CauseKind), Option<SaferSettings>>,
}

impl<'g> Recommender<'g> {
    pub(super) fn new(configured: &'g Guarantees) -> Self {
        Self {
            configured,
            safer_settings: BTreeMap::new(),
        }
    }

    /// Returns the fix for a `finding` that has its cause. `by_settings` is whether the settings alone
    /// permit it.
    pub(super) fn recommend(
        &mut self,
        finding: &Finding,
        by_settings: Permitted,
    ) -> Option<Recommendation> {
        match finding.cause.component {
            Component::Configuration if by_settings == Permitted::Yes => {
                self.settings_against(finding).map(Recommendation::from)
            }
            // Apart from the settings, only a missing volume is put down to the configuration.
            Component::Configuration => Some(Recommendation::UseVolumes),
            component if finding.is_violation() => Recommendation::bug_report(component),
            _ => None,
        }
    }

    fn settings_against(&mut self, finding: &Finding) -> Option<SaferSettings> {
        let (anomaly, scope, cause) = (finding.anomaly, finding.scope, finding.cause.kind);
        let known = self.safer_settings.entry((anomaly, scope, cause));
        *known.or_insert_with(|| self.configured.settings_against(anomaly, scope, cause))
    }
}
