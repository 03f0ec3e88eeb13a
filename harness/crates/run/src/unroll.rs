//! Fits a scenario to an application, by unrolling its loops over dependencies and topics.
//!
//! The control runs show what the application uses, so no fault waits for a request that will never come.

use std::collections::BTreeSet;

use plimsoll_checkers::history::pipeline::{ControlRuns, DependencyUse, Usage};
use plimsoll_nemesis::faults::{
    Fault, FaultKind, Kill, KillMode, TargetRole, TargetSelector, TopicChoice,
};
use plimsoll_nemesis::schedule::script::{Action, Span, Step, flatten};

use crate::context::Run;
use crate::control_runs_file::read_control_runs;

/// How long an instance stays down for a [cold start](with_cold_start). The fault begins in that time.
const COLD_START_DOWN: Span = Span::Millis(1_000);
/// Separates two injections, which would otherwise start together.
const BETWEEN_INJECTIONS: Span = Span::Millis(100);

/// What is known about the application of a run.
struct Application<'a> {
    /// The defaults stand for an application without control runs.
    control_runs: &'a ControlRuns,
    dependencies: &'a [String],
    output: Option<&'a str>,
}

/// Returns `steps` without loops over dependencies and topics, and with their faults aimed.
pub(crate) fn unroll(run: Run<'_>, steps: Vec<Step>) -> Vec<Step> {
    // The workload has read the same file, and has reported any error.
    let control_runs = read_control_runs(run.options).ok().flatten();
    let application = Application {
        control_runs: &control_runs.unwrap_or_default(),
        dependencies: &run.cluster.dependencies,
        output: run.effective.output.as_ref().map(|topic| &*topic.name),
    };
    application.unroll(steps)
}

/// Returns whether the faults in `steps` can hit `dependency`.
fn can_hit(steps: &[Step], dependency: &DependencyUse) -> bool {
    let mut kinds = flatten(steps).into_iter().filter_map(fault_kind);
    dependency.usage != Usage::Never && (dependency.is_http || !kinds.any(FaultKind::needs_http))
}

/// Returns `steps` with a restart of the instance just before the first fault on a dependency. The new
/// process has an empty cache, and must fill it under that fault.
fn with_cold_start(mut steps: Vec<Step>) -> Vec<Step> {
    let hits_dependency = |step: &Step| fault_kind(step).is_some_and(FaultKind::affects_dependency);
    let Some(first) = steps.iter().position(hits_dependency) else {
        return steps;
    };
    let stop = Action::Inject {
        fault: Fault::Kill(Kill {
            selector: TargetSelector::new(TargetRole::App, 0),
            mode: KillMode::Term,
        }),
        name: None,
        lasts: Some(COLD_START_DOWN),
        is_optional: false,
    };
    let restart = [stop, Action::Sleep(BETWEEN_INJECTIONS)].map(|action| Step {
        number: steps[first].number.clone(),
        action,
    });
    steps.splice(first..first, restart);
    steps
}

/// Returns only the faults of `steps` that reject a write to a named topic, as faults that no step waits
/// for. They stay armed while the later steps run.
fn as_background_rejections(steps: Vec<Step>) -> Vec<Step> {
    let rejection = |step: Step| match step.action {
        Action::Inject {
            fault: Fault::Request(mut fault),
            ..
        } if matches!(fault.topics, TopicChoice::Named(_)) => {
            fault.in_background = true;
            let action = Action::Inject {
                fault: Fault::Request(fault),
                name: None,
                lasts: None,
                is_optional: true,
            };
            Some(Step { action, ..step })
        }
        _ => None,
    };
    steps.into_iter().filter_map(rejection).collect()
}

fn fault_kind(step: &Step) -> Option<FaultKind> {
    match &step.action {
        Action::Inject { fault, .. } => Some(fault.kind()),
        _ => None,
    }
}

impl Application<'_> {
    fn unroll(&self, steps: Vec<Step>) -> Vec<Step> {
        let mut unrolled = Vec::new();
        for mut step in steps {
            if let Some(body) = step.action.body_mut() {
                *body = self.unroll(std::mem::take(body));
            }
            match &step.action {
                Action::ForEachDependency(body) => unrolled.extend(self.for_each_dependency(body)),
                Action::ForEachTopic(body) => unrolled.extend(self.for_each_topic(body)),
                _ => unrolled.push(step),
            }
        }
        edit_faults(&mut unrolled, &|fault| {
            if let Fault::Request(fault) = fault
                && let TopicChoice::New { usual } = &mut fault.topics
            {
                *usual = self.usual_topics();
            }
        });
        unrolled
    }

    fn for_each_dependency(&self, body: &[Step]) -> Vec<Step> {
        let mut steps = Vec::new();
        for name in self.dependencies {
            let mut uses = self.control_runs.dependencies.iter();
            let known = uses.find(|known| known.name == *name);
            if known.is_some_and(|known| !can_hit(body, known)) {
                continue;
            }
            let turn = aimed(body, &|fault| {
                if fault.kind().affects_dependency() {
                    fault.selector_mut().role = TargetRole::Node(name.clone());
                }
            });
            if known.is_some_and(|known| known.usage == Usage::AtStart) {
                steps.extend(with_cold_start(turn));
            } else {
                steps.extend(turn);
            }
        }
        steps
    }

    fn for_each_topic(&self, body: &[Step]) -> Vec<Step> {
        let mut topics = Vec::from_iter(&self.control_runs.written_topics);
        if topics.is_empty() {
            return body.to_vec();
        }
        let is_output = |topic: &String| Some(topic.as_str()) == self.output;
        let is_early =
            |topic: &String| self.control_runs.early_topics.contains(topic) && !is_output(topic);
        // Rare writes go first, because a run may have only as many inputs as the control runs.
        topics.sort_by_key(|topic| (!is_early(topic), is_output(topic)));
        let for_topic = |topic: &String| {
            let turn = aimed(body, &|fault| {
                if let Fault::Request(fault) = fault
                    && fault.rejects_only_writes()
                    && fault.topics.is_any()
                {
                    fault.topics = TopicChoice::Named(topic.clone());
                }
            });
            // Its last write may be past already, and a wait for it would keep the other topics from their turn.
            if is_early(topic) {
                as_background_rejections(turn)
            } else {
                turn
            }
        };
        topics.into_iter().flat_map(for_topic).collect()
    }

    /// Returns every topic that the application is known to write without faults.
    fn usual_topics(&self) -> BTreeSet<String> {
        let runs = self.control_runs;
        let others = runs.side_topics.keys().chain(runs.other_outputs.keys());
        let all = others
            .chain(&runs.written_topics)
            .chain(&runs.intermediate_topics)
            .chain(&runs.untested_topics);
        all.cloned().chain(self.output.map(str::to_owned)).collect()
    }
}

