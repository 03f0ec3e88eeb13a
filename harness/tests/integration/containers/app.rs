//! Applications on a compose cluster.

use std::path::Path;

use super::UNMODIFIED;
use super::fixture::Fixture;
use crate::binary::assert_exit_code;
use crate::fixtures::fixture_path;
use crate::instances::{EVERY_FAULT, STEADY_APP, assert_every_fault};
use crate::prerequisites::require_python;

/// The image has no Python, so the service borrows the host's.
const SERVICE: &str = r#"services:
  copier:
    image: ${IMAGE}
    container_name: ${UNIQUE}-copier
    restart: always
    depends_on: [b]
    entrypoint: ["${PYTHON}", /app.py, commit-last]
    environment: {KAFKA_BOOTSTRAP_SERVERS: "b:2202,c:2302", PYTHONPATH: /packages}
    volumes: ["./app.py:/app.py:ro", "/lib:/lib:ro", "${PREFIX}:${PREFIX}:ro", "${PACKAGES}:/packages:ro"]
"#;
const PRINT_VARIABLES: &str = r#"import os, sys, confluent_kafka
print("PYTHON=" + os.path.realpath(sys.executable))
print("PREFIX=" + sys.base_prefix)
print("PACKAGES=" + os.path.dirname(confluent_kafka.__path__[0]))"#;

fn with_services(services: &str, app: &Path) -> Fixture {
    let python = require_python("confluent_kafka");
    let fixture = Fixture::built_in(UNMODIFIED);
    fixture.shell(&format!(
        "'{}' -c '{PRINT_VARIABLES}' >>.env",
        python.display()
    ));
    std::fs::copy(app, fixture.path("app.py")).unwrap();
    fixture.write(
        "compose.yml",
        &fixture
            .shell("cat compose.yml")
            .replace("services:\n", services),
    );
    fixture
}

#[test]
#[ignore = "nightly: requires Docker and confluent-kafka"]
fn nightly_a_service_that_the_application_names_is_a_dependency() {
    let other = |name: &str| {
        let service = SERVICE.replace("services:\n", "").replace("copier", name);
        service.replace("commit-last", "serve")
    };
    for (mode, code) in [("swallow", 1), ("retry", 0)] {
        let app = SERVICE
            .replace("commit-last", mode)
            .replace("[b]", "[b, prices]");
        let services = [app, other("prices"), other("dashboard")].concat();
        let fixture = with_services(&services, &fixture_path("apps/priced.py"));
        let mut run = fixture
            .test("--app-service copier --scenario dependency-drops --set default-timers=false --set control-runs=none");
        let output = run.output().unwrap();
        assert_exit_code(&output, code);
    }
}

#[test]
#[ignore = "nightly: requires Docker and confluent-kafka"]
fn nightly_service_is_scaled_and_supports_every_fault() {
    let fixture = with_services(SERVICE, &fixture_path(STEADY_APP));
    fixture.write("faults.toml", EVERY_FAULT);
    let before = fixture.inventory();
    let mut run = fixture
        .test("--workload app --app-service copier --scenario faults.toml --set default-timers=false --set control-runs=none");
    assert_every_fault(&fixture.path(""), &run.output().unwrap());
    assert_eq!(fixture.inventory(), before);
}

#[test]
#[ignore = "nightly: requires Docker and confluent-kafka"]
fn nightly_command_that_commits_first_loses_records() {
    let python = require_python("confluent_kafka");
    let fixture = Fixture::built_in(UNMODIFIED);
    let app = format!(
        "'{}' '{}' commit-first",
        python.display(),
        fixture_path("../../examples/consumer-app.py").display()
    );
    let mut run = fixture.test("--workload app --fault-target app --faults kill");
    assert_exit_code(&run.args(["--app", &app]).output().unwrap(), 1);
}
