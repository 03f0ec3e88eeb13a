//! Simulates runs in memory, for searches that would otherwise spend their time on files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use anyhow::Context;
use plimsoll_checkers::clients::library_causes::distinct_violations;
use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::history::events::StepDone;
use plimsoll_checkers::history::{Header, History, Observation, Op};
use plimsoll_checkers::key_value::{StoreOptions, StoreVerdict, check_store};
use plimsoll_checkers::stream::{Accuracy, LogStream};
use plimsoll_checkers::timeline::Timeline;
use plimsoll_checkers::{AnyVerdict, Finding, LogVerdict, LossCause, check, evaluate};
use plimsoll_clusters::{BoundWorkload, Cluster, Effective, Observer, ResolvedSystem, Simulator};
use plimsoll_engine::panics::catch_panic;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::HarnessError;
use plimsoll_engine::runner::simulated::Journal;
use plimsoll_engine::usage::usage_error;
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_report::{RunSummary, Stalls, decide_outcome};
use plimsoll_spec::RunSpec;

use crate::context::{Run, RunRecord};
use crate::guarantees::guarantees;
use crate::header::header;
use crate::injected::InjectedFaults;
use crate::measure::{fault_kinds, injected_kinds};
use crate::script::list_steps;
use crate::situation::{Situation, Tracker, reached};
use crate::workloads;

/// The result of a simulation whose history is discarded.
#[derive(Default)]
pub struct SimulatedRun {
    /// What the run found. If the harness failed or a broker panicked in a simulation, that indicates a bug.
    pub summary: RunSummary,
    /// The system's name and version.
    pub system: String,
    /// The situations that the run reached.
    pub situations: BTreeSet<Situation>,
    /// Whether each requested kind of random fault was injected.
    pub fault_kinds: BTreeMap<String, bool>,
    /// The faults that happened.
    pub injected: InjectedFaults,
    /// The causes of the records that a log lost.
    pub causes: Vec<LossCause>,
    /// What a log was checked against.
    pub guarantees: Option<Guarantees>,
    /// One example of each distinct violation.
    pub violations: Vec<Finding>,
}

/// One seed of a spec, ready to be simulated any number of times.
pub struct Simulation<'a> {
    simulator: Simulator,
    effective: Effective<'a>,
    record: RunRecord,
}

impl<'a> Simulation<'a> {
    /// Prepares a simulation of `spec` with `seed`.
    ///
    /// # Errors
    /// If the simulator does not support its faults, or it tests a mirror.
    pub fn new(spec: &'a RunSpec, system: &ResolvedSystem, seed: u64) -> anyhow::Result<Self> {
        anyhow::ensure!(
            !spec.options().workload.is_mirror(),
            usage_error("only `test`, `audit` and `compare` can check a simulated mirror")
        );
        let simulator = Simulator::new(spec, system.clone());
        let effective = Effective::new(spec, seed, &simulator.info().capabilities, system.elr)?;
        let record = RunRecord {
            dir: RunDir::default(),
            started_utc: String::new(),
            name: spec.options().workload.name(),
            replay: spec.given().replay_command(seed),
        };
        Ok(Self {
            simulator,
            effective,
            record,
        })
    }

