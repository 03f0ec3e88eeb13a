//! The parts of a report that are for the author of an application: its name, its bugs and its shape.

use plimsoll_checkers::cause::CauseKind;
use plimsoll_checkers::history::pipeline::{ControlRuns, Shape, SideRole};
use plimsoll_report::document::{Block, Cell, Fact, Item, Status};
use plimsoll_report::input_cause::evidence;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{and_list, capitalize, join, text_if};
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::inputs::Report;
use crate::audit::findings::{ApplicationBug, NO_FAULT};
use crate::driver::Medium;

const NAME_WORDS_MAX: usize = 3;
const NAME_CHARS_MAX: usize = 50;

/// Returns a short name for the application in `setup`: its command without directories and options.
fn name(setup: &Overrides) -> Option<String> {
    let setting = setup.get(Key::App).or(setup.get(Key::AppService));
    let command = setting.map(Setting::text)?;
    let commands = command.split(';').flat_map(|command| command.split("&&"));
    let last = commands
        .filter(|command| !command.trim().is_empty())
        .last()?;
    let words = last
        .split_whitespace()
        .map(|word| word.trim_matches(['"', '\'']));
    let words = words.filter(|word| !word.starts_with('-') && !word.contains(['=', '*', '>']));
    let words = words.filter_map(|word| word.rsplit('/').next());
    let mut words = Vec::from_iter(words.take(NAME_WORDS_MAX));
    while words.len() > 1 && words.join(" ").chars().count() > NAME_CHARS_MAX {
        words.pop();
    }
    Some(join(words, " "))
}

impl Report<'_> {
    /// Returns a short name for the application, if that is what the audit tests.
    pub(super) fn application_name(&self) -> Option<String> {
        if !self.catalog().tests_application {
            return None;
        }
        name(&self.manifest.overrides)
    }

    /// Describes each finding. One whose fix is the headline's `main_fix` does not repeat it.
    pub(super) fn findings(&self, main_fix: &str, medium: Medium) -> Vec<Block> {
        let findings = self.result.findings.iter().zip(1..);
        let blocks =
            findings.flat_map(|(finding, number)| self.finding(finding, number, main_fix, medium));
        blocks.collect()
    }

    fn finding(
        &self,
        finding: &ApplicationBug,
        number: usize,
        main_fix: &str,
        medium: Medium,
    ) -> Vec<Block> {
        let example = &finding.example;
        let heading = format!("{number}. {}", capitalize(example.kind.title()));
        let mut blocks = vec![
            Block::Heading(Item::new(Status::Invalid, heading)),
            Block::Paragraph(describe(finding)),
        ];
        let payload = example.life.as_ref().and_then(|life| {
            let value = self.options.app_config(&[]).ok()?.value(life.id);
            Some(String::from_utf8_lossy(&value).into_owned())
        });
        blocks.extend(evidence(
            example,
            example.kind.recommendation() != Some(main_fix),
            payload.as_deref(),
            medium == Medium::Html,
        ));
        if let Some(path) = &finding.evidence
            && medium == Medium::Html
        {
            let link = Cell::from("the report of this run").link(path);
            blocks.push(Block::Facts(vec![Fact::new("Evidence", link)]));
        }
        blocks
    }

    /// Proposes the shape of the runs without faults as declarations.
    pub(super) fn shape(&self) -> Vec<Block> {
        let lines = self.control_runs.map(declarations).unwrap_or_default();
        let caption = "If this is wrong, correct it in ./plimsoll.toml";
        vec![Block::Listing(caption.to_owned(), lines.join("\n"))]
    }
}

/// Says in which incidents, and to how many inputs, `finding` happened.
pub(super) fn occurrence(finding: &ApplicationBug) -> String {
    let example = &finding.example;
    let incidents = Vec::from_iter(
        finding
            .incidents
            .iter()
            .filter(|incident| *incident != NO_FAULT),
    );
    let occasions = [
        text_if(finding.needs_no_fault(), "without any fault"),
        text_if(
            !incidents.is_empty(),
            format!("in {}", and_list(&incidents)),
        ),
    ];
    // A stall names only the first input of each partition.
    let is_stall = matches!(example.kind, CauseKind::Stalled | CauseKind::CrashLoop);
    let inputs = text_if(
        finding.inputs > 0 && !is_stall,
        format!(" to {}", counted(finding.inputs, "input")),
    );
    format!("It happened{inputs} {}.", join(occasions, ", and "))
}

