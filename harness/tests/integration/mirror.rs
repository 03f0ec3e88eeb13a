//! A simulated mirror between two simulated clusters.

use crate::audit::{audit, incident};
use crate::binary::{assert_exit_code, printed};
use crate::sandbox::Sandbox;
use crate::sites::{THREE_SITES, TWO_SITES, assert_contains, read};

const MIRRORED: &str = "--set sites=east=n1+n2+n3,west=mirror";
/// At this rate, some records are nearly always waiting for the mirror's next fetch.
const SIMULATED: &str = "--simulate --seed 2 --rate 200 --set site-latency=50ms";

#[test]
fn a_mirror_catches_up_after_a_cut_and_loses_only_a_tail_with_its_primary() {
    let sandbox = Sandbox::new();
    let result = audit(&sandbox, &format!("{SIMULATED} {MIRRORED} --out audit"), 0);
    assert_eq!(result["incidents"].as_array().unwrap().len(), 2);
    let cut = incident(&result, "link-cut");
    assert_eq!(cut["lost_acked"], 0, "{cut:#}");
    assert_eq!(cut["write_downtime"]["ms"], 0, "{cut:#}");
    let destroyed = incident(&result, "site-destroyed");
    assert!(destroyed["lost_acked"].as_u64() > Some(0), "{destroyed:#}");
    assert_eq!(destroyed["lost_acked"], destroyed["mirror"]["tail"]);
    assert!(destroyed["lost_ms"].as_u64().unwrap() < 1000);

    let page = read(&sandbox, "audit/latest/audit.html");
    assert_contains(
        &page,
        &["backup cluster", "never stopped", "in the backup:"],
    );
    assert_eq!(page.matches("leader of partition").count(), 8);
    assert_eq!(page.matches("<table").count(), 1);
    assert!(page.find("<figure").unwrap() < page.find("<table").unwrap());
}

#[test]
fn a_lost_tail_fails_with_max_lost() {
    let options = format!("{SIMULATED} {MIRRORED} --incident site-destroyed --max-lost 0");
    let result = audit(&Sandbox::new(), &options, 1);
    let failures = &incident(&result, "site-destroyed")["failures"];
    assert_eq!(failures[0]["kind"], "loss", "{result:#}");
}

#[test]
fn a_seed_determines_the_run() {
    let line = format!("{SIMULATED} {MIRRORED} --scenario site-destroyed");
    let [first, second] = [(); 2].map(|()| {
        let (code, verdict) = Sandbox::new().verdict(&line);
        assert_eq!(code, 0, "{verdict:#}");
        ["acked", "latency_ms", "findings", "mirror"].map(|field| verdict[field].clone())
    });
    assert_eq!(first, second);
}

#[test]
fn what_the_simulator_lacks_points_to_compose() {
    for (line, code) in [
        (format!("audit {MIRRORED}"), 64),
        ("test --simulate --workload mirror".to_owned(), 64),
        (
            format!("audit {SIMULATED} {MIRRORED} --incident mirror-crash"),
            2,
        ),
    ] {
        let output = Sandbox::new().run(&line);
        assert_exit_code(&output, code);
        assert_contains(&printed(&output), &["Compose project"]);
    }
}

#[test]
fn a_stretch_cluster_refuses_writes_on_one_side_and_a_mirror_loses_the_tail() {
    let sandbox = Sandbox::new();
    let output = sandbox.run(&format!(
        "compare {SIMULATED} --set sites={TWO_SITES} --set sites={THREE_SITES} {MIRRORED} --out layouts"
    ));
    assert_exit_code(&output, 0);
    assert_contains(
        &read(&sandbox, "layouts/latest/compare.md"),
        &[
            "2 of 3 layouts lost records, and 1 stopped taking writes",
            "in west: no",
            " lost; no downtime",
            "never destroys a site with half or more of the controllers",
            "recovery time; in the backup:",
        ],
    );
    let page = read(&sandbox, "layouts/latest/compare.html");
    assert_eq!(page.matches("<figure class=\"sites").count(), 3);
}
