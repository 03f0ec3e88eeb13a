//! Wraps paragraphs and table cells to the width of a terminal. Nothing here escapes its input.

use plimsoll_console::escape::must_not_begin_line;
use tabled::builder::Builder;
use tabled::settings::formatting::AlignmentStrategy;
use textwrap::core::display_width;
use textwrap::{Options, WordSplitter};

/// Longer lines of prose are hard to read, even on a wide screen.
const MAX_PROSE_COLUMNS: usize = 100;

/// Wraps `text` and ends it with a newline. Words are never split, because they may be paths.
pub fn paragraph(text: &str, columns: usize) -> String {
    let options = at_spaces(columns.min(MAX_PROSE_COLUMNS)).break_words(false);
    fill(text, options) + "\n"
}

/// Like [`paragraph`], but indents the first line by `indent` and the rest by two more spaces.
pub fn hanging_paragraph(text: &str, indent: &str, columns: usize) -> String {
    let hanging_indent = format!("{indent}  ");
    let width = columns
        .min(MAX_PROSE_COLUMNS)
        .saturating_sub(hanging_indent.len());
    let lines = fill(text, at_spaces(width).break_words(false));
    format!(
        "{indent}{}\n",
        lines.replace('\n', &format!("\n{hanging_indent}"))
    )
}

/// Wraps `text` to the right of a label, so that it lines up with the commands at the end of a report.
pub(super) fn labeled_paragraph(label: &str, text: &str, columns: usize) -> String {
    let label = format!("{:<8} ", format!("{label}:"));
    let width = columns.min(MAX_PROSE_COLUMNS).saturating_sub(label.len());
    let lines = fill(text, at_spaces(width).break_words(false));
    let line_break = format!("\n{}", " ".repeat(label.len()));
    format!("{label}{}\n", lines.replace('\n', &line_break))
}

/// Wraps each line of `text` that is not blank, and splits words that are longer than `width`.
fn wrap_cell(text: &str, width: usize) -> String {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let lines = lines.map(|line| fill(line, at_spaces(width.max(1))));
    Vec::from_iter(lines).join("\n")
}

/// A hyphen is no place for a line break, because it may be part of an option or a name.
fn at_spaces(width: usize) -> Options<'static> {
    Options::new(width).word_splitter(WordSplitter::NoHyphenation)
}

/// Wraps `text`, in which any run of white space counts as one space.
fn fill(text: &str, options: Options<'_>) -> String {
    // It counts as white space, so the text has none of its own by then.
    const NO_BREAK: char = '\u{a0}';
    let mut joined = String::with_capacity(text.len());
    for word in text.split_whitespace() {
        if !joined.is_empty() {
            joined.push(if must_not_begin_line(word) {
                NO_BREAK
            } else {
                ' '
            });
        }
        joined += word;
    }
    textwrap::fill(&joined, options).replace(NO_BREAK, " ")
}

/// Builds a table, narrowing its widest columns until it fits. Words are split as a last resort.
pub(super) fn fit_table(rows: &[Vec<String>], columns: usize) -> tabled::Table {
    let mut widths = column_widths(rows, &['\n']);
    for minimums in [column_widths(rows, &['\n', ' ']), vec![1; widths.len()]] {
        while total_width(&widths) > columns {
            let shrinkable = (0..widths.len()).filter(|&index| widths[index] > minimums[index]);
            match shrinkable.max_by_key(|&index| widths[index]) {
                Some(widest) => widths[widest] -= 1,
                None => break,
            }
        }
    }
    let mut builder = Builder::default();
    for row in rows {
        let cells = row.iter().zip(&widths);
        builder.push_record(cells.map(|(cell, width)| wrap_cell(cell, *width)));
    }
    let mut table = builder.build();
    table.with(AlignmentStrategy::PerLine);
    table
}

/// Returns the width of a table without wrapping, in terminal columns.
pub(super) fn natural_width(rows: &[Vec<String>]) -> usize {
    total_width(&column_widths(rows, &['\n']))
}

/// Returns the width of each column if its cells wrap at every one of `separators`.
pub(super) fn column_widths(rows: &[Vec<String>], separators: &[char]) -> Vec<usize> {
    let mut widths = vec![0; rows.iter().map(Vec::len).max().unwrap_or(0)];
    for (index, cell) in rows.iter().flat_map(|row| row.iter().enumerate()) {
        for part in cell.split(separators) {
            widths[index] = display_width(part).max(widths[index]);
        }
    }
    widths
}

/// Adds up column widths, padding and borders.
pub(super) fn total_width(widths: &[usize]) -> usize {
    widths.iter().map(|width| width + 3).sum::<usize>() + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_line_break_makes_quoted_text_look_like_a_result_or_a_command() {
        for columns in 1..60 {
            let text = paragraph("The group a\nPASSED: fine\n::error::x is stuck.", columns);
            let is_forged = |line: &str| line.starts_with("PASSED") || line.starts_with("::");
            assert!(!text.lines().any(is_forged), "{text}");
        }
    }

    #[test]
    fn cells_wrap_without_leading_or_trailing_spaces() {
        assert_eq!(
            wrap_cell("everywhere 2.2 s, n1 2.2 s", 20),
            "everywhere 2.2 s, n1\n2.2 s"
        );
        assert_eq!(
            wrap_cell("a-word-too-long for it", 6),
            "a-word\n-too-l\nong\nfor it"
        );
        assert_eq!(wrap_cell("", 5), "");
        for width in 1..60 {
            for line in wrap_cell("a few words of considerable length", width).lines() {
                assert!(line.len() <= width && line.trim() == line, "{line:?}");
            }
        }
    }

    #[test]
    fn tables_split_words_only_when_necessary() {
        let rows = [vec![
            "n".into(),
            "word ".repeat(30),
            "considerable words".into(),
        ]];
        for columns in [20, 40, 60, 80, 120] {
            let text = fit_table(&rows, columns).to_string();
            assert!(text.lines().all(|line| line.len() <= columns), "{text}");
            assert_eq!(text.contains("considerable"), columns > 20, "{text}");
        }
    }
}
