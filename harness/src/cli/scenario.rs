//! `plimsoll scenario`: lists or runs scenarios and walkthroughs.

use clap::Args;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_spec::scenario::{BUILT_IN, INCIDENTS, MIRROR_INCIDENTS, Scenario};

use super::args::OptionArgs;
use super::manual::print;
use crate::exit::Exit;
use crate::walkthrough::{self, isr_recovery};

/// Arguments of `plimsoll scenario`.
#[derive(Debug, Args)]

pub struct ScenarioArgs {
    /// A name from --list, or a TOML file. Its options replace the defaults of `plimsoll test`
    #[arg(required_unless_present = "list")]
    name: Option<String>,
    /// List the bundled scenarios
    #[arg(long, exclusive = true)]
    list: bool,
}

impl ScenarioArgs {
    /// Runs a walkthrough, or passes the options of a scenario to `test`.
    pub fn run(
        self,
        options: &OptionArgs<'_>,
        test: impl FnOnce(&Overrides) -> anyhow::Result<Exit>,
    ) -> anyhow::Result<Exit> {
        let Some(name) = self.name else {
            return print(list()?.as_bytes());
        };
        let context = format!("the walkthrough {name}");
        if name == isr_recovery::NAME {
            return isr_recovery::run(
                &options
                    .only(&[Key::Isolation, Key::Out], &context)?
                    .options(),
            );
        }
        if walkthrough::is_simulated(&name) {
            options.only(&[], &context)?;
            return walkthrough::run(&name);
        }
        let scenario = Overrides::default().with(Setting::Scenario(name.into()));
        test(&scenario.with_all(&options.overrides()?))
    }
}

/// Returns the name and title of every bundled scenario and walkthrough, one per line.
fn list() -> anyhow::Result<String> {
    let row = |name: &str, title: &str| format!("  {name:<32}{title}\n");
    let mut text = "Scenarios (they accept the options of `plimsoll test`):\n".to_owned();
    for (name, file) in BUILT_IN {
        let scenario = Scenario::parse(name, file)?;
        let note = match scenario.options.get(Key::System) {
            Some(system) => format!(" [{}]", system.text()),
            None if scenario.fault_kinds().contains(&FaultKind::Recreate) => {
                " [compose]".to_owned()
            }
            None if scenario.options.contains(Key::Simulate) => {
                " [simulated by default]".to_owned()
            }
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
    for (name, file) in INCIDENTS.iter().chain(MIRROR_INCIDENTS) {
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
