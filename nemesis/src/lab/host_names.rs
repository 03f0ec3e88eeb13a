//! Host names for the lab's nodes. The lab's mounts are private, so the host's files never change.

use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{fs, io};

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};

const HOSTS: &str = "/etc/hosts";
/// On the lab's own tmpfs.
const LAB_HOSTS: &str = "/run/plimsoll-hosts";
const RESOLVER: &str = "/etc/resolv.conf";
const LAB_RESOLVER: &str = "/run/plimsoll-resolv.conf";

/// Mounts a resolver configuration with which a process asks the DNS server of its own namespace.
pub(super) fn use_local_name_server() -> io::Result<()> {
    fs::write(LAB_RESOLVER, "nameserver 127.0.0.1\n")?;
    let none: Option<&str> = None;
    match mount(Some(LAB_RESOLVER), RESOLVER, none, MsFlags::MS_BIND, none) {
        // The file is often a link into /run, which the lab hides. Without it, resolvers do the same.
        Ok(()) | Err(Errno::ENOENT) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Mounts a copy of the hosts file in which the name of each of `nodes` has only its address.
pub(super) fn publish(nodes: &[(&str, Ipv4Addr)]) -> io::Result<()> {
    let inherited = fs::read(HOSTS)?;
    fs::write(
        LAB_HOSTS,
        hosts_file(nodes, &String::from_utf8_lossy(&inherited)),
    )?;
    let none: Option<&str> = None;
    Ok(mount(Some(LAB_HOSTS), HOSTS, none, MsFlags::MS_BIND, none)?)
}

/// A resolver may return every matching line, so the machine's own `n1` must not remain.
fn hosts_file(nodes: &[(&str, Ipv4Addr)], inherited: &str) -> String {
    let is_node = |word: &str| {
        nodes
            .iter()
            .any(|(name, _)| name.eq_ignore_ascii_case(word))
    };
    let kept = inherited.lines().filter_map(|line| {
        let words = line.split('#').next()?.split_whitespace();
        let words = Vec::from_iter(words.filter(|word| !is_node(word)));
        (words.len() > 1).then(|| words.join(" ") + "\n")
    });
    let added = nodes.iter().map(|(name, addr)| format!("{addr} {name}\n"));
    kept.chain(added).collect()
}

/// Configures `command` to run in a new UTS namespace with the host name `name`.
pub(super) fn apply(name: String, command: &mut Command) {
    // Containers export this variable, and start scripts prefer it to the kernel's name.
    if !command.get_envs().any(|(key, _)| key == "HOSTNAME") {
        command.env("HOSTNAME", &name);
    }
    // SAFETY: both calls are plain system calls, and `name` lives in the closure.
    unsafe {
        command.pre_exec(move || {
            unshare(CloneFlags::CLONE_NEWUTS)?;
            Errno::result(libc::sethostname(name.as_ptr().cast(), name.len()))?;
            Ok(())
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_replaces_the_machines_entry_of_the_same_name() {
        let inherited = "# a comment\n127.0.0.1\tlocalhost N1\n192.0.2.1 n1 # old\n192.0.2.2 n10";
        assert_eq!(
            hosts_file(&[("n1", [10, 77, 1, 1].into())], inherited),
            "127.0.0.1 localhost\n192.0.2.2 n10\n10.77.1.1 n1\n"
        );
    }
}
