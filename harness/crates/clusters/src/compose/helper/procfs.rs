//! Reads container state from the Docker host's `/proc`.

use std::fs::{self, File};
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2};
use procfs_core::net::{TcpNetEntries, TcpNetEntry, TcpState};
use procfs_core::process::{MountInfos, Status};
use procfs_core::{ExplicitSystemInfo, FromRead, FromReadSI};
use serde::{Deserialize, Serialize};

const CONFIG_BYTES_MAX: u64 = 1 << 20;
const DOCKER_DNS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 11);
/// The parser of socket tables uses only the byte order.
const SYSTEM: ExplicitSystemInfo = ExplicitSystemInfo {
    boot_time_secs: 0,
    ticks_per_second: 0,
    page_size: 0,
    is_little_endian: cfg!(target_endian = "little"),
};

/// The processes and listening sockets of a container.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Snapshot {
    pub processes: Vec<Process>,
    pub listening: Vec<SocketAddrV4>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Process {
    pub pid: i32,
    pub args: Vec<String>,
    /// The contents of the `.properties` or `.cfg` file that the command line names.
    pub config: Option<String>,
}

/// Takes a snapshot of each container, given its main process.
pub(crate) fn snapshots(main_pids: &[i32]) -> Vec<Snapshot> {
    let mounts = |pid: i32| fs::read_link(format!("/proc/{pid}/ns/mnt")).ok();
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let all: Vec<(i32, PathBuf)> = pids.filter_map(|pid| Some((pid, mounts(pid)?))).collect();
    let snapshot = |&main: &i32| {
        let own = mounts(main);
        let inside = all.iter().filter(|(_, ns)| Some(ns) == own.as_ref());
        Snapshot {
            processes: inside.map(|(pid, _)| process(*pid)).collect(),
            listening: listening_sockets(main),
        }
    };
    main_pids.iter().map(snapshot).collect()
}

/// Reads `/proc/PID/FILE`. Returns an empty string if the process has exited.
fn read(pid: i32, file: &str) -> String {
    let bytes = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

pub(crate) fn is_running(pid: i32) -> bool {
    !read(pid, "stat").is_empty()
}

/// Returns whether the topmost mount on `dir` in the process's container is a FUSE file system.
pub(crate) fn is_on_fuse(pid: i32, dir: &str) -> bool {
    let Ok(mounts) = MountInfos::from_read(read(pid, "mountinfo").as_bytes()) else {
        return false;
    };
    let topmost = mounts
        .iter()
        .rfind(|mount| mount.mount_point == Path::new(dir));
    topmost.is_some_and(|mount| mount.fs_type.starts_with("fuse"))
}

/// Returns whether the process has a handler for the signal. PID 1 ignores unhandled signals.
pub(crate) fn handles_signal(pid: i32, signal: i32) -> bool {
    let status = Status::from_read(read(pid, "status").as_bytes());
    status.is_ok_and(|status| (status.sigcgt >> (signal - 1)) & 1 == 1)
}

/// Identifies the network namespace of a process across machines.
pub(crate) fn network_identity(pid: u32) -> Option<String> {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let namespace = fs::read_link(format!("/proc/{pid}/ns/net")).ok()?;
    Some(format!("{} {}", boot.trim(), namespace.display()))
}

/// Returns the version in the name of the Kafka server jar that the process has open.
pub fn kafka_version(pid: i32) -> Option<String> {
    let mut open = fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten();
    open.find_map(|entry| {
        let path = fs::read_link(entry.path()).ok()?;
        let jar = path.file_name()?.to_str()?.strip_suffix(".jar")?;
        let (_scala_version, version) = jar.strip_prefix("kafka_2.")?.split_once('-')?;
        Some(version.to_owned())
    })
}

fn process(pid: i32) -> Process {
    let args: Vec<String> = read(pid, "cmdline")
        .split_terminator('\0')
        .map(str::to_owned)
        .collect();
    let is_config = |arg: &&String| {
        !arg.starts_with('-') && (arg.ends_with(".properties") || arg.ends_with(".cfg"))
    };
    let config = args
        .iter()
        .rfind(is_config)
        .and_then(|path| read_inside(pid, path));
    Process { pid, args, config }
}

/// Reads a file as the process sees it. Symbolic links resolve inside its container.
fn read_inside(pid: i32, path: &str) -> Option<String> {
    let root = File::open(format!("/proc/{pid}/root")).ok()?;
    let path = fs::read_link(format!("/proc/{pid}/cwd")).ok()?.join(path);
    let how = OpenHow::new()
        .flags(OFlag::O_NONBLOCK)
        .resolve(ResolveFlag::RESOLVE_IN_ROOT);
    let file = File::from(openat2(&root, &path, how).ok()?);
    let mut bytes = Vec::new();
    file.take(CONFIG_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the listening sockets in the network namespace of a process, except for Docker's DNS.
fn listening_sockets(pid: i32) -> Vec<SocketAddrV4> {
    ["net/tcp", "net/tcp6"]
        .into_iter()
        .filter_map(|table| TcpNetEntries::from_read(read(pid, table).as_bytes(), &SYSTEM).ok())
        .flat_map(|TcpNetEntries(sockets)| sockets)
        .filter(|socket| socket.state == TcpState::Listen)
        .map(|socket| ipv4_address(&socket))
        .filter(|addr| *addr.ip() != DOCKER_DNS)
        .collect()
}

/// The JVM listens on IPv4-mapped IPv6 addresses, which end with the IPv4 address.
fn ipv4_address(socket: &TcpNetEntry) -> SocketAddrV4 {
    let ip = match socket.local_address.ip() {
        IpAddr::V4(ip) => ip,
        IpAddr::V6(ip) => {
            let [.., a, b, c, d] = ip.octets();
            Ipv4Addr::new(a, b, c, d)
        }
    };
    SocketAddrV4::new(ip, socket.local_address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_has_listening_sockets_but_not_connected_ones() {
        let listener = std::net::TcpListener::bind("127.0.0.3:0").expect("a port");
        let addr = listener.local_addr().expect("bound");
        let client = std::net::TcpStream::connect(addr).expect("connected");
        let pid = nix::unistd::getpid().as_raw();
        let snapshot = snapshots(&[pid]).remove(0);
        let has =
            |addr: std::net::SocketAddr| snapshot.listening.iter().any(|a| addr == (*a).into());
        assert!(has(addr) && !has(client.local_addr().expect("bound")));
        assert!(snapshot.processes.iter().any(|process| process.pid == pid));
    }
}
