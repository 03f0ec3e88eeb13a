//! Scenarios: TOML files that script faults as steps.
//!
//! The `[test]` table sets options, which the user can override. The files in `harness/scenarios`
//! are compiled into the binary.

mod bounds;
mod error;
mod expectation;
mod fault;
mod file;
pub(crate) mod leaderless;
mod request;
mod steps;
mod write;

pub(crate) use bounds::RunBounds;
pub use bounds::selectors;
pub use error::StepError;
pub use file::Scenario;
pub use steps::{StepParser, parse_steps};
pub use write::step_table;

use std::path::Path;

use plimsoll_broker::small_file;
use plimsoll_engine::usage::UsageError;

macro_rules! bundled {
    ($name:literal) => {
        (
            $name,
            include_str!(concat!("../../../../scenarios/", $name, ".toml")),
        )
    };
}

/// The name and TOML text of each bundled scenario.
pub const BUILT_IN: &[(&str, &str)] = &[
    bundled!("isr-shrink-kill-leader"),
    bundled!("isr-shrink-isolate-leader"),
    bundled!("block-replication-kill-leader"),
    bundled!("controller-partition"),
    bundled!("last-isr-restarts-last"),
    bundled!("whole-cluster-restart"),
    bundled!("rolling-restart"),
    bundled!("leader-isolated-beyond-lag"),
    bundled!("truncation-then-leader-lost"),
    bundled!("pause-beyond-session"),
    bundled!("two-quick-failovers"),
    bundled!("isr-expand-missing-records"),
    bundled!("isr-expand-stale-watermark"),
    bundled!("wiped-follower-returns"),
    bundled!("last-isr-loses-power"),
    bundled!("unsynced-tail"),
    bundled!("power-outage"),
    bundled!("minority-corrupted"),
    bundled!("recreate-cluster"),
    bundled!("rack-outage"),
    bundled!("rolling-upgrade"),
    bundled!("replace-broker"),
    bundled!("replace-disk"),
    bundled!("degraded-leader-network"),
    bundled!("delayed-end-txn"),
    bundled!("produce-after-abort"),
    bundled!("abort-without-seek"),
    bundled!("send-offsets-after-rebootstrap"),
    bundled!("away-during-compaction"),
    bundled!("kill-after-commit"),
    bundled!("canceled-after-timeout"),
    bundled!("epoch-bump-after-timeout"),
    bundled!("dirty-read-after-restart"),
    bundled!("new-stream-then-crash"),
];

macro_rules! incident {
    ($name:literal) => {
        (
            concat!("audit-", $name),
            include_str!(concat!("../../../../scenarios/audit/", $name, ".toml")),
        )
    };
}

/// The prefix that turns the name of an audit's incident into the name of its scenario.
pub const INCIDENT_PREFIX: &str = "audit-";

/// The scenarios of `plimsoll audit`. They take every setting from the user or the cluster.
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
    incident!("power-loss"),
    incident!("power-outage"),
    incident!("post-commit-crash"),
    incident!("stalled-output"),
    incident!("post-output-crash"),
    incident!("post-fetch-crash"),
    incident!("idle-rejection"),
    incident!("slow-output"),
    incident!("flaky-output"),
    incident!("long-output-outage"),
    incident!("pre-commit-crash"),
    incident!("rejected-output"),
    incident!("output-outage"),
    incident!("rebalance"),
    incident!("restore-rebalance"),
    incident!("zombie"),
    incident!("shutdown"),
    incident!("first-commit"),
    incident!("dependency-down"),
    incident!("dependency-hangs"),
    incident!("dependency-drops"),
    incident!("failover"),
    incident!("coordinator-crash"),
    incident!("malformed-input"),
];

/// The incidents of a mirror's audit, in execution order. Each is named `mirror-` and its incident,
/// unless that has the prefix already.
pub const MIRROR_INCIDENTS: &[(&str, &str)] = &[
    bundled!("mirror-link-cut"),
    bundled!("mirror-site-destroyed"),
    bundled!("mirror-crash"),
    bundled!("mirror-retention-gap"),
    bundled!("mirror-topic-recreated"),
    bundled!("mirror-group-failover"),
];

impl Scenario {
    /// Returns whether this is one of the [`INCIDENTS`].
    pub(crate) fn is_incident(&self) -> bool {
        INCIDENTS.iter().any(|(name, _)| *name == self.name)
    }
}

/// Loads the scenario file at `name`, or else the bundled scenario with the same file stem.
///
/// # Errors
/// If neither exists, or the scenario is invalid.
pub fn find(name: &Path) -> Result<Scenario, UsageError> {
    let shown = name.display().to_string();
    let read_error = match small_file::read(name) {
        Ok(text) => return Scenario::parse(&shown, &text),
        Err(error) => error,
    };
    let stem = name
        .file_stem()
        .and_then(|stem| stem.to_str())
        .unwrap_or_default();
    let mut bundled = BUILT_IN.iter().chain(INCIDENTS).chain(MIRROR_INCIDENTS);
    match bundled.find(|(known, _)| *known == stem) {
        Some((known, text)) => Scenario::parse(known, text),
        None => Err(UsageError(format!(
            "no bundled scenario or file is named {shown} ({read_error}){}; bundled scenarios: {} (see `plimsoll scenario --list`)",
            crate::options::config_names::suggestion(
                stem,
                BUILT_IN.iter().map(|(known, _)| *known)
            ),
            Vec::from_iter(BUILT_IN.iter().map(|(known, _)| *known)).join(", "),
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_built_in_scenario_parses_and_has_an_expectation() {
        for (name, _) in BUILT_IN {
            let scenario = find(Path::new(name)).expect(name);
            assert!(
                !scenario.title.is_empty() && !scenario.expect.is_empty(),
                "{name}"
            );
            assert!(!scenario.fault_kinds().is_empty(), "{name}");
            assert!(scenario.expect_loss.is_some(), "{name}");
        }
    }

    #[test]
    fn an_unknown_name_lists_the_bundled_scenarios() {
        let error = find(Path::new("no-such.toml"))
            .expect_err("unknown")
            .to_string();
        assert!(error.contains("rolling-restart"), "{error}");
    }
}
