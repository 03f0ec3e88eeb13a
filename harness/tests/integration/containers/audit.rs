//! An audit of a compose file finds the cluster's own weak settings, and its override fixes them.

use serde_json::json;

use super::fixture::Fixture;
use crate::audit::incident;
use crate::binary::{assert_exit_code, plimsoll, stdout_json};

const AUDIT: &str = "audit --system compose:compose.yml --replication-factor 3 --format json \
                     --set default-timers=false                      --incident coordinator-loss,lagging-followers";

#[test]
#[ignore = "nightly: requires Docker, FUSE, Java, Maven and confluent-kafka"]
fn nightly_the_printed_override_fixes_the_weak_settings_of_a_kafka_cluster() {
    let fixture = Fixture::kafka("orders-cluster.yml", "4.4.0");
    let before = (fixture.inventory(), fixture.shell("cat compose.yml"));
    let output = plimsoll(&fixture.path(""), &format!("{AUDIT} --out first"));
    assert_exit_code(&output, 1);
    let audit = stdout_json(&output);
    for (name, kind) in [
        ("coordinator-loss", "consumers-stopped"),
        ("lagging-followers", "loss"),
    ] {
        assert_eq!(incident(&audit, name)["failures"][0]["kind"], kind);
    }
    assert_eq!(
        audit["changes"],
        json!({"min.insync.replicas": "2", "offsets.topic.replication.factor": "3"})
    );
    let fixed = format!("{AUDIT} --compose-override first/recommended.override.yml");
    assert_exit_code(&plimsoll(&fixture.path(""), &fixed), 0);
    assert_eq!(
        (fixture.inventory(), fixture.shell("cat compose.yml")),
        before
    );
}
