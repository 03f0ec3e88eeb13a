//! Finds the name of a topic that MirrorMaker's `topics` and `topics.exclude` select.

use regex_lite::Regex;

/// The name of a test's topic, or the part of it that stands for a wildcard.
const NAME: &str = "plimsoll";
/// Stands for a wildcard that takes only digits.
const NUMBER: &str = "1";
/// Has the kinds of character that a run adds to a prefix.
const SAMPLE_SUFFIX: &str = "-0a-probe";
/// A group of a regular expression, with its first alternative.
const GROUP: &str = r"\((?:\?:)?([^()|]*)[^()]*\)";
/// A class of characters that may repeat, such as `.*` or `[a-z]+`.
const WILDCARD: &str = r"(?:\.|\\[wdS]|\[[^\]]*\])[*+]";

/// The settings with which one connector or flow selects topics. Each is a list of regular expressions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Selection {
    pub topics: String,
    pub exclude: String,
}

impl Selection {
    /// A pattern that only Java understands is assumed to let `topic` pass.
    fn accepts(&self, topic: &str) -> bool {
        matches(&self.topics, topic) != Some(false) && matches(&self.exclude, topic) != Some(true)
    }
}

/// The topics that a mirror copies, as far as its settings could be read. An empty filter accepts
/// all topics.
#[derive(Debug, Default)]
pub(crate) struct TopicFilter(pub Vec<Selection>);

impl TopicFilter {
    pub(crate) fn accepts(&self, topic: &str) -> bool {
        self.0.is_empty() || self.0.iter().any(|selection| selection.accepts(topic))
    }

    /// Returns a name that the mirror still copies with a run's id appended to it.
    pub(crate) fn prefix(&self) -> Option<String> {
        self.candidates()
            .find(|name| self.accepts(&format!("{name}{SAMPLE_SUFFIX}")))
    }

    /// Returns a name that the mirror copies.
    pub(crate) fn example(&self) -> Option<String> {
        self.candidates().find(|name| self.accepts(name))
    }

    /// Returns the patterns for a message, or `None` if there are none.
    pub(crate) fn describe(&self) -> Option<String> {
        let describe = |Selection { topics, exclude }: &Selection| match exclude.as_str() {
            "" => format!("`{topics}`"),
            _ => format!("`{topics}` but not `{exclude}`"),
        };
        let mut patterns = Vec::from_iter(self.0.iter().map(describe));
        patterns.dedup();
        (!patterns.is_empty()).then(|| patterns.join(", or "))
    }

    /// Returns valid names that resemble the patterns. Not all of them match.
    fn candidates(&self) -> impl Iterator<Item = String> {
        let mut names = vec![NAME.to_owned()];
        for filler in [NAME, NUMBER] {
            for selection in &self.0 {
                names.extend(spell_out(&selection.topics, filler).into_iter().flatten());
            }
        }
        let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        names.retain(|name| !name.is_empty() && name.chars().all(is_legal));
        names.into_iter()
    }
}

/// Returns whether one of `patterns` matches all of `topic`, or `None` if they cannot be parsed.
fn matches(patterns: &str, topic: &str) -> Option<bool> {
    let alternatives = Vec::from_iter(patterns.split(',').map(str::trim)).join("|");
    let regex = Regex::new(&format!("^(?:{alternatives})$")).ok()?;
    Some(regex.is_match(topic))
}

/// Turns each alternative of `patterns` into plain text, with `filler` for its wildcards.
fn spell_out(patterns: &str, filler: &str) -> Option<Vec<String>> {
    let (group, wildcard) = (Regex::new(GROUP).ok()?, Regex::new(WILDCARD).ok()?);
    let mut text = patterns.to_owned();
    while group.is_match(&text) {
        text = group.replace_all(&text, "$1").into_owned();
    }
    let text = wildcard.replace_all(&text, filler);
    let text = text.replace(['\\', '^', '$', '?', ' '], "");
    Some(text.split([',', '|']).map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(topics: &str, exclude: &str) -> TopicFilter {
        let (topics, exclude) = (topics.to_owned(), exclude.to_owned());
        TopicFilter(vec![Selection { topics, exclude }])
    }

    #[test]
    fn a_pattern_that_ends_with_a_wildcard_gives_a_prefix() {
        for (topics, exclude, prefix) in [
            (".*", "", "plimsoll"),
            (r"shop\..*", "", "shop.plimsoll"),
            (r"orders, ^(eu|us)-.+$", "", "eu-plimsoll"),
            ("a-.*|b-.*", "a-p.*", "b-plimsoll"),
            // Only Java has lookahead.
            ("(?!private).*", "", "plimsoll"),
        ] {
            let found = filter(topics, exclude).prefix();
            assert_eq!(found.as_deref(), Some(prefix), "{topics}");
        }
        assert_eq!(TopicFilter::default().prefix().unwrap(), "plimsoll");
    }

    #[test]
    fn other_patterns_give_one_name_at_most() {
        for (topics, example) in [
            ("orders,payments", Some("orders")),
            (r".*\.events", Some("plimsoll.events")),
            (r"shard-\d+", Some("shard-1")),
            ("[a-f]{8}", None),
        ] {
            let filter = filter(topics, "");
            assert_eq!(filter.prefix(), None, "{topics}");
            assert_eq!(filter.example().as_deref(), example, "{topics}");
        }
    }
}
