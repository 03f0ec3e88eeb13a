//! The incidents of a cluster that spans sites.

use std::fs;

use plimsoll_console::numbers::after_ms;
use serde_json::{Value, json};

use crate::audit::{audit, incident};
use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

const SIMULATED: &str = "--simulate --seed 2 --rate 100 --no-reruns";
/// Two brokers in each site. Two of the three controllers are in r1.
const STRETCHED: &str = "--set sites=2 --nodes 4 --controllers 3 --replication-factor 4";
/// Two brokers and a controller in each of two sites, and a controller in a third.
const WITH_TIEBREAKER: &str = "--set sites=east=n1+n2+c1,west=n3+n4+c2,third=c3";
const WITH_RERUNS: &str = "--simulate --seed 2 --rate 50";

/// Asserts that the clients in `majority` wrote again during the cut, and that no write from `minority`
/// was acknowledged.
pub fn assert_only_one_side_writes(audit: &Value, majority: &str, minority: &str) {
    let sides = incident(audit, "link-cut")["sides"].as_array().unwrap();
    let writes = |site: &str| {
        let side = sides.iter().find(|side| side["sites"] == json!([site]));
        side.unwrap()["writes"].clone()
    };
    assert_eq!(sides.len(), 2, "{sides:?}");
    assert!(writes(majority)["resumed_ms"].is_u64(), "{sides:?}");
    assert!(writes(minority)["resumed_ms"].is_null(), "{sides:?}");
    assert_eq!(writes(minority)["acked"], 0, "{sides:?}");
}

/// Asserts that `site` was destroyed, and that either records were lost or writes stopped.
pub fn assert_destroyed(audit: &Value, site: &str, has_loss: bool) {
    let result = incident(audit, "site-destroyed");
    let failures = result["failures"].as_array().unwrap().iter();
    let kinds = Vec::from_iter(failures.map(|failure| failure["kind"].as_str().unwrap()));
    assert_eq!(
        kinds,
        Vec::from_iter(has_loss.then_some("loss")),
        "{result:#}"
    );
    assert_eq!(result["lost_ms"].as_u64().unwrap() > 0, has_loss);
    let destroyed = &result["destroyed_sites"][0];
    assert_eq!(destroyed["site"], site);
    assert_eq!(destroyed["writes"]["resumed_ms"].is_u64(), has_loss);
}

#[test]
fn only_the_side_with_the_quorum_takes_writes_during_a_cut() {
    let sandbox = Sandbox::new();
    let options = format!("{SIMULATED} {STRETCHED} --min-insync 2 --incident link-cut --out cut");
    assert_only_one_side_writes(&audit(&sandbox, &options, 0), "r1", "r2");
    for (file, part) in [
        ("cut/latest/audit.md", "in r2: no"),
        ("cut/latest/incidents/link-cut/report.md", "| no recovery |"),
    ] {
        let report = fs::read_to_string(sandbox.path().join(file)).unwrap();
        assert!(report.contains(part), "{report}");
    }
}

#[test]
fn a_cut_fails_if_it_loses_records_or_no_side_takes_writes() {
    for (setting, kind) in [("--acks 1", "loss"), ("--min-insync 3", "writes-stopped")] {
        let options = format!("{SIMULATED} {STRETCHED} {setting} --incident link-cut");
        let result = audit(&Sandbox::new(), &options, 1);
        assert_eq!(incident(&result, "link-cut")["failures"][0]["kind"], kind);
    }
}

fn destroy_a_site(options: &str) {
    for (min_insync, has_loss) in [(2, true), (3, false)] {
        let options =
            format!("{options} {STRETCHED} --min-insync {min_insync} --incident site-destroyed");
        let result = audit(&Sandbox::new(), &options, has_loss.into());
        assert_destroyed(&result, "r2", has_loss);
    }
}

#[test]
fn a_destroyed_site_loses_records_only_if_it_can_acknowledge_them_alone() {
    destroy_a_site(SIMULATED);
    destroy_a_site(&format!("{SIMULATED} --elr"));
}

#[test]
fn no_site_is_destroyed_if_the_quorum_would_go_with_it() {
    let layout = "--set sites=2 --nodes 4 --replication-factor 4";
    let options = format!("{SIMULATED} {layout} --incident site-destroyed");
    let result = audit(&Sandbox::new(), &options, 2);
    let reason = incident(&result, "site-destroyed")["reason"].to_string();
    assert!(reason.contains("controller quorum"), "{reason}");
    let text = recommendation(&result, "site-destroyed")["text"].to_string();
    let sites = "--set sites=r1=n1+n3+c1,r2=n2+n4+c2,third=c3";
    assert!(text.contains(sites), "{text}");
}

