//! Parses `sasl.jaas.config`: `MODULE FLAG NAME="VALUE" ...;`.
//!
//! Errors never quote the text, because it holds passwords.

use std::sync::LazyLock;

use anyhow::{Context, Result};
use regex_lite::Regex;

use super::Properties;

/// One login module and its options.
pub(crate) struct Jaas {
    /// The class name without its package.
    pub module: String,
    pub options: Properties,
}

/// Matches the module and its flag, and one option, at the start of a text.
static SYNTAX: LazyLock<Option<[Regex; 2]>> = LazyLock::new(|| {
    let head = r"^\s*(?:[\w$]+\.)*([\w$]+)\s+(?i:required|requisite|sufficient|optional)\b";
    let option = r#"^\s*([\w$.-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;"']+))"#;
    Some([Regex::new(head).ok()?, Regex::new(option).ok()?])
});

pub(crate) fn parse(text: &str) -> Result<Jaas> {
    entry(text).context(
        "sasl.jaas.config must have the form: MODULE required NAME=\"VALUE\" ...; \
         check the quotes and the final semicolon",
    )
}

fn entry(text: &str) -> Option<Jaas> {
    let [head, option] = SYNTAX.as_ref()?;
    let head = head.captures(text)?;
    let mut rest = text.get(head[0].len()..)?;
    let mut options = Properties::default();
    while let Some(found) = option.captures(rest) {
        let value = (2..=4).find_map(|group| found.get(group))?;
        let name = found[1].to_owned();
        options.0.insert(name, unescape(value.as_str()));
        rest = rest.get(found[0].len()..)?;
    }
    let module = head[1].to_owned();
    (rest.trim() == ";").then_some(Jaas { module, options })
}

fn unescape(text: &str) -> String {
    let mut chars = text.chars();
    let next = || match chars.next()? {
        '\\' => chars.next().map(|escaped| match escaped {
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            other => other,
        }),
        other => Some(other),
    };
    std::iter::from_fn(next).collect()
}
