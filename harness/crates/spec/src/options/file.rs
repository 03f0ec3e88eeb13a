//! Options in TOML: the tables of `plimsoll.toml`, and the `[test]` table of a scenario.

use std::rc::Rc;

use plimsoll_engine::usage::UsageError;
use toml::de::{DeTable, DeValue};
use toml::{Spanned, Value};

use super::config_names::nearest_name;
use super::declarations::{Key, Setting};
use super::matrix::Matrix;
use super::metadata::Syntax;
use super::overrides::{Overrides, PER_RUN_OPTIONS};

/// The config file that commands read from the working directory, and that repeats a stored run.
pub const CONFIG_FILE: &str = "plimsoll.toml";
const VALUES_MAX: usize = 1000;

/// A TOML table whose errors start with the file and the line.
#[derive(Clone, Debug, Default)]
pub struct Table {
    position: Position,
    /// Sorted by name.
    entries: Vec<Entry>,
}

/// A key of a [`Table`] with its value.
#[derive(Clone, Debug)]
pub struct Entry {
    name: String,
    position: Position,
    value: Node,
}

#[derive(Clone, Debug)]
enum Node {
    /// A string, number or boolean, as it would be written on the command line.
    Scalar(String),
    Array(Vec<Node>),
    Table(Table),
}

#[derive(Clone, Debug, Default)]
struct Position {
    file: Rc<str>,
    line: usize,
}

impl Position {
    fn error(&self, reason: &str) -> UsageError {
        UsageError(format!("{}, line {}: {reason}", self.file, self.line))
    }
}

impl Table {
    /// Parses the TOML document `text`, which errors call `file`.
    ///
    /// # Errors
    /// If it is malformed.
    pub fn parse(file: &str, text: &str) -> Result<Self, UsageError> {
        let root = DeTable::parse(text).map_err(|e| UsageError(format!("{file}: {e}")))?;
        let document = Document {
            file: file.into(),
            newlines: text.match_indices('\n').map(|(offset, _)| offset).collect(),
        };
        Ok(document.table(root.get_ref(), 0))
    }

    /// Returns whether the table has no keys.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Removes the key `name`.
    pub fn take(&mut self, name: &str) -> Option<Entry> {
        self.entries
            .extract_if(.., |entry| entry.name == name)
            .last()
    }

    /// Moves the keys in `names` to a table of their own.
    #[must_use]
    pub fn take_all(&mut self, names: &[&str]) -> Table {
        let is_named = |entry: &mut Entry| names.contains(&entry.name.as_str());
        Table {
            position: self.position.clone(),
            entries: self.entries.extract_if(.., is_named).collect(),
        }
    }

    /// Removes the key `name` if its value is a table. `scenario` can also be an option.
    pub fn take_table(&mut self, name: &str) -> Option<Table> {
        let is_table =
            |entry: &mut Entry| entry.name == name && matches!(entry.value, Node::Table(_));
        match self.entries.extract_if(.., is_table).last()?.value {
            Node::Table(table) => Some(table),
            _ => None,
        }
    }

    /// Parses every key as a test option, in the order of the file.
    ///
    /// # Errors
    /// If a key is unknown, its value is invalid, or `refusal` returns a reason. For an unknown key
    /// the message suggests an option or one of `other_keys`, which the caller has taken out.
    pub fn options(
        &self,
        other_keys: &[&str],
        refusal: impl Fn(Key) -> Option<String>,
    ) -> Result<Matrix, UsageError> {
        let mut entries = Vec::from_iter(&self.entries);
        entries.sort_by_key(|entry| entry.position.line);
        let mut settings = Vec::new();
        for entry in entries {
            let key = entry.name.parse().map_err(|_| entry.unknown(other_keys))?;
            if let Some(reason) = refusal(key) {
                return Err(entry.error(&reason));
            }
            settings.extend(entry.settings(key)?);
        }
        Ok(Matrix::from_iter(settings))
    }

    /// Returns an error at the start of the table.
    pub fn error(&self, reason: &str) -> UsageError {
        self.position.error(reason)
    }

    /// Kafka's names have periods, which TOML reads as nested tables unless the name is quoted.
    fn pairs(&self, prefix: &str) -> Vec<(String, String)> {
        let pair = |Entry { name, value, .. }: &Entry| match value {
            Node::Table(inner) => inner.pairs(&format!("{prefix}{name}.")),
            value => vec![(format!("{prefix}{name}"), value.text())],
        };
        self.entries.iter().flat_map(pair).collect()
    }
}

impl Entry {
    /// Returns the value as it would be written on the command line.
    pub fn text(&self) -> String {
        self.value.text()
    }

    /// Returns the text of each element of an array, or else that of the value.
    pub fn items(&self) -> Vec<String> {
        self.value.elements().iter().map(Node::text).collect()
    }

    /// Returns whether the value is a table, or an array that has one.
    pub fn has_table(&self) -> bool {
        let mut elements = self.value.elements().iter();
        elements.any(|node| matches!(node, Node::Table(_)))
    }

