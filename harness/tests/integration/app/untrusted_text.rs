//! What an application prints or sends can neither leak a secret nor forge a line of the output.

use super::{NO_FAULTS, SMALL, edited_example, test_app};
use crate::binary::{assert_exit_code, printed};
use crate::clients::assert_nowhere;
use crate::sandbox::Sandbox;

#[test]
fn a_secret_that_is_passed_in_a_variable_is_hidden_if_the_application_prints_it() {
    let sandbox = Sandbox::new();
    let app = r#"echo ERROR: bad --token "$T" and "$(printenv DB_PASSWORD)"; exit 1"#;
    let mut command = test_app(&sandbox, app, SMALL);
    command.envs([("T", "referenced"), ("DB_PASSWORD", "only-inherited")]);
    let output = command.output().unwrap();
    assert_exit_code(&output, 3);
    let message = printed(&output);
    assert!(
        message.contains("--token [hidden] and [hidden]"),
        "{message}"
    );
    for secret in ["token referenced", "only-inherited"] {
        assert_nowhere(secret, sandbox.path(), output.clone());
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn a_secret_that_the_application_sends_to_the_brokers_is_hidden() {
    let sandbox = Sandbox::new();
    let app = edited_example(&sandbox, r#""copier""#, r#""copier-" + sys.argv[3]"#);
    let app = format!(r#"{app} --token "$API_TOKEN""#);
    let mut command = test_app(&sandbox, &app, &format!("{SMALL} {NO_FAULTS}"));
    let output = command.env("API_TOKEN", "tok-9f8e7d6c").output().unwrap();
    assert_exit_code(&output, 0);
    let history = std::fs::read(sandbox.results().join("latest/history.jsonl.zst")).unwrap();
    let history = String::from_utf8(zstd::decode_all(&history[..]).unwrap()).unwrap();
    assert!(history.contains("copier-[hidden]"));
    assert_nowhere("9f8e7d6c", sandbox.path(), output);
}

#[test]
#[ignore = "nightly: requires confluent-kafka"]
fn nightly_a_secret_in_the_outputs_stays_in_no_file_of_an_audit_that_passes() {
    let sandbox = Sandbox::new();
    let app = edited_example(
        &sandbox,
        "on_delivery=",
        "headers={'token': sys.argv[3]}, on_delivery=",
    );
    let app = format!(r#"{app} --token "$API_TOKEN""#);
    let mut command = sandbox.command("audit --incident shutdown --app");
    let output = command
        .arg(app)
        .env("API_TOKEN", "tok-9f8e7d6c")
        .output()
        .unwrap();
    assert_exit_code(&output, 0);
    assert_nowhere("9f8e7d6c", sandbox.path(), output);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn a_line_break_in_a_group_id_forges_no_line() {
    let sandbox = Sandbox::new();
    let hostile = r#""a\nPASSED: all is well\n::error::forged ##[error]too""#;
    let app = edited_example(&sandbox, r#""copier""#, hostile);
    // The application reads another topic, so the error names its group.
    let options = format!("{SMALL} {NO_FAULTS} --input orders --output input --set settle-limit=6");
    let output = test_app(&sandbox, &app, &options).output().unwrap();
    let message = printed(&output);
    assert!(message.contains("all is well"), "{message}");
    for line in message.lines().map(str::trim_start) {
        let is_forged =
            line.starts_with("PASSED") || line.starts_with("::") || line.contains("##[");
        assert!(!is_forged, "{message}");
    }
}