/// Returns a copy of `steps`, in which `aim` has changed each fault.
fn aimed(steps: &[Step], aim: &dyn Fn(&mut Fault)) -> Vec<Step> {
    let mut steps = steps.to_vec();
    edit_faults(&mut steps, aim);
    steps
}

fn edit_faults(steps: &mut [Step], edit: &dyn Fn(&mut Fault)) {
    for step in steps {
        if let Action::Inject { fault, .. } = &mut step.action {
            edit(fault);
        } else if let Some(body) = step.action.body_mut() {
            edit_faults(body, edit);
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::Overrides;
    use plimsoll_spec::scenario;
    use serde_json::{Value, json};

    use super::*;

    /// Returns the faults on dependencies and topics that `incident` has for an application.
    fn faults(incident: &str, control_runs: Value) -> Vec<String> {
        let application = Application {
            control_runs: &serde_json::from_value(control_runs).unwrap(),
            dependencies: &["db", "api", "registry", "unused"].map(str::to_owned),
            output: Some("invoices"),
        };
        let scenario = scenario::find(incident.as_ref(), &Overrides::default().options());
        let steps = application.unroll(scenario.unwrap().steps);
        let describe = |step: Step| match step.action {
            Action::Inject {
                fault: Fault::Request(fault),
                ..
            } if fault.in_background && matches!(fault.topics, TopicChoice::Named(_)) => {
                Some(format!("background {}", json!(fault.topics)))
            }
            Action::Inject {
                fault: Fault::Request(fault),
                ..
            } => Some(json!(fault.topics).to_string()),
            Action::Inject {
                lasts: Some(COLD_START_DOWN),
                ..
            } => Some("cold start".to_owned()),
            Action::Inject { fault, .. } if fault.kind().affects_dependency() => {
                Some(format!("{} {}", fault.name(), fault.selector().role))
            }
            _ => None,
        };
        steps.into_iter().filter_map(describe).collect()
    }

    #[test]
    fn a_loop_visits_the_dependencies_that_its_faults_can_hit() {
        let control_runs = json!({"side_topics": {"log": "unread"}, "dependencies": [
            {"name": "db", "usage": "steady", "is_http": false},
            {"name": "api", "usage": "steady", "is_http": true},
            {"name": "registry", "usage": "at-start", "is_http": true},
            {"name": "unused", "usage": "never", "is_http": false},
        ]});
        assert_eq!(
            faults("dependency-hangs", control_runs.clone()),
            [
                "dependency-hangs db",
                "dependency-hangs api",
                "cold start",
                "dependency-hangs registry",
            ]
        );
        let new_topic = r#"{"new":{"usual":["invoices","log"]}}"#;
        assert_eq!(
            faults("dependency-errors", control_runs),
            [
                new_topic,
                "dependency-errors api",
                new_topic,
                "cold start",
                "dependency-errors registry",
                "dependency-errors api",
                "cold start",
                "dependency-errors registry",
                "dependency-errors api",
                "cold start",
                "dependency-errors registry",
            ]
        );
        assert_eq!(faults("dependency-hangs", json!({})).len(), 4);
    }

    #[test]
    fn each_written_topic_gets_a_rejection_of_its_own() {
        let control_runs = json!({"written_topics": ["invoices", "usage.dlq"]});
        assert_eq!(
            faults("rejected-output", control_runs),
            [r#"{"named":"usage.dlq"}"#, r#"{"named":"invoices"}"#]
        );
        assert_eq!(faults("rejected-output", json!({})), [r#""any""#]);
    }

    #[test]
    fn no_step_waits_for_a_write_that_only_the_first_inputs_lead_to() {
        let control_runs =
            json!({"written_topics": ["dead", "invoices", "shops"], "early_topics": ["shops"]});
        assert_eq!(
            faults("rejected-output", control_runs),
            [
                r#"background {"named":"shops"}"#,
                r#"{"named":"dead"}"#,
                r#"{"named":"invoices"}"#
            ]
        );
    }
}
