//! What a scenario expects under the options that a run has. Its own options are what it was made for;
//! under others it says only what it was written for.

use super::Scenario;
use crate::report::ExpectedLoss;
use crate::settings::test_command;

/// Options that change neither what is promised nor what happens.
const WITHOUT_EFFECT: [&str; 10] = [
    "cut-with",
    "fabric",
    "format",
    "out",
    "scenario",
    "seed",
    "simulate",
    "stop-at-violation",
    "strict",
    "where",
];

/// Options that steps adapt to, because they wait for conditions.
const WITHOUT_EFFECT_ON_STEPS: [&str; 5] = [
    "rate",
    "replica-lag-time-max",
    "session-timeout",
    "system",
    "time-limit",
];

/// What is expected with one option as it is here: "acks=1".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    pub option: String,
    pub value: String,
    pub loss: ExpectedLoss,
}

impl Condition {
    pub fn parse(text: &str, loss: ExpectedLoss) -> Result<Condition, String> {
        let split = text.split_once('=');
        let known = |name: &str| {
            let command = test_command();
            command
                .get_arguments()
                .any(|arg| arg.get_long() == Some(name))
        };
        match split.filter(|(name, _)| known(name)) {
            Some((name, value)) => Ok(Condition {
                option: name.to_owned(),
                value: value.to_owned(),
                loss,
            }),
            None => Err(format!(
                "expect-loss-with: \"{text}\" is no option with its value, such as \"acks=1\""
            )),
        }
    }
}

impl Scenario {
    /// Settles what is expected under what the user gave, as names and values. An option of which the
    /// scenario says nothing leaves it open.
    pub fn expect_with(&mut self, given: &[(String, String)]) {
        let own = |name: &str| {
            let mut options = self.options.iter();
            options
                .find(|(known, _)| known == name)
                .map(|(_, value)| value)
        };
        let changes = given.iter().filter(|(name, value)| {
            let is_named = self.expect_loss_with.iter().any(|one| one.option == *name);
            let adapts = !self.steps.is_empty()
                && !is_named
                && WITHOUT_EFFECT_ON_STEPS.contains(&name.as_str());
            !adapts && !WITHOUT_EFFECT.contains(&name.as_str()) && own(name) != Some(value)
        });
        let mut applies = None;
        for (name, value) in changes {
            let mut conditions = self.expect_loss_with.iter();
            let said = conditions.find(|one| one.option == *name && one.value == *value);
            self.expect_loss = said.map(|one| one.loss);
            applies = Some(match self.expect_loss {
                Some(ExpectedLoss::None) => format!("With {name}={value} nothing is lost."),
                Some(ExpectedLoss::Some) => format!("With {name}={value} records are lost."),
                None => format!("What comes of {name}={value} is open."),
            });
            if self.expect_loss.is_none() {
                break;
            }
        }
        // What was written is about the scenario's own options.
        if let Some(applies) = applies.filter(|_| !self.expect.is_empty()) {
            let written = self.expect.trim().trim_end_matches('.');
            self.expect = format!("{written}. {applies}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected(given: &[(&str, &str)]) -> Option<ExpectedLoss> {
        scenario_with(given).expect_loss
    }

    fn scenario_with(given: &[(&str, &str)]) -> Scenario {
        let text = "title='t'\nexpect='acks=all keeps all.'\nexpect-loss='none'\n\
             expect-loss-with={'unclean-elections=true'='some'}\n[test]\nacks='all'\n";
        let mut scenario = Scenario::parse("mine", text).expect("sound");
        let given = given.iter();
        let given = given.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        scenario.expect_with(&given.collect::<Vec<_>>());
        scenario
    }

    #[test]
    fn an_expectation_holds_for_the_options_that_it_names() {
        assert_eq!(expected(&[]), Some(ExpectedLoss::None));
        let same = [("acks", "all"), ("seed", "7"), ("simulate", "true")];
        assert_eq!(expected(&same), Some(ExpectedLoss::None));
        let unclean = [("unclean-elections", "true")];
        assert_eq!(expected(&unclean), Some(ExpectedLoss::Some));
        assert_eq!(expected(&[("acks", "1")]), None, "nothing is said of it");
    }

    #[test]
    fn what_is_expected_under_other_options_is_said_too() {
        let own = scenario_with(&[("seed", "7")]).expect;
        assert_eq!(own, "acks=all keeps all.");
        let unclean = scenario_with(&[("unclean-elections", "true")]).expect;
        assert_eq!(
            unclean,
            "acks=all keeps all. With unclean-elections=true records are lost."
        );
        let other = scenario_with(&[("acks", "1")]).expect;
        assert!(other.ends_with("What comes of acks=1 is open."), "{other}");
    }

    #[test]
    fn a_condition_names_an_option_that_there_is() {
        let text = "title='t'\nexpect-loss-with={'ack=1'='some'}\n";
        let error = Scenario::parse("mine", text).expect_err("no such option");
        assert!(error.to_string().contains("ack=1"), "{error}");
    }
}
