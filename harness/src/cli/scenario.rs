//! `plimsoll scenario`: lists or runs scenarios and walkthroughs.

use clap::Args;

use super::args::TestArgs;
use super::manual::print;
use crate::exit::Exit;
use crate::settings::Overrides;
use crate::test_config::TestConfig;
use crate::usage::UsageError;
use crate::walkthrough::{self, isr_recovery};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_plan::scenario::{BUILT_IN, INCIDENTS, Scenario};

/// Arguments of `plimsoll scenario`.
#[derive(Debug, Args)]
#[command(override_usage = "plimsoll scenario <NAME> [OPTIONS]")]
pub struct ScenarioArgs {
    /// A name from --list, or a TOML file. Its options replace the defaults of `plimsoll test`
    #[arg(required_unless_present = "list", conflicts_with = "scenario")]
    name: Option<String>,
    /// List the bundled scenarios
    #[arg(long, exclusive = true)]
    list: bool,
    #[command(flatten)]
    test: TestArgs,
}

/// Runs the subcommand.
pub fn run(args: &ScenarioArgs) -> anyhow::Result<Exit> {
    let Some(name) = args.name.as_deref() else {
        return print(list()?.as_bytes());
    };
    let overrides = &args.test.overrides;
    if name == isr_recovery::NAME {
        allow_only(&["where", "out"], name, overrides)?;
        return isr_recovery::run(&TestConfig::resolve(overrides)?.options);
    }
    if walkthrough::is_simulated(name) {
        allow_only(&[], name, overrides)?;
        return walkthrough::run(name);
    }
    let overrides = [("scenario", name)].into_iter().chain(overrides.iter());
    super::index::test(&overrides.collect())
}

fn allow_only(
    allowed: &[&str],
    walkthrough: &str,
    overrides: &Overrides,
) -> Result<(), UsageError> {
    match overrides.iter().find(|(name, _)| !allowed.contains(name)) {
        Some((name, _)) => Err(UsageError(format!(
            "the walkthrough {walkthrough} has no option --{name}"
        ))),
        None => Ok(()),
    }
}

/// Returns the name and title of every bundled scenario and walkthrough, one per line.
fn list() -> anyhow::Result<String> {
    let row = |name: &str, title: &str| format!("  {name:<29}{title}\n");
    let mut text = "Scenarios (they accept the options of `plimsoll test`):\n".to_owned();
    for (name, file) in BUILT_IN {
        let scenario = Scenario::parse(name, file)?;
        let note = match scenario.options.get("system") {
            Some(system) => format!(" [{system}]"),
            None if scenario.fault_kinds().contains(&FaultKind::Recreate) => {
                " [compose]".to_owned()
            }
            None if scenario.options.contains("simulate") => " [simulated by default]".to_owned(),
            None if scenario
                .fault_kinds()
                .iter()
                .any(|kind| kind.affects_requests()) =>
            {
                " [no simulation]".to_owned()
            }
            None => String::new(),
        };
        text += &row(name, &(scenario.title + &note));
    }
    text += "\nIncidents of `plimsoll audit`:\n";
    for (name, file) in INCIDENTS {
        text += &row(name, &Scenario::parse(name, file)?.title);
    }
    text += "\nWalkthroughs (built-in broker only; they print each replica after every step):\n";
    text += &row(
        isr_recovery::NAME,
        "A committed record survives failover and an uncommitted one is truncated",
    );
    for (name, title, _) in walkthrough::SIMULATED {
        text += &row(name, title);
    }
    Ok(text)
}
