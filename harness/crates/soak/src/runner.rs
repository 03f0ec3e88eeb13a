//! Executes one test, in memory or in a child process, and summarizes it as a [`SoakRun`].

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::{Finding, LossCause, Property, StoredVerdict};
use plimsoll_clusters::{capabilities, resolve};
use plimsoll_engine::duration::Duration;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_report::{ChangedTimers, Outcome};
use plimsoll_run::{Deadline, FinishedRun, Job, ScenarioMeasures, child_spec};
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_workloads::PipelineKind;
use serde::Deserialize;

use super::broker_log::BrokerLogs;
use super::budget::BudgetEnd;
use super::combination::RequestFaults;
use super::evidence::Evidence;
use super::findings::{SignatureInputs, already_tested};
use super::losses::LossSummary;
use super::manifest::{SoakDir, Source};
use super::retention::RUNNING;
use super::shared_servers::SharedServers;
use super::soak_run::{SoakRun, ViolationSteps};
use plimsoll_driver::{ChildRun, SimulatedTest};

/// What the jobs of a soak share.
pub(crate) struct Runner<'a> {
    pub dir: &'a SoakDir,
    pub interrupted: &'a AtomicBool,
    pub budget_end: BudgetEnd,
    servers: SharedServers,
    /// The test of a soak that repeats one.
    repeated: OnceLock<Option<SimulatedTest>>,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(
        dir: &'a SoakDir,
        interrupted: &'a AtomicBool,
        budget_end: BudgetEnd,
    ) -> Self {
        Self {
            dir,
            interrupted,
            budget_end,
            servers: SharedServers::new(&dir.path().join(RUNNING)),
            repeated: OnceLock::new(),
        }
    }

    /// Runs a test in memory if the soak is a simulated search. The record has no files or evidence.
    pub(crate) fn simulate(&self, overrides: &Overrides, seed: u64) -> Option<SoakRun> {
        let manifest = &self.dir.manifest;
        // A program's own checkers run only in a child.
        if !manifest.is_simulated_search() || !Invocation::current().is_plimsoll() {
            return None;
        }
        let new = || SimulatedTest::new(overrides).ok();
        let own;
        let test = match manifest.source {
            Source::Test => self.repeated.get_or_init(new).as_ref()?,
            _ => {
                own = new()?;
                &own
            }
        };
        let run = test.run(seed, self.interrupted).ok()?;
        let causes = run.causes.clone();
        let violations = run.violations.clone();
        let inputs = SignatureInputs::from_simulation(test.spec.options(), causes, violations);
        let mut record = SoakRun::from_simulation(run);
        record.changed_timers.clone_from(&test.changed_timers);
        record.workload = test.spec.options().workload.name().to_owned();
        inputs.apply_to(&mut record);
        Some(record)
    }

    /// Runs a test in a child process, with its run directory in `scratch`.
    pub(crate) fn run(&self, overrides: &Overrides, seed: u64, scratch: &Path) -> SoakRun {
        let limited = self.limited(overrides, seed);
        let deadline = self.budget_end.deadline();
        let child = match child_spec(&limited, scratch) {
            Ok(spec) => {
                let mut job = Job::new(vec![spec]);
                job.deadline = deadline;
                self.servers.run(job, self.interrupted)
            }
            Err(error) => ChildRun::failed(&error),
        };
        self.summarize(child, &limited, deadline)
    }

    /// Adds the `seed` and the soak's timeout to the `overrides` of a run.
    pub(crate) fn limited(&self, overrides: &Overrides, seed: u64) -> Overrides {
        let mut limited = overrides.clone();
        if let Some(ms) = self.dir.manifest.run_limit_ms {
            limited.set(Setting::RunTimeout(Duration { ms }));
        }
        limited.with(Setting::Seed(seed))
    }

    /// Returns the record of a `child` that had these `overrides` and this `deadline`.
    pub(crate) fn summarize(
        &self,
        child: ChildRun,
        overrides: &Overrides,
        deadline: Option<Deadline>,
    ) -> SoakRun {
        let was_stopped = match &child.verdict {
            Ok(verdict) => verdict.stopped.is_some(),
            Err(_) => !child.is_refused,
        };
        let mut record = SoakRun {
            run_rss_kib: child.max_rss_kib,
            culprits: child.culprits,
            ..SoakRun::default()
        };
        match (child.verdict, child.finished) {
            (Ok(verdict), Some(finished)) => match LogLosses::read(&finished.verdict) {
                Ok(losses) => add_results(&mut record, &finished, &verdict, losses, overrides),
                Err(error) => {
                    record.summary.reason = Some(format!("cannot parse the verdict: {error}"))
                }
            },
            (Ok(_), None) => {}
            (Err(error), _) => record.summary.reason = Some(error.to_string()),
        }
        if child.is_refused
            && self.dir.manifest.source == Source::Generated
            && overrides.contains(Key::Scenario)
        {
            record.summary.result = Outcome::NotApplicable;
        }
        if was_stopped && deadline.is_some_and(Deadline::has_stopped_tests) {
            record.cut_short();
        }
        record
    }
}

