//! Tests through a real mount. Each runs in its own mount, PID and IPC namespaces.

mod databases;
mod faults;
mod lifecycle;
mod power;
mod stress;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use plimsoll_disk::{Disk, DiskConfig, PowerLoss};
use procfs_core::FromRead;
use procfs_core::process::Stat;
use tempfile::TempDir;

const SERVER_VARIABLE: &str = "PLIMSOLL_DISK_TEST_SERVER";
const NOBODY: u32 = 65534;

/// Runs the calling test again as PID 1 of new namespaces, where `test` is executed.
fn isolated<F: FnOnce()>(test: F) {
    if std::env::var_os(SERVER_VARIABLE).is_some() {
        return test();
    }
    let mut unshare = Command::new("unshare");
    if !nix::unistd::geteuid().is_root() {
        unshare.arg("--map-root-user");
    }
    let server = Path::new(env!("CARGO_BIN_EXE_plimsoll-disk-server"));
    rerun::<F>(
        unshare,
        &std::env::current_exe().expect("the test binary has a path"),
        server,
    );
}

/// Runs the test in which the closure `F` is defined under `unshare`.
fn rerun<F>(mut unshare: Command, tests: &Path, server: &Path) {
    let name = std::any::type_name::<F>()
        .trim_start_matches("mounted::")
        .trim_end_matches("::{{closure}}");
    let output = unshare
        .args(["--mount", "--ipc", "--pid", "--kill-child", "--mount-proc"])
        .arg(tests)
        .args(["--ignored", "--nocapture", "--exact", name])
        .env(SERVER_VARIABLE, server)
        .output()
        .expect("unshare is installed");
    let stdout = String::from_utf8_lossy(&output.stdout);
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        output.status.success() && stdout.contains(" 1 passed"),
        "{stdout}"
    );
}

fn server() -> Command {
    Command::new(std::env::var_os(SERVER_VARIABLE).expect("the test is isolated"))
}

fn public_temp_dir() -> TempDir {
    let dir = TempDir::new().expect("a temporary directory can be created");
    fs::set_permissions(&dir, fs::Permissions::from_mode(0o777)).expect("we own the directory");
    dir
}

/// A mount on a temporary directory. The fields drop in this order.
struct Mounted {
    disk: Disk,
    dir: TempDir,
}

impl Mounted {
    fn new() -> Self {
        Self::over(public_temp_dir(), &DiskConfig::default())
    }

    fn over(dir: TempDir, config: &DiskConfig) -> Self {
        let disk = Disk::mount(server(), dir.path(), config).expect("FUSE is available");
        Self { disk, dir }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn read(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path(name)).ok()
    }

    fn lose_power(&self) -> PowerLoss {
        self.disk.cut_power().expect("the power can be cut");
        self.disk
            .restore_power()
            .expect("the power can be restored")
    }

    /// Returns a command that runs a Python script in the mount.
    fn python(&self, script: &str) -> Command {
        let mut python = Command::new("python3");
        python
            .args(["-I", "-S", "-u", "-c", script])
            .current_dir(&self.dir);
        python
    }
}

fn run(command: &mut Command) -> String {
    let output = command.output().expect("the program is installed");
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn list(dir: impl AsRef<Path>) -> Vec<String> {
    let entries = fs::read_dir(dir).expect("the directory exists").flatten();
    entries
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect()
}

/// Returns the PIDs of the children of a process.
fn children(pid: u32) -> Vec<i32> {
    list("/proc")
        .into_iter()
        .filter(|name| name.parse::<i32>().is_ok())
        .filter_map(|name| Stat::from_file(format!("/proc/{name}/stat")).ok())
        .filter(|process| u32::try_from(process.ppid) == Ok(pid))
        .map(|process| process.pid)
        .collect()
}
