//! Opens each kind of HTML page in headless Chromium, using `tests/browser/check_pages.py`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::binary::{assert_exit_code, stderr};
use crate::fixtures::{fixture_path, golden};
use crate::prerequisites::require_python;
use crate::sandbox::Sandbox;

const LEADER_FAULTS: &str =
    "--simulate --fault-target leader --fault-interval 2 --rate 30 --partitions 2 --seed 1";

/// Returns whether all pages passed, and the script's output.
pub fn check_pages(pages: &[PathBuf]) -> (bool, String) {
    let output = Command::new(require_python("playwright"))
        .arg(fixture_path("browser/check_pages.py"))
        .args(pages)
        .output()
        .unwrap();
    let problems = String::from_utf8_lossy(&output.stdout).into_owned();
    (output.status.success(), problems + &stderr(&output))
}

/// Checks every HTML file directly in `dir`, of which there must be at least one.
#[track_caller]
fn assert_pages_pass(dir: &Path) {
    let paths = fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let pages: Vec<_> = paths
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "html")
        })
        .collect();
    assert!(!pages.is_empty(), "{} has no HTML page", dir.display());
    let (passed, problems) = check_pages(&pages);
    assert!(passed, "{problems}");
}

#[test]
#[ignore = "requires Chromium and the Python package playwright"]
fn log_report_with_loss_and_power_faults() {
    let sandbox = Sandbox::new();
    let (_, verdict) = sandbox.verdict(&format!(
        "{LEADER_FAULTS} --acks 1 --faults power,partition --time-limit 20"
    ));
    assert!(verdict["lost_acked"].as_u64() > Some(0), "{verdict:#}");
    assert!(verdict["fault_windows"].to_string().contains("\"power\""));
    assert_pages_pass(&sandbox.results().join("latest"));
}

/// `soak` and `shrink` write ordinary run reports, so one of them covers all three.
#[test]
#[ignore = "nightly: requires Chromium and the Python package playwright"]
fn nightly_shrunk_violation_report() {
    let sandbox = Sandbox::new();
    let line = format!(
        "test {LEADER_FAULTS} --bug ack-all-on-local-append --faults partition --time-limit 10"
    );
    assert_exit_code(&sandbox.run(&line), 1);
    assert_exit_code(&sandbox.run("shrink results/latest --out small"), 1);
    assert_pages_pass(&sandbox.path().join("small/latest"));
}

#[test]
#[ignore = "nightly: requires Chromium and the Python package playwright"]
fn nightly_key_value_report() {
    let sandbox = Sandbox::new();
    let (_, verdict) = sandbox.verdict(&format!(
        "{LEADER_FAULTS} --workload register --mode primary-async --faults partition --time-limit 10"
    ));
    assert!(verdict["lost_acked"].as_u64() > Some(0), "{verdict:#}");
    assert_pages_pass(&sandbox.results().join("latest"));
}

fn assert_history_page_passes(history: &Path, code: i32) {
    let sandbox = Sandbox::new();
    let output = sandbox
        .command("check --html page.html")
        .arg(history)
        .output();
    assert_exit_code(&output.unwrap(), code);
    assert_pages_pass(sandbox.path());
}

#[test]
#[ignore = "nightly: requires Chromium and the Python package playwright"]
fn nightly_model_report() {
    assert_history_page_passes(&golden("cas-register/invalid-stale-read"), 1);
}

#[test]
#[ignore = "requires Chromium and the Python package playwright"]
fn application_report_with_lag_and_ownership() {
    assert_history_page_passes(&fixture_path("browser/application.jsonl.zst"), 1);
}

/// After a slow startup, as with Kafka, the timeline opens zoomed in and scrolled past some labels.
#[test]
#[ignore = "nightly: requires Chromium and the Python package playwright"]
fn nightly_log_report_after_a_slow_startup() {
    assert_history_page_passes(&fixture_path("browser/slow-startup.jsonl"), 0);
}

#[test]
#[ignore = "requires Chromium and the Python package playwright"]
fn compare_page() {
    let sandbox = Sandbox::new();
    let line = format!(
        "compare {LEADER_FAULTS} --acks 1 --acks all --time-limit 10 --runs 2 --out compared"
    );
    assert_exit_code(&sandbox.run(&line), 0);
    assert_pages_pass(&sandbox.path().join("compared/latest"));
}

#[test]
#[ignore = "nightly: requires Chromium and the Python package playwright"]
fn nightly_layouts_page() {
    let sandbox = Sandbox::new();
    let line = "compare --simulate --seed 2 --rate 100 --partitions 12 --set site-latency=20ms --out layouts \
        --set sites=east=n1+n2+c1+c2,west=n3+n4+c3 --set sites=a=n1,b=n2,c=n3,d=n4,e=n5 --incident site-destroyed";
    assert_exit_code(&sandbox.run(line), 0);
    assert_pages_pass(&sandbox.path().join("layouts/latest"));
}

#[test]
#[ignore = "nightly: requires Chromium and the Python package playwright"]
fn nightly_cap_pages() {
    // Seed 2 gives the quorum row a two-digit number of conflicting keys.
    for options in ["--mode primary-async/local", "--rtt 1,50"] {
        let sandbox = Sandbox::new();
        let line = format!("cap --simulate --seed 2 --mode raft --mode quorum:W=1,R=1 {options}");
        assert_exit_code(&sandbox.run(&line), 0);
        assert_pages_pass(&sandbox.results().join("latest"));
    }
}

#[test]
#[ignore = "requires Chromium and the Python package playwright"]
fn every_defect_of_a_faulty_page_is_detected() {
    let (passed, problems) = check_pages(&[fixture_path("browser/faulty.html")]);
    assert!(!passed, "{problems}");
    for expected in [
        "console error: logged",
        "uncaught exception: thrown",
        "network request: http://localhost:1/image.png",
        "clipped text: \"TooWide\"",
        "clipped text: \"TooTall\"",
        "clipped text: \"OutsideSvg\"",
        "clipped text: \"NoTooltip\"",
        "overflowing text: \"Overflowing\"",
        "overlapping text: \"First\"",
        "covered text: \"Covered\"",
        "(phone): page too wide",
        "dead control: <button>",
        "dead control: <button data-copy",
        "dead control: <summary",
        "dead control: <input",
        "dead control: key + on the timeline",
        "broken link: #missing",
        "broken link: missing.html",
    ] {
        assert!(problems.contains(expected), "{expected}:\n{problems}");
    }
    for unexpected in ["Acceptable", "(desktop): page too wide"] {
        assert!(!problems.contains(unexpected), "{unexpected}:\n{problems}");
    }
}
