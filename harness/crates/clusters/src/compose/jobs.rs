//! Runs the jobs that set up a copy, such as one that creates its topics, and waits until they are done.
//!
//! Many never exit: they end with `tail -f /dev/null`, or run in the container of the broker. So a job is
//! done when its container has exited, or has only processes left that would wait or repeat forever.

use std::time::{Duration, Instant};

use super::docker::{self, docker};
use super::helper::{Helper, Process, Request, Snapshot};
use super::inspect::{ContainerInfo, inspect};
use super::interrupt::Interrupt;
use super::project::DisposableProject;

/// Each call of one of Kafka's tools takes seconds, and jobs often sleep for a minute first.
const TIMEOUT: Duration = Duration::from_secs(300);
/// How long a job must look idle to count as done. A script also looks idle for a moment between
/// two commands.
const IDLE_MIN: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A longer sleep only keeps the container up.
const SLEEP_SECONDS_MAX: f64 = 300.0;
/// Programs that only wait, for input or for their children.
const WAITING_PROGRAMS: [&str; 10] = [
    "sh",
    "bash",
    "ash",
    "dash",
    "tini",
    "docker-init",
    "dumb-init",
    "tail",
    "cat",
    "redpanda",
];
/// The ends of the names of Java classes that run until they are stopped.
const SERVER_CLASSES: [&str; 3] = ["kafka.Kafka", "QuorumPeerMain", "MirrorMaker"];
/// The Java classes of clients that may either handle a few records and exit, or run until they are
/// stopped.
const CLIENT_CLASSES: [&str; 4] = [
    "ConsoleConsumer",
    "ConsoleProducer",
    "ProducerPerformance",
    "VerifiableProducer",
];
/// A job that has run one of `CLIENT_CLASSES` for this long is assumed never to exit.
const CLIENT_TIME_MAX: Duration = Duration::from_secs(20);

/// What a job is doing, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Work {
    /// It would wait forever.
    Idle,
    /// It has been through a loop that never ends.
    Looping,
    /// It runs one of the [`CLIENT_CLASSES`].
    Client,
    Busy,
}

/// Starts the jobs that need a cluster, and waits for all. Returns a sentence for each that did not succeed.
///
/// # Errors
/// If Docker or Compose fails, or the run is interrupted.
pub(super) fn run(
    project: &DisposableProject,
    helper: &Helper,
    interrupt: &Interrupt,
) -> anyhow::Result<Vec<String>> {
    let selection = &project.plan.selection;
    let late = selection.late_jobs();
    if !late.is_empty() {
        project.start_again(&late, interrupt)?;
    }
    if selection.jobs.is_empty() {
        return Ok(Vec::new());
    }
    let mut containers = inspect(&docker::service_containers(&project.name)?)?;
    containers.retain(|container| selection.jobs.contains(container.service()));
    let mut problems = Vec::new();
    for container in containers {
        let script = project.plan.script(container.service());
        let loop_sleep = endless_sleep(&script);
        problems.extend(await_job(&container.id, loop_sleep, helper, interrupt)?);
        // Stop the job's container. It could disturb the test, or be mistaken for a node that is
        // starting.
        if late.contains(&container.service()) {
            docker(&["stop", "-t", "0", &container.id])?;
        }
    }
    Ok(problems)
}

