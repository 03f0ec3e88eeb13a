//! `plimsoll scenario --list`: the name and title of every bundled scenario.

use super::{BUILT_IN, Scenario, ScenarioError, isr_recovery, stories};

/// Returns the list, one scenario per line.
///
/// # Errors
/// If a bundled scenario does not parse.
pub fn list() -> Result<String, ScenarioError> {
    let row = |name: &str, title: &str| format!("  {name:<29}{title}\n");
    let mut text = "Scenarios (they accept the options of `plimsoll test`):\n".to_owned();
    for (name, file) in BUILT_IN {
        let scenario = Scenario::parse(name, file)?;
        let note = scenario
            .options
            .iter()
            .find_map(|(option, value)| match option.as_str() {
                "simulate" => Some(" [simulation only]".to_owned()),
                "system" => Some(format!(" [{value}]")),
                _ => None,
            });
        text += &row(name, &(scenario.title + &note.unwrap_or_default()));
    }
    text += "\nWalkthroughs (built-in broker only; they print each replica after every step):\n";
    text += &row(
        isr_recovery::NAME,
        "A committed record survives failover and an uncommitted one is truncated",
    );
    for (name, title, _) in stories::STORIES {
        text += &row(name, title);
    }
    Ok(text)
}
