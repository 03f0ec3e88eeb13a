//! The lifecycle of one producer process: start, handshake, sends and shutdown.

use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

use anyhow::{Result, bail};
use plimsoll_checkers::history::events::{InstanceExit, ProducerFailed};
use plimsoll_console::secret::hide_known;
use plimsoll_engine::runner::real::{Message, Messages};
use plimsoll_engine::session::{Event, InstanceEvent};
use plimsoll_engine::system::{excerpt, log_tail};
use plimsoll_nemesis::lab::Netns;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, ChildStdin, ChildStdout};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{Instant, timeout, timeout_at};

use super::child::LibraryChild;
use super::open::{OpenSends, Order, RequestLine};
use super::stack_trace::is_library_crash;
use super::{EXIT_TIMEOUT, LibraryPlan, READY_TIMEOUT};
use crate::clients::library::{Lines, ProducerMessage, parse_line};

const CHECK_EVERY: Duration = Duration::from_millis(500);
/// The maximum number of queued records per write to stdin.
const BATCH: usize = 256;
/// Size limit for an output line, in bytes.
const LINE_MAX: usize = 64 * 1024;

type SendQueue = UnboundedReceiver<Order>;

pub(super) struct Process {
    name: String,
    plan: LibraryPlan,
    child: LibraryChild,
    stdin: ChildStdin,
    lines: Lines<ChildStdout>,
}

impl Process {
    pub fn start(plan: &LibraryPlan, name: &str, netns: Option<&Netns>) -> Result<Process> {
        let (child, stdin, stdout) = LibraryChild::spawn(plan, name, netns)?;
        Ok(Process {
            name: name.to_owned(),
            plan: plan.clone(),
            child,
            stdin,
            lines: Lines::new(stdout, LINE_MAX),
        })
    }

    /// Sends the configuration and waits for the ready line.
    pub async fn handshake(&mut self, deadline: Instant) -> Result<()> {
        let mut line = serde_json::to_vec(&self.plan.hello)?;
        line.push(b'\n');
        // If the process has already exited, the read below reports it.
        let _ = self.stdin.write_all(&line).await;
        let first = match timeout_at(deadline, self.lines.next()).await {
            Err(_) => bail!(self.fail("did not become ready")),
            Ok(Ok(Some(first))) => first,
            Ok(Ok(None)) => {
                let exit = exit_description(&mut self.child.process).await;
                bail!(self.fail(&format!("exited before it was ready{exit}")));
            }
            Ok(Err(reason)) => bail!(self.fail(&reason.to_string())),
        };
        match parse_line(&first, self.plan.one_attempt) {
            Ok(ProducerMessage::Ready { supports }) => check_support(&self.plan, &supports),
            _ => bail!(self.fail(&format!(
                "printed this instead of a ready line: {}",
                excerpt(&first)
            ))),
        }
    }

    /// Like [`Self::serve`], but the handshake, which creates the library's client, awaits the first order.
    pub async fn serve_on_demand(mut self, mut queue: SendQueue, messages: Messages) {
        let Some(first) = queue.recv().await else {
            return;
        };
        match self.handshake(Instant::now() + READY_TIMEOUT).await {
            Ok(()) => self.serve(Some(first), queue, messages).await,
            Err(error) => drop(messages.send(Message::Failed(error.to_string()))),
        }
    }

    /// Forwards the `first` order, those in the queue and their results, until the queue or the library
    /// closes, or the process fails.
    pub async fn serve(mut self, first: Option<Order>, mut queue: SendQueue, messages: Messages) {
        let mut open = OpenSends::new(self.plan.cancel_after_ms);
        let first = first.and_then(|order| open.add(order));
        let ended = self.exchange(first, &mut queue, &mut open, &messages).await;
        if let Err(what) = ended {
            match crash(&self.name, &mut self.child) {
                Some(crash) => stop_run(crash, queue, &mut open, &messages).await,
                None => drop(messages.send(Message::Failed(self.fail(&what.to_string())))),
            }
        } else if let Some(error) = open.fatal_error.take() {
            stop_run(self.give_up(&error), queue, &mut open, &messages).await;
        }
        drop(self.stdin);
        let _ = timeout(EXIT_TIMEOUT, self.child.process.wait()).await;
        // A library can also crash while it frees its resources, after it has responded to the close.
        if open.is_closed()
            && let Some(crash) = crash(&self.name, &mut self.child)
        {
            let _ = messages.send(Message::Event(crash));
        }
        open.complete_close();
    }