#[test]
fn a_destruction_is_not_tested_if_the_spared_site_can_acknowledge_alone() {
    let layout = "--set sites=fra=n1+n2,ams=n3 --incident site-destroyed";
    let result = audit(&Sandbox::new(), &format!("{SIMULATED} {layout}"), 2);
    let reason = incident(&result, "site-destroyed")["reason"].to_string();
    for part in ["site fra can acknowledge", "min.insync.replicas to 3"] {
        assert!(reason.contains(part), "{reason}");
    }
}

#[test]
fn an_outage_does_not_pass_if_it_takes_the_quorum_and_no_replica() {
    let layout = "--set sites=a=n1,b=n2,c=n3,d=c1+c2+c3 --incident rack-outage,link-cut";
    let result = audit(&Sandbox::new(), &format!("{SIMULATED} {layout}"), 2);
    for name in ["rack-outage", "link-cut"] {
        let reason = incident(&result, name)["reason"].to_string();
        assert!(reason.contains("no quorum without site d"), "{reason}");
    }
}

#[test]
fn a_comparison_does_not_pass_an_outage_that_takes_the_quorum() {
    for (sites, code) in [
        ("a=n1,b=n2,c=n3,d=c1+c2+c3", 2),
        ("a=n1+c1,b=n2+c2,c=n3,d=c3", 0),
    ] {
        let sandbox = Sandbox::new();
        let output = sandbox.run(&format!(
            "compare --simulate --seed 1 --rate 50 --incident rack-outage --out c \
             --set sites={sites} --set sites=3"
        ));
        assert_eq!(output.status.code(), Some(code));
        let report = fs::read_to_string(sandbox.path().join("c/latest/compare.md")).unwrap();
        for part in [
            "1 of 2 layouts could not be tested in full",
            "no quorum without d",
        ] {
            assert_eq!(report.contains(part), code == 2, "{report}");
        }
    }
}

#[test]
fn a_comparison_names_the_spared_site_and_has_the_times_of_its_runs() {
    let sandbox = Sandbox::new();
    let output = sandbox.run(
        "compare --simulate --seed 1 --rate 100 --set sites=east=n1+n2,west=n3 --out layouts \
         --set site-latency=8ms --set site-latency=20ms --incident site-destroyed",
    );
    assert_eq!(output.status.code(), Some(2));
    let report = fs::read_to_string(sandbox.path().join("layouts/latest/compare.md")).unwrap();
    assert!(report.contains("site east can acknowledge"), "{report}");
    let json = fs::read(sandbox.path().join("layouts/latest/compare.json")).unwrap();
    let json: Value = serde_json::from_slice(&json).unwrap();
    let result = &json["results"][0];
    let time = |ms: &Value| after_ms(ms.as_u64().unwrap());
    let recovery = time(&result["destroyed_sites"][0]["writes"]["resumed_ms"]);
    let downtime = time(&result["write_downtime"]["ms"]);
    let cell = format!("downtime {downtime}; recovery time; without west: {recovery}");
    assert!(report.contains(&cell), "{report}");
    let run = sandbox.path().join("layouts/latest");
    let run = run.join(result["run_dirs"][0].as_str().unwrap());
    let run = fs::read_to_string(run.join("report.md")).unwrap();
    for part in ["recovery time", recovery.as_str(), downtime.as_str()] {
        assert!(run.contains(part), "{part}: {run}");
    }
    assert!(report.contains("east: not tested"), "{report}");
}

#[test]
fn a_comparison_of_settings_includes_the_incidents_of_the_given_sites() {
    for incidents in ["", "--incident site-destroyed"] {
        let sandbox = Sandbox::new();
        let output = sandbox.run(&format!(
            "compare --simulate --seed 1 --rate 50 {WITH_TIEBREAKER} --min-insync 2,3 --out c {incidents}"
        ));
        assert_eq!(output.status.code(), Some(0));
        let report = fs::read_to_string(sandbox.path().join("c/latest/compare.md")).unwrap();
        for part in [
            "1 of 2 configurations lost records",
            "### site-destroyed",
            "downtime until replaced",
        ] {
            assert!(report.contains(part), "{report}");
        }
        assert!(!report.contains("did not exercise"), "{report}");
    }
}

#[test]
fn max_downtime_bounds_the_time_from_a_destruction_until_writes_resume() {
    let options = format!("{SIMULATED} --incident site-destroyed");
    for (limit, code) in [("5s", 0), ("100ms", 1)] {
        let options = format!("{options} --set sites=3 --max-downtime {limit}");
        audit(&Sandbox::new(), &options, code);
    }
    let spared = format!("{options} --set sites=a=n1+c1+c2,b=n2+c3,c=n3 --max-downtime 10s");
    let result = audit(&Sandbox::new(), &spared, 2);
    let reason = incident(&result, "site-destroyed")["reason"].to_string();
    assert!(reason.contains("was not destroyed"), "{reason}");
    let options = format!("{options} {WITH_TIEBREAKER} --min-insync 3 --max-downtime 10m");
    let result = audit(&Sandbox::new(), &options, 1);
    let failure = &incident(&result, "site-destroyed")["failures"][0];
    assert_eq!(failure["kind"], "writes-stopped");
}