fn describe(finding: &ApplicationBug) -> String {
    let example = &finding.example;
    let related = finding.related.iter().map(|kind| kind.title());
    let related = text_if(
        !finding.related.is_empty(),
        format!("It also showed as: {}.", join(related, "; ")),
    );
    let (with, without) = (finding.runs_with, finding.runs_without);
    let varied = format!(
        "It showed in {with} of {} runs, so the result varied.",
        with + without
    );
    join(
        [
            occurrence(finding),
            text_if(without > 0, varied),
            related,
            format!("Example ({}): {}", example.anomaly, example.message),
        ],
        " ",
    )
}

fn declarations(control_runs: &ControlRuns) -> Vec<String> {
    let outputs = Key::OutputsPerInput.name();
    let outputs = match control_runs.shape {
        Shape::Each(1) if !control_runs.losses.is_empty() => {
            format!("{outputs} = 1  # or \"latest\", if a cache may merge the outputs of a key")
        }
        Shape::Each(count) => format!("{outputs} = {count}"),
        Shape::Latest if control_runs.has_ids => format!("{outputs} = \"latest\""),
        _ => {
            let note = if control_runs.has_ids {
                "they varied, as in a filter"
            } else {
                "needs --output-id"
            };
            format!("# {outputs} = 1  # {note}")
        }
    };
    let list = |name: &str, values: Vec<&String>| {
        let values = Vec::from_iter(values.into_iter().cloned());
        let comment = text_if(values.is_empty(), "# ");
        format!("{comment}{name} = {}", toml::Value::from(values))
    };
    let topics = |key: Key, roles: &[SideRole]| {
        let topics = control_runs.side_topics.iter();
        let topics = topics.filter(|(name, role)| {
            let is_declared = matches!(role, SideRole::Retry | SideRole::DeadLetter);
            roles.contains(role) && (is_declared || !control_runs.passed_topics.contains(*name))
        });
        list(key.name(), topics.map(|(name, _)| name).collect())
    };
    vec![
        "[audit]".to_owned(),
        outputs,
        topics(
            Key::RetryTopics,
            &[SideRole::Waiting, SideRole::Retry, SideRole::Consumed],
        ),
        topics(
            Key::DeadLetterTopics,
            &[SideRole::Unread, SideRole::DeadLetter],
        ),
        list(
            Key::IgnoreFields.name(),
            control_runs
                .ignored
                .iter()
                .filter(|field| !field.is_empty())
                .collect(),
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_no_directories_options_or_variables() {
        let command = "cd shop && WORK=1 /usr/bin/java -Xmx1g -cp 'lib/*' shop.Main 2>&1 fast";
        let setup = Overrides::from_iter([Setting::App(command.to_owned())]);
        assert_eq!(name(&setup).unwrap(), "java shop.Main fast");
    }

    #[test]
    fn the_learned_shape_is_valid_toml() {
        let topics = [("dlt", SideRole::Unread), ("later", SideRole::Waiting)];
        let control_runs = ControlRuns {
            shape: Shape::Each(2),
            side_topics: topics.map(|(name, role)| (name.to_owned(), role)).into(),
            ..ControlRuns::default()
        };
        let table: toml::Table = declarations(&control_runs).join("\n").parse().unwrap();
        let table = &table["audit"];
        assert_eq!(table.get("ignore-fields"), None);
        assert_eq!(table["outputs-per-input"].as_integer(), Some(2));
        assert_eq!(table["dead-letter-topics"][0].as_str(), Some("dlt"));
        assert_eq!(table["retry-topics"][0].as_str(), Some("later"));
    }
}
