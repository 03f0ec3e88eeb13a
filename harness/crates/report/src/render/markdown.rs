//! Renders a document as GitHub Flavored Markdown, without embedded HTML.

use crate::document::{Block, Cell, Document, Fact, Item, Section, Status, Table, metrics_table};
use plimsoll_console::escape::{code_block, markdown as escape, text_block};
use plimsoll_console::text::{join, text_if};

/// Renders `document`. The headline is a second-level heading, to fit into a CI job summary.
pub fn markdown(document: &Document) -> String {
    let headline = &document.headline;
    let answer = |fact: &Fact| format!("- **{}:** {}", fact.name, with_code(&fact.value.text));
    let parts = [
        format!(
            "## {}{}",
            icon(headline.status()),
            escape(&headline.title())
        ),
        escape(&headline.explanation),
        join(headline.answers().iter().map(answer), "\n"),
        markdown_blocks(&document.summary),
        join(document.sections.iter().map(section), "\n\n"),
    ];
    join(parts, "\n\n") + "\n"
}

/// Renders `blocks` without a trailing newline.
pub fn markdown_blocks(blocks: &[Block]) -> String {
    let visible = blocks.iter().filter(|block| !block.is_empty());
    join(visible.map(block), "\n\n")
}

/// Escapes `text`, in which a pair of backticks encloses a command or a name. Nothing can be escaped
/// inside a code span, so only harmless text becomes one.
fn with_code(text: &str) -> String {
    let is_harmless = |c: char| c.is_ascii_alphanumeric() || " -_=.,:/".contains(c);
    let parts = Vec::from_iter(text.split('`'));
    let mut code = parts.iter().skip(1).step_by(2);
    let has_pairs = text.matches('`').count().is_multiple_of(2);
    if !has_pairs || !code.all(|part| !part.is_empty() && part.chars().all(is_harmless)) {
        return escape(text);
    }
    let rendered = parts.iter().enumerate().map(|(index, part)| {
        if index % 2 == 1 {
            format!("`{part}`")
        } else {
            escape(part)
        }
    });
    rendered.collect()
}

fn section(section: &Section) -> String {
    let body = markdown_blocks(&section.blocks);
    let has_title = !body.is_empty() && !section.title.is_empty();
    text_if(has_title, format!("### {}\n\n", escape(&section.title))) + &body
}

fn block(block: &Block) -> String {
    let item =
        |marker, item: &Item| format!("{marker} {}{}", icon(item.status), escape(&item.text));
    let setting = |fact: &Fact| format!("{} **{}**", escape(&fact.name), escape(&fact.value.text));
    let fact = |fact: &Fact| format!("- **{}** {}", escape(&fact.name), cell(&fact.value));
    match block {
        Block::Heading(heading) => item("####", heading),
        Block::Paragraph(text) | Block::Note(text) => escape(text),
        Block::List(items) => join(items.iter().map(|entry| item("-", entry)), "\n"),
        Block::Metrics(metrics) => table(&metrics_table(metrics)),
        Block::Settings(settings) => join(settings.iter().map(setting), ", "),
        Block::Facts(facts) => join(facts.iter().map(fact), "\n"),
        Block::Table(content) => table(content),
        Block::Command(label, text) => format!("{}:\n\n{}", escape(label), code_block(text)),
        Block::Listing(label, text) => format!("{}:\n\n{}", escape(label), text_block(text)),
        Block::Columns(sections) => join(sections.iter().map(section), "\n\n"),
        Block::Details(_) | Block::Figure(_) => String::new(),
    }
}

fn table(table: &Table) -> String {
    let line = |cells: Vec<String>| format!("| {} |", cells.join(" | "));
    let rule = |is_right: &bool| if *is_right { "---:" } else { "---" };
    let mut lines = vec![
        line(table.header.iter().map(|name| escape(name)).collect()),
        format!("|{}|", join(table.right_aligned.iter().map(rule), "|")),
    ];
    for row in &table.rows {
        lines.push(line(row.iter().map(cell).collect()));
    }
    lines.join("\n")
}

fn cell(cell: &Cell) -> String {
    let emphasis = if cell.is_alert { "**" } else { "" };
    format!("{emphasis}{}{emphasis}", escape(&cell.text))
}

fn icon(status: Option<Status>) -> &'static str {
    match status {
        Some(Status::Valid) => "✅ ",
        Some(Status::Permitted) => "🔶 ",
        Some(Status::Invalid) => "❌ ",
        Some(Status::Unknown) => "❔ ",
        None => "",
    }
}
