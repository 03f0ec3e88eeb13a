//! Gives the recommended changes in the form of the file that the audited cluster is a copy of.

use plimsoll_clusters::copy::{Patch, SettingsFile};
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::Block;
use plimsoll_run::ClusterFacts;
use plimsoll_spec::options::Overrides;

use super::inputs::Report;
use crate::change::{self, Change, Scope};

const NEW_REPLICAS: &str = "Strimzi changes the replicas of an existing topic only if the cluster has Cruise Control. Otherwise, add the replicas before you apply the patches, as the script for an existing cluster does.";
const PERSISTENT_STORAGE: &str = "Use storage of type persistent-claim, because no setting keeps ephemeral data when the pods are replaced.";

impl Report<'_> {
    /// Returns the recommended changes as patches, if the file has Strimzi's resources.
    pub(crate) fn patches(&self) -> Vec<Patch> {
        let Some(file) = &self.manifest.settings_file else {
            return Vec::new();
        };
        let Some(resources) = &file.resources else {
            return Vec::new();
        };
        let setup = &self.manifest.overrides;
        let (in_file, _) = split(file, &self.result.changes, setup, self.facts());
        resources.patches(&Vec::from_iter(in_file.into_iter().map(Change::property)))
    }

    pub(super) fn strimzi(&self) -> Vec<Block> {
        let patches = self.patches();
        if patches.is_empty() {
            return Vec::new();
        }
        let listing = |patch: &Patch| {
            let caption = format!("Merge this into {}", patch.targets());
            Block::Listing(caption, patch.text.clone())
        };
        let mut blocks = Vec::from_iter(patches.iter().map(listing));
        let commands = patches.iter().map(|patch| patch.command(self.dir));
        let caption = "Or patch the running resources".to_owned();
        blocks.push(Block::Listing(caption, join(commands, "\n")));
        let adds_replicas = patches.iter().any(|patch| patch.adds_replicas);
        blocks.push(Block::Note(text_if(adds_replicas, NEW_REPLICAS)));
        blocks
    }

    /// Returns what to do about ephemeral storage, if the file has any.
    pub(super) fn storage_fix(&self) -> Option<&'static str> {
        let storage = self.manifest.settings_file.as_ref()?.ephemeral_storage();
        storage.and(Some(PERSISTENT_STORAGE))
    }
}

/// Returns the changes that a file can make, and then the others.
fn split(
    file: &SettingsFile,
    changes: &[Change],
    setup: &Overrides,
    facts: &ClusterFacts,
) -> (Vec<Change>, Vec<Change>) {
    let is_in_file = |change: &Change| match change.scope(setup, facts) {
        Scope::Broker => true,
        Scope::Topic => file.describes_topic(),
        Scope::Producer | Scope::Clients | Scope::Feature | Scope::Placement | Scope::Volumes => {
            false
        }
    };
    changes.iter().copied().partition(is_in_file)
}

/// Returns lines to append to a broker's properties. For Strimzi, it returns what no patch can change.
pub(super) fn properties(
    file: &SettingsFile,
    changes: &[Change],
    setup: &Overrides,
    facts: &ClusterFacts,
) -> String {
    let (in_file, others) = split(file, changes, setup, facts);
    let others = change::properties(&others, setup, facts);
    if file.resources.is_some() {
        return others;
    }
    let mut lines = Vec::from_iter(in_file.iter().filter_map(|change| {
        let (_, value) = change.property();
        Some(format!("{}={value}\n", change.broker_name()?))
    }));
    // Changes to the topic's replication factor and to the brokers' default produce the same line.
    lines.sort();
    lines.dedup();
    let comment = |line: &str| format!("# {}\n", line.trim_start_matches("# "));
    lines.extend(others.lines().map(comment));
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_for_a_properties_file_is_a_broker_setting_or_a_comment() {
        let changes = [
            Change::AcksAll,
            Change::ReplicationFactor(3),
            Change::MinInsync(2),
            Change::EligibleLeaderReplicas,
            Change::DefaultReplicationFactor(3),
        ];
        let setup = "system=kafka".parse().unwrap();
        let text = properties(
            &SettingsFile::default(),
            &changes,
            &setup,
            &ClusterFacts::default(),
        );
        let settings = Vec::from_iter(text.lines().filter(|line| !line.starts_with('#')));
        assert_eq!(
            settings,
            ["default.replication.factor=3", "min.insync.replicas=2"]
        );
        assert!(text.contains("# acks=all") && text.contains("--feature eligible"));
    }

    #[test]
    fn the_fix_for_a_topic_that_options_describe_is_no_default_of_the_brokers() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("server.properties");
        std::fs::write(&path, "default.replication.factor=1").unwrap();
        let given = "replication-factor=3".parse().unwrap();
        let copy = plimsoll_clusters::copy::read_file(&path, &given, None).unwrap();
        let text = properties(
            &copy.file.unwrap(),
            &[Change::MinInsync(2)],
            &copy.options,
            &ClusterFacts::default(),
        );
        assert_eq!(text, "# Topic\n# min.insync.replicas=2\n");
    }
}
