//! Scenarios: TOML files that script faults as steps.
//!
//! The `[test]` table sets options, which the user can override. The files in `harness/scenarios`
//! and the scenarios in `bugs` are compiled into the binary. Those in `harness/scenarios/audit` are the
//! incidents, and a name selects them like any other.

mod applicability;
mod bounds;
mod error;
mod expectation;
mod fault;
mod file;
pub(crate) mod leaderless;
mod request;
mod steps;
mod write;

pub use applicability::ClusterShape;
pub(crate) use bounds::RunBounds;
pub use bounds::selectors;
pub use error::StepError;
pub use file::Scenario;
pub use steps::{StepParser, parse_steps};
pub use write::step_table;

use std::path::Path;
use std::sync::LazyLock;

use plimsoll_broker::small_file;
use plimsoll_engine::usage::{UsageError, unreadable};

use crate::options::Options;
use crate::options::config_names::{nearest_name, unknown_name};

macro_rules! bundled {
    ($name:literal) => {
        bundled!("", $name)
    };
    ($dir:literal, $name:literal) => {
        (
            $name,
            include_str!(concat!("../../../../scenarios/", $dir, $name, ".toml")),
        )
    };
}

/// The bundled scenarios that are not incidents, and belong to no bug of the track record.
const GENERAL: &[(&str, &str)] = &[
    bundled!("isr-shrink-kill-leader"),
    bundled!("isr-shrink-isolate-leader"),
    bundled!("block-replication-kill-leader"),
    bundled!("controller-partition"),
    bundled!("last-isr-restarts-last"),
    bundled!("whole-cluster-restart"),
    bundled!("rolling-restart-then-kill"),
    bundled!("leader-isolated-beyond-lag"),
    bundled!("truncation-then-leader-lost"),
    bundled!("pause-beyond-session"),
    bundled!("isr-expand-stale-watermark"),
    bundled!("wiped-follower-returns"),
    bundled!("recreate-cluster"),
    bundled!("rack-cut-then-power-loss"),
    bundled!("rolling-upgrade"),
    bundled!("replace-broker"),
    bundled!("replace-disk"),
    bundled!("degraded-leader-network"),
    bundled!("kill-after-commit"),
    bundled!("dirty-read-after-restart"),
];

/// The name and TOML text of each bundled scenario that is not an incident.
pub static BUILT_IN: LazyLock<Vec<(&str, &str)>> =
    LazyLock::new(|| [GENERAL, plimsoll_track_record::SCENARIOS].concat());

macro_rules! incident {
    ($name:literal) => {
        bundled!("audit/", $name)
    };
}

/// The incidents of a cluster and of an application. They set only the options that their steps need.
pub const INCIDENTS: &[(&str, &str)] = &[
    incident!("broker-crash"),
    incident!("long-pause"),
    incident!("isolated-leader"),
    incident!("lagging-followers"),
    incident!("controller-loss"),
    incident!("coordinator-loss"),
    incident!("rolling-restart"),
    incident!("rack-outage"),
    incident!("link-cut"),
    incident!("site-destroyed"),
    incident!("recreated-containers"),
    incident!("disk-replacement"),
    incident!("forced-election"),
    incident!("full-disk"),
    incident!("disk-failure"),
    incident!("tier-outage"),
    incident!("controller-replacement"),
    incident!("power-loss"),
    incident!("power-outage"),
    incident!("post-commit-crash"),
    incident!("stalled-output"),
    incident!("post-output-crash"),
    incident!("post-fetch-crash"),
    incident!("idle-rejection"),
    incident!("slow-output"),
    incident!("flaky-output"),
    incident!("retried-output"),
    incident!("long-output-outage"),
    incident!("pre-commit-crash"),
    incident!("rejected-output"),
    incident!("output-outage"),
    incident!("full-backlog"),
    incident!("rebalance"),
    incident!("restore-rebalance"),
    incident!("zombie"),
    incident!("shutdown"),
    incident!("first-commit"),
    incident!("dependency-down"),
    incident!("dependency-errors"),
    incident!("dependency-hangs"),
    incident!("dependency-drops"),
    incident!("dependency-rebalance"),
    incident!("failover"),
    incident!("coordinator-crash"),
    incident!("irregular-input"),
    incident!("malformed-input"),
];

/// The incidents of a mirror, in execution order. A cluster has the first two as well, with other steps.
pub const MIRROR_INCIDENTS: &[(&str, &str)] = &[
    bundled!("audit/mirror/", "link-cut"),
    bundled!("audit/mirror/", "site-destroyed"),
    bundled!("audit/mirror/", "mirror-crash"),
    bundled!("audit/mirror/", "retention-gap"),
    bundled!("audit/mirror/", "topic-recreated"),
    bundled!("audit/mirror/", "group-failover"),
];

