//! Runs the `docker` command. Calls have a timeout, and errors name the call.

use std::io::{self, BufWriter, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_engine::system::{BoundedLog, last_error};
use plimsoll_nemesis::lab::is_in_container;

/// Compose's label for a project's containers, networks and volumes.
pub(crate) const PROJECT_LABEL: &str = "com.docker.compose.project";
/// Compose's label for the service of a container.
pub(crate) const SERVICE_LABEL: &str = "com.docker.compose.service";
/// Labels the containers that serve a run's fault-injecting file systems.
pub(crate) const DISK_LABEL: &str = "plimsoll.disk";
/// Labels objects that a run creates without Compose. With [`PROJECT_LABEL`], Compose would treat
/// them as orphans.
pub(crate) const RUN_LABEL: &str = "plimsoll.run";
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(90);
const SOCKET: &str = "/var/run/docker.sock";
/// Number of output lines shown for a failed command.
const LAST_LINES: usize = 5;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A tar archive that is being streamed to Docker.
pub(crate) type Archive<'a> = tar::Builder<&'a mut dyn Write>;

/// Returns a `docker` command that is shielded from Ctrl-C in the terminal.
pub fn command(args: &[&str]) -> Command {
    let mut command = Command::new("docker");
    command.args(args).process_group(0);
    command
}

/// Starts `docker` without waiting for it.
pub fn start(args: &[&str]) -> anyhow::Result<Call> {
    let shown = args.iter().copied().filter(|arg| !arg.starts_with("--"));
    Call::start(
        command(args),
        &format!("docker {}", Vec::from_iter(shown).join(" ")),
    )
}

/// Runs `docker` and returns its standard output.
pub fn docker(args: &[&str]) -> anyhow::Result<String> {
    Ok(String::from_utf8_lossy(&start(args)?.finish()?.stdout).into_owned())
}

/// Runs `docker` and returns the lines of its standard output.
pub fn list(args: &[&str]) -> anyhow::Result<Vec<String>> {
    Ok(docker(args)?.lines().map(str::to_owned).collect())
}

/// Runs `docker` with a tar archive as its standard input.
pub(crate) fn upload(
    args: &[&str],
    fill: impl FnOnce(&mut Archive<'_>) -> io::Result<()>,
) -> anyhow::Result<()> {
    let call = start(args)?.feed(|stdin| {
        let mut archive = Archive::new(stdin);
        fill(&mut archive)?;
        archive.finish()
    })?;
    call.finish().map(drop)
}

/// Returns the option that limits a listing to objects with this label.
pub(crate) fn label_filter(label: &str, value: &str) -> String {
    format!("--filter=label={label}={value}")
}

/// Lists the containers of a project's services, by name.
pub(crate) fn service_containers(project: &str) -> anyhow::Result<Vec<String>> {
    list(&[
        "ps",
        "--all",
        "--format={{.Names}}",
        &label_filter(PROJECT_LABEL, project),
        "--filter=label=com.docker.compose.oneoff=False",
    ])
}

/// Checks that there is an engine, and otherwise says how to get one.
pub(crate) fn require_engine() -> anyhow::Result<()> {
    docker(&["ps", "--quiet"]).map(drop).map_err(no_engine)
}

fn no_engine(error: anyhow::Error) -> anyhow::Error {
    let cause = error.downcast_ref::<io::Error>();
    if cause.is_some_and(|cause| cause.kind() == io::ErrorKind::NotFound) {
        return anyhow!(
            "docker: not found; install Docker and Compose (Debian: docker.io docker-compose)"
        );
    }
    let endpoint = match std::env::var("DOCKER_HOST") {
        Ok(host) if !host.is_empty() => format!("DOCKER_HOST={host}"),
        _ if is_in_container() && !Path::new(SOCKET).exists() => {
            return anyhow!(
                "cannot connect to a Docker engine, because this container lacks its socket; start the container with `-v {SOCKET}:{SOCKET}`"
            );
        }
        _ => "the default socket".to_owned(),
    };
    anyhow!(
        "cannot connect to a Docker engine at {endpoint}; start one, set DOCKER_HOST, or get access to its socket through the docker group ({error:#})"
    )
}

/// Saves the end of a container's output. A long-running container can have gigabytes.
pub(crate) fn save_log(id: &str, path: &Path) -> anyhow::Result<()> {
    let mut command = command(&["logs", "--timestamps", "--tail=100000", id]);
    let _log = BoundedLog::capture(command.stdin(Stdio::null()), path)?;
    // Some logging drivers cannot be read. The file then holds Docker's explanation.
    let status = command.status();
    // `command` holds the write end of the log's pipe, so the log cannot finish until it is
    // dropped.
    drop(command);
    status.map(drop).context("running docker")
}

/// Returns the last 2,000 lines of a container's output since the timestamp `since`, or else the
/// reason that they are unavailable.
pub(crate) fn recent_log(id: &str, since: &str) -> String {
    log_between(id, since, None, Some(2000)).unwrap_or_else(|error| format!("{error:#}"))
}

/// Returns a container's output between two timestamps, or only its last `lines`.
pub(crate) fn log_between(
    id: &str,
    since: &str,
    until: Option<&str>,
    lines: Option<usize>,
) -> anyhow::Result<String> {
    let until = until.map(|time| format!("--until={time}"));
    let tail = lines.map(|count| format!("--tail={count}"));
    let mut args = vec!["logs", "--since", since];
    args.extend(until.iter().chain(&tail).map(String::as_str));
    args.push(id);
    let log = start(&args)?.finish()?;
    Ok(String::from_utf8_lossy(&[log.stdout, log.stderr].concat()).into_owned())
}

/// Formats the line of a container's output that says why it has exited, or else the last lines. A broker
/// logs dozens of lines about its shutdown after the reason.
pub(crate) fn exit_reason(id: &str) -> String {
    match last_error(&recent_log(id, "0")) {
        Some(error) => format!("its log says: {error}"),
        None => log_tail(id),
    }
}

/// Formats the last lines of a container's output for an error message.
pub(crate) fn log_tail(id: &str) -> String {
    match start(&["logs", "--tail=200", id]).and_then(Call::finish) {
        Ok(log) if log.stdout.is_empty() && log.stderr.is_empty() => "its log is empty".to_owned(),
        Ok(log) => format!(
            "its log ends with:\n{}",
            [log.stderr, log.stdout]
                .map(|text| last_lines(&text))
                .join("\n")
                .trim()
        ),
        Err(error) => format!("its log is not available: {error:#}"),
    }
}

/// A command running in a separate process group. Dropping it kills the group.
pub struct Call {
    child: Child,
    name: String,
    /// Threads that collect stdout and stderr.
    readers: Vec<JoinHandle<Vec<u8>>>,
}

impl Call {
    pub fn start(mut command: Command, name: &str) -> anyhow::Result<Call> {
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0);
        // `name` omits the environment and standard input, which may contain credentials.
        tracing::debug!("running {name}");
        let mut child = command.spawn().with_context(|| format!("running {name}"))?;
        let readers = vec![reader(child.stdout.take())?, reader(child.stderr.take())?];
        Ok(Call {
            child,
            name: name.to_owned(),
            readers,
        })
    }

    pub fn process_group(&self) -> i32 {
        self.child.id().cast_signed()
    }

    /// Writes the command's standard input and closes it.
    pub fn feed(
        mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<Call> {
        let stdin = self.child.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?;
        let mut stdin = BufWriter::with_capacity(64 << 10, stdin);
        match write(&mut stdin).and_then(|()| stdin.flush()) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
            // If the command exited early, its stderr is more useful than the broken pipe.
            _ => Ok(self),
        }
    }

    /// Like [`Call::wait`], with the default timeout.
    pub fn finish(self) -> anyhow::Result<Output> {
        self.wait(CALL_TIMEOUT, || Ok(()))
    }

    /// Waits for the command to succeed. An error from `on_poll` ends the wait.
    pub fn wait(
        mut self,
        timeout: Duration,
        mut on_poll: impl FnMut() -> anyhow::Result<()>,
    ) -> anyhow::Result<Output> {
        self.child.stdin = None;
        let (name, deadline) = (&self.name, Instant::now() + timeout);
        let status = loop {
            if let Some(status) = self.child.try_wait()? {
                break status;
            }
            on_poll()?;
            ensure!(
                Instant::now() < deadline,
                "{name}: timed out after {} s",
                timeout.as_secs()
            );
            std::thread::sleep(POLL_INTERVAL);
        };
        let mut outputs = self
            .readers
            .drain(..)
            .map_while(|reader| reader.join().ok());
        let (stdout, stderr) = outputs
            .next()
            .zip(outputs.next())
            .with_context(|| format!("{name}: cannot read its output"))?;
        ensure!(
            status.success(),
            "{name}: {status}: {}",
            last_lines(&stderr)
        );
        Ok(Output {
            status,
            stdout,
            stderr,
        })
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        if let Ok(None) = self.child.try_wait() {
            // Both fail only if the command has just exited.
            let _ = killpg(Pid::from_raw(self.process_group()), Signal::SIGKILL);
            let _ = self.child.wait();
        }
    }
}

/// Returns the last lines of `output`. Indented lines, such as stack frames, are omitted unless
/// there are no others.
pub(crate) fn last_lines(output: &[u8]) -> String {
    let output = String::from_utf8_lossy(output);
    let nonblank: Vec<&str> = output
        .lines()
        .filter(|line| !line.trim().is_empty())
        .collect();
    let mut unindented = nonblank.clone();
    unindented.retain(|line| !line.starts_with([' ', '\t']) && !line.starts_with("Traceback"));
    let lines = if unindented.is_empty() {
        nonblank
    } else {
        unindented
    };
    lines[lines.len().saturating_sub(LAST_LINES)..].join("\n")
}

fn reader(from: Option<impl Read + Send + 'static>) -> io::Result<JoinHandle<Vec<u8>>> {
    Builder::new().spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut from) = from {
            // Truncated output is detected when it is parsed.
            let _ = from.read_to_end(&mut bytes);
        }
        bytes
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_lines_omits_stack_frames() {
        let output = "Traceback (most recent call last):\n  File \"x.py\", line 7\n    call()\n\
                    ConnectionRefusedError: refused\n\nDuring handling of it:\n\n  File \"y.py\"\n\
                    DockerException: cannot connect\n";
        assert_eq!(
            last_lines(output.as_bytes()),
            "ConnectionRefusedError: refused\nDuring handling of it:\nDockerException: cannot connect"
        );
        assert_eq!(last_lines(b"  indented\n\n"), "  indented");
        let many: String = (0..100).map(|n| format!("line {n}\n")).collect();
        assert!(last_lines(many.as_bytes()).starts_with("line 95\n"));
    }

    #[test]
    fn failure_includes_command_name_and_stderr() {
        let mut command = Command::new("sh");
        command.args(["-c", "echo no such thing >&2; exit 3"]);
        let error = Call::start(command, "a test")
            .and_then(Call::finish)
            .expect_err("it fails")
            .to_string();
        assert!(
            error.contains("a test") && error.contains("no such thing"),
            "{error}"
        );
    }
}
