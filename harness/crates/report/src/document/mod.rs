//! The format-independent model of a report.
//!
//! All strings are plain text, which the renderers escape. Renderers omit empty blocks and
//! sections, so a builder can add them unconditionally.

mod table;
mod test_suite;

use maud::Markup;

pub use table::{Cell, NarrowLayout, Table};
pub use test_suite::{TestCase, TestResult, TestSuite};

/// A complete report.
#[derive(Debug)]
pub struct Document {
    /// The main result.
    pub headline: Headline,
    /// The blocks directly below the headline.
    pub summary: Vec<Block>,
    /// The body.
    pub sections: Vec<Section>,
    /// Additional CSS for the document's figures.
    pub stylesheet: &'static str,
}

impl Document {
    /// Returns a document that has only a headline.
    pub fn new(headline: Headline) -> Self {
        Self {
            headline,
            summary: Vec::new(),
            sections: Vec::new(),
            stylesheet: "",
        }
    }
}

/// The result of checking a guarantee. Each status has its own icon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// No anomaly was found.
    Valid,
    /// An anomaly was found, and the configuration permits it.
    Permitted,
    /// A guarantee was violated.
    Invalid,
    /// The result is inconclusive.
    Unknown,
}

/// The main result of a report.
#[derive(Debug, Default)]
pub struct Headline {
    /// Selects the color and icon. `None` is neutral.
    pub status: Option<Status>,
    /// A short label, such as "Valid". The terminal shows it in uppercase.
    pub label: &'static str,
    /// The result in a sentence or two.
    pub text: String,
    /// A prefix of `text` to highlight in HTML.
    pub highlight: String,
    /// Further sentences that explain the result.
    pub explanation: String,
    /// The system and time of the test. Shown only in HTML.
    pub context: String,
}

impl Headline {
    /// Returns a headline with the standard label for `status`.
    pub fn new(status: Status, text: impl Into<String>) -> Self {
        let label = match status {
            Status::Valid => "Valid",
            Status::Permitted => "Valid, with permitted anomalies",
            Status::Invalid => "Invalid",
            Status::Unknown => "Unknown",
        };
        Self {
            status: Some(status),
            label,
            text: text.into(),
            ..Self::default()
        }
    }
}

/// A group of blocks.
#[derive(Debug, Default)]
pub struct Section {
    /// The heading, which may be empty.
    pub title: String,
    /// The content.
    pub blocks: Vec<Block>,
}

impl Section {
    /// Returns a section with the given heading and content.
    pub fn new(title: &str, blocks: Vec<Block>) -> Self {
        let title = title.to_owned();
        Self { title, blocks }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.blocks.iter().all(Block::is_empty)
    }
}

/// A unit of content.
#[derive(Debug)]
pub enum Block {
    /// A heading within a section.
    Heading(Item),
    /// Body text.
    Paragraph(String),
    /// Secondary text, such as a caption.
    Note(String),
    /// An unordered list.
    List(Vec<Item>),
    /// Key measurements, displayed prominently.
    Metrics(Vec<Fact>),
    /// Short names and values, displayed inline.
    Settings(Vec<Fact>),
    /// Names and values, one pair per line.
    Facts(Vec<Fact>),
    /// A table.
    Table(Table),
    /// A label and a command or path to copy. The terminal does not wrap it.
    Command(String, String),
    /// A caption and the lines of a file to copy. The terminal does not wrap them.
    Listing(String, String),
    /// Subsections, side by side in HTML if there is room.
    Columns(Vec<Section>),
    /// A collapsed subsection. Shown only in HTML.
    Details(Section),
    /// A chart or other custom markup. Shown only in HTML.
    Figure(Markup),
}

impl Block {
    pub(crate) fn is_empty(&self) -> bool {
        match self {
            Self::Heading(item) => item.text.is_empty(),
            Self::Paragraph(text) | Self::Note(text) | Self::Command(_, text) => text.is_empty(),
            Self::Listing(_, text) => text.is_empty(),
            Self::List(items) => items.is_empty(),
            Self::Metrics(facts) | Self::Settings(facts) | Self::Facts(facts) => facts.is_empty(),
            Self::Table(table) => table.rows.is_empty(),
            Self::Columns(sections) => sections.iter().all(Section::is_empty),
            Self::Details(section) => section.is_empty(),
            Self::Figure(markup) => markup.0.is_empty(),
        }
    }
}

impl From<Table> for Block {
    fn from(table: Table) -> Self {
        Self::Table(table)
    }
}

/// A list item or heading.
#[derive(Debug)]
pub struct Item {
    /// Selects an icon. The terminal has no icons, so `text` must be clear without it.
    pub status: Option<Status>,
    /// The content.
    pub text: String,
}

impl Item {
    /// Returns an item with a status icon.
    pub fn new(status: Status, text: String) -> Self {
        let status = Some(status);
        Self { status, text }
    }
}

impl From<String> for Item {
    fn from(text: String) -> Self {
        Self { status: None, text }
    }
}

/// A named value.
#[derive(Debug)]
pub struct Fact {
    /// The name.
    pub name: String,
    /// The formatted value.
    pub value: Cell,
    /// A short comment. Shown only in [`Block::Metrics`].
    pub note: String,
}

impl Fact {
    /// Returns a fact without a note.
    pub fn new(name: &str, value: impl Into<Cell>) -> Self {
        Self {
            name: name.to_owned(),
            value: value.into(),
            note: String::new(),
        }
    }

    /// Sets the note.
    pub fn note(mut self, note: impl Into<String>) -> Self {
        self.note = note.into();
        self
    }
}

/// Converts metrics to a table without a header, for the text formats.
pub(crate) fn metrics_table(metrics: &[Fact]) -> Table {
    let has_notes = metrics.iter().any(|metric| !metric.note.is_empty());
    let mut table = Table::new(&vec![""; 2 + usize::from(has_notes)]).align_right(1..2);
    for Fact { name, value, note } in metrics {
        table.push(vec![name.into(), value.clone(), note.into()]);
    }
    table
}
