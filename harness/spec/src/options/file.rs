//! Options in TOML: `plimsoll.toml`, and the `[test]` table of a scenario.

use std::collections::BTreeMap;
use std::path::Path;

use plimsoll_broker::small_file;
use plimsoll_engine::usage::UsageError;
use toml::{Spanned, Value};

use super::declarations::{Key, Setting};
use super::overrides::Overrides;

/// The config file that commands read from the working directory, and that repeats a stored run.
pub const CONFIG_FILE: &str = "plimsoll.toml";

/// Option names with their positions, and unparsed values.
pub type OptionTable = BTreeMap<Spanned<String>, Value>;

impl Overrides {
    /// Reads a config file.
    ///
    /// # Errors
    /// If it is unreadable or malformed, or an option is invalid. The message has the file and line.
    pub fn read(path: &Path) -> Result<Self, UsageError> {
        let file = path.display();
        let text =
            small_file::read(path).map_err(|e| UsageError(format!("cannot read {file}: {e}")))?;
        let table = toml::from_str(&text).map_err(|e| UsageError(format!("{file}: {e}")))?;
        Self::from_table(table, &text).map_err(|reason| UsageError(format!("{file}, {reason}")))
    }

    /// Parses a table of the TOML document `text`. An error starts with the line.
    pub(crate) fn from_table(table: OptionTable, text: &str) -> Result<Self, String> {
        let mut entries = Vec::from_iter(table);
        entries.sort_by_key(|(name, _)| name.span().start);
        let parse = |(name, value): (Spanned<String>, Value)| {
            let parsed = match value {
                // TOML reads a name with periods, such as Kafka's, as nested tables.
                Value::Table(table) if name.get_ref().parse::<Key>().is_err() => {
                    let nested = pairs(&format!("{}.", name.get_ref()), table);
                    nested.first().unwrap_or(name.get_ref()).parse()
                }
                value => Setting::parse(name.get_ref(), &flatten(value)),
            };
            parsed.map_err(|reason| format!("line {}: {reason}", line_at(text, name.span().start)))
        };
        entries.into_iter().map(parse).collect()
    }

    /// Returns the lines of a TOML table with these settings.
    pub fn to_toml(&self) -> String {
        let line = |setting: &Setting| {
            let text = setting.text();
            let plain = text.parse::<Value>().ok().filter(|value| {
                !value.is_array() && !value.is_table() && flatten(value.clone()) == text
            });
            format!(
                "{} = {}\n",
                setting.key().name(),
                plain.unwrap_or(text.into())
            )
        };
        self.iter().filter(|it| !it.is_custom()).map(line).collect()
    }
}

/// Converts an array to a comma-separated list, and a table to `NAME=VALUE` pairs.
fn flatten(value: Value) -> String {
    match value {
        Value::String(text) => text,
        Value::Array(items) => Vec::from_iter(items.into_iter().map(flatten)).join(","),
        Value::Table(table) => pairs("", table).join(","),
        other => other.to_string(),
    }
}

/// Kafka's names have periods, which TOML reads as nested tables unless the name is quoted.
fn pairs(prefix: &str, table: toml::Table) -> Vec<String> {
    let pair = |(name, value)| match value {
        Value::Table(inner) => pairs(&format!("{prefix}{name}."), inner),
        value => vec![format!("{prefix}{name}=[{}]", flatten(value))],
    };
    table.into_iter().flat_map(pair).collect()
}

/// Returns the number of the line that contains the byte at `offset`, starting at 1.
pub fn line_at(text: &str, offset: usize) -> usize {
    text.get(..offset).unwrap_or_default().matches('\n').count() + 1
}

/// Converts the TOML value of the option `key` to text.
///
/// # Errors
/// If the value is not a string, number or boolean.
pub fn option_text(key: &str, value: Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(text),
        Value::Integer(number) => Ok(number.to_string()),
        Value::Float(number) => Ok(number.to_string()),
        Value::Boolean(flag) => Ok(flag.to_string()),
        other => Err(format!(
            "`{key}` must be a string, number or boolean, found {}",
            other.type_str()
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Overrides, String> {
        Overrides::from_table(toml::from_str(text).unwrap(), text)
    }

    #[test]
    fn reads_scalars_lists_and_tables_and_writes_them_back() {
        let text = "acks = 1\nfaults = ['kill', 'pause']\napp = '007'\nseed = '18446744073709551615'\n\
            [topic-config]\nretention.ms = 5\n'cleanup.policy' = ['compact', 'delete']";
        let given = read(text).unwrap();
        assert_eq!(
            given.flags(),
            " --acks 1 --faults kill,pause --app 007 --seed 18446744073709551615 \
             --topic-config 'cleanup.policy=[compact,delete],retention.ms=5'"
        );
        assert_eq!(read(&given.to_toml()), Ok(given));
    }

    #[test]
    fn an_unknown_key_gets_its_line_and_the_nearest_name() {
        let error = read("acks = 1\n\nmin-insinc = 2").unwrap_err();
        assert_eq!(
            error,
            "line 3: unknown option `min-insinc` (did you mean min-insync?)"
        );
    }
}
