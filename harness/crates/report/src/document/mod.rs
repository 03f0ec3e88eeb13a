//! The format-independent model of a report.
//!
//! All strings are plain text, which the renderers escape. Renderers omit empty blocks and
//! sections, so a builder can add them unconditionally.

mod table;
mod test_suite;

use maud::Markup;

use crate::outcome::Outcome;
pub use crate::outcome::Status;
use plimsoll_console::text::join;
pub use table::{Cell, NarrowLayout, Table};
pub use test_suite::{TestCase, TestResult, TestSuite};

/// A complete report.
#[derive(Debug, Clone)]
pub struct Document {
    /// The pages above this one, the outermost first. Shown only in HTML.
    pub links: Vec<Link>,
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
            links: Vec::new(),
            headline,
            summary: Vec::new(),
            sections: Vec::new(),
            stylesheet: "",
        }
    }
}

/// A result that fits one screen of a terminal, which is read from the bottom.
#[derive(Debug, Clone)]
pub struct Brief {
    /// What happened, in a few lines.
    pub overview: Vec<Block>,
    /// The verdict and the fix.
    pub headline: Headline,
    /// Paths and commands.
    pub next_steps: Vec<Block>,
}

/// The opening of a report: the result, its cause and its fix. Renderers omit the parts that are empty.
#[derive(Debug, Clone, Default)]
pub struct Headline {
    /// Selects the label, color and icon. `None` is for a report that only measures.
    pub outcome: Option<Outcome>,
    /// What happened, in one or two short sentences.
    pub text: String,
    /// A prefix of `text` to highlight in HTML.
    pub highlight: String,
    /// Further sentences that qualify the result, such as what was not tested.
    pub explanation: String,
    /// The system under test, and the settings that the result depends on.
    pub system: String,
    /// Why it happened, or why the result is inconclusive.
    pub cause: String,
    /// What to change.
    pub fix: String,
    /// What the fix costs.
    pub cost: String,
    /// The command and time of the test. Shown only in HTML.
    pub context: String,
}

impl Headline {
    /// Returns a headline that has only an outcome and a text.
    pub fn new(outcome: Outcome, text: impl Into<String>) -> Self {
        Self {
            outcome: Some(outcome),
            text: text.into(),
            ..Self::default()
        }
    }

    /// Returns the outcome and the text, as in `Loss, permitted: 3 of 90 records were lost.`
    pub fn title(&self) -> String {
        join([&self.label(), &self.text], ": ")
    }

    /// Returns the words of the outcome, or an empty string.
    pub(crate) fn label(&self) -> String {
        self.outcome.map(Outcome::label).unwrap_or_default()
    }

    pub(crate) fn status(&self) -> Option<Status> {
        self.outcome.map(Outcome::status)
    }

    /// Returns the labeled lines below the text.
    pub(crate) fn answers(&self) -> Vec<Fact> {
        let answers = [
            ("Cause", &self.cause),
            ("Fix", &self.fix),
            ("Cost", &self.cost),
            ("System", &self.system),
        ];
        let present = answers.into_iter().filter(|(_, text)| !text.is_empty());
        present.map(|(name, text)| Fact::new(name, text)).collect()
    }
}

/// A link to a related page, such as the campaign of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// What the page is.
    pub text: String,
    /// Its path, relative to the page that has the link.
    pub href: String,
}

/// A group of blocks.
#[derive(Debug, Clone, Default)]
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
#[derive(Debug, Clone)]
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
#[derive(Debug, Clone)]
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
#[derive(Debug, Clone)]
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
