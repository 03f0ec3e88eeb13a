//! The part of the report that says what to change, what that fixed and what it costs.

use plimsoll_console::text::join;
use plimsoll_report::document::{self, Block, Item};
use plimsoll_spec::options::Overrides;

use super::inputs::Report;
use super::table::{Row, results_table};
use crate::change::{self, Change};
use crate::override_file::describe_volumes;
use crate::result::{IncidentResult, Recommendation};
use crate::thresholds::FailureKind;
use plimsoll_driver::Medium;

impl Report<'_> {
    pub(super) fn recommendations(&self, medium: Medium) -> Vec<Block> {
        let mut blocks = self.select(false, medium);
        let weak = self.result.weak_settings.iter().filter_map(|change| {
            let found = change.reported(&self.result.setup.as_ref()?.facts)?;
            let (name, value) = change.property();
            Some(Item::from(format!("{name} is {found}. Set it to {value}.")))
        });
        if !self.result.weak_settings.is_empty() {
            let heading = "Broker settings that put other topics at risk when one broker fails (read from the brokers, not found by an incident)";
            blocks.push(Block::Heading(Item::new(
                document::Status::Unknown,
                heading.to_owned(),
            )));
            blocks.push(Block::List(weak.collect()));
        }
        blocks
    }

    pub(super) fn costly_changes(&self, medium: Medium) -> Vec<Block> {
        let mut blocks = self.select(true, medium);
        if !blocks.is_empty() {
            let note = "These changes are not in the recommended files, because each has a serious drawback. Make one only if the incident is worse for you than that drawback.";
            blocks.insert(0, Block::Note(note.to_owned()));
        }
        blocks
    }

    fn select(&self, is_costly: bool, medium: Medium) -> Vec<Block> {
        let blocks = |incident: &IncidentResult| {
            let recommendation = incident.recommendation.as_ref()?;
            (recommendation.is_costly() == is_costly)
                .then(|| self.recommendation(incident, recommendation, medium))
        };
        let incidents = self.result.incidents.iter();
        incidents.filter_map(blocks).flatten().collect()
    }

    /// Names changes as Kafka settings, or for other systems as options.
    pub(super) fn describe(&self, changes: &[Change]) -> String {
        if let Some((Change::Volumes, settings)) = changes.split_last() {
            let volumes = describe_volumes(&self.facts().volatile_data);
            return join([self.describe(settings), volumes], ", and ");
        }
        if self.names_kafka_settings {
            return change::describe(changes);
        }
        let options = changes.iter().filter_map(|change| change.option());
        Overrides::from_iter(options)
            .flags()
            .trim_start()
            .to_owned()
    }

    /// Returns the changes after their verb, as in "set acks=all".
    pub(super) fn instruction(&self, changes: &[Change]) -> String {
        let verb = if changes.contains(&Change::Volumes) {
            "use"
        } else {
            "set"
        };
        format!("{verb} {}", self.describe(changes))
    }

    /// Says so if `change` is optional, and the recommended files give its setting another value.
    fn alternative(&self, change: Change) -> Option<String> {
        let mut recommended = self.result.changes.iter();
        let other = recommended.find(|other| other.name() == change.name())?;
        let text = format!("Choose either {change} or {other}, which the recommended files have.");
        change.drawback().is_some().then_some(text)
    }

    fn recommendation(
        &self,
        incident: &IncidentResult,
        recommendation: &Recommendation,
        medium: Medium,
    ) -> Vec<Block> {
        let name = &incident.name;
        let changes = self.describe(&recommendation.changes);
        let heading = match (recommendation.verified, &recommendation.text) {
            (true, _) if recommendation.is_costly() => {
                format!("{name}: needs {changes} (verified)")
            }
            (true, _) => format!(
                "{name}: {} (verified)",
                self.instruction(&recommendation.changes)
            ),
            (_, Some(_)) if recommendation.attempts.is_empty() => {
                format!("{name}: what to do (not verified)")
            }
            (_, Some(_)) => format!("{name}: no verified change"),
            (_, None) => format!("{name}: try {changes} (not verified)"),
        };
        let status = if recommendation.verified {
            document::Status::Valid
        } else {
            document::Status::Unknown
        };
        let mut rows = vec![Row::new("before", &incident.summary)];
        let mut notes = Vec::from_iter(recommendation.placement.clone());
        for (attempt, number) in recommendation.attempts.iter().zip(1..) {
            let summary = &attempt.summary;
            let is_fix = recommendation.verified && attempt.changes == recommendation.changes;
            if summary.is_valid() {
                rows.push(Row::new("after", summary));
            } else if is_fix {
                rows.push(Row::new("after", summary));
                let fixed = if !incident.summary.has(FailureKind::Loss) {
                    "This fixes the incident"
                } else if recommendation.leaves_loss() {
                    "This brings the loss within --max-lost"
                } else {
                    "This stops the loss"
                };
                let reason = summary.reasons();
                notes.push(format!(
                    "{fixed}, but does not meet --max-downtime: {reason}."
                ));
            } else {
                rows.push(Row::new(format!("attempt {number}"), summary));
                let changes = self.describe(&attempt.changes);
                let reason = summary.reasons();
                notes.push(format!("Attempt {number}, with {changes}: {reason}."));
            }
        }
        if let Some(summary) = &recommendation.with_all_changes {
            rows.push(Row::new("with all changes", summary));
            if !summary.is_valid() {
                notes.push(format!(
                    "With all recommended changes: {}.",
                    summary.reasons()
                ));
            }
        }
        if let Some((last, harm)) = recommendation
            .attempts
            .last()
            .zip(recommendation.harm.as_ref())
        {
            notes.push(format!(
                "{} fixed it, but breaks broker-crash: {harm}.",
                self.describe(&last.changes)
            ));
        }
        for change in &recommendation.changes {
            let name = self.describe(&[*change]);
            notes.extend(
                change
                    .drawback()
                    .map(|drawback| format!("The drawback of {name}: {}", drawback.text)),
            );
            notes.extend(self.alternative(*change));
        }
        if recommendation.verified && recommendation.may_have_cost() {
            notes.push(self.measured_cost(recommendation));
        }
        notes.extend(recommendation.text.clone());
        let caveats = recommendation
            .changes
            .iter()
            .filter_map(|change| change.caveat());
        if self.names_kafka_settings {
            notes.extend(caveats.map(str::to_owned));
        }
        let table = (rows.len() > 1).then(|| results_table("", &rows, medium).into());
        let list = Block::List(notes.into_iter().map(Item::from).collect());
        let heading = Block::Heading(Item::new(status, heading));
        let is_optional_fix = recommendation.verified && recommendation.is_costly();
        let listing = is_optional_fix.then(|| self.listing_of(&recommendation.changes));
        [Some(heading), table, Some(list), listing.flatten()]
            .into_iter()
            .flatten()
            .collect()
    }
}
