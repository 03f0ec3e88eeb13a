//! The format of the input records.

use std::fmt;
use std::str::FromStr;

use super::uuid;

const ID: &str = "{id}";
const UUID: &str = "{uuid}";

/// A record value in which `{id}` stands for the input's number, and `{uuid}` for a UUID that is made from it.
/// All other text is literal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordTemplate(String);

/// Replaces the placeholders in `text`.
pub(super) fn fill_in(text: &str, id: i64) -> String {
    text.replace(ID, &id.to_string())
        .replace(UUID, &uuid::of(id))
}

pub(super) fn has_placeholder(text: &str) -> bool {
    text.contains(ID) || text.contains(UUID)
}

impl RecordTemplate {
    pub(super) fn render(&self, id: i64) -> String {
        fill_in(&self.0, id)
    }

    /// Returns the id for which this template renders exactly `text`.
    pub(super) fn id_in(&self, text: &str) -> Option<i64> {
        let id = if self.0.contains(UUID) {
            uuid::id_in(text)?
        } else {
            self.number_in(text)?
        };
        (self.render(id) == text).then_some(id)
    }

    /// Returns the number that `text` has in the place of the first `{id}`.
    fn number_in(&self, text: &str) -> Option<i64> {
        let start = self.0.find(ID)?;
        let placeholders = self.0.matches(ID).count();
        let literal_bytes = self.0.len() - placeholders * ID.len();
        let digits = text.len().checked_sub(literal_bytes)? / placeholders;
        text.get(start..start + digits)?.parse().ok()
    }
}

impl FromStr for RecordTemplate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if has_placeholder(text) {
            Ok(Self(text.to_owned()))
        } else {
            Err(r#"expected text that contains {id} or {uuid}, such as {"order":{id}}"#.to_owned())
        }
    }
}

impl fmt::Display for RecordTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_only_its_own_records() {
        let template: RecordTemplate = "é1{id}0/{id}".parse().unwrap();
        assert_eq!(template.render(42), "é1420/42");
        assert_eq!(template.id_in("é1420/42"), Some(42));
        for text in ["", "é1420/43", "ééééé"] {
            assert_eq!(template.id_in(text), None, "{text}");
        }
        assert!("{ID}".parse::<RecordTemplate>().is_err());
    }
}