    fn view(&self) -> Run<'_> {
        Run::new(&self.effective, self.simulator.info(), &self.record)
    }

    /// Returns the timers that do not have their defaults.
    pub fn changed_timers(&self) -> plimsoll_report::ChangedTimers {
        workloads::changed_timers(self.view())
    }

    /// Returns the steps of the run, whether a scenario lists them or they are generated.
    pub fn steps(&self) -> Vec<Step> {
        list_steps(self.view(), usize::MAX).unwrap_or_default()
    }

    /// Returns the nodes, which are not started yet, for a caller that drives them itself.
    ///
    /// # Errors
    /// If the broker rejects its settings.
    pub fn nodes(&self) -> anyhow::Result<plimsoll_broker::simulation::Cluster> {
        self.simulator.nodes(&self.effective)
    }

    /// Simulates the log workload, and returns its history and verdict.
    ///
    /// # Errors
    /// A [`HarnessError`] if the run fails. Others if it cannot be set up or its history is malformed.
    pub fn run_log(&self, observer: Observer<'_>) -> anyhow::Result<(History, LogVerdict)> {
        let history = self.record_history(observer)?;
        let verdict = evaluate(check(&history), &guarantees(self.view()));
        Ok((history, verdict))
    }

    /// Simulates a key-value workload, and returns its history and verdict.
    ///
    /// # Errors
    /// The same as [`Self::run_log`].
    pub fn run_key_value(&self, canceled: &AtomicBool) -> anyhow::Result<(History, StoreVerdict)> {
        let history = self.record_history(Observer::until(canceled))?;
        let timeline = Timeline::new(&history);
        let verdict = check_store(&history, &timeline, &StoreOptions::default())?;
        Ok((history, verdict))
    }

    /// Simulates and checks any workload. A panic or a harness failure becomes a summary without a verdict.
    ///
    /// # Errors
    /// If the run cannot be set up or its history is malformed.
    pub fn summarize(&self, observer: Observer<'_>) -> anyhow::Result<SimulatedRun> {
        let check = || {
            if self
                .effective
                .options
                .workload
                .properties()
                .has_streaming_checker
            {
                self.check_log(observer)
            } else {
                self.check_key_value(observer)
            }
        };
        let reason = match catch_panic(check) {
            Ok(Ok(summary)) => return Ok(summary),
            Ok(Err(error)) => error.downcast::<HarnessError>()?.0,
            Err(panic) => format!("it panicked: {panic}"),
        };
        Ok(SimulatedRun {
            summary: RunSummary::harness_failure(reason),
            system: self.simulator.info().title.clone(),
            ..SimulatedRun::default()
        })
    }

    /// Checks the operations as they occur.
    fn check_log(&self, observer: Observer<'_>) -> anyhow::Result<SimulatedRun> {
        let canceled = observer.canceled;
        let (workload, header) = self.workload()?;
        let requested = header.fault_kinds.clone();
        let mut journal = StreamingJournal {
            stream: LogStream::new(Some(header)),
            next_index: 0,
            malformed: None,
            tracker: Tracker::default(),
            steps: Vec::new(),
        };
        let result = self
            .simulator
            .simulate(&self.effective, workload, &mut journal, observer)?;
        if let Some(failure) = result.failure.or(journal.malformed) {
            return Err(failure.into());
        }
        let verdict = match journal.stream.finish().conclude(Accuracy::VerdictOnly) {
            Some((findings, _)) => evaluate(findings, &guarantees(self.view())),
            // The streaming checker suspects an anomaly. Repeat the run for the full checker.
            None => {
                let (_, verdict) = self.run_log(Observer::until(canceled))?;
                verdict
            }
        };
        let faults = verdict.measures.fault_windows.iter();
        let faults = Vec::from_iter(faults.map(|measures| measures.window.clone()));
        Ok(SimulatedRun {
            fault_kinds: injected_kinds(&requested, &faults),
            injected: InjectedFaults::new(&faults),
            causes: verdict.measures.causes.clone(),
            guarantees: Some(verdict.guarantees.clone()),
            ..self.summarize_verdict(&verdict.into(), &journal.steps, journal.tracker.reached)
        })
    }

    /// Keeps the history in memory, because key-value workloads have no streaming checker.
    fn check_key_value(&self, observer: Observer<'_>) -> anyhow::Result<SimulatedRun> {
        let history = self.record_history(observer)?;
        let timeline = Timeline::new(&history);
        let verdict = check_store(&history, &timeline, &StoreOptions::default())?;
        Ok(SimulatedRun {
            fault_kinds: fault_kinds(&history, &timeline.faults),
            injected: InjectedFaults::new(&timeline.faults),
            ..self.summarize_verdict(&verdict.into(), history.ops(), reached(&history))
        })
    }

    /// `ops` must include the steps of the run's scenario.
    fn summarize_verdict(
        &self,
        verdict: &AnyVerdict,
        ops: &[Op],
        situations: BTreeSet<Situation>,
    ) -> SimulatedRun {
        let result = decide_outcome(verdict, &Stalls::find(ops), verdict.stopped().is_some());
        SimulatedRun {
            summary: RunSummary::of_verdict(verdict, result),
            system: self.simulator.info().title.clone(),
            situations,
            violations: distinct_violations(verdict.findings()),
            ..SimulatedRun::default()
        }
    }

    fn workload(&self) -> anyhow::Result<(BoundWorkload, Header)> {
        let workload = workloads::bundled(self.view())?;
        let header = header(self.view(), workload.session.as_ref());
        Ok((workload, header))
    }

    fn record_history(&self, observer: Observer<'_>) -> anyhow::Result<History> {
        let (workload, header) = self.workload()?;
        let mut ops = Vec::new();
        let result = self
            .simulator
            .simulate(&self.effective, workload, &mut ops, observer)?;
        if let Some(failure) = result.failure {
            return Err(failure.into());
        }
        History::new(Some(header), ops).context("validating the simulated history")
    }
}

/// A journal that feeds the streaming checker instead of a file.
struct StreamingJournal {
    stream: LogStream,
    next_index: u64,
    malformed: Option<HarnessError>,
    tracker: Tracker,
    /// The completed steps of the scenario, which the checker does not keep.
    steps: Vec<Op>,
}

impl Journal for StreamingJournal {
    fn record(&mut self, op: &mut Op, now_ns: u64) {
        op.index = self.next_index;
        op.time = now_ns;
        self.next_index += 1;
        self.tracker.push(op);
        if StepDone::is(op) {
            self.steps.push(op.clone());
        }
        if self.malformed.is_none() {
            self.malformed = self
                .stream
                .push(op)
                .err()
                .map(|error| HarnessError(error.to_string()));
        }
    }
}
