//! Reads which unimplemented features the clients have requested from the built-in brokers.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::PathBuf;

use anyhow::Context;
use plimsoll_checkers::history::events::MissingFeature;
use plimsoll_engine::system::Layout;

/// The value of `--missing-features` in `systems/builtin.toml`. No fault affects this file, because
/// it is outside the data directory.
const FILE: &str = "missing-features.jsonl";

/// The files in which nodes report the features that they lack. Other systems never create them.
#[derive(Clone, Debug, Default)]
pub struct MissingFeatureFiles(Vec<PathBuf>);

impl MissingFeatureFiles {
    pub(crate) fn new(layout: &Layout) -> Self {
        Self(
            layout
                .nodes
                .iter()
                .map(|node| node.dir.join(FILE))
                .collect(),
        )
    }

    /// Forgets the features. The nodes then report each of them again when a client asks for it.
    ///
    /// # Errors
    /// If a file cannot be removed.
    pub fn clear(&self) -> anyhow::Result<()> {
        for path in self.0.iter().filter(|path| path.exists()) {
            std::fs::remove_file(path).with_context(|| format!("removing {}", path.display()))?;
        }
        Ok(())
    }

    /// Returns the features that were asked for since the cluster started, or the last [`Self::clear`].
    ///
    /// # Errors
    /// If a file cannot be read or is malformed.
    pub fn read(&self) -> anyhow::Result<BTreeSet<MissingFeature>> {
        let mut features = BTreeSet::new();
        for path in &self.0 {
            let context = || format!("reading {}", path.display());
            let text = match std::fs::read_to_string(path) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                text => text.with_context(context)?,
            };
            // An incomplete line is still being written, and its request has no response yet.
            for line in text
                .split_inclusive('\n')
                .filter(|line| line.ends_with('\n'))
            {
                features.insert(serde_json::from_str(line).with_context(context)?);
            }
        }
        Ok(features)
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_broker::kafka::{FeatureKind as Written, MissingFeature as WrittenFeature};
    use plimsoll_checkers::history::events::FeatureKind;

    use super::*;

    #[test]
    fn reads_every_kind_of_feature_that_the_broker_writes() -> anyhow::Result<()> {
        use Written::{Api, Capability, RemovedVersion, TopicSetting, Version};

        let dir = tempfile::tempdir()?;
        let path = dir.path().join(FILE);
        let files = MissingFeatureFiles(vec![path.clone()]);
        assert!(files.read()?.is_empty());
        for kind in [Capability, Api, Version, RemovedVersion, TopicSetting] {
            let name = "name".to_owned();
            let written = WrittenFeature {
                kind,
                name: name.clone(),
            };
            std::fs::write(&path, serde_json::to_string(&written)? + "\n")?;
            // A kind that is added to the broker does not compile until it is listed here.
            let kind = match kind {
                Capability => FeatureKind::Capability,
                Api => FeatureKind::Api,
                Version => FeatureKind::Version,
                RemovedVersion => FeatureKind::RemovedVersion,
                TopicSetting => FeatureKind::TopicSetting,
            };
            assert_eq!(files.read()?, [MissingFeature { kind, name }].into());
        }
        Ok(())
    }
}
