//! Parses scenario files. Unknown keys are errors, so that a typo cannot silently drop a fault.

use std::collections::BTreeMap;

use plimsoll_checkers::history::ExpectedLoss;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::usage::UsageError;
use plimsoll_nemesis::faults::{FaultKind, TargetRole};
use plimsoll_nemesis::schedule::script::{
    Action, ApplicationState, Condition, NodeGroup, Script, Step, flatten,
};
use plimsoll_nemesis::schedule::{PlannedFault, Schedule};
use serde::{Deserialize, Serialize};

use super::fault::{RawFault, planned, timed};
use crate::options::{Key, Options, Overrides, Setting, Table};

/// The default time limit of a scenario with steps, which normally ends with its last step.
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
    /// The faults, if every step has a fixed time. `steps` is then empty.
    pub faults: Vec<PlannedFault>,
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
    /// An older form of steps with fixed times.
    #[serde(default)]
    fault: Vec<RawFault>,
    #[serde(default)]
    steps: Vec<toml::Table>,
}

impl Scenario {
    /// Parses the TOML `text` of the scenario `name`.
    ///
    /// # Errors
    /// If the TOML is malformed, or a key, option, fault or step is invalid.
    pub fn parse(name: &str, text: &str) -> Result<Scenario, UsageError> {
        let invalid = |reason: String| UsageError(format!("scenario {name}: {reason}"));
        let mut raw: RawScenario = toml::from_str(text).map_err(|e| invalid(e.to_string()))?;
        if !raw.steps.is_empty() && !raw.fault.is_empty() {
            return Err(invalid(
                "use either `steps` or [[fault]], not both".to_owned(),
            ));
        }
        if let Some(index) = raw.steps.iter().position(|step| step.contains_key("at")) {
            if !raw
                .steps
                .iter()
                .all(|it| it.contains_key("at") && it.contains_key("inject"))
            {
                return Err(invalid(format!(
                    "step {} has `at`, so every step needs `inject` and `at`; use `sleep` to mix times with waits",
                    index + 1
                )));
            }
            let steps = std::mem::take(&mut raw.steps).into_iter().zip(1..);
            let faults = steps.map(|(step, number)| {
                timed(step).map_err(|reason| invalid(format!("step {number}: {reason}")))
            });
            raw.fault = faults.collect::<Result<_, _>>()?;
        }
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
        if !raw.steps.is_empty() && !options.contains(Key::TimeLimit) {
            options.set(Setting::TimeLimit(STEPS_TIME_LIMIT));
        }
        let faults = raw
            .fault
            .into_iter()
            .zip(1..)
            .map(|(fault, id)| planned(fault, id).map_err(|e| format!("fault {id}: {e}")))
            .collect::<Result<_, String>>()
            .map_err(invalid)?;
        let conditions = raw.expect_loss_with.into_iter();
        let expect_loss_with = conditions
            .map(|(setting, loss)| Ok((setting.parse()?, loss)))
            .collect::<Result<_, String>>()
            .map_err(|reason| invalid(format!("expect-loss-with: {reason}")))?;
        let (title, expect) = (raw.title, raw.expect);
        Ok(Scenario {
            name: name.to_owned(),
            title,
            minimized: raw.minimized,
            expect,
            expect_loss: raw.expect_loss,
            expect_loss_with,
            options,
            faults,
            steps: super::steps::parse_steps(raw.steps).map_err(invalid)?,
        })
    }

    /// Returns the fault schedule for a cluster whose nodes start within `start_limit_ms`, and an
    /// application with this many `dependencies`.
    pub fn schedule(
        &self,
        options: &Options,
        start_limit_ms: u64,
        dependencies: usize,
    ) -> Schedule {
        if self.steps.is_empty() && !options.workload.is_external() {
            return Schedule::fixed(self.faults.clone());
        }
        Schedule::scripted(Script {
            steps: self.steps.clone(),
            // A step's duration refers to the configured timers, without an allowance for controller failover.
            timers: options.timers(0),
            client_delay_ms: options.client_delay_ms(),
            dependencies,
            start_limit_ms,
        })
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
        let timed = self
            .faults
            .iter()
            .map(|it| (it.fault.kind(), &it.fault.selector().role));
        timed
            .chain(scripted)
            .map(|(kind, role)| (kind, role.clone()))
            .collect()
    }