#[test]
fn writes_count_as_stopped_only_after_followers_had_time_to_rejoin() {
    let options = format!(
        "{SIMULATED} --set sites=3 --min-insync 3 --set replica-lag-time-max=30s \
         --max-downtime 10m --incident forced-election,site-destroyed"
    );
    let result = audit(&Sandbox::new(), &options, 1);
    for name in ["forced-election", "site-destroyed"] {
        let failure = incident(&result, name)["failures"][0].to_string();
        let (_, rest) = failure.split_once("within ").expect(&failure);
        let (seconds, _) = rest.split_once(" s").expect(&failure);
        assert!(seconds.parse::<f64>().unwrap() > 30.0, "{failure}");
    }
}

fn recommendation<'a>(audit: &'a Value, name: &str) -> &'a Value {
    &incident(audit, name)["recommendation"]
}

/// The audit lets one of two equal sites stand for both, so this scenario names each.
#[test]
fn writes_resume_without_either_site_if_a_third_has_a_controller() {
    for site in ["east", "west"] {
        let scenario = format!(
            r#"title = "A site is lost"
            expect = "Writes resume without it."
            steps = [
              {{ wait = "isr-full" }},
              {{ wait = "acknowledged", count = 100 }},
              {{ inject = "kill", target = "rack:{site}" }},
              {{ sleep = "120% session" }},
              {{ wait = "writes" }},
              {{ heal = "all" }},
            ]"#
        );
        let sandbox = Sandbox::new();
        fs::write(sandbox.path().join("loss.toml"), scenario).unwrap();
        let (code, verdict) = sandbox.verdict(&format!(
            "--simulate --seed 2 {WITH_TIEBREAKER} --replication-factor 4 --min-insync 2 --rate 100 \
             --scenario loss.toml"
        ));
        assert_eq!(code, 0, "{site}: {verdict:#}");
    }
}

#[test]
fn a_higher_minimum_is_verified_and_its_drawback_keeps_it_out_of_the_recommended_files() {
    let sandbox = Sandbox::new();
    let options =
        format!("{WITH_RERUNS} {STRETCHED} --min-insync 2 --incident site-destroyed --out audit");
    let result = audit(&sandbox, &options, 1);
    assert_eq!(
        result["costly_changes"],
        json!({"min.insync.replicas": "3"})
    );
    assert_eq!(result["changes"], json!({}));
    let report = fs::read_to_string(sandbox.path().join("audit/latest/audit.md")).unwrap();
    for part in ["rack-outage and link-cut fail", "replicas in three sites"] {
        assert!(report.contains(part), "{report}");
    }
}

#[test]
fn a_lower_minimum_is_not_recommended_if_a_site_could_then_acknowledge_alone() {
    let settings = "--replication-factor 4 --min-insync 3 --incident rack-outage";
    let options = format!("{WITH_RERUNS} {WITH_TIEBREAKER} {settings}");
    let result = audit(&Sandbox::new(), &options, 1);
    let fix = recommendation(&result, "rack-outage");
    assert_eq!(fix["attempts"], json!([]));
    assert!(fix["text"].to_string().contains("CAP choice"), "{fix:#}");
}

#[test]
fn controllers_in_three_sites_and_another_replica_are_verified_together() {
    for controllers in [0, 3] {
        let layout = format!("--set sites=2 --nodes 4 --controllers {controllers}");
        let settings = "--replication-factor 3 --min-insync 2 --incident rack-outage";
        let options = format!("{WITH_RERUNS} {layout} {settings}");
        let result = audit(&Sandbox::new(), &options, 1);
        let fix = recommendation(&result, "rack-outage");
        assert_eq!(fix["verified"], true, "{fix:#}");
        let sites = "--set sites=r1=n1+n3+c1,r2=n2+n4+c2,third=c3";
        assert!(fix["placement"].to_string().contains(sites), "{fix:#}");
        assert_eq!(result["changes"], json!({"replication.factor": "4"}));
    }
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_a_destroyed_site_of_kafka_loses_records_only_if_it_can_acknowledge_them_alone() {
    require_java();
    destroy_a_site("--system kafka --no-reruns");
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_the_java_client_writes_only_on_the_side_with_the_quorum() {
    require_java();
    let options =
        format!("--system kafka --client java {STRETCHED} --min-insync 2 --incident link-cut");
    assert_only_one_side_writes(&audit(&Sandbox::new(), &options, 0), "r1", "r2");
}
