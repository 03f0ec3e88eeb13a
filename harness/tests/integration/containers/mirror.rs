//! An audit of two clusters and MirrorMaker needs no options.

use std::fs;

use super::fixture::{Fixture, real_world};
use crate::audit::incident;
use crate::binary::{assert_exit_code, plimsoll, printed, stdout_json};

fn with_mirror_maker() -> Fixture {
    with_mirror_maker_of("4.3.2")
}

fn with_mirror_maker_of(version: &str) -> Fixture {
    let fixture = Fixture::kafka("mirrormaker.yml");
    fs::copy(real_world("mm2.properties"), fixture.path("mm2.properties")).unwrap();
    download_mirror_maker(&fixture, version);
    fixture
}

fn download_mirror_maker(fixture: &Fixture, version: &str) {
    let pom = fs::read_to_string(real_world("mirror-libs.xml")).unwrap();
    assert!(pom.contains("4.3.2"));
    fixture.write("mirror-libs.xml", &pom.replace("4.3.2", version));
    fixture.shell(
        "mvn -B -q -f mirror-libs.xml dependency:copy-dependencies -DoutputDirectory=mirror-libs >&2",
    );
}

fn with_connect() -> Fixture {
    let fixture = Fixture::kafka("mirror-on-connect/compose.yml");
    let directory = real_world("mirror-on-connect");
    fixture.shell(&format!(
        "cp -r '{0}/connectors' '{0}/worker.properties' .",
        directory.display()
    ));
    fixture
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_an_audit_finds_connectors_with_their_topics_and_their_direction() {
    let fixture = with_connect();
    let line = "audit --system compose:compose.yml --incident group-failover";
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, 0);
    let text = printed(&output);
    assert!(text.contains("mirrored from oslo to lyon"), "{text}");
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_a_mirror_that_copies_nothing_is_refused() {
    let fixture = with_connect();
    let line = "audit --system compose:compose.yml --set topic=other";
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, 64);
    let text = printed(&output);
    assert!(text.contains("connect copied nothing"), "{text}");
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_an_old_mirror_maker_that_is_behind_translates_beyond_the_end() {
    let fixture = with_mirror_maker_of("3.3.2");
    let line = "audit --system compose:compose.yml --format json --incident group-failover";
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, 1);
    let result = incident(&stdout_json(&output), "group-failover").to_string();
    assert!(result.contains("KAFKA-12468"), "{result}");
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
        assert_eq!(incident(&audit, name)["valid"], true, "{audit:#}");
    }
    for (name, path) in [
        ("site-destroyed", "/mirror/writes_resumed_ms"),
        ("group-failover", "/mirror/group/ahead"),
        ("retention-gap", "/mirror/gap/deleted"),
        // MirrorMaker applies its old position to the new topic.
        ("topic-recreated", "/mirror/gap/skipped"),
    ] {
        assert!(number(name, path) > Some(0), "{name}{path}: {audit:#}");
    }

    for (name, code) in [("group-failover", 0), ("topic-recreated", 1)] {
        let line = format!("check audit/latest/incidents/{name}/");
        assert_exit_code(&plimsoll(&fixture.path(""), &line), code);
    }
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_a_distant_mirror_loses_a_tail_which_max_lost_bounds() {
    let fixture = with_mirror_maker();
    let line = "audit --system compose:compose.yml --format json --incident site-destroyed \
                --set site-latency=200ms --max-lost 0 --runs 2";
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, 1);
    let audit = stdout_json(&output);
    let result = incident(&audit, "site-destroyed");
    assert_eq!(result["failures"][0]["kind"], "loss", "{result:#}");
    assert!(result["mirror"]["tail"].as_u64() > Some(0), "{result:#}");
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_another_mirror_fails_only_with_a_defect() {
    let fixture = with_mirror_maker();
    fixture.shell(&format!(
        "javac -cp 'mirror-libs/*' -d mirror-libs '{}'",
        real_world("SimpleMirror.java").display()
    ));
    let compose = fs::read_to_string(fixture.path("compose.yml")).unwrap();
    let mirror_maker =
        r#""/mmlibs/*", "org.apache.kafka.connect.mirror.MirrorMaker", "/mm2.properties""#;
    assert!(compose.contains(mirror_maker));
    for (defect, name, code, text) in [
        ("none", "retention-gap", 0, "now begins at"),
        ("none", "mirror-crash", 0, r#""valid":true"#),
        ("silent-gap", "retention-gap", 1, "without a warning"),
        ("lag-only", "retention-gap", 2, "has lost ground"),
        ("early-commit", "mirror-crash", 1, r#""kind":"violation""#),
    ] {
        let mirror = format!(r#""/mmlibs:/mmlibs/*", "SimpleMirror", "{defect}""#);
        fixture.write("compose.yml", &compose.replace(mirror_maker, &mirror));
        let line = format!(
            "audit --system compose:compose.yml --app-service mirrormaker --format json --incident {name}"
        );
        let output = plimsoll(&fixture.path(""), &line);
        assert_exit_code(&output, code);
        let result = incident(&stdout_json(&output), name).to_string();
        assert!(result.contains(text), "{result}");
    }
}
