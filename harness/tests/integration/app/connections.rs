//! An application connects as it is configured: to any host name, and with any SASL credentials.

use super::{NO_FAULTS, SMALL, edited_example, test_app, verdict};
use crate::binary::{assert_exit_code, printed};
use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

/// Returns the command of the correct example, which logs in at `kafka:9092` with this SASL mechanism.
fn copier_with_login(sandbox: &Sandbox, mechanism: &str) -> String {
    let given = r#"os.environ["KAFKA_BOOTSTRAP_SERVERS"]"#;
    let configured = format!(
        r#""kafka:9092", "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "{mechanism}",
        "sasl.username": "billing", "sasl.password": "in a file""#
    );
    edited_example(sandbox, given, &configured)
}

#[test]
fn any_host_name_leads_to_the_cluster_under_test() {
    // Only that cluster can report the old version of this request.
    let fetch_v3 = r"\0\0\0\x0a\0\x01\0\x03\0\0\0\x01\xff\xff";
    let app = format!(
        r#"bash -c 'exec 3<>/dev/tcp/kafka.shop.internal/9092; printf "{fetch_v3}" >&3; cat <&3; exit 1'"#
    );
    let output = test_app(&Sandbox::new(), &app, SMALL).output().unwrap();
    assert_exit_code(&output, 64);
    assert!(printed(&output).contains("Fetch"), "{}", printed(&output));
}

/// Asserts that the example processes its inputs if it logs in with `mechanism`.
fn assert_logs_in(mechanism: &str, options: &str) {
    let sandbox = Sandbox::new();
    let app = copier_with_login(&sandbox, mechanism);
    let mut command = test_app(&sandbox, &app, &format!("{SMALL} {options}"));
    if mechanism != "PLAIN" {
        command.env("KAFKA_PASSWORD", "in a file");
    }
    let found = verdict(&mut command, 0);
    assert!(found["acked"].as_u64() > Some(0), "{found}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn an_application_logs_in_with_its_own_credentials() {
    assert_logs_in("PLAIN", NO_FAULTS);
    assert_logs_in("SCRAM-SHA-512", NO_FAULTS);
}

#[test]
#[ignore = "nightly: requires confluent-kafka, Java and Maven"]
fn nightly_an_application_logs_in_to_kafka_again_after_faults() {
    require_java();
    for mechanism in ["PLAIN", "SCRAM-SHA-256"] {
        let options = "--system kafka --faults kill-client,drop-response --time-limit 90";
        assert_logs_in(mechanism, &format!("{options} --set control-runs=none"));
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn a_scram_password_that_is_not_known_is_asked_for() {
    let sandbox = Sandbox::new();
    let app = copier_with_login(&sandbox, "SCRAM-SHA-256");
    let options = format!("{SMALL} {NO_FAULTS} --set settle-limit=6");
    let output = test_app(&sandbox, &app, &options).output().unwrap();
    assert_exit_code(&output, 3);
    let message = printed(&output);
    assert!(message.contains("KAFKA_PASSWORD"), "{message}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn a_topic_that_the_application_expects_is_created_although_its_library_does_not_ask_for_that() {
    let sandbox = Sandbox::new();
    let subscribe = r#"consumer.subscribe(["input"])"#;
    let announce = r#"announcer = Producer({**cluster, "allow.auto.create.topics": False})
announcer.produce("started", b"", on_delivery=crash_on_error)
announcer.flush()
"#;
    let app = edited_example(&sandbox, subscribe, &format!("{announce}{subscribe}"));
    let options = format!("{SMALL} {NO_FAULTS}");
    let found = verdict(&mut test_app(&sandbox, &app, &options), 0);
    assert!(found["acked"].as_u64() > Some(0), "{found}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn a_topic_that_no_broker_is_asked_for_stops_the_run_unless_it_is_declared() {
    let sandbox = Sandbox::new();
    let subscribe = r#"consumer.subscribe(["input"])"#;
    // This is what kafka-go does before a write.
    let look_up = r#"if "dead" not in consumer.list_topics().topics:
    print("write: [3] Unknown Topic Or Partition", flush=True)
"#;
    let app = edited_example(&sandbox, subscribe, &format!("{look_up}{subscribe}"));
    let options = format!("{SMALL} {NO_FAULTS}");
    let output = test_app(&sandbox, &app, &options).output().unwrap();
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(3), "{message}");
    assert!(message.contains("dead-letter-topics"), "{message}");
    let options = format!("{options} --set dead-letter-topics=dead");
    verdict(&mut test_app(&sandbox, &app, &options), 0);
}
