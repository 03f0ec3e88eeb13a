use std::io::{BufRead, BufReader, Write};
use std::process::Command;
use std::time::Instant;

use nix::sys::signal::Signal;

use super::*;

struct Fixture {
    instances: Instances,
    first: Instance,
    _dir: tempfile::TempDir,
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.instances.end();
    }
}

fn shell(script: &'static str) -> Launch {
    Launch::new(move |_| {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    })
}

fn start(launch: Launch) -> Fixture {
    let dir = tempfile::tempdir().unwrap();
    let instances = Instances::new(1, None, dir.path()).unwrap();
    instances.start(launch).unwrap();
    Fixture {
        first: instances.get("app-1").unwrap().clone(),
        instances,
        _dir: dir,
    }
}

#[track_caller]
fn wait_until(condition: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(Instant::now() < deadline, "timed out");
        std::thread::sleep(POLL_INTERVAL);
    }
}

#[test]
fn an_instance_that_exits_loses_its_children_and_is_restarted() {
    let run = start(shell("sleep 600 & echo I am $PLIMSOLL_INSTANCE; exit 7"));
    wait_until(|| run.first.status().unexpected_exits >= 2);
    assert_eq!(run.first.status().last_exit.unwrap(), "exit status: 7");
    assert!(run.first.log_tail().contains("I am 1\nI am 1"));
    assert_eq!(run.instances.get("app-2").unwrap().status().incarnation, 0);
}

#[test]
fn every_incarnation_hands_over_its_pipes() {
    let (launch, mut incarnations) = shell("cat; exit").piped();
    let run = start(launch);
    for incarnation in 1..=2 {
        wait_until(|| !incarnations.is_empty());
        let mut pipes = incarnations.try_recv().unwrap();
        assert_eq!(pipes.incarnation, incarnation);
        writeln!(pipes.stdin, "ping").unwrap();
        let mut lines = BufReader::new(pipes.stdout).lines();
        assert_eq!(lines.next().unwrap().unwrap(), "ping");
        assert!(run.first.kill(Duration::ZERO));
        assert!(lines.next().is_none());
        wait_until(|| run.first.status().last_killed == Some(incarnation));
    }
    assert_eq!(run.first.status().unexpected_exits, 0);
}

#[test]
fn the_child_of_a_wrapper_gets_the_grace_period_and_is_then_killed() {
    let run = start(shell("(trap '' TERM; echo ready; sleep 600); exit"));
    wait_until(|| run.first.log_tail().ends_with("ready"));
    let stopped_at = Instant::now();
    let mut instance = run.first.clone();
    instance.expect_down();
    instance.signal(Signal::SIGTERM as i32).unwrap();
    wait_until(|| !run.instances.is_any_running());
    assert!(stopped_at.elapsed() >= Duration::from_secs(2));
    assert_eq!(run.first.status().unexpected_exits, 0);
    assert_eq!(run.first.status().last_killed, None);
}

#[test]
fn a_final_shutdown_waits_for_a_slow_child_in_another_process_group() {
    // The child outlives both its parent and the grace period of a fault.
    let script = r#"setsid sh -c 'trap "sleep 3; echo flushed; exit" TERM; echo ready
        while :; do sleep 1; done'; exit"#;
    let run = start(shell(script));
    wait_until(|| run.first.log_tail().ends_with("ready"));
    let stopped_at = Instant::now();
    run.instances.stop();
    wait_until(|| !run.instances.is_any_running());
    assert!(stopped_at.elapsed() >= Duration::from_secs(3));
    wait_until(|| run.first.log_tail().ends_with("flushed"));
}
