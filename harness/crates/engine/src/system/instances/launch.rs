//! Runs an instance as a child process.

use std::io;
use std::net::Ipv4Addr;
use std::process::{ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::Arc;

use nix::sys::signal::Signal;
use plimsoll_nemesis::lab::Netns;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::{Instance, InstanceProcess};
use crate::system::BoundedLog;
use crate::system::process_group::ProcessGroup;

/// Describes how to start an instance.
pub struct Launch {
    command: Box<dyn Fn(&Instance) -> Command + Send + Sync>,
    pipes: Option<UnboundedSender<Pipes>>,
}

/// The standard input and output of one incarnation.
pub struct Pipes {
    /// The instance that was started.
    pub instance: Instance,
    /// How many times it has been started.
    pub incarnation: u64,
    /// Its standard input.
    pub stdin: ChildStdin,
    /// Its standard output.
    pub stdout: ChildStdout,
}

impl Launch {
    /// Calls `command` for every incarnation, and sets `PLIMSOLL_INSTANCE` to the instance's number.
    pub fn new(command: impl Fn(&Instance) -> Command + Send + Sync + 'static) -> Self {
        Self {
            command: Box::new(command),
            pipes: None,
        }
    }

    /// Hands over the pipes of every incarnation. Only standard error is logged.
    pub fn piped(mut self) -> (Self, UnboundedReceiver<Pipes>) {
        let (sender, receiver) = unbounded_channel();
        self.pipes = Some(sender);
        (self, receiver)
    }
}

pub(super) struct LocalProcess {
    launch: Arc<Launch>,
    group: Option<ProcessGroup>,
}

impl LocalProcess {
    pub fn new(launch: Arc<Launch>) -> Self {
        Self {
            launch,
            group: None,
        }
    }
}

impl InstanceProcess for LocalProcess {
    fn start(&mut self, instance: &Instance, incarnation: u64) -> io::Result<Option<Ipv4Addr>> {
        let mut command = (self.launch.command)(instance);
        command.env("PLIMSOLL_INSTANCE", instance.number().to_string());
        let output = BoundedLog::capture(&mut command, instance.log())?;
        match self.launch.pipes {
            Some(_) => command.stdin(Stdio::piped()).stdout(Stdio::piped()),
            None => command.stdin(Stdio::null()),
        };
        let group = ProcessGroup::spawn(instance.name(), command, instance.netns(), output)?;
        let child = &mut self.group.insert(group).child;
        if let (Some(pipes), Some(stdin), Some(stdout)) =
            (&self.launch.pipes, child.stdin.take(), child.stdout.take())
        {
            // The receiver is gone only after the run has ended.
            let _ = pipes.send(Pipes {
                instance: instance.clone(),
                incarnation,
                stdin,
                stdout,
            });
        }
        Ok(instance.netns().map(Netns::addr))
    }

    fn pids(&self) -> Vec<i32> {
        self.group.iter().flat_map(ProcessGroup::pids).collect()
    }

    fn signal(&mut self, signal: Signal) -> io::Result<()> {
        if let Some(group) = &mut self.group {
            group.signal(signal);
        }
        Ok(())
    }

    fn poll_exit(&mut self, is_stopping: bool) -> io::Result<Option<ExitStatus>> {
        let Some(group) = &mut self.group else {
            return Ok(None);
        };
        if !is_stopping && group.leader_status()?.is_some() {
            group.signal(Signal::SIGKILL);
        }
        let status = group.exit_status()?;
        if status.is_some() {
            self.group = None;
        }
        Ok(status)
    }

    fn end(&mut self) {
        if let Some(group) = self.group.take() {
            group.end();
        }
    }
}
