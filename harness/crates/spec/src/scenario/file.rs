//! Parses scenario files. Unknown keys are errors, so that a typo cannot silently drop a fault.

use std::collections::BTreeMap;

use plimsoll_checkers::history::ExpectedLoss;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::usage::UsageError;
use plimsoll_nemesis::faults::{FaultKind, FileClass, TargetRole};
use plimsoll_nemesis::schedule::script::{
    Action, ApplicationState, Condition, NodeGroup, Step, flatten, is_timed,
};
use serde::{Deserialize, Serialize};

use crate::options::{Key, Overrides, Setting, SettingError, Table};

/// The default time limit of a scenario that ends with its last step.
const STEPS_TIME_LIMIT: Duration = Duration { ms: 30 * 60_000 };

/// A scripted sequence of faults, with its options and expected outcome.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Scenario {
    /// The name of a bundled scenario, or the path of its file.
    pub name: String,
    /// A one-line summary.
    pub title: String,
    /// Whether `shrink` generated the scenario.
    pub minimized: bool,
    /// A description of the expected outcome, shown in reports.
    pub expect: String,
    /// Whether acknowledged records should be lost, if that is known.
    pub expect_loss: Option<ExpectedLoss>,
    /// Exceptions to `expect_loss` for other option values.
    pub expect_loss_with: Vec<(Setting, ExpectedLoss)>,
    /// The options in the `[test]` table.
    pub options: Overrides,
    /// Steps that run in order and can wait for conditions.
    pub steps: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawScenario {
    title: String,
    #[serde(default)]
    minimized: bool,
    #[serde(default)]
    expect: String,
    #[serde(default)]
    expect_loss: Option<ExpectedLoss>,
    #[serde(default)]
    expect_loss_with: BTreeMap<String, ExpectedLoss>,
    #[serde(default)]
    test: toml::Table,
    #[serde(default)]
    steps: Vec<toml::Table>,
    /// What a soak recognizes an accepted finding by. A run does not need it.
    #[serde(default, rename = "finding")]
    _finding: toml::Table,
}

impl Scenario {
    /// Parses the TOML `text` of the scenario `name`.
    ///
    /// # Errors
    /// If the TOML is malformed, or a key, option, fault or step is invalid.
    pub fn parse(name: &str, text: &str) -> Result<Scenario, UsageError> {
        let invalid = |reason: String| UsageError(format!("scenario {name}: {reason}"));
        let raw: RawScenario = toml::from_str(text).map_err(|e| invalid(e.to_string()))?;
        if raw.test.contains_key("steps") {
            return Err(invalid(
                "`steps` must come before the [test] table".to_owned(),
            ));
        }
        // Unlike `raw.test`, this table knows the line of each option.
        let test = Table::parse(&format!("scenario {name}"), text)?.take_table("test");
        let options = test.unwrap_or_default().options(&[], |_| None)?;
        let mut options = options.single().map_err(|error| invalid(error.0))?;
        if options.contains(Key::Scenario) {
            return Err(invalid(
                "a scenario cannot set the `scenario` option".to_owned(),
            ));
        }
        let steps =
            super::steps::parse_steps(raw.steps).map_err(|error| invalid(error.to_string()))?;
        if !is_timed(&steps) && !options.contains(Key::TimeLimit) {
            options.set(Setting::TimeLimit(STEPS_TIME_LIMIT));
        }
        let conditions = raw.expect_loss_with.into_iter();
        let expect_loss_with = conditions
            .map(|(setting, loss)| Ok((setting.parse()?, loss)))
            .collect::<Result<_, SettingError>>()
            .map_err(|reason| invalid(format!("expect-loss-with: {reason}")))?;

        Ok(Scenario {
            name: name.to_owned(),
            title: raw.title,
            minimized: raw.minimized,
            expect: raw.expect,
            expect_loss: raw.expect_loss,
            expect_loss_with,
            options,
            steps,
        })
    }

    /// Returns whether the run lasts for its time limit, instead of ending with the last step.
    pub fn is_timed(&self) -> bool {
        is_timed(&self.steps)
    }

    /// Returns the kind and target of every fault and operation, in file order.
    pub fn fault_targets(&self) -> Vec<(FaultKind, TargetRole)> {
        let scripted = flatten(&self.steps)
            .into_iter()
            .filter_map(|step| match &step.action {
                Action::Inject { fault, .. } => Some((fault.kind(), &fault.selector().role)),
                Action::Operate { operation, .. } => Some((
                    FaultKind::Operation(operation.kind),
                    &operation.selector.role,
                )),
                _ => None,
            });
        scripted.map(|(kind, role)| (kind, role.clone())).collect()
    }

