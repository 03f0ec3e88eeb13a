//! Isolates tests from each other, and finds the processes that a run leaves on the host.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use nix::libc;

use crate::binary::{PLIMSOLL, stdout_json};

pub const UNPRIVILEGED_ID: u32 = 65534;

/// A temporary working directory, and the user that runs `plimsoll` in it.
pub struct Sandbox {
    dir: tempfile::TempDir,
    exe: PathBuf,
    uid: Option<u32>,
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        keep_if_failed(&mut self.dir);
    }
}

/// Keeps the directory of a test that is failing, because its runs may be hard to repeat.
pub fn keep_if_failed(dir: &mut tempfile::TempDir) {
    if std::thread::panicking() {
        dir.disable_cleanup(true);
        eprintln!("the test's files are in {}", dir.path().display());
    }
}

impl Sandbox {
    /// Creates a sandbox for the current user.
    pub fn new() -> Self {
        Self {
            dir: tempfile::tempdir().unwrap(),
            exe: PLIMSOLL.into(),
            uid: None,
        }
    }

    /// Creates a sandbox that drops privileges if the tests run as root.
    pub fn unprivileged() -> Self {
        let mut sandbox = Self::new();
        if nix::unistd::geteuid().is_root() {
            std::fs::set_permissions(sandbox.path(), PermissionsExt::from_mode(0o777)).unwrap();
            sandbox.uid = Some(UNPRIVILEGED_ID);
            // The build directory may be private. Copying in this process could leak the
            // descriptor into a concurrent fork and cause ETXTBSY.
            sandbox.exe = sandbox.path().join("plimsoll");
            let status = Command::new("install")
                .arg(PLIMSOLL)
                .arg(&sandbox.exe)
                .status();
            assert!(status.unwrap().success());
        }
        sandbox
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    pub fn results(&self) -> PathBuf {
        self.path().join("results")
    }

    /// Returns a `plimsoll` command, with `line` split into arguments at whitespace.
    pub fn command(&self, line: &str) -> Command {
        self.wrapped_command(&[], line)
    }

    /// Like [`Self::command`], but starts the binary through `wrapper`, such as `nohup`.
    pub fn wrapped_command(&self, wrapper: &[&str], line: &str) -> Command {
        let argv = [wrapper, &[self.exe.to_str().unwrap()]].concat();
        let mut command = Command::new(argv[0]);
        if let Some(id) = self.uid {
            command.uid(id).gid(id);
        }
        command
            .args(&argv[1..])
            .args(line.split_whitespace())
            .current_dir(self.path())
            .stdin(Stdio::null());
        command
    }

    pub fn run(&self, line: &str) -> Output {
        self.command(line).output().unwrap()
    }

    /// Runs `plimsoll test` and returns its exit code and verdict.
    pub fn verdict(&self, line: &str) -> (i32, serde_json::Value) {
        let output = self.run(&format!("test --format json {line}"));
        (output.status.code().unwrap(), stdout_json(&output))
    }
}

/// Denies namespaces to `command` and its descendants, as Docker's default seccomp profile does.
pub fn deny_namespaces(command: &mut Command) -> &mut Command {
    let instruction = |code: u32, k: u32, jf: u8| libc::sock_filter {
        code: code as u16,
        jt: 0,
        jf,
        k,
    };
    let load = |offset| instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset, 0);
    let skip_unless = |test: u32, value, count| instruction(libc::BPF_JMP | test, value, count);
    let fail = |errno: i32| instruction(libc::BPF_RET, libc::SECCOMP_RET_ERRNO | errno as u32, 0);
    // In `seccomp_data`, the number of the call is at offset 0, and its first argument at 16.
    let mut filter = vec![load(0)];
    for (call, errno) in [
        (libc::SYS_unshare, libc::EPERM),
        (libc::SYS_setns, libc::EPERM),
        (libc::SYS_mount, libc::EPERM),
        // A filter cannot read its flags. The C library then uses `clone`.
        (libc::SYS_clone3, libc::ENOSYS),
    ] {
        filter.extend([skip_unless(libc::BPF_JEQ, call as u32, 1), fail(errno)]);
    }
    let namespaces =
        libc::CLONE_NEWUSER | libc::CLONE_NEWNS | libc::CLONE_NEWPID | libc::CLONE_NEWNET;
    filter.extend([
        skip_unless(libc::BPF_JEQ, libc::SYS_clone as u32, 3),
        load(16),
        skip_unless(libc::BPF_JSET, namespaces as u32, 1),
        fail(libc::EPERM),
        instruction(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0),
    ]);
    let install = move || {
        let program = libc::sock_fprog {
            len: filter.len() as u16,
            filter: filter.as_mut_ptr(),
        };
        nix::sys::prctl::set_no_new_privs()?;
        let mode = libc::c_ulong::from(libc::SECCOMP_MODE_FILTER);
        // SAFETY: `program` points to `len` instructions, which the kernel copies.
        let result = unsafe { libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program) };
        nix::errno::Errno::result(result)?;
        Ok(())
    };
    // SAFETY: the closure makes only system calls, and does not allocate.
    unsafe { command.pre_exec(install) }
}

/// Serializes the tests that change or compare Docker objects, host interfaces and mounts.
pub fn lock_host_network() -> MutexGuard<'static, ()> {
    static LOCK: Mutex<()> = Mutex::new(());
    LOCK.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the `/proc` directories of the processes whose command line contains `path`.
pub fn processes_mentioning(path: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir("/proc").unwrap().flatten();
    let mentions_path = |process: &PathBuf| {
        let line = std::fs::read(process.join("cmdline")).unwrap_or_default();
        String::from_utf8_lossy(&line).contains(path.to_str().unwrap())
    };
    entries
        .map(|entry| entry.path())
        .filter(mentions_path)
        .collect()
}