/// Waits for the job in the container `id`, and returns a sentence if it fails or does not end. A
/// `sleep` with the argument `loop_sleep` shows that the job has completed one pass of an endless
/// loop.
fn await_job(
    id: &str,
    loop_sleep: Option<&str>,
    helper: &Helper,
    interrupt: &Interrupt,
) -> anyhow::Result<Option<String>> {
    let started = Instant::now();
    let (mut work, mut work_since) = (Work::Busy, started);
    loop {
        interrupt.check()?;
        let container = super::inspect::inspect_one(id)?;
        let service = container.service();
        if container.status == "exited" {
            let failure = || format!("The job {service} failed: {}.", container.describe_exit());
            return Ok((container.exit_code != 0).then(failure));
        }
        let current = work_of(&container, loop_sleep, helper)?;
        if current != work {
            (work, work_since) = (current, Instant::now());
        }
        let is_done = match work {
            Work::Idle => work_since.elapsed() > IDLE_MIN,
            Work::Looping => true,
            Work::Client => work_since.elapsed() > CLIENT_TIME_MAX,
            Work::Busy => false,
        };
        if is_done {
            return Ok(None);
        }
        if started.elapsed() > TIMEOUT {
            let seconds = TIMEOUT.as_secs();
            return Ok(Some(format!(
                "The job {service} did not end within {seconds} s."
            )));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn work_of(
    container: &ContainerInfo,
    loop_sleep: Option<&str>,
    helper: &Helper,
) -> anyhow::Result<Work> {
    // The container has no process at the moment, but its restart policy is about to start it
    // again.
    let Some(pid) = container.pid else {
        return Ok(Work::Busy);
    };
    // The container's health check may be what creates the topics.
    if container.health.as_deref() == Some("starting") {
        return Ok(Work::Busy);
    }
    let snapshots: Vec<Snapshot> = helper.call(Request::Snapshots(vec![pid]))?;
    let processes = snapshots.iter().flat_map(|snapshot| &snapshot.processes);
    Ok(processes
        .map(|process| work_of_process(process, loop_sleep))
        .max()
        .unwrap_or(Work::Idle))
}

fn work_of_process(process: &Process, loop_sleep: Option<&str>) -> Work {
    let args = process.args.iter().filter_map(|arg| arg.rsplit('/').next());
    let args = Vec::from_iter(args.skip_while(|name| *name == "busybox"));
    let runs = |classes: &[&str]| {
        let is_named = |class: &&str| args.iter().any(|arg| arg.ends_with(class));
        classes.iter().any(is_named)
    };
    match args[..] {
        ["sleep", time] if loop_sleep == Some(time) => Work::Looping,
        ["sleep", time] if !is_short_sleep(time) => Work::Idle,
        ["java", ..] if runs(&SERVER_CLASSES) => Work::Idle,
        ["java", ..] if runs(&CLIENT_CLASSES) => Work::Client,
        ["plimsoll", "broker", ..] | [] => Work::Idle,
        [program, ..] if WAITING_PROGRAMS.contains(&program) => Work::Idle,
        _ => Work::Busy,
    }
}

/// Returns the argument of the `sleep` that ends each pass of an endless loop, if no other `sleep` has the same.
fn endless_sleep(script: &str) -> Option<&str> {
    let words = script.split(|c: char| c.is_whitespace() || ";\"'".contains(c));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    let time = (0..words.len()).find_map(|start| match words[start..] {
        ["while", "true" | ":", "do", ref rest @ ..] => last_sleep_of_loop(rest),
        ["while", "sleep", time, "do", "true" | ":", "done", ..] => Some(time),
        _ => None,
    })?;
    let uses = words.windows(2).filter(|pair| *pair == ["sleep", time]);
    (uses.count() == 1).then_some(time)
}

/// Returns the argument of the `sleep` that ends the body of a loop, unless the loop can end or has another
/// inside. `words` start with the body.
fn last_sleep_of_loop<'a>(words: &[&'a str]) -> Option<&'a str> {
    let body = words.split(|word| *word == "done").next()?;
    let changes_flow = |word: &&str| ["break", "exit", "return", "exec", "do"].contains(word);
    match *body {
        [.., "sleep", time] if !body.iter().any(changes_flow) => Some(time),
        _ => None,
    }
}

/// Returns whether `time`, which is the argument of `sleep`, is a pause and does not only keep a container up.
fn is_short_sleep(time: &str) -> bool {
    let (number, unit_seconds) = match time.strip_suffix('m') {
        Some(minutes) => (minutes, 60.0),
        None => (time.trim_end_matches('s'), 1.0),
    };
    let seconds = number.parse::<f64>().map(|number| number * unit_seconds);
    seconds.is_ok_and(|seconds| seconds <= SLEEP_SECONDS_MAX)
}

#[cfg(test)]
#[test]
fn a_job_is_busy_while_it_sleeps_or_runs_a_tool() {
    for (command, work) in [
        ("/bin/sleep 30", Work::Busy),
        ("sleep 0.5", Work::Busy),
        ("sleep 1m", Work::Busy),
        (
            "java -Xmx256M org.apache.kafka.tools.TopicCommand --create",
            Work::Busy,
        ),
        (
            "java kafka.tools.ConsoleProducer --topic seeds",
            Work::Client,
        ),
        ("/bin/bash -c create", Work::Idle),
        ("/busybox sleep infinity", Work::Idle),
        ("sleep 1d", Work::Idle),
        ("tail -f /dev/null", Work::Idle),
        ("java kafka.Kafka server.properties", Work::Idle),
    ] {
        let process = Process {
            args: command.split(' ').map(str::to_owned).collect(),
            ..Process::default()
        };
        assert_eq!(work_of_process(&process, None), work, "{command}");
    }
}

#[cfg(test)]
#[test]
fn an_endless_loop_is_told_from_one_that_waits_for_something() {
    let idle = "create; while true; do sleep 30; done";
    assert_eq!(endless_sleep(idle), Some("30"));
    assert_eq!(endless_sleep(&format!("sleep 30; {idle}")), None);
    assert_eq!(endless_sleep("until nc -z db 1; do sleep 1; done"), None);
    let traffic = "create; while true; do date | kafka-console-producer; sleep 0.5; done";
    assert_eq!(endless_sleep(traffic), Some("0.5"));
    let retry = "while true; do create && break; sleep 2; done; alter";
    assert_eq!(endless_sleep(retry), None);
    assert_eq!(endless_sleep("while true; do sleep 2; create; done"), None);
}
