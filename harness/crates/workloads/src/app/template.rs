//! The format of the input records.

use std::fmt;
use std::str::FromStr;

const ID: &str = "{id}";

/// A record value in which `{id}` stands for the input's number. All other text is literal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordTemplate(String);

impl RecordTemplate {
    pub(super) fn render(&self, id: i64) -> String {
        self.0.replace(ID, &id.to_string())
    }

    /// Returns the id for which this template renders exactly `text`.
    pub(super) fn id_in(&self, text: &str) -> Option<i64> {
        let start = self.0.find(ID)?;
        let placeholders = self.0.matches(ID).count();
        let literal_bytes = self.0.len() - placeholders * ID.len();
        let digits = text.len().checked_sub(literal_bytes)? / placeholders;
        let id = text.get(start..start + digits)?.parse().ok()?;
        (self.render(id) == text).then_some(id)
    }
}

impl FromStr for RecordTemplate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains(ID) {
            Ok(Self(text.to_owned()))
        } else {
            Err(r#"expected text that contains {id}, such as {"order":{id}}"#.to_owned())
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
