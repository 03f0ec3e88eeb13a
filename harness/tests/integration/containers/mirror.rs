//! An audit of two clusters and MirrorMaker needs no options.

use std::fs;

use super::fixture::{Fixture, real_world};
use crate::audit::incident;
use crate::binary::{assert_exit_code, plimsoll, stdout_json};

const VERSION: &str = "4.4.0";

fn with_mirror_maker() -> Fixture {
    let fixture = Fixture::kafka("mirrormaker.yml", VERSION);
    fs::copy(real_world("mm2.properties"), fixture.path("mm2.properties")).unwrap();
    let dependencies = [
        ("org.apache.kafka", "connect-mirror", VERSION),
        ("org.apache.kafka", "connect-runtime", VERSION),
        // Without a log, it would be unknown whether a gap is silent.
        ("org.slf4j", "slf4j-simple", "1.7.36"),
    ]
    .map(|(group, name, version)| {
        format!(
            "<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId><version>{version}</version></dependency>"
        )
    });
    let pom = format!(
        "<project><modelVersion>4.0.0</modelVersion>\
         <groupId>test</groupId><artifactId>mirror</artifactId><version>1</version>\
         <dependencies>{}</dependencies></project>",
        dependencies.concat()
    );
    fixture.write("pom.xml", &pom);
    fixture.shell(
        "mvn -B -q dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=mirror-libs >&2",
    );
    fixture
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_an_audit_finds_mirror_maker_and_measures_each_incident() {
    let fixture = with_mirror_maker();
    let before = fixture.inventory();
    let line = "audit --system compose:compose.yml --format json --out audit";
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, 1);
    assert_eq!(fixture.inventory(), before);

    let audit = stdout_json(&output);
    let number = |name: &str, path: &str| incident(&audit, name).pointer(path)?.as_u64();
    for name in [
        "link-cut",
        "mirror-crash",
        "site-destroyed",
        "group-failover",
    ] {
        assert_eq!(incident(&audit, name)["status"], "survived", "{audit:#}");
    }
    for (name, path) in [
        ("site-destroyed", "/mirror/writes_resumed_ms"),
        ("group-failover", "/mirror/group/repeated"),
        ("retention-gap", "/mirror/gap/deleted"),
        // MirrorMaker applies its old position to the new topic.
        ("topic-recreated", "/mirror/gap/skipped"),
    ] {
        assert!(number(name, path) > Some(0), "{name}{path}: {audit:#}");
    }

    for (name, code) in [("group-failover", 0), ("topic-recreated", 1)] {
        let line = format!("check audit/{name}/");
        assert_exit_code(&plimsoll(&fixture.path(""), &line), code);
    }
}