    /// Returns the elements of an array of tables.
    ///
    /// # Errors
    /// If one is not a table.
    pub fn tables(&self) -> Result<Vec<Table>, UsageError> {
        let table = |node: &Node| match node {
            Node::Table(table) => Ok(table.clone()),
            _ => Err(self.error(&format!("`{}` must be an array of tables", self.name))),
        };
        self.value.elements().iter().map(table).collect()
    }

    /// Returns an error at the key.
    pub fn error(&self, reason: &str) -> UsageError {
        self.position.error(reason)
    }

    /// Returns the error for a key that is not an option.
    fn unknown(&self, other_keys: &[&str]) -> UsageError {
        let name = &self.name;
        if other_keys.contains(&name.as_str()) {
            return self.error(&format!("`{name}` must be a table; write [{name}]"));
        }
        let options = Key::ALL.iter().map(|key| key.name());
        let nearest = nearest_name(name, options.chain(other_keys.iter().copied()));
        self.error(&match (nearest, &self.value) {
            (Some(meant), Node::Table(_)) => {
                format!("unknown table `{name}` (did you mean {meant}?)")
            }
            (Some(meant), _) if other_keys.contains(&meant) => {
                format!("unknown option `{name}` (did you mean {meant}?)")
            }
            (None, Node::Table(table)) => {
                let nested = table.pairs(&format!("{name}."));
                Key::unknown(nested.first().map_or(name, |(dotted, _)| dotted)).to_string()
            }
            _ => Key::unknown(name).to_string(),
        })
    }

