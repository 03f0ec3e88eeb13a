//! Fits a scenario to an application, by unrolling its loops over dependencies and topics.
//!
//! The control runs show what the application uses, so no fault waits for a request that will never come.

use std::collections::BTreeSet;

use plimsoll_checkers::history::pipeline::{ControlRuns, DependencyUse, Usage};
use plimsoll_nemesis::faults::{Fault, FaultKind, TargetRole, TopicChoice};
use plimsoll_nemesis::schedule::script::{Action, Step, flatten};

use crate::context::Run;
use crate::control_runs_file::read_control_runs;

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
    let kinds = Vec::from_iter(flatten(steps).into_iter().filter_map(fault_kind));
    // An instance that is stopped before the fault starts again under it.
    let restarts_first = kinds
        .iter()
        .take_while(|kind| !kind.affects_dependency())
        .any(|kind| kind.stops_node());
    let is_used = match dependency.usage {
        Usage::Never => false,
        Usage::AtStart => restarts_first,
        Usage::Steady => true,
    };
    is_used && (dependency.is_http || !kinds.iter().any(|kind| kind.needs_http()))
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
            if uses.any(|known| known.name == *name && !can_hit(body, known)) {
                continue;
            }
            steps.extend(aimed(body, &|fault| {
                if fault.kind().affects_dependency() {
                    fault.selector_mut().role = TargetRole::Node(name.clone());
                }
            }));
        }
        steps
    }

    fn for_each_topic(&self, body: &[Step]) -> Vec<Step> {
        let mut topics = Vec::from_iter(&self.control_runs.written_topics);
        if topics.is_empty() {
            return body.to_vec();
        }
        // Rare writes go first, because a run may have only as many inputs as the control runs.
        topics.sort_by_key(|topic| Some(topic.as_str()) == self.output);
        let for_topic = |topic: &String| {
            aimed(body, &|fault| {
                if let Fault::Request(fault) = fault
                    && fault.rejects_only_writes()
                    && fault.topics.is_any()
                {
                    fault.topics = TopicChoice::Named(topic.clone());
                }
            })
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
            } => Some(json!(fault.topics).to_string()),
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
            ["dependency-hangs db", "dependency-hangs api"]
        );
        assert_eq!(
            faults("dependency-errors", control_runs.clone()),
            [
                r#"{"new":{"usual":["invoices","log"]}}"#,
                "dependency-errors api"
            ]
        );
        assert_eq!(
            faults("dependency-down-at-start", control_runs),
            [
                "dependency-refuses db",
                "dependency-refuses api",
                "dependency-refuses registry",
                "dependency-errors api",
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
}
