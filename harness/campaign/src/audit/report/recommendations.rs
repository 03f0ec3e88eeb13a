//! The part of the report that says what to change, what that fixed and what it costs.

use plimsoll_report::document::{self, Block, Item};
use plimsoll_report::numbers::counted;
use plimsoll_report::text::text_if;
use plimsoll_spec::options::{Overrides, shell_quote};

use super::{Medium, OVERRIDE_FILE, Report, downtime, latency, summary_table};
use crate::audit::change::{self, Change, Scope};
use crate::audit::gate::{Status, Summary};
use crate::audit::result::{IncidentResult, Recommendation};
use crate::audit::subject::speaks_kafka;

const COST_NOTE: &str =
    "Costs compare separate runs on this machine, so other load on it distorts them.";

impl Report<'_> {
    pub(super) fn recommendations(&self, medium: Medium) -> Vec<Block> {
        let mut blocks = Vec::new();
        let incidents = self.result.incidents.iter();
        let mut all = incidents.filter_map(|it| it.recommendation.as_ref());
        if all.any(|it| it.cost.is_some()) {
            blocks.push(Block::Note(COST_NOTE.to_owned()));
        }
        for incident in &self.result.incidents {
            if let Some(recommendation) = &incident.recommendation {
                blocks.extend(self.recommendation(incident, recommendation, medium));
            }
        }
        blocks
    }

    /// Returns the verified changes that a compose file can make.
    pub fn compose_override(&self) -> Option<String> {
        let services = &self.result.setup.as_ref()?.services;
        let text =
            change::compose_override(&self.result.changes, &self.manifest.overrides, services)?;
        Some(self.with_warning(text))
    }

    /// Returns the verified changes as Kafka properties.
    pub fn properties(&self) -> Option<String> {
        let changes = &self.result.changes;
        (speaks_kafka(self.options) && !changes.is_empty())
            .then(|| self.with_warning(change::properties(changes, &self.manifest.overrides)))
    }

    /// Adds a comment if the changes were verified only one by one.
    fn with_warning(&self, text: String) -> String {
        let incidents = self.result.incidents.iter();
        let mut combined =
            incidents.filter_map(|it| it.recommendation.as_ref()?.with_all_changes.as_ref());
        match self.result.is_complete && combined.all(|it| it.status == Status::Survived) {
            true => text,
            false => format!(
                "# These changes were not shown to work together; see the audit's report.\n{text}"
            ),
        }
    }

    /// Names changes as Kafka settings, or for other systems as options.
    fn describe(&self, changes: &[Change]) -> String {
        if speaks_kafka(self.options) {
            return change::describe(changes);
        }
        let options = changes.iter().filter_map(|change| change.option());
        Overrides::from_iter(options)
            .flags()
            .trim_start()
            .to_owned()
    }

    fn recommendation(
        &self,
        incident: &IncidentResult,
        advice: &Recommendation,
        medium: Medium,
    ) -> Vec<Block> {
        let (name, changes) = (&incident.name, self.describe(&advice.changes));
        let heading = match (advice.verified, advice.advice) {
            (true, _) => format!("{name}: set {changes} (verified)"),
            (_, Some(_)) => format!("{name}: no verified change"),
            (_, None) => format!("{name}: try {changes} (not verified)"),
        };
        let status = match advice.verified {
            true => document::Status::Valid,
            false => document::Status::Unknown,
        };
        let mut rows = vec![("before".to_owned(), &incident.summary)];
        let mut notes = Vec::new();
        for (attempt, number) in advice.attempts.iter().zip(1..) {
            let summary = &attempt.summary;
            if summary.status == Status::Survived {
                rows.push(("after".to_owned(), summary));
            } else {
                rows.push((format!("attempt {number}"), summary));
                let (changes, reason) = (self.describe(&attempt.changes), summary.explanation());
                notes.push(format!("Attempt {number}, with {changes}: {reason}."));
            }
        }
        if let Some(summary) = &advice.with_all_changes {
            rows.push(("combined".to_owned(), summary));
            if summary.status != Status::Survived {
                notes.push(format!(
                    "It did not pass with all verified changes combined: {}.",
                    summary.explanation()
                ));
            }
        }
        if let Some(last) = advice
            .attempts
            .last()
            .filter(|_| advice.cost.is_some() && !advice.verified)
        {
            notes.push(format!(
                "It survived with {}, but that breaks broker-crash.",
                self.describe(&last.changes)
            ));
        }
        notes.extend(advice.cost.as_ref().map(cost));
        notes.extend(
            advice
                .advice
                .map(|text| format!("Advice, not rerun: {text}")),
        );
        let caveats = advice.changes.iter().filter_map(|change| change.caveat());
        notes.extend(
            caveats
                .filter(|_| speaks_kafka(self.options))
                .map(str::to_owned),
        );
        let table = (rows.len() > 1).then(|| summary_table("", rows.into_iter(), medium).into());
        let list = Block::List(notes.into_iter().map(Item::from).collect());
        let heading = Block::Heading(Item::new(status, heading));
        [Some(heading), table, Some(list)]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Prints the verified changes in the form in which the user applies them.
    pub(super) fn listings(&self) -> Vec<Block> {
        let Some(file) = self.compose_override() else {
            let caption = "As properties".to_owned();
            return vec![Block::Listing(
                caption,
                self.properties().unwrap_or_default(),
            )];
        };
        let setup = &self.manifest.overrides;
        let mut others = self.result.changes.clone();
        others.retain(|change| change.scope(setup) != Scope::Broker);
        let path = shell_quote(&self.dir.join(OVERRIDE_FILE).to_string_lossy());
        vec![
            Block::Listing(format!("As a compose override ({path})"), file),
            Block::Listing(
                "And outside the compose file".to_owned(),
                change::properties(&others, setup),
            ),
        ]
    }
}

fn cost([before, after]: &[Summary; 2]) -> String {
    if before.trials == 0 || after.trials == 0 {
        let reason = before.reason.as_ref().or(after.reason.as_ref());
        return format!(
            "The cost was not measured: {}.",
            reason.map_or("", String::as_str)
        );
    }
    let change =
        |format: &dyn Fn(&Summary) -> String| format!("{} -> {}", format(before), format(after));
    let problem = text_if(
        after.status != before.status && after.status != Status::Survived,
        format!(
            " The broker crash no longer passes: {}.",
            after.explanation()
        ),
    );
    format!(
        "Cost, in {}: median latency {}, p99 {}, producer downtime in a broker crash {}.{problem}",
        counted(after.trials as u64, "trial"),
        change(&|it| latency(it.latency_p50_ms)),
        change(&|it| latency(it.latency_p99_ms)),
        change(&|it| downtime(it.producer_downtime_ms)),
    )
}
