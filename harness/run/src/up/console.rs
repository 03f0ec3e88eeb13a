//! The conversation with the parent process, and the state that outlives a run.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Write};
use std::os::unix::process::parent_id;
use std::path::Path;
use std::thread::{Builder, sleep};
use std::time::Duration;

use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::Pid;
use plimsoll_checkers::{AnyVerdict, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::runner::real::stop;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_report::{RunReport, Screen};
use plimsoll_spec::scenario::StepParser;
use plimsoll_workloads::external::{Ledger, TopicSettings};
use serde_json::{Value, json};
use tokio::sync::{Mutex, mpsc, watch};

use super::protocol::{self, Ending};

const PARENT_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The waits after the signal that stops an orphan's run, and after the one that aborts it.
const ORPHAN_WAITS: [Duration; 2] = [Duration::from_millis(400), Duration::from_secs(2)];

/// What happened in the current run.
#[derive(Default)]
pub struct RunLog {
    pub ending: Ending,
    pub has_traffic: bool,
    /// Whether it has ended without a record, a check or a step that injects a fault.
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
    /// The records that were lost since the last reset.
    pub lost: RefCell<Vec<Value>>,
    /// The summary of the first invalid run since the last reset.
    pub violation: RefCell<Option<String>>,
    pub run: RefCell<RunLog>,
}

impl Console {
    pub fn open() -> io::Result<Self> {
        let (sender, lines) = mpsc::channel(1);
        Builder::new().name("stdin".to_owned()).spawn(move || {
            let lines = io::stdin().lock().split(b'\n').map_while(Result::ok);
            lines
                .filter(|it| !it.trim_ascii().is_empty())
                .try_for_each(|it| sender.blocking_send(it))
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
            lost: RefCell::default(),
            violation: RefCell::default(),
            run: RefCell::default(),
        })
    }

    /// Returns the next request, or `None` after the last one or a signal.
    pub async fn next_line(&self) -> Option<Vec<u8>> {
        let (mut lines, mut is_closed) = (self.lines.lock().await, self.is_closed.subscribe());
        tokio::select! {
            biased;
            _ = is_closed.wait_for(|it| *it) => None,
            line = lines.recv() => line,
        }
    }

    /// Makes the current run the last.
    pub fn close(&self) {
        self.is_closed.send_replace(true);
        self.run.borrow_mut().ending = Ending::Close;
    }

    pub fn respond(&self, result: Result<Value, String>) {
        let is_ok = result.is_ok();
        let mut line = result.unwrap_or_else(|reason| json!({ "error": reason }));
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

    /// Responds with the report in `dir`.
    pub fn deliver(&self, report: &RunReport<'_>, dir: &Path) -> anyhow::Result<()> {
        let AnyVerdict::Log(verdict) = report.verdict() else {
            anyhow::bail!("the history was not checked as a log");
        };
        let (measures, mut lost) = (&verdict.measures, self.lost.borrow_mut());
        let acknowledged = measures.acked + lost.len() as u64;
        for record in &measures.lost {
            // A later history would lack the cause of this loss.
            self.ledger.borrow_mut().forget(record.value);
            lost.extend(protocol::lost_record(record));
        }
        // The run's command starts the cluster, but does not repeat the caller's test.
        let summary = report.terminal_with_replay(Screen::PLAIN, None);
        let summary = summary.trim_end().to_owned();
        let mut violation = self.violation.borrow_mut();
        if verdict.valid == Validity::Invalid {
            violation.get_or_insert_with(|| summary.clone());
        }
        let partitions = json!(Vec::from_iter(self.run.borrow().topics.keys()));
        self.answer_ending(json!({
            "partitions": partitions,
            "verdict": protocol::verdict_name(violation.as_ref().map_or(verdict.valid, |_| Validity::Invalid)),
            "acknowledged": acknowledged,
            "duplicated": report.verdict().totals().duplicates,
            "lost": *lost,
            "summary": violation.as_ref().unwrap_or(&summary),
            "timeline": protocol::timeline(measures),
            "report": std::path::absolute(dir.join("report.html"))?,
        }));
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
