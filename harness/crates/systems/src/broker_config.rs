//! Settings in the syntax of `kafka-configs.sh`: `NAME=VALUE,NAME=[VALUE,VALUE]`.

use std::fmt;

/// Broker or topic settings, in the order given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerConfig(Vec<(String, String)>);

impl BrokerConfig {
    /// Parses comma-separated pairs. A list value is enclosed in brackets.
    ///
    /// # Errors
    /// If a pair has no name or no `=`, or contains a control character.
    pub fn parse(text: &str) -> Result<BrokerConfig, String> {
        let pair = |pair: &str| {
            let malformed = || format!("\"{pair}\" is not NAME=VALUE; write a list as NAME=[A,B]");
            let (name, value) = pair.split_once('=').ok_or_else(malformed)?;
            let (name, value) = (name.trim(), value.trim());
            let list = value.strip_prefix('[').and_then(|v| v.strip_suffix(']'));
            if name.is_empty() || pair.contains(char::is_control) {
                return Err(malformed());
            }
            Ok((name.to_owned(), list.unwrap_or(value).to_owned()))
        };
        let pairs = pairs(text).into_iter().map(pair);
        pairs.collect::<Result<_, _>>().map(BrokerConfig)
    }

    /// Parses settings of which some have several values, as in `linger.ms=0,50,batch.size=1024`, and
    /// returns every combination. Returns `None` if none has several, or if there are too many.
    pub fn parse_combinations(text: &str) -> Option<Vec<BrokerConfig>> {
        let mut settings: Vec<(&str, Vec<&str>)> = Vec::new();
        for part in pairs(text) {
            match part.split_once('=') {
                Some((name, value)) => settings.push((name, vec![value])),
                None => settings.last_mut()?.1.push(part),
            }
        }
        let mut combinations = vec![BrokerConfig::default()];
        for (name, values) in settings {
            let choices = values
                .iter()
                .map(|value| Self::parse(&format!("{name}={value}")).ok());
            let choices: Vec<BrokerConfig> = choices.collect::<Option<_>>()?;
            if combinations.len() * choices.len() > COMBINATIONS_MAX {
                return None;
            }
            let extend = |base: &BrokerConfig| {
                Vec::from_iter(
                    choices
                        .iter()
                        .map(|choice| BrokerConfig([&base.0[..], &choice.0].concat())),
                )
            };
            combinations = combinations.iter().flat_map(extend).collect();
        }
        (combinations.len() > 1).then_some(combinations)
    }

    /// Converts the settings into names and values.
    pub fn pairs(self) -> Vec<(String, String)> {
        self.0
    }

    /// Iterates over the names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns whether there are no settings.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the settings whose name satisfies `keep`.
    #[must_use]
    pub fn filter(mut self, keep: impl Fn(&str) -> bool) -> Self {
        self.0.retain(|(name, _)| keep(name));
        self
    }

    /// Returns the settings with one added or replaced.
    #[must_use]
    pub fn with(self, name: &str, value: &str) -> Self {
        let mut config = self.filter(|other| other != name);
        config.0.push((name.to_owned(), value.to_owned()));
        config
    }

    /// Formats the settings in the syntax that [`Self::parse`] accepts.
    pub fn to_pairs(&self) -> String {
        let pair = |(name, value): (&str, &str)| {
            if value.contains(',') {
                format!("{name}=[{value}]")
            } else {
                format!("{name}={value}")
            }
        };
        Vec::from_iter(self.iter().map(pair)).join(",")
    }

    /// Formats the settings as lines of a `.properties` file.
    pub fn lines(&self) -> String {
        let lines = self.0.iter().map(|(name, value)| format!("{name}={value}"));
        lines.collect::<Vec<_>>().join("\n")
    }
}

/// No comparison has more configurations.
const COMBINATIONS_MAX: usize = 1000;

/// Splits `text` at commas outside brackets.
fn pairs(text: &str) -> Vec<&str> {
    let mut is_in_list = false;
    let parts = text.split(|c| {
        is_in_list = (is_in_list || c == '[') && c != ']';
        c == ',' && !is_in_list
    });
    parts.filter(|part| !part.trim().is_empty()).collect()
}

impl fmt::Display for BrokerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            f.write_str("none")
        } else {
            f.write_str(&self.lines().replace('\n', ", "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_pairs_and_bracketed_lists() {
        let config =
            BrokerConfig::parse("replica.fetch.max.bytes=1, a=[x,y],b=").expect("valid pairs");
        assert_eq!(config.lines(), "replica.fetch.max.bytes=1\na=x,y\nb=");
        assert_eq!(config.to_string(), "replica.fetch.max.bytes=1, a=x,y, b=");
        assert!(BrokerConfig::parse("").expect("none").is_empty());
        for invalid in ["a", "=1", "a=1,b", "a=1\nb=2"] {
            assert!(BrokerConfig::parse(invalid).is_err(), "{invalid:?}");
        }
    }
}
