//! A child process together with its descendants and its captured output.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus};

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::{Pid, getpgid};
use plimsoll_nemesis::inject::process_tree;
use plimsoll_nemesis::lab::Netns;

use super::bounded_log::BoundedLog;
use super::lifetime::spawn_until_exit;

/// Drop this once all of its processes have exited, because their pids may then be reused.
pub(super) struct ProcessGroup {
    pub child: Child,
    pub output: BoundedLog,
    /// Set once the leader has been reaped.
    status: Option<ExitStatus>,
    /// Descendants in other process groups, such as those under `timeout`, that were told to exit.
    /// They can no longer be found through the leader once it has exited.
    detached: Vec<i32>,
}

impl ProcessGroup {
    pub fn spawn(
        name: &str,
        mut command: Command,
        netns: Option<&Netns>,
        output: BoundedLog,
    ) -> io::Result<Self> {
        // A separate process group is shielded from Ctrl-C in the terminal.
        command.process_group(0);
        let program = command.get_program().to_string_lossy().into_owned();
        let starting = |e: io::Error| {
            let reason = match e.kind() {
                io::ErrorKind::NotFound => not_found(&program),
                _ => format!("{program}: {e}"),
            };
            io::Error::new(e.kind(), reason)
        };
        let spawned = match netns {
            // The lab's PID namespace ends these processes when the harness dies, so
            // `spawn_until_exit` is not needed.
            Some(netns) => {
                netns.apply_to(&mut command);
                command.spawn()
            }
            None => spawn_until_exit(command),
        };
        let child = spawned.map_err(starting)?;
        // Arguments and environment variables may contain credentials, so they are not logged.
        tracing::info!(node = name, pid = child.id(), program, "node started");
        Ok(Self {
            child,
            output,
            status: None,
            detached: Vec::new(),
        })
    }

    /// Returns the pids of the leader and its descendants, as far as they are alive.
    pub fn pids(&self) -> Vec<i32> {
        let mut pids = process_tree(self.child.id().cast_signed());
        for pid in self.detached.iter().flat_map(|&root| process_tree(root)) {
            if !pids.contains(&pid) {
                pids.push(pid);
            }
        }
        pids
    }

    /// Sends `signal` once to each process. A second SIGTERM often aborts a graceful shutdown.
    pub fn signal(&mut self, signal: Signal) {
        let leader = Pid::from_raw(self.child.id().cast_signed());
        let is_detached = |pid: &i32| getpgid(Some(Pid::from_raw(*pid))) != Ok(leader);
        if !matches!(signal, Signal::SIGSTOP | Signal::SIGCONT) {
            self.detached = self.pids().into_iter().filter(is_detached).collect();
        }
        // This works even if /proc cannot be read because descriptors have run out. The group id
        // cannot be reused before the leader is reaped.
        let reached_group = self.status.is_none() && killpg(leader, signal).is_ok();
        for pid in self.pids() {
            if !reached_group || is_detached(&pid) {
                // The process may already have exited.
                let _ = kill(Pid::from_raw(pid), signal);
            }
        }
    }

    /// Reaps the leader if it has exited.
    pub fn leader_status(&mut self) -> io::Result<Option<ExitStatus>> {
        self.status = self.child.try_wait()?;
        Ok(self.status)
    }

    /// Returns the leader's status once its descendants, which may outlive it, have exited too.
    pub fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        match self.leader_status()? {
            Some(status) if self.pids().is_empty() => Ok(Some(status)),
            _ => Ok(None),
        }
    }

    /// Kills all processes and reaps the leader.
    pub fn end(mut self) {
        self.signal(Signal::SIGKILL);
        self.status = self.child.wait().ok();
        // Catch children that were forked during the first kill.
        self.signal(Signal::SIGKILL);
    }
}

fn not_found(program: &str) -> String {
    if program.contains('/') {
        format!("the program {program} does not exist")
    } else {
        format!(
            "the program {program} is not on the PATH; install it, or add its directory to PATH"
        )
    }
}
