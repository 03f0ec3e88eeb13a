//! Java clients that share a JVM.

use std::io::{BufRead, BufReader, Lines, Read, Write};
use std::net::TcpListener;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use plimsoll_run::{JOB_COMMAND, Job, RunResult, child_spec};
use plimsoll_systems::DEFAULT_VERSION;
use plimsoll_systems::client_library::{AdapterProgram, ClientChoice, SharedAdapter};
use serde_json::json;

use crate::binary::PLIMSOLL;
use crate::prerequisites::require_java;
use crate::wait::poll;

struct Jvm {
    shared: SharedAdapter,
    stand_in: AdapterProgram,
}

struct Session {
    process: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Jvm {
    fn start() -> Jvm {
        require_java();
        let java = ClientChoice::parse("java").unwrap();
        let program = AdapterProgram::find(&java, None, DEFAULT_VERSION);
        let mut stand_in = program.unwrap().unwrap();
        let shared = SharedAdapter::start(&stand_in).unwrap().unwrap();
        shared.address().redirect(&mut stand_in).unwrap();
        Jvm { shared, stand_in }
    }

    /// Starts a producer and a consumer, whose `client.id` is `name`.
    fn session(&self, name: &str, broker: &str) -> Session {
        let mut process = Command::new(PLIMSOLL)
            .args(&self.stand_in.command[1..])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let mut session = Session { process, lines };
        let config = json!({"bootstrap.servers": broker, "client.id": name});
        let consumer = json!({"bootstrap.servers": broker, "client.id": name, "group.id": "g"});
        session.send(&json!({"topic": "t", "config": config, "consumer": consumer}).to_string());
        assert!(session.line().contains("ready"));
        session
    }

    fn has_session_threads(&self) -> bool {
        let threads = std::fs::read_dir(format!("/proc/{}/task", self.shared.pid())).unwrap();
        let mut names = threads.flatten().map(|thread| thread.path().join("comm"));
        names.any(|file| {
            let name = std::fs::read_to_string(file).unwrap_or_default();
            let prefixes = ["kafka", "main", "requests", "responses"];
            prefixes.iter().any(|prefix| name.starts_with(prefix))
        })
    }
}

impl Session {
    fn send(&mut self, line: &str) {
        writeln!(self.process.stdin.as_ref().unwrap(), "{line}").unwrap();
    }

    fn line(&mut self) -> String {
        self.lines.next().unwrap().unwrap()
    }

    fn exit_code(&mut self) -> Option<i32> {
        // `wait` would close stdin, which also ends a session.
        let _stdin = self.process.stdin.take();
        self.process.wait().unwrap().code()
    }
}

fn signal(pid: u32, signal: Signal) {
    kill(Pid::from_raw(pid.cast_signed()), signal).unwrap();
}

fn wait_until(condition: impl FnMut() -> bool) {
    let (timeout, interval) = (Duration::from_secs(120), Duration::from_millis(10));
    assert!(poll(timeout, interval, condition), "timed out");
}

#[test]
#[ignore = "requires Java and Maven"]
fn each_session_has_its_own_log_and_exit() {
    let jvm = Jvm::start();
    let mut sessions = ["first", "second"].map(|name| (name, jvm.session(name, "127.0.0.1:1")));
    for (name, session) in &mut sessions {
        // The producer's own thread warns that it cannot connect.
        let mut log = BufReader::new(session.process.stderr.as_mut().unwrap()).lines();
        let warning = log.find(|line| line.as_ref().unwrap().contains("network-thread"));
        assert!(warning.unwrap().unwrap().contains(*name));
    }
    let [(_, first), (_, second)] = &mut sessions;
    first.send("{]");
    assert!(first.line().contains("adapter_error"));
    assert_eq!(first.exit_code(), Some(70));
    signal(second.process.id(), Signal::SIGTERM);
    assert_eq!(second.exit_code(), Some(0));
    wait_until(|| !jvm.has_session_threads());
}

#[test]
#[ignore = "requires Java and Maven"]
fn a_killed_session_disconnects_and_leaves_no_thread() {
    let mut jvm = Jvm::start();
    let broker = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut session = jvm.session("killed", &broker.local_addr().unwrap().to_string());
    session.send(r#"{"id":1,"op":"subscribe","topics":["t"]}"#);
    session.send(r#"{"id":2,"op":"poll","timeout_ms":600000}"#);
    let connections = [broker.accept().unwrap().0, broker.accept().unwrap().0];
    assert!(jvm.has_session_threads());
    session.process.kill().unwrap();
    assert_eq!(session.exit_code(), None);
    for mut connection in connections {
        connection.read_to_end(&mut Vec::new()).unwrap();
    }
    wait_until(|| !jvm.has_session_threads());
    assert!(jvm.shared.is_running());
}

#[test]
#[ignore = "requires Java and Maven"]
fn a_run_uses_the_shared_jvm_and_fails_without_a_finding_once_that_is_dead() {
    let mut jvm = Jvm::start();
    let dir = tempfile::tempdir().unwrap();
    let address = jvm.shared.address();
    let run = || {
        let options = "client=java workload=group isolation=none faults=none churn=none \
                       nodes=1 replication-factor=1 time-limit=2";
        let mut job = Job::new(vec![
            child_spec(&options.parse().unwrap(), dir.path()).unwrap(),
        ]);
        job.shared_adapter = Some(address.clone());
        let child = plimsoll_run::Child::new(job).unwrap();
        let mut command = Command::new(PLIMSOLL);
        command.arg(JOB_COMMAND).arg(child.job_file());
        child.run_one(command, &AtomicBool::new(false)).unwrap()
    };
    match run() {
        RunResult::Finished(run) => assert_eq!(run.result, plimsoll_report::Outcome::Passed),
        _ => panic!("the run did not finish"),
    }
    let mut session = jvm.session("orphan", "127.0.0.1:1");
    signal(jvm.shared.pid(), Signal::SIGKILL);
    assert!(session.line().contains("adapter_error"));
    assert_eq!(session.exit_code(), Some(70));
    wait_until(|| !jvm.shared.is_running());
    assert!(matches!(run(), RunResult::Failed(reason, _) if reason.contains("shared JVM")));
}
