//! Decides whether a clock reading represents the node or only a wrapper around its server.

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::{fs, iter};

use procfs_core::FromRead;
use procfs_core::process::Stat;

use crate::{Reading, executable};

const SHELLS: [&str; 8] = ["ash", "bash", "busybox", "dash", "fish", "ksh", "sh", "zsh"];

/// The live processes of a node.
pub(crate) struct ProcessTree(Vec<Process>);

struct Process {
    pid: i32,
    parent: i32,
    is_shell: bool,
    /// Why the process reads the host's clock, if it does.
    bypass: Option<String>,
}

impl ProcessTree {
    pub(crate) fn inspect(pids: &[i32], control: &Path) -> Self {
        Self(
            pids.iter()
                .filter_map(|&pid| Process::inspect(pid, control))
                .collect(),
        )
    }

    /// Returns a reading that represents the node, or the reason that none does.
    pub(crate) fn select(&self, readings: &[(i32, Reading)]) -> Result<Reading, String> {
        if self.0.is_empty() {
            return Err("the node has no running process".to_owned());
        }
        if let Some((_, reading)) = readings.iter().find(|(pid, _)| self.represents_node(*pid)) {
            return Ok(*reading);
        }
        let bypass = self
            .0
            .iter()
            .rev()
            .find_map(|process| process.bypass.clone());
        Err(bypass.unwrap_or_else(|| {
            "the node did not read its clock through libc before the timeout".to_owned()
        }))
    }

    /// A process that bypasses the library may be the server, unless it only launched `pid`.
    fn represents_node(&self, pid: i32) -> bool {
        let Some(reader) = self.get(pid) else {
            return false;
        };
        let mut bypassing = self.0.iter().filter(|process| process.bypass.is_some());
        !reader.is_shell && bypassing.all(|process| self.is_ancestor(process, reader))
    }

    fn is_ancestor(&self, ancestor: &Process, descendant: &Process) -> bool {
        iter::successors(self.get(descendant.parent), |process| {
            self.get(process.parent)
        })
        .take(self.0.len())
        .any(|process| process.pid == ancestor.pid)
    }

    fn get(&self, pid: i32) -> Option<&Process> {
        self.0.iter().find(|process| process.pid == pid)
    }
}

impl Process {
    /// Returns `None` if the process has exited.
    fn inspect(pid: i32, control: &Path) -> Option<Self> {
        let dir = PathBuf::from(format!("/proc/{pid}"));
        let parent = Stat::from_file(dir.join("stat")).ok()?.ppid;
        let (is_shell, bypass) = match fs::read_link(dir.join("exe")) {
            Ok(program) => {
                let name = program.file_name().and_then(OsStr::to_str);
                let bypass = bypass_reason(&dir, control)
                    .map(|reason| format!("{} (pid {pid}) {reason}", program.display()));
                (name.is_some_and(|name| SHELLS.contains(&name)), bypass)
            }
            Err(error) if error.kind() == ErrorKind::NotFound => return None,
            Err(error) => (false, Some(format!("cannot inspect pid {pid}: {error}"))),
        };
        Some(Self {
            pid,
            parent,
            is_shell,
            bypass,
        })
    }
}

fn bypass_reason(proc_dir: &Path, control: &Path) -> Option<String> {
    executable::defect(&proc_dir.join("exe")).or_else(|| {
        let maps = fs::read(proc_dir.join("maps")).unwrap_or_default();
        let attached = String::from_utf8_lossy(&maps).contains(&*control.to_string_lossy());
        (!attached).then(|| {
            let dir = control.parent().unwrap_or(control).display();
            format!(
                "did not load the clock library; check that it inherits LD_PRELOAD and {} and can access {dir}",
                crate::control::VARIABLE
            )
        })
    })
}
