//! `plimsoll list`: shows the names that other commands take.

mod tables;

use std::collections::BTreeMap;

use clap::{Args, ValueEnum};
use plimsoll_report::render::layout::paragraph;
use plimsoll_spec::options::Format;
use serde::Serialize;
use serde_json::{Value, json};

use super::args::format_parser;
use super::manual::print;
use crate::exit::Exit;

/// The output often goes to a pager or to `grep`, so its width does not follow the terminal.
const COLUMNS: usize = 80;

/// Arguments of `plimsoll list`.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// What to list [default: all but the track record]
    #[arg(value_enum)]
    kind: Option<Kind>,
    /// Format of the result on stdout
    #[arg(long, value_parser = format_parser(), default_value = "human")]
    format: Format,
}

/// A kind of thing that has a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    /// The things that can be made to go wrong, such as a killed process
    Faults,
    /// The scenarios that an audit runs
    Incidents,
    /// The other bundled scripts of faults, and the walkthroughs that teach replication
    Scenarios,
    /// The systems and the client libraries that can be tested
    Systems,
    /// The bugs that the built-in broker can imitate, each with a command that finds it
    Bugs,
    /// The bugs in real brokers and client libraries that plimsoll has found or reproduces
    TrackRecord,
}

impl Kind {
    /// Returns the kinds that are listed unless one is named. No command takes a name from the track record.
    fn defaults() -> Vec<Self> {
        let all = Self::value_variants().iter().copied();
        all.filter(|kind| *kind != Self::TrackRecord).collect()
    }
}

/// Entries that are used in the same way.
struct Group {
    /// Identifies the group in JSON.
    id: &'static str,
    heading: &'static str,
    /// How to use an entry.
    usage: &'static str,
    entries: Vec<Entry>,
}

/// One name.
struct Entry {
    name: String,
    description: String,
    /// A command that shows the entry at work.
    command: Option<String>,
    /// An object with further fields for JSON.
    details: Value,
}

impl ListArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        let text = match self.format {
            Format::Human | Format::Full => text(self.kind)?,
            Format::Json => format!("{:#}\n", json(self.kind)?),
        };
        print(text.as_bytes())
    }
}

fn text(only: Option<Kind>) -> anyhow::Result<String> {
    let kinds = only.map_or_else(Kind::defaults, |kind| vec![kind]);
    let mut groups = Vec::new();
    for kind in kinds {
        groups.extend(tables::groups(kind)?);
    }
    // The list of everything is long enough without commands.
    let texts = groups.iter().map(|group| group.text(only.is_some()));
    Ok(Vec::from_iter(texts).join("\n"))
}

/// Returns the entries of one kind as an array, or else an object with an array for each kind.
fn json(only: Option<Kind>) -> anyhow::Result<Value> {
    if let Some(kind) = only {
        let groups = tables::groups(kind)?;
        return Ok(Value::Array(groups.iter().flat_map(Group::json).collect()));
    }
    let mut all = BTreeMap::new();
    for kind in Kind::defaults() {
        all.insert(kind, json(Some(kind))?);
    }
    Ok(serde_json::to_value(all)?)
}

impl Group {
    fn text(&self, has_commands: bool) -> String {
        let longest = self.entries.iter().map(|entry| entry.name.len()).max();
        let name_width = longest.unwrap_or(0) + 2;
        let line_break = format!("\n  {}", " ".repeat(name_width));
        let mut text = format!("{}\nUse: {}\n\n", self.heading, self.usage);
        for entry in &self.entries {
            let lines = paragraph(&entry.description, COLUMNS.saturating_sub(2 + name_width));
            let description = lines.trim_end().replace('\n', &line_break);
            text += &format!("  {:<name_width$}{description}\n", entry.name);
            if has_commands && let Some(command) = &entry.command {
                text += &wrap_command(command);
            }
        }
        text
    }

    fn json(&self) -> Vec<Value> {
        let object = |entry: &Entry| {
            let mut object = entry.details.clone();
            object["name"] = json!(entry.name);
            object["group"] = json!(self.id);
            object["description"] = json!(entry.description);
            if let Some(command) = &entry.command {
                object["command"] = json!(command);
            }
            object
        };
        self.entries.iter().map(object).collect()
    }
}

impl Entry {
    fn new(name: &str, description: &str) -> Self {
        Self {
            name: name.to_owned(),
            description: description.to_owned(),
            command: None,
            details: json!({}),
        }
    }
}

/// Indents `command`, and breaks it into lines that a shell joins again.
fn wrap_command(command: &str) -> String {
    const LINE_BREAK: &str = " \\\n      ";
    let lines = paragraph(command, COLUMNS - LINE_BREAK.len());
    format!("    {}\n", lines.trim_end().replace('\n', LINE_BREAK))
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::Setting;
    use plimsoll_spec::scenario::bundled_names;

    use super::*;

    fn entries(kind: Kind) -> Vec<Value> {
        json(Some(kind)).unwrap().as_array().unwrap().clone()
    }

    #[test]
    fn every_list_fits_80_columns() {
        let kinds = Kind::value_variants().iter().copied().map(Some);
        for kind in kinds.chain([None]) {
            for line in text(kind).unwrap().lines() {
                assert!(line.chars().count() <= COLUMNS, "{line}");
            }
        }
    }

    #[test]
    fn every_listed_name_is_a_value_of_its_option() {
        for kind in [Kind::Faults, Kind::Systems, Kind::Bugs] {
            for entry in entries(kind) {
                let option = match entry["group"].as_str().unwrap() {
                    "operation" => continue,
                    "fault" | "fault-group" => "faults",
                    option => option,
                };
                let name = entry["name"].as_str().unwrap();
                Setting::parse(option, name).expect(name);
                assert_ne!(entry["description"], "", "{name}");
            }
        }
    }

    #[test]
    fn the_track_record_has_the_command_of_a_bug_and_its_name_in_a_soak() {
        let listed = entries(Kind::TrackRecord);
        let bug = listed.iter().find(|bug| bug["name"] == "kip-890").unwrap();
        assert_eq!(bug["command"], "plimsoll scenario produce-after-abort");
        assert_eq!(bug["recognized_as"], "KIP-890");
    }

    #[test]
    fn every_bundled_scenario_and_incident_is_listed() {
        let listed = [entries(Kind::Incidents), entries(Kind::Scenarios)].concat();
        for name in bundled_names() {
            assert!(listed.iter().any(|entry| entry["name"] == name), "{name}");
        }
    }
}
