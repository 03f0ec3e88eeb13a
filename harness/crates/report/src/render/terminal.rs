//! Renders a document as text that fits the terminal.

use tabled::settings::object::Columns;
use tabled::settings::{Alignment, Style};

use super::layout::{
    column_widths, fit_table, hanging_paragraph, labeled_paragraph, natural_width, paragraph,
    total_width,
};
use crate::document::{Block, Brief, Document, Fact, Section, Status, Table, metrics_table};
use plimsoll_console::Screen;
use plimsoll_console::escape::{one_line, printable};
use plimsoll_console::text::{join, text_if};

/// A longer word is split instead of moving its column to another part of the table.
const MAX_WORD_CHARS: usize = 20;

/// Renders `document` with a trailing newline. Only commands and paths can exceed the width.
pub fn terminal(document: &Document, screen: Screen) -> String {
    let headline = &document.headline;
    let label = headline.label().to_uppercase();
    let opening = [
        join([&label, &headline.text], ": "),
        headline.explanation.clone(),
    ];
    let mut text = terminal_blocks(&opening.map(Block::Paragraph), screen.columns);
    for answer in headline.answers() {
        text += &labeled_paragraph(&answer.name, &printable(&answer.value.text), screen.columns);
    }
    text += &terminal_blocks(&document.summary, screen.columns);
    text = join([text, sections(&document.sections, screen.columns)], "\n");
    match (headline.status(), text.strip_prefix(&label)) {
        (Some(status), Some(rest)) if screen.color => paint(status, &label) + rest,
        _ => text,
    }
}

/// Renders `brief` with the system first, so that it ends with the verdict, the fix and the next steps.
pub fn one_screen(brief: Brief, screen: Screen) -> String {
    let mut ending = Document::new(brief.headline);
    ending.summary = brief.next_steps;
    let system = printable(&std::mem::take(&mut ending.headline.system));
    let parts = [
        text_if(
            !system.is_empty(),
            labeled_paragraph("System", &system, screen.columns),
        ),
        terminal_blocks(&brief.overview, screen.columns),
        terminal(&ending, screen),
    ];
    join(parts, "\n")
}

/// Renders `blocks` for a terminal that is `columns` characters wide.
pub fn terminal_blocks(blocks: &[Block], columns: usize) -> String {
    let visible = blocks.iter().filter(|block| !block.is_empty());
    let text: String = visible.map(|content| block(content, columns)).collect();
    printable(text.trim_start_matches('\n'))
}

/// Escapes `text` and makes it bold, in the color of `status`.
pub fn paint(status: Status, text: &str) -> String {
    let color = match status {
        Status::Invalid => 31,
        Status::Valid => 32,
        Status::Permitted | Status::Unknown => 33,
    };
    format!("\x1b[1;{color}m{}\x1b[0m", printable(text))
}

fn sections(sections: &[Section], columns: usize) -> String {
    let render = |section: &Section| {
        let body = terminal_blocks(&section.blocks, columns);
        let has_title = !body.is_empty() && !section.title.is_empty();
        text_if(has_title, paragraph(&printable(&section.title), columns)) + &body
    };
    join(sections.iter().map(render), "\n")
}

fn block(block: &Block, columns: usize) -> String {
    let bullet = |text: &str| hanging_paragraph(&format!("- {text}"), "  ", columns);
    let pair = |fact: &Fact| {
        let separator = if fact.name.ends_with('?') { " " } else { ": " };
        join([&fact.name, &fact.value.text], separator)
    };
    match block {
        Block::Heading(item) => format!("\n{}", paragraph(&item.text, columns)),
        Block::Paragraph(text) | Block::Note(text) => paragraph(text, columns),
        Block::List(items) => items.iter().map(|item| bullet(&item.text)).collect(),
        Block::Metrics(metrics) => table(&metrics_table(metrics), columns),
        Block::Settings(facts) => paragraph(&join(facts.iter().map(pair), ", "), columns),
        Block::Facts(facts) => facts.iter().map(|fact| bullet(&pair(fact))).collect(),
        Block::Table(content) => split_table(content, columns),
        Block::Command(label, text) => format!("{:<8} {}\n", format!("{label}:"), one_line(text)),
        Block::Listing(caption, text) => {
            let lines = text
                .lines()
                .map(|line| format!("    {}\n", printable(line)));
            let caption = text_if(
                !caption.is_empty(),
                format!("\n{}\n", paragraph(caption, columns)),
            );
            caption + &String::from_iter(lines)
        }
        Block::Columns(parts) => format!("\n{}", sections(parts, columns)),
        Block::Details(_) | Block::Figure(_) => String::new(),
    }
}

/// Renders a table in as many parts as are needed to show every column.
fn split_table(content: &Table, columns: usize) -> String {
    let words = column_widths(&text_rows(content), &['\n', ' ']);
    let widths: Vec<_> = words.iter().map(|&word| word.min(MAX_WORD_CHARS)).collect();
    let keys = content.key_columns.min(widths.len().saturating_sub(1));
    let mut text = String::new();
    let mut start = keys;
    while start < widths.len() {
        let width = |end: usize| total_width(&[&widths[..keys], &widths[start..end]].concat());
        let end = (start + 1..=widths.len()).rfind(|&end| width(end) <= columns);
        let part = start..end.unwrap_or(start + 1);
        text += &table(
            &content.select(&|index| index < keys || part.contains(&index)),
            columns,
        );
        start = part.end;
    }
    text
}

fn text_rows(table: &Table) -> Vec<Vec<String>> {
    let mut rows = vec![table.header.iter().map(|name| printable(name)).collect()];
    for row in &table.rows {
        rows.push(row.iter().map(|cell| printable(&cell.text)).collect());
    }
    rows
}

fn table(content: &Table, columns: usize) -> String {
    let mut rows = text_rows(content);
    if natural_width(&rows) > columns {
        // The best place to wrap is before a parenthesis or an interval.
        for cell in rows.iter_mut().flatten() {
            *cell = cell.replace(" (", "\n(").replace(" [", "\n[");
        }
    }
    let is_headless = content.header.iter().all(String::is_empty);
    let mut table = fit_table(&rows[usize::from(is_headless)..], columns);
    if is_headless {
        table.with(Style::rounded().remove_horizontals());
    } else {
        table.with(Style::rounded());
    }
    for index in (0..content.header.len()).filter(|&index| content.right_aligned[index]) {
        table.modify(Columns::one(index), Alignment::right());
    }
    format!("{table}\n")
}
