//! `plimsoll.toml`, and the timeouts and results of the runs that a campaign starts.

use std::fs;

use serde_json::Value;

use crate::binary::{assert_exit_code, printed, stdout_json};
use crate::sandbox::Sandbox;

const SHORT: &str = "simulate = true\ntime-limit = '2s'\nrate = 20\n";

fn with_config(text: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    fs::write(sandbox.path().join("plimsoll.toml"), text).unwrap();
    sandbox
}

fn read_json(sandbox: &Sandbox, file: &str) -> Value {
    serde_json::from_slice(&fs::read(sandbox.path().join(file)).unwrap()).unwrap()
}

#[test]
fn flags_override_the_file_and_the_run_directory_repeats_the_run() {
    let sandbox = with_config(&format!(
        "{SHORT}faults = 'none'\nacks = 1\nconcurrency = 4\n"
    ));
    let output = sandbox.run("test --acks all --out first");
    assert_exit_code(&output, 0);
    assert!(printed(&output).contains("using plimsoll.toml: simulate, time-limit"));
    let settings = &read_json(&sandbox, "first/latest/test.json")["settings"];
    assert_eq!([&settings["acks"], &settings["concurrency"]], ["all", "4"]);

    fs::write(sandbox.path().join("plimsoll.toml"), "not read").unwrap();
    assert_exit_code(
        &sandbox.run("test --config first/latest/plimsoll.toml --out second"),
        0,
    );
    let history = |out: &str| fs::read(sandbox.path().join(out).join("latest/history.jsonl.zst"));
    assert_eq!(history("first").unwrap(), history("second").unwrap());
}

#[test]
fn every_command_that_runs_tests_reads_the_file() {
    let sandbox = with_config("acks = 1\n\nmin-insinc = 2\n");
    for command in [
        "test",
        "watch",
        "audit",
        "compare",
        "soak",
        "cap",
        "shrink x",
        "scenario rolling-restart",
    ] {
        let output = sandbox.run(command);
        assert_exit_code(&output, 64);
        let expected =
            "plimsoll.toml, line 3: unknown option `min-insinc` (did you mean min-insync?)";
        assert!(
            printed(&output).contains(expected),
            "{command}: {}",
            printed(&output)
        );
    }
}

#[test]
fn the_incidents_of_a_comparison_replace_the_faults_of_the_top_level() {
    let table = "[compare]\nincident = 'broker-crash'\nmin-insync = [1, 2]\n";
    let output = with_config(&format!("{SHORT}faults = 'kill'\n{table}")).run("compare");
    let message = printed(&output);
    assert!(
        message.contains("ignores these options of that file: time-limit, faults")
            && message.contains("2 configurations under broker-crash"),
        "{message}"
    );
}

#[test]
fn a_command_says_which_options_of_the_file_it_ignores() {
    let sandbox = with_config(&format!(
        "{SHORT}faults = 'none'\nbootstrap-server = 'live:9092'\ncommand-config = 'live.properties'\n"
    ));
    let output = sandbox.run("test");
    assert_exit_code(&output, 0);
    assert!(
        printed(&output)
            .contains("ignores these options of that file: bootstrap-server, command-config")
    );
    // A file that is named may be that of a watch, which must not pass on another cluster.
    let output = sandbox.run("test --config plimsoll.toml");
    assert_exit_code(&output, 64);
    assert!(printed(&output).contains("plimsoll watch"));
    let output = sandbox.run("scenario rolling-restart");
    assert_exit_code(&output, 0);
    assert!(printed(&output).contains("ignores these options of that file: time-limit, faults"));
}

#[test]
fn a_flag_in_the_wrong_place_is_pointed_to_the_right_one() {
    for (line, hint) in [
        ("test --settle-limit 5", "--set settle-limit=VALUE"),
        ("test --bootstrap-server a:1", "plimsoll watch"),
        ("test --set bootstrap-server=a:1", "plimsoll watch"),
        (
            "test --set run-timeout=5",
            "`run-timeout` does not apply to `test`",
        ),
        ("test --duration 5", "did you mean --time-limit?"),
        ("test --set duration=5", "did you mean time-limit?"),
        ("soak --duration 5", "did you mean --time-budget?"),
        (
            "test --brokers 5",
            "--nodes or `plimsoll watch --bootstrap-server`?",
        ),
        ("watch --brokers a:1", "did you mean --bootstrap-server?"),
        ("audit --faults kill", "does not apply to `audit`"),
        ("cap --acks 1", "use `plimsoll compare`"),
    ] {
        let output = Sandbox::new().run(line);
        assert_exit_code(&output, 64);
        assert!(
            printed(&output).contains(hint),
            "{line}: {}",
            printed(&output)
        );
    }
}