/// Fills in `record` from a run that has a verdict, and had these `overrides`.
fn add_results(
    record: &mut SoakRun,
    run: &FinishedRun,
    verdict: &StoredVerdict,
    losses: Option<LogLosses>,
    overrides: &Overrides,
) {
    // Resolving adds the options of the scenario.
    let spec = resolve(overrides);
    let options = match &spec {
        Ok(spec) => spec.options().clone(),
        Err(_) => overrides.options(),
    };
    record.summary = run.summary.clone();
    record.permitted_loss = losses.as_ref().and_then(LogLosses::summary);
    record.system = run.tested_system.name();
    record.library = run.client.as_ref().map(|client| client.title.clone());
    record.workload = options.workload.name().to_owned();
    if options.workload.pipeline() == Some(PipelineKind::Group) {
        record.rebalance = Some(options.rebalance);
    }
    record.changed_timers = ChangedTimers::union([&run.facts.changed_timers]);
    record.situations.clone_from(&run.situations);
    record.fault_kinds.clone_from(&run.fault_kinds);
    record.injected.clone_from(&run.injected);
    let scenario = &run.scenario;
    if run.has_scenario {
        // Virtual time is no share of the run's real time.
        if !capabilities(&overrides.options()).has_virtual_time {
            record.scenario_ms = Some(scenario.active_ms);
        }
        if let Some(file) = spec.as_ref().ok().and_then(|spec| spec.scenario()) {
            record.request_faults = RequestFaults::new(&file.steps, &scenario.took_effect);
        }
        if scenario.is_wipe_fatal {
            record.culprits.push(FaultKind::Wipe.name().to_owned());
        }
    }
    let causes = losses.map(|losses| losses.causes).unwrap_or_default();
    let positions = SignatureInputs::new(run, verdict, causes, &options).apply_to(record);
    for (signature, position) in &positions {
        if run.has_scenario
            && let Some(example) = run.examples.get(*position)
        {
            record
                .violation_steps
                .insert(*signature, locate(&example.violation, scenario));
        }
    }
    let logs = BrokerLogs::read(&run.dir, &run.started_utc);
    if !record.signatures.is_empty() {
        let mut evidence = Evidence {
            tested: already_tested(&options),
            ..Evidence::new(run, verdict, &positions)
        };
        if let Some(logs) = &logs {
            evidence.add_broker_logs(&record.signatures, logs);
        }
        record.evidence = Some(evidence);
    } else if let Some(logs) = logs
        && record.is_conclusive()
    {
        record.usual_lines = logs.kinds();
    }
}

/// The part of a log's verdict that explains its losses.
#[derive(Deserialize)]
struct LogLosses {
    causes: Vec<LossCause>,
    guarantees: Guarantees,
}

impl LogLosses {
    /// Returns `None` for the `verdict` of another workload, which has no causes.
    fn read(verdict: &serde_json::Value) -> serde_json::Result<Option<Self>> {
        if verdict.get("causes").is_none() {
            return Ok(None);
        }
        Self::deserialize(verdict).map(Some)
    }

    fn summary(&self) -> Option<LossSummary> {
        LossSummary::new(&self.causes, &self.guarantees)
    }
}

/// Returns the steps during which `violation` occurred.
fn locate(violation: &Finding, scenario: &ScenarioMeasures) -> ViolationSteps {
    let is_immediate = violation.anomaly.has(Property::Immediate);
    let last_event = if is_immediate {
        violation.ops.iter().max()
    } else {
        None
    };
    ViolationSteps {
        suspect: scenario.step_at(violation.time_ns),
        proven: last_event.and_then(|event| scenario.step_at_event(*event)),
    }
}

#[cfg(test)]
#[test]
fn a_violation_is_suspected_at_its_own_time_and_proven_by_its_last_event() {
    use plimsoll_checkers::Anomaly;

    let scenario = serde_json::json!({
        "healthy_latency_ms": {}, "speed": [], "incident_ms": 0, "is_wipe_fatal": false, "active_ms": 0,
        "step_ends": {"1": [100, 10], "2": [200, 20], "3": [300, 30]},
    });
    let scenario: ScenarioMeasures = serde_json::from_value(scenario).unwrap();
    for (anomaly, last_event, proven) in [
        (Anomaly::PositionSkip, 25, Some(2)),
        (Anomaly::PositionSkip, 35, None),
        (Anomaly::LostInput, 25, None),
    ] {
        let violation = Finding {
            ops: vec![last_event, 15],
            time_ns: 150,
            ..Finding::of(anomaly)
        };
        let steps = locate(&violation, &scenario);
        assert_eq!((steps.suspect, steps.proven), (Some(1), proven));
    }
}

#[cfg(test)]
#[test]
fn losses_that_cannot_be_parsed_are_an_error_and_not_the_absence_of_a_loss() {
    use serde_json::json;

    let log = |causes| json!({"causes": causes, "guarantees": Guarantees::unspecified()});
    assert!(LogLosses::read(&json!({"valid": true})).unwrap().is_none());
    assert!(LogLosses::read(&log(json!([]))).unwrap().is_some());
    assert!(LogLosses::read(&log(json!([{"kind": 7}]))).is_err());
}
