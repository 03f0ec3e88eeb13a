//! A killed or interrupted harness leaves no processes or network state behind, and its journal can
//! still be checked.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use nix::sys::signal::Signal;

use crate::binary::{assert_exit_code, printed, send_signal};
use crate::prerequisites::{require_programs, require_root};
use crate::sandbox::{Sandbox, deny_namespaces, lock_host_network, processes_mentioning};
use crate::wait::eventually;

/// Returns the host's mounts, which a lab must not change.
fn host_mounts() -> Vec<String> {
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
    mounts.lines().map(str::to_owned).collect()
}

/// Counts the network namespaces of the processes whose command line contains `path`.
fn namespaces(path: &std::path::Path) -> usize {
    let processes = processes_mentioning(path).into_iter();
    let links = processes.filter_map(|process| std::fs::read_link(process.join("ns/net")).ok());
    links.collect::<BTreeSet<_>>().len()
}

fn killed_runs_leave_nothing(sandbox: &Sandbox, delays_ms: &[u64]) {
    for (run, delay) in delays_ms.iter().enumerate() {
        let out = sandbox.path().join(format!("run-{run}"));
        let journal = out.join("latest/history.jsonl");
        let line = format!(
            "test --time-limit 60 --fault-interval 1s --out {}",
            out.display()
        );
        let mut launcher = sandbox
            .command(&line)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        std::thread::sleep(Duration::from_millis(*delay));
        // On a slow machine, every kill could otherwise come before there is a journal to check.
        if run + 1 == delays_ms.len() {
            eventually("the journal's header", || has_header(&journal));
        }
        launcher.kill().unwrap();
        launcher.wait().unwrap();
        let description = format!("all processes to exit after a kill at {delay} ms");
        eventually(&description, || processes_mentioning(&out).is_empty());
        if has_header(&journal) {
            check_journal(sandbox, &journal);
        }
    }
}

fn has_header(journal: &std::path::Path) -> bool {
    std::fs::read(journal).is_ok_and(|text| text.contains(&b'\n'))
}

fn check_journal(sandbox: &Sandbox, journal: &std::path::Path) {
    let checked = sandbox.run(&format!("check {} --format json", journal.display()));
    let code = checked.status.code();
    let message = printed(&checked);
    assert_eq!(
        code,
        Some(2),
        "a run without its final reads is unknown: {message}"
    );
}

/// Kill times that range from the first fork to the middle of the fault phase.
const KILL_DELAYS_MS: [u64; 10] = [3, 40, 90, 170, 310, 520, 900, 1700, 2600, 4100];

#[test]
#[ignore = "requires root, ip and nft"]
fn sigkill_leaves_host_links_and_firewall_rules_unchanged() {
    require_root();
    require_programs(&["ip", "nft"]);
    let _lock = lock_host_network();
    let links_and_rules = || {
        let output = Command::new("sh")
            .args(["-ec", "ip -o link; nft --stateless list ruleset"])
            .output()
            .unwrap();
        assert_exit_code(&output, 0);
        String::from_utf8(output.stdout).unwrap()
    };
    // Other programs change the machine's links: a Docker bridge loses its carrier some time after
    // its last container exits. So the harness gets a host network that nothing else uses.
    let host = std::thread::spawn(move || {
        nix::sched::unshare(nix::sched::CloneFlags::CLONE_NEWNET).unwrap();
        let before = (links_and_rules(), host_mounts());
        killed_runs_leave_nothing(&Sandbox::new(), &KILL_DELAYS_MS);
        killed_runs_leave_nothing(&Sandbox::unprivileged(), &[60, 350, 1500]);
        assert_eq!((links_and_rules(), host_mounts()), before);
    });
    host.join().unwrap();
}

#[test]
fn sigkill_leaves_only_a_checkable_journal() {
    let _lock = lock_host_network();
    // Without root, a run cannot add a link to the host, and can mount only with FUSE. Comparing
    // more would fail whenever another program starts a container.
    let fuse_mounts = || {
        let mut mounts = host_mounts();
        mounts.retain(|mount| mount.contains(" fuse"));
        mounts
    };
    let before = fuse_mounts();
    killed_runs_leave_nothing(&Sandbox::unprivileged(), &[60, 350, 1500]);
    assert_eq!(fuse_mounts(), before);
}

