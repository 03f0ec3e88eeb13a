//! Options with several values, whose combinations a campaign compares.

use plimsoll_console::text::text_if;
use plimsoll_engine::usage::UsageError;
use plimsoll_systems::BrokerConfig;
use serde::{Deserialize, Serialize};

use super::declarations::{Key, Setting};
use super::metadata::Syntax;
use super::overrides::{Overrides, PER_RUN_OPTIONS, flags};

/// Distinct settings in the order given. An option that has several is an *axis*.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Matrix(Vec<Setting>);

impl Matrix {
    /// Returns the matrix without the options in `keys`.
    #[must_use]
    pub fn without(mut self, keys: &[Key]) -> Self {
        self.0.retain(|setting| !keys.contains(&setting.key()));
        self
    }

    /// Returns the settings that satisfy `keep`.
    #[must_use]
    pub fn filter(&self, keep: impl Fn(&Setting) -> bool) -> Self {
        Self(
            self.iter()
                .filter(|setting| keep(setting))
                .cloned()
                .collect(),
        )
    }

    /// Returns the settings of `lower` that this matrix does not replace, followed by its own.
    #[must_use]
    pub fn over(&self, lower: &Matrix) -> Self {
        let Self(mut settings) = lower.filter(|setting| !self.sets(setting.key()));
        settings.extend_from_slice(&self.0);
        Self(settings)
    }

    /// Returns whether the option `key` is set, directly or through a Kafka setting.
    pub fn sets(&self, key: Key) -> bool {
        self.iter().any(|setting| setting.sets(key))
    }

    /// Iterates over all settings.
    pub fn iter(&self) -> impl Iterator<Item = &Setting> {
        self.0.iter()
    }

    /// Iterates over the settings of an option.
    pub fn values(&self, key: Key) -> impl Iterator<Item = &Setting> {
        self.0.iter().filter(move |setting| setting.key() == key)
    }

    /// Returns the last setting of each option.
    pub fn last(&self) -> Overrides {
        self.0.iter().cloned().collect()
    }

    /// Returns the setting of each option.
    ///
    /// # Errors
    /// If an option has several.
    pub fn single(&self) -> Result<Overrides, UsageError> {
        let Some(&key) = self.axes().first() else {
            return Ok(self.last());
        };
        let values = self.filter(|setting| setting.key() == key).flags();
        let list = text_if(key.takes_kafka_settings(), "; write a list as NAME=[A,B]");
        Err(UsageError(format!(
            "{key} has several values; choose one, or use `plimsoll compare{values}`{list}"
        )))
    }

    /// Returns the options that have several values, in order of first occurrence.
    pub fn axes(&self) -> Vec<Key> {
        let is_axis = |key: &Key| self.values(*key).nth(1).is_some();
        self.last()
            .iter()
            .map(Setting::key)
            .filter(is_axis)
            .collect()
    }

    /// Returns every combination of values, with the last axis varying fastest, or `None` if there
    /// are more than `max`.
    pub fn combinations(&self, max: usize) -> Option<Vec<Overrides>> {
        self.axes()
            .into_iter()
            .try_fold(vec![self.last()], |partial, key| {
                let vary = |base: Overrides| {
                    self.values(key)
                        .map(move |setting| base.clone().with(setting.clone()))
                };
                let extended = Vec::from_iter(partial.into_iter().flat_map(vary).take(max + 1));
                (extended.len() <= max).then_some(extended)
            })
    }

    /// Returns the settings as flags, each after a space, for display.
    pub fn flags(&self) -> String {
        flags(self.0.iter())
    }
}

impl Key {
    fn takes_kafka_settings(self) -> bool {
        matches!(
            self,
            Key::BrokerConfig | Key::TopicConfig | Key::ClientConfig
        )
    }

    /// Parses values to compare, such as `1,2,3` or `linger.ms=0,50`. Returns `None` if the commas are part of one value,
    /// as in `kill,pause` or `quorum:W=2,R=2`.
    pub fn split_values(self, text: &str) -> Option<Vec<Setting>> {
        if self.takes_kafka_settings() {
            let combinations = BrokerConfig::parse_combinations(text)?.into_iter();
            return combinations
                .map(|config| self.parse(&config.to_pairs()).ok())
                .collect();
        }
        if self.info().syntax_of(text) != Syntax::Word || PER_RUN_OPTIONS.contains(&self) {
            return None;
        }
        text.split(',')
            .map(|item| self.parse(item.trim()).ok())
            .collect()
    }
}

impl From<&Overrides> for Matrix {
    fn from(overrides: &Overrides) -> Self {
        Self(overrides.iter().cloned().collect())
    }
}

impl FromIterator<Setting> for Matrix {
    fn from_iter<I: IntoIterator<Item = Setting>>(settings: I) -> Self {
        let mut distinct = Vec::new();
        for setting in settings {
            // Scripts append these to a replay command, so their last value wins.
            if PER_RUN_OPTIONS.contains(&setting.key()) {
                distinct.retain(|other: &Setting| other.key() != setting.key());
            }
            if !distinct.contains(&setting) {
                distinct.push(setting);
            }
        }
        Self(distinct)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spaces_around_commas_are_ignored() {
        for (key, list) in [
            (Key::Bug, "ack-before-fsync,append-after-io-error"),
            (Key::ComposeOverride, "a.yml,b.yml"),
            (Key::DeadLetterTopics, "a,b"),
            (Key::Faults, "kill,pause"),
            (Key::IgnoreFields, "/a,word 2"),
            (Key::Input, "a,b"),
            (Key::Mode, "quorum:W=2,R=2"),
            (Key::RetryTopics, "a,b"),
            (Key::Sites, "east=n1+n2,west=n3"),
            (Key::TopicConfig, "a=1,b=2"),
        ] {
            let spaced = key.parse(&list.replace(',', " , "));
            assert_eq!(spaced.unwrap(), key.parse(list).unwrap());
        }
        assert_eq!(Key::Acks.split_values("1, all").unwrap().len(), 2);
    }

    #[test]
    fn a_kafka_setting_is_varied_like_an_option() {
        let values = |text| {
            let settings = Key::TopicConfig.split_values(text)?;
            Some(Vec::from_iter(settings.iter().map(Setting::text)).join(" "))
        };
        assert_eq!(values("a=1,2,b=[x,y]").unwrap(), "a=1,b=[x,y] a=2,b=[x,y]");
        assert_eq!(
            values("a=1,2,b=3,4").unwrap(),
            "a=1,b=3 a=1,b=4 a=2,b=3 a=2,b=4"
        );
        for single in ["a=1,b=[x,y]", "1,a=2", "client.properties", ""] {
            assert_eq!(values(single), None, "{single}");
        }
    }

    #[test]
    fn the_last_axis_varies_fastest() {
        let settings = "acks=0 nodes=5 rate=5 acks=1 rate=6 acks=0 nodes=5".split(' ');
        let matrix = Matrix::from_iter(settings.map(|text| text.parse().unwrap()));
        let combinations = matrix.combinations(4).expect("four combinations");
        assert_eq!(combinations[1].flags(), " --acks 0 --nodes 5 --rate 6");
        assert!(matrix.combinations(3).is_none());
    }
}