    /// Returns whether a step feeds an application or waits for one. Any workload that `has_group`
    /// can wait for a rebalance.
    pub(crate) fn needs_application(&self, has_group: bool) -> bool {
        use ApplicationState::{Rebalanced, Rebalancing};
        flatten(&self.steps).iter().any(|step| match &step.action {
            Action::Wait(wait) => match wait.condition {
                Condition::Application(Rebalancing | Rebalanced) => !has_group,
                Condition::Application(_) => true,
                _ => false,
            },
            action => matches!(action, Action::Feed(_)),
        })
    }

    /// Returns whether a step acts on a mirror or waits for one.
    pub(crate) fn needs_mirror(&self) -> bool {
        flatten(&self.steps).iter().any(|step| match &step.action {
            Action::Wait(wait) => matches!(wait.condition, Condition::Mirror(_)),
            action => matches!(action, Action::Mirror(_)),
        })
    }

    /// Returns whether the steps have a loop over racks, or choose one.
    pub(crate) fn visits_racks(&self) -> bool {
        self.steps.iter().any(|step| match &step.action {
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

    use super::*;

    #[test]
    fn a_misspelled_key_is_an_error_that_names_the_scenario() {
        let text = "title='t'\n[[fault]]\nat=1\nlasts=2\nkind='kill'\ntarge='leader'\n";
        let error = Scenario::parse("mine", text)
            .expect_err("misspelled")
            .to_string();
        assert!(error.contains("mine") && error.contains("targe"), "{error}");
    }

    #[test]
    fn only_a_kill_may_last_forever() {
        let parse = |kind: &str| {
            let text = format!("title='t'\n[[fault]]\nat=1\nlasts='forever'\nkind='{kind}'\n");
            Scenario::parse("mine", &text)
        };
        assert!(parse("kill").expect("valid").faults[0].is_forever());
        assert!(parse("pause").is_err());
    }

    #[test]
    fn a_packet_fault_requires_a_strength_and_accepts_a_shape() {
        let parse = |more: &str| {
            let text = format!("title='t'\n[[fault]]\nat=1\nlasts=2\nkind='delay'\n{more}\n");
            Scenario::parse("mine", &text)
        };
        let scenario = parse("strength='100ms/20ms'\nshape='one-way'").expect("valid");
        let Fault::Impair(impair) = &scenario.faults[0].fault else {
            panic!("{scenario:?}")
        };
        assert_eq!(impair.impairment.to_string(), "100ms/20ms");
        assert_eq!(impair.shape, GrudgeShape::OneWay);
        assert!(parse("").is_err() && parse("strength='5%'").is_err());
    }

    #[test]
    fn a_follower_is_targeted_by_position() {
        let text = "title='t'\n[[fault]]\nat=1\nlasts=2\nkind='pause'\ntarget='follower-2'\n";
        let scenario = Scenario::parse("mine", text).expect("valid");
        let Fault::Pause(pause) = &scenario.faults[0].fault else {
            panic!("{scenario:?}")
        };
        assert_eq!(pause.selector.role, TargetRole::Follower(2));
    }

    #[test]
    fn a_number_without_a_unit_is_seconds() {
        let text = "title='t'\n[[fault]]\nat=1.5\nlasts='700ms'\nkind='pause'\n";
        let scenario = Scenario::parse("mine", text).expect("valid");
        assert_eq!(
            (scenario.faults[0].at_ms, scenario.faults[0].lasts_ms),
            (1500, 700)
        );
    }
}