/// Each check ends the thread that restarted the broker.
#[test]
fn without_namespaces_a_restarted_broker_survives_checks_but_not_sigkill() {
    let sandbox = Sandbox::unprivileged();
    let out = sandbox.results();
    let mut command = sandbox.command(&format!("up --out {}", out.display()));
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut up = deny_namespaces(&mut command).spawn().unwrap();
    let mut responses = BufReader::new(up.stdout.take().unwrap()).lines();
    // An empty line is no request, so its response is the greeting.
    for request in [
        "",
        r#"{"inject":"kill","target":"n1"}"#,
        r#"{"check":true}"#,
        r#"{"check":true}"#,
        r#"{"inject":"pause","target":"n1"}"#,
    ] {
        writeln!(up.stdin.as_ref().unwrap(), "{request}").unwrap();
        let response = responses.next().expect(request).unwrap();
        assert!(response.contains(r#""ok":true"#), "{request}: {response}");
    }
    assert!(processes_mentioning(&out).len() > 3);
    up.kill().unwrap();
    up.wait().unwrap();
    eventually("all brokers to exit", || {
        processes_mentioning(&out).is_empty()
    });
}

#[test]
fn lab_creates_and_releases_namespaces() {
    let sandbox = Sandbox::new();
    let out = sandbox.results();
    let line = format!("test --time-limit 60 --out {}", out.display());
    let mut run = sandbox
        .command(&line)
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    eventually("three brokers in namespaces", || {
        processes_mentioning(&out).len() >= 5 && namespaces(&out) >= 4
    });
    run.kill().unwrap();
    run.wait().unwrap();
    eventually("all processes to exit", || {
        processes_mentioning(&out).is_empty()
    });
}

/// Starts a long run and returns once a fault is active.
fn start_until_fault(sandbox: &Sandbox) -> Child {
    let out = sandbox.results();
    let line = format!(
        "test --time-limit 600 --fault-interval 1s --out {}",
        out.display()
    );
    // These tests may run under nohup themselves.
    let run = sandbox
        .wrapped_command(&["env", "--default-signal=HUP"], &line)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    let run = run.unwrap();
    let journal = out.join("latest/history.jsonl");
    eventually("a fault in the journal", || {
        std::fs::read_to_string(&journal)
            .unwrap_or_default()
            .contains("\"installed\"")
    });
    run
}

fn assert_graceful_stop(signal: Signal, times: usize) {
    let sandbox = Sandbox::new();
    let run = start_until_fault(&sandbox);
    for _ in 0..times {
        send_signal(&run, signal);
        std::thread::sleep(Duration::from_millis(400));
    }
    let output = run.wait_with_output().unwrap();
    let message = printed(&output);
    let headline = "INCOMPLETE: The run was stopped after";
    assert!(message.contains(headline), "{message}");
    assert_eq!(output.status.code(), Some(2), "{message}");
    let out = sandbox.results();
    assert!(out.join("latest/report.html").exists(), "{message}");
    assert!(processes_mentioning(&out).is_empty());
}

#[test]
fn sigint_heals_faults_and_checks_the_history() {
    assert_graceful_stop(Signal::SIGINT, 1);
}

#[test]
fn repeated_sighup_heals_faults_and_checks_the_history() {
    assert_graceful_stop(Signal::SIGHUP, 3);
}

#[test]
fn sighup_is_ignored_under_nohup() {
    let sandbox = Sandbox::new();
    let run = sandbox
        .wrapped_command(&["nohup"], "test --time-limit 4 --out results")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    let run = run.unwrap();
    let journal = sandbox.results().join("latest/history.jsonl");
    eventually("a record", || journal.exists());
    send_signal(&run, Signal::SIGHUP);
    let output = run.wait_with_output().unwrap();
    let (message, progress) = (printed(&output), crate::binary::stderr(&output));
    assert!(
        message.contains("PASSED") && !progress.contains("stop"),
        "{message}"
    );
}

#[test]
fn second_sigint_exits_immediately_and_keeps_the_journal() {
    let sandbox = Sandbox::new();
    let mut run = start_until_fault(&sandbox);
    // Signals in quick succession count as one, so keep sending until the run exits. At this rate, one
    // also arrives between the end of the lab and the launcher's exit.
    while run.try_wait().unwrap().is_none() {
        send_signal(&run, Signal::SIGINT);
        std::thread::sleep(Duration::from_micros(50));
    }
    let output = run.wait_with_output().unwrap();
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(2), "{message}");
    assert!(message.contains("plimsoll: aborted"), "{message}");
    let out = sandbox.results();
    assert!(processes_mentioning(&out).is_empty());
    let checked = sandbox.run("check results/latest");
    let message = printed(&checked);
    assert_eq!(checked.status.code(), Some(2), "{message}");
}
