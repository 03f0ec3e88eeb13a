//! Adjusts a scenario's expected outcome when the user overrides its options.

use plimsoll_checkers::history::ExpectedLoss;

use super::file::Scenario;
use crate::options::{Key, Overrides};

/// Options that do not affect whether records are lost.
const WITHOUT_EFFECT: [Key; 9] = [
    Key::RunTimeout,
    Key::Format,
    Key::Out,
    Key::Scenario,
    Key::Seed,
    Key::Simulate,
    Key::StopOnViolation,
    Key::Strict,
    Key::Isolation,
];

/// Options that steps adapt to, because they wait for conditions.
const WITHOUT_EFFECT_ON_STEPS: [Key; 7] = [
    Key::Rate,
    Key::ReplicaLagTimeMax,
    Key::BrokerSessionTimeout,
    Key::SettleLimit,
    Key::System,
    Key::TimeLimit,
    Key::UpgradeTo,
];

impl Scenario {
    /// Updates the expectation for the user's options. It becomes unknown if they change a relevant
    /// option that `expect-loss-with` does not cover.
    pub(crate) fn adjust_expectation(&mut self, overrides: &Overrides) {
        // A scenario for an application or a mirror states what any of them should do, whatever the
        // options.
        let options = self.options.options();
        if (options.is_app() || options.workload.is_mirror()) && self.expect_loss.is_none() {
            return;
        }
        let changes = overrides.iter().filter(|setting| {
            let key = setting.key();
            let is_named = self
                .expect_loss_with
                .iter()
                .any(|(rule, _)| rule.key() == key);
            let adapts =
                !self.steps.is_empty() && !is_named && WITHOUT_EFFECT_ON_STEPS.contains(&key);
            // The scenario also assumes the default of each option that it does not set.
            let is_assumed = self.options.get(key) == Some(setting)
                || options.get(key).as_ref() == Some(setting);
            !adapts && !WITHOUT_EFFECT.contains(&key) && !is_assumed
        });
        let had_expectation = self.expect_loss.is_some();
        let mut note = None;
        for setting in changes {
            let matching = self
                .expect_loss_with
                .iter()
                .find(|(rule, _)| rule == setting);
            self.expect_loss = matching.map(|(_, loss)| *loss);
            note = match self.expect_loss {
                Some(ExpectedLoss::None) => Some(format!("With {setting} nothing is lost.")),
                Some(ExpectedLoss::Some) => Some(format!("With {setting} records are lost.")),
                None if had_expectation => {
                    Some(format!("With {setting} the expected loss is not checked."))
                }
                None => None,
            };
            if self.expect_loss.is_none() {
                break;
            }
        }
        // The original text assumes the scenario's options.
        let Some(note) = note else {
            return;
        };
        if !self.expect.is_empty() {
            let written = self.expect.trim().trim_end_matches('.');
            self.expect = format!("{written}. {note}");
        } else if had_expectation {
            self.expect = note;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected(overrides: &[(&str, &str)]) -> Option<ExpectedLoss> {
        scenario_with(overrides).expect_loss
    }

    fn scenario_with(overrides: &[(&str, &str)]) -> Scenario {
        let text = "title='t'\nexpect='acks=all keeps all.'\nexpect-loss='none'\n\
             expect-loss-with={'unclean-elections=true'='some'}\n[test]\nacks='all'\n";
        let mut scenario = Scenario::parse("mine", text).expect("valid");
        scenario.adjust_expectation(
            &overrides
                .iter()
                .map(|(name, text)| crate::options::Setting::parse(name, text).unwrap())
                .collect(),
        );
        scenario
    }

    #[test]
    fn an_expectation_holds_for_the_options_that_it_names() {
        assert_eq!(expected(&[]), Some(ExpectedLoss::None));
        let same = [("acks", "all"), ("seed", "7"), ("simulate", "true")];
        assert_eq!(expected(&same), Some(ExpectedLoss::None));
        let unclean = [("unclean-elections", "true")];
        assert_eq!(expected(&unclean), Some(ExpectedLoss::Some));
        assert_eq!(expected(&[("acks", "1")]), None, "no rule covers acks=1");
    }

    #[test]
    fn an_expectation_outlives_a_default_value_and_is_never_dropped_silently() {
        let adjusted = |overrides: &str| {
            let mut scenario = Scenario::parse("mine", "title='t'\nexpect-loss='none'\n").unwrap();
            scenario.adjust_expectation(&overrides.parse().unwrap());
            (scenario.expect_loss, scenario.expect)
        };
        assert_eq!(
            adjusted("acks=all"),
            (Some(ExpectedLoss::None), String::new())
        );
        let note = "With acks=1 the expected loss is not checked.";
        assert_eq!(adjusted("acks=1"), (None, note.to_owned()));
    }

    #[test]
    fn naming_the_application_does_not_change_what_is_expected_of_it() {
        let text = "title='t'\nexpect='No loss.'\n[test]\nworkload='app'\n";
        let mut scenario = Scenario::parse("mine", text).unwrap();
        scenario.adjust_expectation(&"app=shop".parse().unwrap());
        assert_eq!(scenario.expect, "No loss.");
    }

    #[test]
    fn the_description_mentions_overridden_options() {
        let unchanged = scenario_with(&[("seed", "7")]).expect;
        assert_eq!(unchanged, "acks=all keeps all.");
        let unclean = scenario_with(&[("unclean-elections", "true")]).expect;
        assert_eq!(
            unclean,
            "acks=all keeps all. With unclean-elections=true records are lost."
        );
        let other = scenario_with(&[("acks", "1")]).expect;
        assert!(
            other.ends_with("With acks=1 the expected loss is not checked."),
            "{other}"
        );
    }

    #[test]
    fn a_rule_must_name_a_known_option() {
        let text = "title='t'\nexpect-loss-with={'ack=1'='some'}\n";
        let error = Scenario::parse("mine", text).expect_err("unknown option");
        assert!(error.to_string().contains("`ack`"), "{error}");
    }
}
