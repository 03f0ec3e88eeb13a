//! `plimsoll scenario`: runs a scenario, an incident or a walkthrough.

use clap::Args;
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::args::OptionArgs;
use super::names::NameParser;
use crate::exit::Exit;
use crate::walkthrough::{self, isr_recovery};

/// Arguments of `plimsoll scenario`.
#[derive(Debug, Args)]
pub struct ScenarioArgs {
    /// A name from `plimsoll list incidents` or `plimsoll list scenarios`, or a TOML file
    #[arg(value_name = "NAME|FILE", value_parser = NameParser::scenario(), hide_possible_values = true)]
    name: String,
}

impl ScenarioArgs {
    /// Runs a walkthrough, or passes the options of a scenario to `test`.
    pub fn run(
        self,
        options: &OptionArgs<'_>,
        test: impl FnOnce(&Overrides) -> anyhow::Result<Exit>,
    ) -> anyhow::Result<Exit> {
        let name = self.name;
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
        // A program's own options may name another scenario.
        let others = options.overrides()?.without(&[Key::Scenario]);
        test(&scenario.with_all(&others))
    }
}
