//! Ends child processes when the harness dies, even by SIGKILL.
//!
//! A lab's PID namespace does that for everything in it. Elsewhere there is only `PR_SET_PDEATHSIG`,
//! which has two flaws: it fires when the spawning *thread* exits, and it misses grandchildren.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::Builder;
use std::time::{SystemTime, UNIX_EPOCH};

use nix::errno::Errno;
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::Signal;
use nix::unistd::getppid;

/// Marks the processes of one harness. Their descendants inherit it, even in another session.
const OWNER_VARIABLE: &str = "PLIMSOLL_OWNER";

/// Waits for the end of its input, and kills the processes whose environment contains `$1`. Later
/// passes catch those that were forked meanwhile. A CI runner cancels a job by signaling all processes.
const GUARD_SCRIPT: &str = r#"
trap '' HUP INT TERM
read -r _
for _ in 1 2 3; do
  files=$(grep -lsF "$1" /proc/[0-9]*/environ)
  [ -n "$files" ] || break
  for file in $files; do
    pid=${file#/proc/}
    kill -s KILL "${pid%/*}"
  done
done"#;

type SpawnRequest = (Command, Sender<io::Result<Child>>);

/// Makes the child receive SIGKILL when the thread that spawns it exits, or the harness dies.
///
/// Use this only for a child that the same thread waits for or kills.
pub fn die_with_thread(command: &mut Command) {
    let harness = std::process::id();
    // SAFETY: The closure makes only two async-signal-safe system calls and does not allocate.
    unsafe {
        command.pre_exec(move || {
            set_pdeathsig(Signal::SIGKILL)?;
            // If the harness died between fork and prctl, no signal will be sent.
            if u32::try_from(getppid().as_raw()) != Ok(harness) {
                return Err(Errno::ESRCH.into());
            }
            Ok(())
        });
    }
}

/// Spawns a child that may outlive the calling thread. It and its descendants die with the harness.
///
/// # Errors
/// If the child cannot be started.
pub fn spawn_until_exit(command: Command) -> io::Result<Child> {
    static SPAWNER: LazyLock<io::Result<Sender<SpawnRequest>>> = LazyLock::new(|| {
        let (sender, requests) = channel();
        let thread = Builder::new().name("spawner".to_owned());
        thread.spawn(move || serve(requests)).map(|_| sender)
    });
    let spawner = SPAWNER.as_ref().map_err(io::Error::other)?;
    let (reply, child) = channel();
    // If the thread has ended, `reply` is dropped and `recv` fails.
    let _ = spawner.send((command, reply));
    child.recv().map_err(io::Error::other)?
}

/// Spawns the requested children. It never returns, because the sender is static.
fn serve(requests: Receiver<SpawnRequest>) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let owner = format!(
        "{}-{}",
        std::process::id(),
        now.unwrap_or_default().as_nanos()
    );
    // The guard needs a shell. An image without one has no wrapper scripts that start
    // grandchildren, so `PR_SET_PDEATHSIG` is enough there.
    let _guard =
        start_guard(&owner).inspect_err(|error| tracing::info!(%error, "no guard process"));
    for (mut command, reply) in requests {
        die_with_thread(command.env(OWNER_VARIABLE, &owner));
        let spawned = command.spawn();
        // The command holds the child's output pipes open.
        drop(command);
        // The caller is blocked on the reply.
        let _ = reply.send(spawned);
    }
}

/// Starts the process that kills the descendants of `owner` once its standard input is closed.
fn start_guard(owner: &str) -> io::Result<Child> {
    Command::new("/bin/sh")
        .args(["-c", GUARD_SCRIPT, "plimsoll-guard"])
        .arg(format!("{OWNER_VARIABLE}={owner}"))
        .env_remove(OWNER_VARIABLE)
        .current_dir("/")
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read};
    use std::os::unix::process::ExitStatusExt;
    use std::path::Path;

    use super::*;

    #[test]
    fn a_child_outlives_the_thread_that_asked_for_it() {
        let thread = std::thread::spawn(|| {
            let mut command = Command::new("cat");
            command.stdin(Stdio::piped());
            let task = Path::new("/proc/thread-self").canonicalize().unwrap();
            (spawn_until_exit(command).unwrap(), task)
        });
        let (mut child, task) = thread.join().unwrap();
        // `join` returns before the kernel has sent the thread's parent-death signals.
        while task.exists() {
            std::thread::yield_now();
        }
        assert!(child.wait().unwrap().success());
    }

    #[test]
    fn the_guard_kills_a_detached_grandchild_but_no_process_of_another_owner() {
        let start = |owner: &str, script: &str| {
            let mut command = Command::new("sh");
            command.args(["-c", script]).env(OWNER_VARIABLE, owner);
            command.stdin(Stdio::piped()).stdout(Stdio::piped());
            command.spawn().unwrap()
        };
        let owner = format!("test-{}-end", std::process::id());
        let mut ours = start(&owner, "setsid sh -c 'echo; exec sleep 60'; :");
        let mut other = start("another", "cat");
        let mut output = BufReader::new(ours.stdout.take().unwrap());
        output.read_line(&mut String::new()).unwrap();
        let started = std::time::Instant::now();
        start_guard(&owner).unwrap().wait().unwrap();
        // The pipe closes when the grandchild has exited too.
        output.read_to_end(&mut Vec::new()).unwrap();
        assert!(started.elapsed().as_secs() < 50);
        assert_eq!(ours.wait().unwrap().signal(), Some(Signal::SIGKILL as i32));
        assert!(other.wait().unwrap().success());
    }
}
