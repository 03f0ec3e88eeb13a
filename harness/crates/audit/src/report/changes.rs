//! The part of the report that says how to make the recommended changes.

use std::collections::BTreeSet;

use plimsoll_console::text::{and_list, join, text_if};
use plimsoll_report::document::{Block, Item, Status};
use plimsoll_spec::options::shell_quote;

use super::inputs::Report;
use super::settings_file;
use crate::change::{self, Change, Scope, UPGRADE_FEATURE};
use crate::result::Verification;
use crate::script::{RecommendedScript, SCRIPT_FILE};
use plimsoll_driver::Medium;

/// The recommended changes as a compose file.
pub(crate) const OVERRIDE_FILE: &str = "recommended.override.yml";
/// The recommended changes as properties.
pub(crate) const PROPERTIES_FILE: &str = "recommended.properties";

impl Report<'_> {
    /// Returns the recommended changes that a compose file can make.
    pub(crate) fn compose_override(&self) -> Option<String> {
        let run = self.result.setup.as_ref()?;
        let text = change::compose_override(&self.result.changes, &self.manifest.overrides, run)?;
        Some(self.with_warnings(text))
    }

    /// Returns the recommended changes as Kafka properties.
    pub(crate) fn properties(&self) -> Option<String> {
        self.properties_of(&self.result.changes)
    }

    /// Shows `changes`, which are in no recommended file, in the form of the user's own Compose file.
    pub(super) fn listing_of(&self, changes: &[Change]) -> Option<Block> {
        let run = self.result.setup.as_ref()?;
        let text = change::compose_override(changes, &self.manifest.overrides, run)?;
        Some(Block::Listing("In the Compose file".to_owned(), text))
    }

    fn properties_of(&self, changes: &[Change]) -> Option<String> {
        let text = match &self.manifest.settings_file {
            Some(file) => {
                settings_file::properties(file, changes, &self.manifest.overrides, self.facts())
            }
            None => change::properties(changes, &self.manifest.overrides, self.facts()),
        };
        (self.names_kafka_settings && !text.is_empty()).then(|| self.with_warnings(text))
    }

    fn with_warnings(&self, text: String) -> String {
        let incomplete = text_if(
            self.result.existing_cluster.is_some(),
            format!(
                "# This alone is enough only for a new cluster. For one with data, read {SCRIPT_FILE}.\n"
            ),
        );
        let warning = self.data_warning(&self.result.changes);
        let erases_data = text_if(!warning.is_empty(), format!("# WARNING: {warning}\n"));
        let unverified = text_if(
            self.result
                .new_cluster
                .iter()
                .any(|verification| !verification.verified),
            "# These changes were not shown to work together; see the audit's report.\n",
        );
        erases_data + &incomplete + &unverified + &text
    }

    /// Names the services that lose their data if `changes` are applied to a running project.
    /// Compose then replaces their containers, and keeps only their volumes.
    pub(super) fn data_warning(&self, changes: &[Change]) -> String {
        let is_of_brokers = |change: &Change| self.scope(*change) == Scope::Broker;
        let (mut services, mut dirs) = (Vec::new(), BTreeSet::new());
        for (service, data) in &self.facts().volatile_data {
            let is_reconfigured = changes.iter().any(is_of_brokers)
                && self
                    .result
                    .setup
                    .iter()
                    .any(|run| run.services.contains_key(service));
            if changes.contains(&Change::Volumes)
                || is_reconfigured && !data.is_on_anonymous_volumes
            {
                services.push(service);
                dirs.extend(&data.dirs);
            }
        }
        let warning = format!(
            "First copy out what you need from {}, because changing the Compose file erases the present data of {}.",
            and_list(&Vec::from_iter(dirs)),
            and_list(&services)
        );
        text_if(!services.is_empty(), warning)
    }

    fn scope(&self, change: Change) -> Scope {
        change.scope(&self.manifest.overrides, self.facts())
    }

    /// Names the failed incidents whose fix is not among the recommended changes.
    fn unfixed_note(&self) -> Block {
        let mut names = Vec::new();
        for incident in &self.result.incidents {
            if let Some(fix) = &incident.recommendation
                && (!fix.verified || fix.is_costly())
            {
                names.push(&incident.name);
            }
        }
        let note = format!("These settings include no fix for {}.", and_list(&names));
        let is_needed = !names.is_empty() && !self.result.changes.is_empty();
        Block::Note(text_if(is_needed, note))
    }

    fn path(&self, name: &str) -> String {
        shell_quote(&self.dir.join(name).to_string_lossy())
    }

    pub(super) fn new_cluster(&self) -> Vec<Block> {
        let mut blocks = Vec::from_iter(self.result.new_cluster.as_ref().map(verification));
        blocks.push(self.unfixed_note());
        let setup = &self.manifest.overrides;
        let changes = self.result.changes.iter().copied();
        let (features, mut settings): (Vec<Change>, Vec<Change>) =
            changes.partition(|change| self.scope(*change) == Scope::Feature);
        if let Some(file) = self.compose_override() {
            settings.retain(|change| !self.scope(*change).is_in_compose_file());
            let path = self.path(OVERRIDE_FILE);
            let others = change::properties(&settings, setup, self.facts());
            blocks.extend([
                Block::Listing(format!("As a compose override ({path})"), file),
                Block::Listing("And outside the compose file".to_owned(), others),
            ]);
        } else if let Some(properties) = self.properties_of(&settings) {
            blocks.push(Block::Listing("As properties".to_owned(), properties));
        }
        if self.names_kafka_settings {
            let commands = features
                .iter()
                .map(|feature| format!("{UPGRADE_FEATURE} {feature}"));
            let caption = "With Kafka 4.0 or later, run this once the cluster is up";
            blocks.push(Block::Listing(caption.to_owned(), join(commands, "\n")));
        }
        blocks
    }

    pub(super) fn existing_cluster(&self, medium: Medium) -> Vec<Block> {
        let setup = &self.manifest.overrides;
        if !self.result.is_complete && self.result.existing_cluster.is_none() {
            return Vec::new();
        }
        let Some(script) = RecommendedScript::of(self.result, setup) else {
            return Vec::new();
        };
        let mut blocks = Vec::new();
        if let Some(result) = &self.result.existing_cluster {
            let topics = text_if(script.takes_topics(), " TOPIC_REGEX");
            let command = format!("sh {} HOST:PORT{topics}", self.path(SCRIPT_FILE));
            let (caption, text) = match medium {
                Medium::Markdown | Medium::Html => ("The script", script.text()),
                _ => ("The script's steps", Some(script.commands())),
            };
            blocks.extend([
                verification(result),
                Block::Listing(
                    "Read the script, and run it with Kafka's tools on PATH".to_owned(),
                    command,
                ),
                Block::Listing(caption.to_owned(), text.unwrap_or_default()),
            ]);
        }
        let needs_restart = script
            .manual
            .iter()
            .any(|change| self.scope(*change) == Scope::Broker);
        let caption = if needs_restart {
            "These settings need a restart, which was not tried on a cluster with data. The brokers' settings affect only topics that are created later. Restart one node at a time, and make sure that it keeps its data directory"
        } else {
            "These settings need a restart of the producers"
        };
        let manual = change::properties(&script.manual, setup, self.facts());
        blocks.push(Block::Listing(caption.to_owned(), manual));
        blocks
    }
}

fn verification(result: &Verification) -> Block {
    let (status, label) = if result.verified {
        (Status::Valid, "Verified")
    } else {
        (Status::Unknown, "Not verified")
    };
    let text = format!("{label}: {}.", result.detail);
    Block::List(vec![Item::new(status, text)])
}
