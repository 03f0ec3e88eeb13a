//! The conversation with the parent process, and the state that outlives a run.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Write};
use std::os::unix::process::parent_id;
use std::thread::{Builder, sleep};
use std::time::Duration;

use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::Pid;
use plimsoll_checkers::Validity;
use plimsoll_checkers::history::History;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::runner::real::stop;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_report::RunReport;
use plimsoll_spec::scenario::StepParser;
use plimsoll_workloads::external::{Ledger, TopicSettings};
use serde_json::{Value, json};
use tokio::sync::{Mutex, mpsc, watch};

use super::protocol::Ending;
use super::results::{Results, Scope, log_verdict};
use crate::context::Run;

const PARENT_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// After the parent has died, how long to wait after each of two SIGTERMs. The first stops the run,
/// and the second aborts it.
const ORPHAN_WAITS: [Duration; 2] = [Duration::from_millis(400), Duration::from_secs(2)];

/// What happened in the current run.
#[derive(Default)]
pub struct RunLog {
    pub ending: Ending,
    /// The topics of the check that ended it.
    pub scope: Scope,
    /// The verdict of that check.
    pub verdict: Option<Validity>,
    /// Whether a client has done more than consume.
    pub has_writes: bool,
    /// Whether it has ended without a record, a check, a missing feature or a step that injects a fault.
    pub is_idle: bool,
    pub faults: Vec<FaultKind>,
    /// By partition name.
    pub topics: BTreeMap<String, TopicSettings>,
}

pub struct Console {
    lines: Mutex<mpsc::Receiver<Vec<u8>>>,
    is_closed: watch::Sender<bool>,
    /// The number of lines that have been printed.
    pub responses: Cell<u64>,
    /// The topics that existed before any client connected, such as those of a compose file.
    pub initial_topics: RefCell<BTreeSet<String>>,
    pub parser: RefCell<StepParser>,
    pub ledger: RefCell<Ledger>,
    pub results: RefCell<Results>,
    pub run: RefCell<RunLog>,
}

impl Console {
    pub fn open() -> io::Result<Self> {
        let (sender, lines) = mpsc::channel(1);
        Builder::new().name("stdin".to_owned()).spawn(move || {
            let lines = io::stdin().lock().split(b'\n').map_while(Result::ok);
            lines
                .filter(|line| !line.trim_ascii().is_empty())
                .try_for_each(|line| sender.blocking_send(line))
        })?;
        let is_closed = watch::Sender::new(false);
        let on_signal = is_closed.clone();
        stop::on_first_signal(move || _ = on_signal.send_replace(true))?;
        Ok(Self {
            lines: lines.into(),
            is_closed,
            responses: Cell::default(),
            initial_topics: RefCell::default(),
            parser: RefCell::default(),
            ledger: RefCell::default(),
            results: RefCell::default(),
            run: RefCell::default(),
        })
    }

    /// Returns the next request, or `None` after the last one or a signal.
    pub async fn next_line(&self) -> Option<Vec<u8>> {
        let mut lines = self.lines.lock().await;
        let mut is_closed = self.is_closed.subscribe();
        tokio::select! {
            biased;
            _ = is_closed.wait_for(|is_closed| *is_closed) => None,
            line = lines.recv() => line,
        }
    }

    /// Makes the current run the last.
    pub fn close(&self) {
        self.is_closed.send_replace(true);
        self.run.borrow_mut().ending = Ending::Close;
    }

    pub fn respond(&self, result: anyhow::Result<Value>) {
        let is_ok = result.is_ok();
        let mut line = result.unwrap_or_else(|error| json!({ "error": format!("{error:#}") }));
        line["ok"] = is_ok.into();
        self.responses.set(self.responses.get() + 1);
        if writeln!(io::stdout(), "{line}").is_err() {
            self.close();
        }
    }

    /// Responds to the request that ended the run, if one did.
    pub fn answer_ending(&self, response: Value) {
        if self.run.borrow().ending != Ending::Close {
            self.respond(Ok(response));
        }
    }

    /// Responds to a check. `run` has the settings of the topics that it covers.
    pub fn deliver(
        &self,
        history: &History,
        report: &RunReport<'_>,
        run: Run<'_>,
    ) -> anyhow::Result<()> {
        for record in &log_verdict(report)?.measures.lost {
            // Do not check this record again in a later run, whose history would lack the cause of
            // the loss.
            self.ledger.borrow_mut().forget(record.value);
        }
        let scope = self.run.borrow().scope.clone();
        let ending = self.run.borrow().ending;
        let (verdict, mut response) =
            self.results
                .borrow_mut()
                .add(history, report, (&scope, ending), run)?;
        self.run.borrow_mut().verdict = Some(verdict);
        if let (Ending::Close, Some(warnings)) = (ending, response["warnings"].as_array()) {
            for warning in warnings.iter().filter_map(Value::as_str) {
                say!("plimsoll: warning: {warning}");
            }
        }
        response["report"] = json!(std::path::absolute(run.record.dir.path())?.join("report.html"));
        self.answer_ending(response);
        Ok(())
    }
}

/// Aborts when the parent process dies, because its other children may keep standard input open.
///
/// The kernel's parent-death signal would also fire when only the thread that started us ends.
pub(crate) fn exit_with_parent() -> io::Result<()> {
    let parent = parent_id();
    let watch = move || {
        // The launcher's own thread must receive the signals that it forwards to the lab.
        let _ = SigSet::all().thread_block();
        while parent_id() == parent {
            sleep(PARENT_POLL_INTERVAL);
        }
        for wait in ORPHAN_WAITS {
            let _ = kill(Pid::this(), Signal::SIGTERM);
            sleep(wait);
        }
        std::process::exit(Exit::Unknown.code().into());
    };
    Builder::new()
        .name("parent".to_owned())
        .spawn(watch)
        .map(drop)
}
