//! String templates with `{name}` variables. `{{` and `}}` are literal braces.

use std::collections::BTreeMap;

use anyhow::{Result, bail};

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Plain(String),
    Name(String),
}

/// A string with `{name}` variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template(Vec<Part>);

/// Variable values by name.
pub type Values = BTreeMap<String, String>;

impl Template {
    /// Parses a template.
    ///
    /// # Errors
    /// If a brace is unmatched, or a name is not made of ASCII letters, digits and underscores.
    pub fn parse(text: &str) -> Result<Template> {
        let (mut parts, mut plain) = (Vec::new(), String::new());
        let mut chars = text.chars().peekable();
        while let Some(c) = chars.next() {
            match c {
                '{' | '}' if chars.peek() == Some(&c) => {
                    chars.next();
                    plain.push(c);
                }
                '{' => {
                    let name = name_in_braces(&mut chars);
                    let is_name_char = |c: char| c.is_ascii_alphanumeric() || c == '_';
                    if name.is_empty() || !name.chars().all(is_name_char) {
                        bail!("invalid variable {{{name}; double a brace to escape it");
                    }
                    parts.push(Part::Plain(std::mem::take(&mut plain)));
                    parts.push(Part::Name(name));
                }
                '}' => {
                    bail!("unmatched closing brace; double a brace to escape it");
                }
                other => plain.push(other),
            }
        }
        parts.push(Part::Plain(plain));
        Ok(Template(parts))
    }

    /// Creates a template that renders `text` verbatim.
    pub fn plain(text: &str) -> Template {
        Template(vec![Part::Plain(text.to_owned())])
    }

    /// Returns whether the literal text before the first variable starts with `prefix`.
    pub fn starts_with(&self, prefix: &str) -> bool {
        matches!(self.0.first(), Some(Part::Plain(text)) if text.starts_with(prefix))
    }

    /// Iterates over the variable names in order of appearance.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|part| match part {
            Part::Name(name) => Some(name.as_str()),
            Part::Plain(_) => None,
        })
    }

    /// Substitutes `values` for the variables.
    ///
    /// # Errors
    /// If a variable is missing from `values`.
    pub fn fill(&self, values: &Values) -> Result<String> {
        let mut text = String::new();
        for part in &self.0 {
            match part {
                Part::Plain(plain) => text.push_str(plain),
                Part::Name(name) => match values.get(name) {
                    Some(value) => text.push_str(value),
                    None => {
                        bail!("variable {{{name}}} is not available in this field");
                    }
                },
            }
        }
        Ok(text)
    }
}

/// Reads up to the closing brace. If there is none, appends `{` to make the name invalid.
fn name_in_braces(chars: &mut impl Iterator<Item = char>) -> String {
    let mut name = String::new();
    for c in chars {
        if c == '}' {
            return name;
        }
        name.push(c);
    }
    name.push('{');
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renders_variables_and_escaped_braces() {
        let template = Template::parse("%d{{HH}} {id}@{addr}").expect("valid input");
        let values: Values = [("id", "1"), ("addr", "10.0.0.1")]
            .map(|(k, v)| (k.into(), v.into()))
            .into();
        assert_eq!(template.fill(&values).unwrap(), "%d{HH} 1@10.0.0.1");
    }

    #[test]
    fn rejects_missing_values_and_unmatched_braces() {
        assert!(
            Template::parse("{id}")
                .expect("valid input")
                .fill(&Values::new())
                .is_err()
        );
        for text in ["{", "}", "{a b}", "{}", "{id"] {
            assert!(Template::parse(text).is_err(), "{text}");
        }
    }
}