impl Scenario {
    /// Returns whether this is one of the [`INCIDENTS`].
    pub fn is_incident(&self) -> bool {
        has_name(INCIDENTS, &self.name)
    }
}

fn has_name(table: &[(&str, &str)], name: &str) -> bool {
    table.iter().any(|(known, _)| *known == name)
}

/// Returns the name of every bundled scenario and incident.
pub fn bundled_names() -> impl Iterator<Item = &'static str> {
    let of_mirrors = MIRROR_INCIDENTS
        .iter()
        .filter(|(name, _)| !has_name(INCIDENTS, name));
    let all = BUILT_IN.iter().chain(INCIDENTS).chain(of_mirrors);
    all.map(|(name, _)| *name)
}

/// Loads the bundled scenario or incident called `name`, or else the file with that path. If `options`
/// select a mirror, an incident has the steps for a mirror.
///
/// # Errors
/// If neither exists, or the scenario is invalid.
pub fn find(name: &Path, options: &Options) -> Result<Scenario, UsageError> {
    let shown = name.display().to_string();
    let tables = if options.workload.is_mirror() {
        [MIRROR_INCIDENTS, INCIDENTS, &BUILT_IN]
    } else {
        [INCIDENTS, MIRROR_INCIDENTS, &BUILT_IN]
    };
    let mut bundled = tables.into_iter().flatten();
    if let Some((_, text)) = bundled.find(|(known, _)| *known == shown) {
        return Scenario::parse(&shown, text);
    }
    let is_path = shown.contains(['/', '.']) || name.exists();
    if !is_path {
        return Err(unknown(&shown));
    }
    let text = small_file::read(name).map_err(|error| unreadable("the scenario", name, &error))?;
    Scenario::parse(&shown, &text)
}

/// Returns the error for a name that is not bundled. It points to the list that has the nearest name.
fn unknown(name: &str) -> UsageError {
    let list = match nearest_name(name, bundled_names()) {
        Some(nearest) if !has_name(&BUILT_IN, nearest) => "incidents",
        _ => "scenarios",
    };
    UsageError(unknown_name("scenario", name, bundled_names(), list))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::options::Overrides;

    fn find_with(name: &str, options: &str) -> Result<Scenario, UsageError> {
        let given: Overrides = options.parse().unwrap();
        find(Path::new(name), &given.options())
    }

    #[test]
    fn every_built_in_scenario_parses_and_has_an_expectation() {
        for (name, _) in BUILT_IN.iter() {
            let scenario = find_with(name, "").expect(name);
            assert!(
                !scenario.title.is_empty() && !scenario.expect.is_empty(),
                "{name}"
            );
            assert!(!scenario.fault_kinds().is_empty(), "{name}");
            assert!(scenario.expect_loss.is_some(), "{name}");
        }
    }

    #[test]
    fn every_file_in_the_directory_of_incidents_is_bundled() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/audit");
        let paths = dir.read_dir().unwrap().map(|entry| entry.unwrap().path());
        for path in paths.filter(|path| path.is_file()) {
            let name = path.file_stem().unwrap().to_str().unwrap();
            assert!(has_name(INCIDENTS, name), "INCIDENTS lacks {name}");
        }
    }

    #[test]
    fn no_two_bundled_scenarios_have_the_same_name() {
        let mut seen = BTreeSet::new();
        for name in bundled_names() {
            assert!(seen.insert(name), "{name}");
        }
    }

    #[test]
    fn an_incident_of_sites_has_other_steps_for_a_mirror() {
        for (name, options, is_for_mirror) in [
            ("link-cut", "", false),
            ("link-cut", "workload=mirror", true),
            ("retention-gap", "", true),
        ] {
            let scenario = find_with(name, options).expect(name);
            assert_eq!(scenario.needs_mirror(), is_for_mirror, "{name} {options}");
        }
    }

    #[test]
    fn an_unknown_name_gets_the_nearest_one_and_its_list() {
        for (name, meant, list) in [
            ("broker-crush", "broker-crash?", "list incidents"),
            ("unsynced-tale", "unsynced-tail?", "list scenarios"),
        ] {
            let error = find_with(name, "").expect_err(name).to_string();
            assert!(error.contains(meant) && error.contains(list), "{error}");
        }
    }

    #[test]
    fn a_missing_file_is_not_replaced_by_a_bundled_scenario_of_its_name() {
        let path = "mine/unsynced-tail.toml";
        let error = find_with(path, "").expect_err(path).to_string();
        assert!(error.starts_with("cannot read the scenario"), "{error}");
    }
}
