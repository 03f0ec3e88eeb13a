//! Chooses the recommendations for the findings that are due to the brokers or a client library.
//!
//! The recommendation for a bug of an application comes with its cause, in `app::causes`.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::guarantees::{Guarantees, Scope};

/// Gives a recommendation to each of `findings` that has none, if one is known.
pub(crate) fn add(findings: &mut [Finding], guarantees: &Guarantees) {
    let configured = guarantees.without_strict();
    // `--strict` blames the brokers even for what follows from a truncation that the settings permit.
    let may_be_configured =
        guarantees.strict && (configured.permits(Anomaly::VanishedRead, Scope::Any)).is_some();
    for finding in findings {
        if finding.recommendation.is_some() {
            continue;
        }
        finding.recommendation = match finding.cause.component {
            Component::Configuration if finding.anomaly == Anomaly::LostWrite => configured
                .settings_against(finding.anomaly, finding.scope, finding.cause.kind)
                .map(Recommendation::from),
            Component::Broker if may_be_configured => None,
            component if finding.is_violation() => Recommendation::bug_report(component),
            _ => None,
        };
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::cause::CauseKind;
    use plimsoll_checkers_core::guarantees::{FaultClasses, SaferSetting, SaferSettings, Settings};

    use super::*;

    /// Returns the recommendation for `finding` in a cluster that allows unclean elections.
    fn recommended(finding: Finding, strict: bool) -> Option<Recommendation> {
        let settings = Settings {
            unclean_elections: true,
            ..Settings::assumed()
        };
        let guarantees = Guarantees::resolve(&settings, FaultClasses::default(), strict);
        let mut findings = [finding];
        add(&mut findings, &guarantees);
        findings[0].recommendation
    }

    #[test]
    fn a_lost_input_gets_the_settings_that_forbid_its_cause() {
        let loss = Finding::of(Anomaly::LostWrite)
            .caused_by(Component::Configuration, "")
            .through(CauseKind::UncleanElection);
        let settings = SaferSettings::from(vec![SaferSetting::CleanElections]);
        assert_eq!(recommended(loss, true), Some(settings.into()));
    }

    #[test]
    fn only_a_violation_that_no_setting_explains_is_to_be_reported() {
        let by = |component| Finding::of(Anomaly::LostCommit).caused_by(component, "");
        assert_eq!(
            recommended(by(Component::Client), true),
            Some(Recommendation::ReportClientBug)
        );
        assert_eq!(
            recommended(by(Component::Broker), false),
            Some(Recommendation::ReportServerBug)
        );
        assert_eq!(recommended(by(Component::Broker), true), None);
        assert_eq!(recommended(by(Component::Unknown), false), None);
        let permitted = by(Component::Client).permitted_if(Some("it was late"));
        assert_eq!(recommended(permitted, false), None);
    }
}