    /// Returns whether a step feeds an application or waits for one. Any workload that `has_group`
    /// can wait for its members.
    pub(crate) fn needs_application(&self, has_group: bool) -> bool {
        use ApplicationState::{Rebalanced, Rebalancing};
        flatten(&self.steps).iter().any(|step| match &step.action {
            Action::Wait(wait) => match wait.condition {
                Condition::Application(Rebalancing | Rebalanced)
                | Condition::Working { .. }
                | Condition::Takeover { .. } => !has_group,
                Condition::Application(_) => true,
                _ => false,
            },
            action => matches!(action, Action::Feed(_)),
        })
    }

    /// Returns whether a step waits for records to move to the remote tier.
    pub fn awaits_offload(&self) -> bool {
        flatten(&self.steps).iter().any(|step| {
            matches!(&step.action, Action::Wait(wait) if wait.condition == Condition::Offloaded)
        })
    }

    /// Returns the classes of file that its faults name.
    pub fn damaged_files(&self) -> impl Iterator<Item = FileClass> {
        let steps = flatten(&self.steps).into_iter();
        steps.filter_map(|step| match &step.action {
            Action::Inject { fault, .. } => fault.file(),
            _ => None,
        })
    }

    /// Returns whether a step acts on a mirror or waits for one.
    pub(crate) fn needs_mirror(&self) -> bool {
        flatten(&self.steps).iter().any(|step| match &step.action {
            Action::Wait(wait) => matches!(wait.condition, Condition::Mirror(_)),
            action => matches!(action, Action::Mirror(_)),
        })
    }

    /// Returns whether a step starts or closes the clients under test, or gives them a burst of records.
    pub(crate) fn controls_clients(&self) -> bool {
        let steps = flatten(&self.steps);
        (steps.iter()).any(|step| matches!(step.action, Action::Clients(_) | Action::Burst(_)))
    }

    /// Returns whether the steps have a loop over racks, or choose one.
    pub(crate) fn visits_racks(&self) -> bool {
        flatten(&self.steps).iter().any(|step| match &step.action {
            Action::Assign(roles) => roles.contains_key(NodeGroup::Racks.variable()),
            action => matches!(action, Action::ForEach(NodeGroup::Racks, _)),
        })
    }

    /// Returns the kind of every fault and operation, in file order.
    pub fn fault_kinds(&self) -> Vec<FaultKind> {
        self.fault_targets()
            .into_iter()
            .map(|(kind, _)| kind)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::{Fault, GrudgeShape};
    use plimsoll_nemesis::schedule::FOREVER_MS;
    use plimsoll_nemesis::schedule::script::Span;

    use super::*;

    fn parse(steps: &str) -> Result<Scenario, UsageError> {
        Scenario::parse("mine", &format!("title='t'\nsteps=[{steps}]"))
    }

    /// Returns the fault and the duration of an `inject` step with these fields.
    fn injection(fields: &str) -> Result<(Fault, Option<Span>), UsageError> {
        match parse(&format!("{{{fields}}}"))?.steps.remove(0).action {
            Action::Inject { fault, lasts, .. } => Ok((fault, lasts)),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_misspelled_key_is_an_error_that_names_the_scenario() {
        let error = injection("inject='kill', targe='leader'")
            .expect_err("misspelled")
            .to_string();
        assert!(error.contains("mine") && error.contains("targe"), "{error}");
    }

    #[test]
    fn only_a_kill_may_last_forever() {
        let (_, lasts) = injection("inject='kill', lasts='forever'").expect("valid");
        assert_eq!(lasts, Some(Span::Millis(FOREVER_MS)));
        assert!(injection("inject='pause', lasts='forever'").is_err());
    }

    #[test]
    fn a_packet_fault_requires_a_strength_and_accepts_a_shape() {
        let (fault, _) =
            injection("inject='delay', strength='100ms/20ms', shape='one-way'").expect("valid");
        let Fault::Impair(impair) = &fault else {
            panic!("{fault:?}")
        };
        assert_eq!(impair.impairment.to_string(), "100ms/20ms");
        assert_eq!(impair.shape, GrudgeShape::OneWay);
        assert!(injection("inject='delay'").is_err());
        assert!(injection("inject='delay', strength='5%'").is_err());
    }

    #[test]
    fn a_follower_is_targeted_by_position() {
        let (fault, _) = injection("inject='pause', target='follower-2'").expect("valid");
        assert_eq!(fault.selector().role, TargetRole::Follower(2));
    }

    #[test]
    fn a_number_without_a_unit_is_seconds() {
        let steps = parse("{at=1.5}, {at='700ms'}").expect("valid").steps;
        let actions = Vec::from_iter(steps.into_iter().map(|step| step.action));
        assert_eq!(actions, [Action::At(1500), Action::At(700)]);
    }

    #[test]
    fn only_a_scenario_that_ends_with_its_last_step_gets_a_long_time_limit() {
        for (steps, is_timed) in [
            ("", true),
            ("{at=1}, {sleep=1}", true),
            ("{sleep=1}", false),
        ] {
            let scenario = parse(steps).expect("valid");
            assert_eq!(scenario.is_timed(), is_timed, "{steps}");
            assert_eq!(scenario.options.contains(Key::TimeLimit), !is_timed);
        }
    }
}