#[test]
fn a_soak_needs_no_suite() {
    let sandbox = with_config(&format!("{SHORT}faults = 'none'\n"));
    assert_exit_code(&sandbox.run("soak --acks 1 --runs 2"), 0);
    assert_exit_code(&sandbox.run("soak --resume results/latest --runs 3"), 0);
    let log = fs::read_to_string(sandbox.results().join("latest/runs.jsonl")).unwrap();
    assert!(
        log.contains(r#""run":2"#) && log.lines().all(|line| line.contains("--acks 1")),
        "{log}"
    );
}

#[test]
fn flags_override_the_table_of_a_command_which_overrides_the_top_level() {
    let sandbox = with_config(&format!(
        "{SHORT}faults = 'none'\nacks = 0\npartitions = 1\n\
         [audit]\nmax-lost = 1\n\
         [soak]\nruns = 2\njobs = 3\nacks = 1\npartitions = 2\nout = 'night'\n"
    ));
    assert_exit_code(&sandbox.run("soak --jobs 1 --partitions 3"), 0);
    let soak = read_json(&sandbox, "night/latest/soak-plan.json");
    assert_eq!([&soak["runs"], &soak["jobs"]], [2, 1]);
    let options = soak["options"].as_array().unwrap();
    for setting in ["rate=20", "acks=1", "partitions=3"] {
        assert!(options.contains(&setting.into()), "{options:?}");
    }
    // Another command has only the top level.
    assert_exit_code(&sandbox.run("test"), 0);
    let test = read_json(&sandbox, "results/latest/test.json");
    assert_eq!(test["settings"]["acks"], "0");
}

#[test]
fn a_mistake_in_a_table_gets_its_line_and_a_fix() {
    for (command, text, expected) in [
        (
            "test",
            "[saok]\nruns = 1",
            "line 1: unknown table `saok` (did you mean soak?)",
        ),
        (
            "soak",
            "[soak]\ntime-budgt = 1",
            "line 2: unknown option `time-budgt` (did you mean time-budget?)",
        ),
        (
            "soak",
            "[soak]\nackz = 1",
            "line 2: unknown option `ackz` (did you mean acks?)",
        ),
        (
            "soak",
            "[soak]\nresume = 'a'",
            "line 2: unknown option `resume`",
        ),
        (
            "soak",
            "runs = 1",
            "line 1: `runs` belongs in the table [soak]",
        ),
        (
            "soak",
            "[soak]\nruns = 0",
            "line 2: invalid value '0' for '--runs",
        ),
        (
            "soak",
            "[soak]\nruns = [1, 2]",
            "line 2: the argument '--runs <N>' cannot be used multiple",
        ),
        (
            "soak",
            "[[run]]",
            "line 1: `run` belongs in the table [soak]",
        ),
        (
            "soak",
            "[[soak.runs]]\nname = 'a'",
            "line 1: `runs` takes a value, not a table; write [[soak.run]]",
        ),
        (
            "shrink x",
            "[shrink]\nruns = 'yes'",
            "line 2: invalid value 'yes' for '--runs",
        ),
        (
            "audit",
            "[audit]\nno-reruns = 1",
            "line 2: `no-reruns` must be true or false",
        ),
        (
            "audit",
            "[audit]\nfaults = 'kill'",
            "line 2: --faults does not apply to `audit`",
        ),
    ] {
        let output = with_config(text).run(command);
        assert_exit_code(&output, 64);
        let message = printed(&output);
        assert!(
            message.contains(&format!("plimsoll.toml, {expected}")),
            "{message}"
        );
    }
}

#[test]
fn a_suite_is_in_the_file_and_is_resumed_without_it() {
    let sandbox = with_config(&format!(
        "{SHORT}faults = 'none'\n[soak]\nruns = 2\nseed = 4\n\
         [[soak.run]]\nname = 'a'\nacks = [1, 'all']\nrate = 10\n"
    ));
    assert_exit_code(&sandbox.run("soak"), 0);
    fs::write(sandbox.path().join("plimsoll.toml"), "not read").unwrap();
    let output = sandbox.run("soak --resume results/latest --runs 4 --format json");
    assert_exit_code(&output, 0);
    let summary = stdout_json(&output);
    let configurations = summary["configurations"].as_array().unwrap().iter();
    assert_eq!(
        Vec::from_iter(
            configurations.map(|configuration| format!(
                "{} {}",
                configuration["name"], configuration["runs"]
            ))
        ),
        [r#""a [acks=1]" 2"#, r#""a [acks=all]" 2"#]
    );
    let log = fs::read_to_string(sandbox.results().join("latest/runs.jsonl")).unwrap();
    let is_complete = |line: &str| line.contains("--config none") && line.contains("--rate 10");
    assert!(log.lines().all(is_complete), "{log}");
}

#[test]
fn the_nightly_example_runs() {
    let sandbox = with_config(include_str!("../../../examples/nightly.toml"));
    let output = sandbox.run("soak --simulate --rate 20 --runs 2 --seed 1");
    assert_exit_code(&output, 0);
    assert!(sandbox.path().join("results/latest/summary.md").exists());
}

#[test]
fn compare_takes_arrays_and_other_commands_refuse_them() {
    let sandbox = with_config(&format!(
        "{SHORT}faults = 'none'\n[compare]\nruns = 1\nmin-insync = [1, 2]\n[test]\nacks = [0, 1]\n"
    ));
    let output = sandbox.run("compare --partitions 1,2 --format json");
    assert_exit_code(&output, 0);
    assert_eq!(stdout_json(&output)["results"].as_array().unwrap().len(), 4);
    let output = sandbox.run("test");
    assert_exit_code(&output, 64);
    assert!(printed(&output).contains("--acks has several values"));
}

#[test]
fn test_ignores_the_run_timeout_of_a_shared_file() {
    let sandbox = with_config(&format!("{SHORT}faults = 'none'\nrun-timeout = '1ms'\n"));
    let output = sandbox.run("test");
    assert_exit_code(&output, 0);
    assert!(printed(&output).contains("ignores these options of that file: run-timeout"));
}

#[test]
fn a_hung_run_is_killed_in_every_campaign() {
    let sandbox = with_config("run-timeout = '100ms'\n");
    for line in [
        "audit --incident broker-crash",
        "compare --runs 1",
        "cap --mode raft",
        "soak --acks 1 --runs 1",
    ] {
        let output = sandbox.run(line);
        assert!(
            matches!(output.status.code(), Some(2 | 3)),
            "{line}: {}",
            printed(&output)
        );
        assert!(
            printed(&output).contains("timed out after 100ms"),
            "{line}: {}",
            printed(&output)
        );
    }
}

#[test]
fn an_incident_with_a_usage_error_does_not_let_an_audit_pass() {
    // The log workload ignores this setting, but the consumer group of one incident refuses it.
    let line = "audit --client java --client-config auto.offset.reset=latest \
        --incident coordinator-loss,rack-outage --nodes 4 --format json";
    let output = Sandbox::new().run(line);
    assert_exit_code(&output, 2);
    let audit = stdout_json(&output);
    let incident = |name| crate::audit::incident(&audit, name);
    assert_eq!(incident("rack-outage")["result"], "not-applicable");
    assert_eq!(incident("coordinator-loss")["valid"], "unknown");
}

const LOSES_RECORDS: &str = "--simulate --bug ack-all-on-local-append --faults partition --fault-target leader --time-limit 10s --rate 50 --seed 3";

#[test]
fn the_file_does_not_permit_a_violation() {
    let sandbox = with_config("acks = 1\n");
    fs::write(sandbox.path().join("all.properties"), "acks=all").unwrap();
    assert_exit_code(&sandbox.run(&format!("test {LOSES_RECORDS}")), 0);
    for flag in [
        "--client-config all.properties",
        "--client-config acks=all",
        "--config none",
    ] {
        assert_exit_code(&sandbox.run(&format!("test {LOSES_RECORDS} {flag}")), 1);
    }
    let test = read_json(&sandbox, "results/latest/test.json");
    let replay = test["replay"].as_str().unwrap();
    assert_exit_code(&sandbox.run(replay.strip_prefix("plimsoll ").unwrap()), 1);
}

#[test]
fn a_kafka_setting_as_a_key_is_pointed_to_its_option() {
    let output = with_config("min.insync.replicas = 2\n").run("test");
    assert_exit_code(&output, 64);
    assert!(printed(&output).contains("`min.insync.replicas` (did you mean min-insync?)"));
}

#[test]
fn a_child_run_gets_the_settings_of_the_client_config() {
    let sandbox = with_config(&format!("{SHORT}faults = 'none'\n"));
    let line = "compare --runs 1 --idempotent --client-config";
    assert_exit_code(&sandbox.run(&format!("{line} retries=2147483647")), 0);
    // A pipe or a device cannot be read again.
    assert_exit_code(&sandbox.run(&format!("{line} /dev/null")), 64);
}

#[test]
fn options_of_the_power_fault_apply_to_the_incidents_that_have_it() {
    let output =
        Sandbox::new().run("audit --set torn-writes --set run-timeout=100ms --incident power-loss");
    assert!(
        printed(&output).contains("timed out after 100ms"),
        "{}",
        printed(&output)
    );
}
