//! The Kafka settings that an option also sets.

use super::client_options::OPTIONS;
use super::declarations::{Key, Setting, equivalent_option};

impl Setting {
    /// Returns whether this sets the option `key`, directly or through a Kafka setting or a list of sites.
    pub fn sets(&self, key: Key) -> bool {
        if self.key() == key {
            return true;
        }
        match self {
            Self::BrokerConfig(config) | Self::TopicConfig(config) => config
                .iter()
                .any(|(name, _)| equivalent_option(name) == Some(key)),
            Self::Sites(sites) => {
                matches!(key, Key::Nodes | Key::Controllers) && sites.node_counts().is_some()
            }
            Self::ClientConfig(config) => {
                let mut config = config.clone();
                // An unreadable file is reported when the options are resolved.
                let _ = config.load();
                OPTIONS
                    .iter()
                    .any(|(name, option)| *option == key && config.settings().contains_key(*name))
            }
            _ => false,
        }
    }
}
