//! End-to-end tests of the `plimsoll-bench` binary.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

fn command(args: &str) -> Command {
    let mut command = Command::new(assert_cmd::cargo::cargo_bin("plimsoll-bench"));
    command.args(args.split_whitespace());
    command
}

/// Runs the binary, asserts that it succeeds and returns its stdout.
fn stdout(args: &str) -> String {
    let output = command(args).output().expect("the binary starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Runs a benchmark `times` times, and returns the rows that it appended to `file`.
///
/// Asserts that the file has the columns of the recorded results.
fn data_rows(args: &str, file: &str, times: usize) -> Vec<String> {
    let dir = tempfile::tempdir().expect("a directory");
    for _ in 0..times {
        let output = command(args)
            .env("PLIMSOLL_BENCH_DATA", dir.path())
            .output();
        let output = output.expect("the binary starts");
        assert!(output.status.success(), "{output:?}");
    }
    let read = |dir: &Path| std::fs::read_to_string(dir.join(file)).expect(file);
    let recorded = read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("data"));
    let written = read(dir.path());
    assert_eq!(written.lines().next(), recorded.lines().next());
    written.lines().skip(1).map(str::to_owned).collect()
}

#[test]
fn the_harness_benchmark_completes_operations() {
    let output = stdout("harness --seconds 0.5 --concurrency 4");
    let (ops, _) = output.split_once(" ops in ").expect("an operation count");
    assert!(ops.parse::<u64>().expect("a number") > 0, "{output}");
}

#[test]
fn child_process_commands_are_forwarded_to_plimsoll() {
    assert!(stdout("broker --help").contains("--node-id"));
    assert!(stdout("run-job --help").contains("job file"));
}

#[test]
fn the_zoo_benchmark_finds_a_known_bug() {
    let args = "zoo --bug ack-before-fsync --searches 1 --search-limit 10m";
    let rows = data_rows(args, "zoo.csv", 2);
    assert_eq!(rows.len(), 2, "{rows:?}");
    assert!(
        rows[1].contains(",ack-before-fsync,simulated,1,1,"),
        "{rows:?}"
    );
}

/// Returns whether the process has started the thread that handles signals.
fn handles_signals(pid: u32) -> bool {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).expect("a live process");
    threads
        .flatten()
        .filter_map(|thread| std::fs::read_to_string(thread.path().join("comm")).ok())
        .any(|name| name.trim() == "signals")
}

#[test]
fn an_interrupted_zoo_benchmark_exits_as_unknown() {
    for args in ["zoo", "zoo --searches 0 --clean 10000"] {
        let mut child = command(args)
            .stdout(Stdio::null())
            .spawn()
            .expect("the binary starts");
        let deadline = Instant::now() + Duration::from_secs(120);
        while !handles_signals(child.id()) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(5));
        }
        kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).expect("SIGINT");
        assert_eq!(
            child.wait().expect("an exit status").code(),
            Some(2),
            "{args}"
        );
    }
}

#[test]
fn the_check_benchmark_generates_valid_histories() {
    let rows = data_rows("check --ops 12000", "check.csv", 1);
    assert!(rows[1].contains(",group,12000,"), "{rows:?}");
}