    async fn exchange(
        &mut self,
        first: Option<RequestLine>,
        queue: &mut SendQueue,
        open: &mut OpenSends,
        messages: &Messages,
    ) -> Result<()> {
        let (lines, waiting) = unbounded_channel();
        let write = |line: Option<RequestLine>| {
            if let Some(line) = line {
                let _ = lines.send(line);
            }
        };
        write(first);
        // Write concurrently with reading: a process that is blocked on stdout stops reading stdin.
        let writing = write_all(&mut self.stdin, waiting);
        tokio::pin!(writing);
        // A process that closed stdin may still report records. Its exit is detected on stdout.
        let mut stdin_open = true;
        let mut check = tokio::time::interval(CHECK_EVERY);
        loop {
            tokio::select! {
                () = &mut writing, if stdin_open => stdin_open = false,
                send = queue.recv() => match send {
                    Some(order) => write(open.add(order)),
                    None => return Ok(()),
                },
                line = self.lines.next() => match line? {
                    Some(line) => {
                        // The output has ended in the middle of a line. Only the exit status says whether the
                        // library crashed.
                        if !line.ends_with('\n') {
                            let _ = timeout(EXIT_TIMEOUT, self.child.process.wait()).await;
                        }
                        if let Some(reply) = open.on_line(&line, self.plan.one_attempt)? {
                            let _ = messages.send(Message::Event(reply));
                        }
                        if open.fatal_error.is_some() || open.is_closed() {
                            return Ok(());
                        }
                    }
                    None => {
                        let exit = exit_description(&mut self.child.process).await;
                        bail!("exited unexpectedly{exit}");
                    }
                },
                _ = check.tick() => open.check(Instant::now(), self.plan.report_limit)?,
            }
        }
    }

    /// Kills the process after a fatal error, so that it writes nothing during the final read.
    fn give_up(&mut self, error: &str) -> Event {
        self.kill();
        Event::ProducerFailed(ProducerFailed {
            instance: self.name.clone(),
            error: hide_known(error),
        })
    }

    fn kill(&mut self) {
        let _ = self.child.process.start_kill();
        self.child.stderr.drain();
    }

    /// Kills the process and describes its failure.
    fn fail(&mut self, what: &str) -> String {
        self.kill();
        let what = hide_known(what);
        let tail = log_tail(&self.child.log);
        let stderr = if tail.is_empty() {
            "its stderr is empty".to_owned()
        } else {
            format!("{} ends with:\n{tail}", self.child.log.display())
        };
        format!("the producer process {:?} {what}; {stderr}", self.name)
    }
}

/// Returns the exit of the process `name` if it has crashed.
fn crash(name: &str, child: &mut LibraryChild) -> Option<Event> {
    let status = child.process.try_wait().ok()??;
    child.stderr.drain();
    let log = std::fs::read(&child.log).ok();
    let stderr = String::from_utf8_lossy(log.as_deref().unwrap_or_default());
    let exit = InstanceExit {
        instance: name.to_owned(),
        incarnation: 1,
        status: status.to_string(),
        code: status.code(),
        signal: status.signal(),
        expected: false,
        shutdown_ms: None,
        log_bytes: log.as_ref().map(|log| log.len() as u64),
        is_library_crash: is_library_crash(status.code(), &stderr),
    };
    exit.is_crash().then(|| {
        Event::Instance(InstanceEvent {
            instance: exit.instance.clone(),
            is_spare: false,
            incarnation: exit.incarnation,
            exit: Some(exit),
        })
    })
}

/// Records why the producer is gone and stops the run, which still reads the log. Until then, every
/// send is indeterminate.
async fn stop_run(cause: Event, mut queue: SendQueue, open: &mut OpenSends, messages: &Messages) {
    let send = |event| drop(messages.send(Message::Event(event)));
    send(cause);
    send(Event::Stop);
    loop {
        for reply in open.abandon("the producer crashed or reported a fatal error") {
            send(reply);
        }
        let Some(order) = queue.recv().await else {
            return;
        };
        open.add(order);
    }
}

/// A producer that ignored keys or payloads would make the report describe records that were never sent.
fn check_support(plan: &LibraryPlan, supports: &[String]) -> Result<()> {
    let format = plan.format;
    let fields = [
        (format.keys.is_some(), "key", "`keys` or a compacted topic"),
        (format.size.is_some(), "payload", "`record-size`"),
        (format.variation.is_some(), "headers", "varied records"),
        (plan.cancel_after_ms.is_some(), "cancel", "cancel.after.ms"),
    ];
    for (is_needed, field, option) in fields {
        if is_needed && !supports.iter().any(|supported| supported == field) {
            bail!(
                "the producer does not support {option}: it must implement \"{field}\" and \
                 add \"supports\":[\"{field}\"] to its ready line (docs/reference/clients.md)"
            );
        }
    }
    Ok(())
}

/// Describes the exit status of a process whose stdout has closed.
async fn exit_description(child: &mut Child) -> String {
    match timeout(EXIT_TIMEOUT, child.wait()).await {
        Ok(Ok(status)) => format!(" ({status})"),
        _ => " (it closed stdout but is still running)".to_owned(),
    }
}

/// Writes queued records to the process until the queue or its stdin closes.
async fn write_all(stdin: &mut ChildStdin, mut waiting: UnboundedReceiver<RequestLine>) {
    let (mut batch, mut bytes) = (Vec::new(), Vec::new());
    while waiting.recv_many(&mut batch, BATCH).await > 0 {
        bytes.clear();
        for record in batch.drain(..) {
            // Numbers and strings always serialize.
            if serde_json::to_writer(&mut bytes, &record).is_ok() {
                bytes.push(b'\n');
            }
        }
        if stdin.write_all(&bytes).await.is_err() {
            return;
        }
    }
}
