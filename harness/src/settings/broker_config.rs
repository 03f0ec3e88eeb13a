//! `--broker-config` and `--topic-config`: settings in the form that Kafka's
//! tools take: `NAME=VALUE,NAME=[VALUE,VALUE]`.

use std::fmt;

/// Broker or topic settings, in the order given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerConfig(Vec<(String, String)>);

impl BrokerConfig {
    pub fn parse(text: &str) -> Result<BrokerConfig, String> {
        let pair = |pair: &str| {
            let wanted = || format!("\"{pair}\" is not NAME=VALUE; write a list as NAME=[A,B]");
            let (name, value) = pair.split_once('=').ok_or_else(wanted)?;
            let (name, value) = (name.trim(), value.trim());
            let list = value.strip_prefix('[').and_then(|v| v.strip_suffix(']'));
            if name.is_empty() || pair.contains(char::is_control) {
                return Err(wanted());
            }
            Ok((name.to_owned(), list.unwrap_or(value).to_owned()))
        };
        let pairs = pairs(text).into_iter().map(pair);
        pairs.collect::<Result<_, _>>().map(BrokerConfig)
    }

    pub fn pairs(self) -> Vec<(String, String)> {
        self.0
    }

    /// The names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// As lines of a properties file.
    pub fn lines(&self) -> String {
        let lines = self.0.iter().map(|(name, value)| format!("{name}={value}"));
        lines.collect::<Vec<_>>().join("\n")
    }
}

/// Parts between commas that stand in no brackets.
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
        match self.is_empty() {
            true => f.write_str("none"),
            false => f.write_str(&self.lines().replace('\n', ", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_are_parted_by_commas_and_a_list_stands_in_brackets() {
        let read = BrokerConfig::parse("replica.fetch.max.bytes=1, a=[x,y],b=").expect("sound");
        assert_eq!(read.lines(), "replica.fetch.max.bytes=1\na=x,y\nb=");
        assert_eq!(read.to_string(), "replica.fetch.max.bytes=1, a=x,y, b=");
        assert!(BrokerConfig::parse("").expect("none").is_empty());
        for wrong in ["a", "=1", "a=1,b", "a=1\nb=2"] {
            assert!(BrokerConfig::parse(wrong).is_err(), "{wrong:?}");
        }
    }
}