    /// Parses the values of the option `key`. An array has several, unless it is flat and the option
    /// takes a list.
    fn settings(&self, key: Key) -> Result<Vec<Setting>, UsageError> {
        if key == Key::Sites && self.has_table() {
            return Err(self.error(r#"`sites` is not a table; write sites = "east=n1+n2,west=n3""#));
        }
        let elements = self.value.elements();
        let is_flat = elements.iter().all(|node| matches!(node, Node::Scalar(_)));
        let values = if key.info().syntax_of(&self.text()) == Syntax::List && is_flat {
            self.refuse_joined_lists(key)?;
            std::slice::from_ref(&self.value)
        } else {
            elements
        };
        let name = key.name();
        let parse = |value: &Node| {
            Setting::parse(name, &value.text()).map_err(|error| self.error(&error.to_string()))
        };
        match values.len() {
            0 => Err(self.error(&format!("the array of `{name}` is empty"))),
            2.. if PER_RUN_OPTIONS.contains(&key) => {
                Err(self.error(&format!("`{name}` takes one value")))
            }
            1..=VALUES_MAX => values.iter().map(parse).collect(),
            _ => Err(self.error(&format!("`{name}` has more than {VALUES_MAX} values"))),
        }
    }

    /// Refuses `["a,b", "c"]`, which looks like two values of a list option but would be one.
    fn refuse_joined_lists(&self, key: Key) -> Result<(), UsageError> {
        let items = self.items();
        // The commas of `NAME=[A,B]` are part of one item.
        let is_list = |item: &String| item.contains(',') && !item.contains('[');
        if items.len() < 2 || !items.iter().any(is_list) {
            return Ok(());
        }
        let array = |list: &str| Value::from(Vec::from_iter(list.split(',')));
        let name = key.name();
        let one = array(&self.text());
        let several = Value::Array(items.iter().map(|item| array(item)).collect());
        Err(self.error(&format!(
            "`{name}` is ambiguous; write {one} for one list, or {several} for several values"
        )))
    }
}

impl Node {
    /// Converts an array to a comma-separated list, and a table to `NAME=VALUE` pairs.
    fn text(&self) -> String {
        let pair = |(name, value)| format!("{name}=[{value}]");
        match self {
            Node::Scalar(text) => text.clone(),
            Node::Array(items) => Vec::from_iter(items.iter().map(Node::text)).join(","),
            Node::Table(table) => Vec::from_iter(table.pairs("").into_iter().map(pair)).join(","),
        }
    }

    fn elements(&self) -> &[Node] {
        match self {
            Node::Array(items) => items,
            other => std::slice::from_ref(other),
        }
    }
}

/// Converts parsed TOML, and its byte offsets to lines.
struct Document {
    file: Rc<str>,
    newlines: Vec<usize>,
}

impl Document {
    fn position(&self, offset: usize) -> Position {
        Position {
            file: self.file.clone(),
            line: self.newlines.partition_point(|newline| *newline < offset) + 1,
        }
    }

    fn table(&self, table: &DeTable<'_>, offset: usize) -> Table {
        let entries = table.iter().map(|(name, value)| Entry {
            name: name.get_ref().to_string(),
            position: self.position(name.span().start),
            value: self.node(value),
        });
        Table {
            position: self.position(offset),
            entries: entries.collect(),
        }
    }

    fn node(&self, value: &Spanned<DeValue<'_>>) -> Node {
        match value.get_ref() {
            DeValue::String(text) => Node::Scalar(text.to_string()),
            DeValue::Integer(number) => {
                // Options take only decimal numbers, and TOML also has 0xff.
                let value = i128::from_str_radix(number.as_str(), number.radix());
                Node::Scalar(value.map_or(number.to_string(), |value| value.to_string()))
            }
            DeValue::Float(number) => Node::Scalar(number.to_string()),
            DeValue::Boolean(flag) => Node::Scalar(flag.to_string()),
            DeValue::Datetime(time) => Node::Scalar(time.to_string()),
            DeValue::Array(items) => {
                Node::Array(items.iter().map(|item| self.node(item)).collect())
            }
            DeValue::Table(table) => Node::Table(self.table(table, value.span().start)),
        }
    }
}

impl Overrides {
    /// Returns the lines of a TOML table with these settings.
    pub fn to_toml(&self) -> String {
        let line = |setting: &Setting| {
            let text = setting.text();
            let plain = text.parse::<Value>().ok().filter(|value| {
                (value.is_integer() || value.is_float() || value.is_bool())
                    && value.to_string() == text
            });
            format!(
                "{} = {}\n",
                setting.key().name(),
                plain.unwrap_or(text.into())
            )
        };
        self.iter()
            .filter(|setting| !setting.is_custom())
            .map(line)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Matrix, String> {
        let table = Table::parse("f", text).unwrap();
        table.options(&["soak"], |_| None).map_err(|error| error.0)
    }

    #[test]
    fn reads_scalars_lists_and_tables_and_writes_them_back() {
        let text = "acks = 1\nfaults = ['kill', 'pause']\napp = '007'\nseed = '18446744073709551615'\n\
            rate = 1_000.5\n[topic-config]\nretention.ms = 5_000\n'cleanup.policy' = ['compact', 'delete']";
        let given = read(text).unwrap().single().unwrap();
        assert_eq!(
            given.flags(),
            " --acks 1 --faults kill,pause --app 007 --seed 18446744073709551615 --rate 1000.5 \
             --topic-config 'cleanup.policy=[compact,delete],retention.ms=5000'"
        );
        assert_eq!(read(&given.to_toml()).unwrap().last(), given);
    }

    #[test]
    fn a_table_of_sites_is_refused_with_the_form_to_use() {
        let error = read("[sites]\neast = ['n1', 'n2']\nwest = 'n3'")
            .err()
            .unwrap();
        assert!(error.contains(r#"sites = "east=n1+n2,west=n3""#), "{error}");
    }

    #[test]
    fn an_array_has_several_values_unless_it_is_the_list_of_an_option() {
        for (text, flags) in [
            ("acks = [1, 'all']", " --acks 1 --acks all"),
            ("seed = 0xff", " --seed 255"),
            ("sites = [2, 3]", " --set sites=2 --set sites=3"),
            ("sites = ['a=n1+c1', 'b=n2']", " --set sites=a=n1+c1,b=n2"),
            (
                "sites = [['a=n1', 'b=n2'], ['a=n1+n2']]",
                " --set sites=a=n1,b=n2 --set sites=a=n1+n2",
            ),
            ("app = ['a,b', 'c']", " --app a,b --app c"),
            ("faults = ['kill', 'pause']", " --faults kill,pause"),
            ("faults = ['kill,pause']", " --faults kill,pause"),
            (
                "topic-config = ['cleanup.policy=[compact,delete]', 'segment.ms=1']",
                " --topic-config 'cleanup.policy=[compact,delete],segment.ms=1'",
            ),
            (
                "faults = [['kill'], ['kill', 'pause']]",
                " --faults kill --faults kill,pause",
            ),
            (
                "topic-config = [{ segment.ms = 1 }, { segment.ms = 2 }]",
                " --topic-config segment.ms=1 --topic-config segment.ms=2",
            ),
        ] {
            assert_eq!(read(text).unwrap().flags(), flags);
        }
    }

    #[test]
    fn an_error_has_the_line_the_key_and_the_nearest_name() {
        for (text, expected) in [
            (
                "acks = 1\n\nmin-insinc = 2",
                "f, line 3: unknown option `min-insinc` (did you mean min-insync?)",
            ),
            (
                "\n[saok]\nruns = 1",
                "f, line 2: unknown table `saok` (did you mean soak?)",
            ),
            (
                "[[soak]]",
                "f, line 1: `soak` must be a table; write [soak]",
            ),
            (
                "compression = 'gzip'",
                "f, line 1: unknown option `compression` (did you mean client-config?)",
            ),
            ("acks = []", "f, line 1: the array of `acks` is empty"),
            (
                "faults = ['kill,pause', 'partition']",
                r#"f, line 1: `faults` is ambiguous; write ["kill", "pause", "partition"] for one list, or [["kill", "pause"], ["partition"]] for several values"#,
            ),
            ("seed = [1, 2]", "f, line 1: `seed` takes one value"),
        ] {
            assert_eq!(read(text).unwrap_err(), expected);
        }
    }
}
