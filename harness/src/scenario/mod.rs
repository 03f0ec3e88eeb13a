//! Scenarios: steps that wait for conditions, or faults at fixed times, as
//! TOML. `[test]` holds options of the command line by their names; what the
//! user gives on the command line wins. Those of `harness/scenarios` are built
//! in and known by their names.

mod expectation;
mod file;
mod fit;
pub mod isr_recovery;
mod list;
mod replay;
mod steps;
pub mod stories;
mod write;

pub use file::{Scenario, ScenarioError};
pub use fit::Stage;
pub use list::list;
pub use replay::timed_faults;

use std::path::Path;

use plimsoll_broker::small_file;

/// The scenarios that are built in, by name.
pub const BUILT_IN: [(&str, &str); 17] = [
    (
        "followers-cut-leader-lost",
        include_str!("../../scenarios/followers-cut-leader-lost.toml"),
    ),
    (
        "leader-alone-then-cut-off",
        include_str!("../../scenarios/leader-alone-then-cut-off.toml"),
    ),
    (
        "cut-five-seconds-kill",
        include_str!("../../scenarios/cut-five-seconds-kill.toml"),
    ),
    (
        "leader-cut-from-controller",
        include_str!("../../scenarios/leader-cut-from-controller.toml"),
    ),
    (
        "laggard-before-last-isr",
        include_str!("../../scenarios/laggard-before-last-isr.toml"),
    ),
    (
        "whole-cluster-restart",
        include_str!("../../scenarios/whole-cluster-restart.toml"),
    ),
    (
        "rolling-restart",
        include_str!("../../scenarios/rolling-restart.toml"),
    ),
    (
        "leader-isolated-beyond-lag",
        include_str!("../../scenarios/leader-isolated-beyond-lag.toml"),
    ),
    (
        "truncation-then-leader-lost",
        include_str!("../../scenarios/truncation-then-leader-lost.toml"),
    ),
    (
        "pause-beyond-session",
        include_str!("../../scenarios/pause-beyond-session.toml"),
    ),
    (
        "two-quick-failovers",
        include_str!("../../scenarios/two-quick-failovers.toml"),
    ),
    (
        "laggard-joins-isr",
        include_str!("../../scenarios/laggard-joins-isr.toml"),
    ),
    (
        "laggard-joins-early",
        include_str!("../../scenarios/laggard-joins-early.toml"),
    ),
    (
        "wiped-follower-returns",
        include_str!("../../scenarios/wiped-follower-returns.toml"),
    ),
    (
        "last-isr-loses-power",
        include_str!("../../scenarios/last-isr-loses-power.toml"),
    ),
    (
        "slow-but-alive",
        include_str!("../../scenarios/slow-but-alive.toml"),
    ),
    (
        "seen-before-it-is-kept",
        include_str!("../../scenarios/seen-before-it-is-kept.toml"),
    ),
];

/// Finds a scenario: a file by its path, or a built-in one by its name.
pub fn find(name: &Path) -> Result<Scenario, ScenarioError> {
    let shown = name.display().to_string();
    let read = match small_file::read(name) {
        Ok(text) => return Scenario::parse(&shown, &text),
        Err(error) => error,
    };
    let stem = name
        .file_stem()
        .and_then(|stem| stem.to_str())
        .unwrap_or_default();
    match BUILT_IN.iter().find(|(known, _)| *known == stem) {
        Some((known, text)) => Scenario::parse(known, text),
        None => Err(ScenarioError(format!(
            "there is no scenario {shown}, neither built in nor as a file ({read}); built in are: {}, and as `plimsoll scenario` also {}, {}",
            BUILT_IN.map(|(known, _)| known).join(", "),
            isr_recovery::NAME,
            stories::STORIES.map(|(known, ..)| known).join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_built_in_scenario_parses_and_says_what_it_shows() {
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
    fn an_unknown_scenario_is_answered_with_the_known_ones() {
        let error = find(Path::new("no-such.toml"))
            .expect_err("unknown")
            .to_string();
        assert!(error.contains("rolling-restart"), "{error}");
    }
}
