//! Finds all processes of a node, so that faults also reach a server started by a wrapper script,
//! and reads the states of their threads.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use procfs_core::FromRead;
use procfs_core::process::Stat;

/// Returns the live processes among `leader`, its process group and their descendants, with
/// `leader` first.
pub fn process_tree(leader: i32) -> Vec<i32> {
    match processes(Path::new("/proc")) {
        Ok(processes) => members(leader, &processes),
        // An unreadable /proc does not mean that the process has exited.
        Err(_) => vec![leader],
    }
}

fn members(leader: i32, processes: &BTreeMap<i32, Stat>) -> Vec<i32> {
    let belongs = |pid: i32| {
        let mut ancestor = pid;
        // The snapshot is not atomic, so guard against cycles in the parent chain.
        for _ in 0..processes.len() {
            let Some(process) = processes.get(&ancestor) else {
                return false;
            };
            if ancestor == leader || process.pgrp == leader {
                return true;
            }
            ancestor = process.ppid;
        }
        false
    };
    let is_alive = |process: &Stat| !matches!(process.state, 'Z' | 'X');
    let living = processes.iter().filter(|(_, process)| is_alive(process));
    let mut process_tree: Vec<i32> = living
        .map(|(pid, _)| *pid)
        .filter(|pid| belongs(*pid))
        .collect();
    process_tree.sort_by_key(|pid| (*pid != leader, *pid));
    process_tree
}

/// Reads the processes or threads in a directory of /proc, omitting those that exit meanwhile.
fn processes(proc: &Path) -> io::Result<BTreeMap<i32, Stat>> {
    let mut processes = BTreeMap::new();
    for entry in fs::read_dir(proc)? {
        let entry = entry?;
        let Some(pid) = entry
            .file_name()
            .to_str()
            .and_then(|name| name.parse().ok())
        else {
            continue;
        };
        match fs::read(entry.path().join("stat")) {
            Ok(stat) => {
                if let Ok(process) = Stat::from_read(stat.as_slice()) {
                    processes.insert(pid, process);
                }
            }
            Err(error) if has_exited(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(processes)
}

/// Returns the state letter of each thread of a process (see proc(5)).
pub(super) fn task_states(pid: i32) -> io::Result<Vec<char>> {
    let tasks = processes(Path::new(&format!("/proc/{pid}/task")))?;
    Ok(tasks.values().map(|task| task.state).collect())
}

/// Returns whether an error from /proc means that the process has exited.
pub(super) fn has_exited(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::NotFound
        || error.raw_os_error() == Some(nix::errno::Errno::ESRCH as i32)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses the first fields of a stat line, followed by zeros for the rest.
    fn process(fields: &str) -> Option<Stat> {
        let line = fields.to_owned() + &" 0".repeat(50);
        Stat::from_read(line.as_bytes()).ok()
    }

    #[test]
    fn parses_a_command_name_with_parentheses() {
        let state = |stat| process(stat).map(|process| process.state);
        assert_eq!(state("12 (a) T (b)) S 1 2"), Some('S'));
        assert_eq!(state("nonsense"), None);
    }

    #[test]
    fn includes_descendants_and_group_members_but_not_zombies() {
        let processes: BTreeMap<i32, Stat> = [
            (1, "1 (init) S 0 1 1"),
            (10, "10 (sh) S 1 10 10"),
            (11, "11 (a) b)) R 10 10 10"),
            // A grandchild in a new session.
            (12, "12 (daemon) S 11 12 12"),
            // An orphan that is still in the group.
            (13, "13 (orphan) S 1 10 10"),
            (14, "14 (zombie) Z 10 10 10"),
            (20, "20 (other) S 1 20 20"),
        ]
        .into_iter()
        .map(|(pid, stat)| (pid, process(stat).expect("a stat line")))
        .collect();
        assert_eq!(members(10, &processes), [10, 11, 12, 13]);
        assert_eq!(members(12, &processes), [12]);
        assert!(members(99, &processes).is_empty());
    }
}
