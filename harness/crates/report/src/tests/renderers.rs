//! Tests the renderers on hand-built documents.

use super::*;
use crate::document::{Block, Cell, Document, Headline, Section, Table};
use crate::{render, row};

#[test]
fn wide_table_is_split_without_losing_a_column() {
    let header = Vec::from_iter(('a'..='l').map(|letter| format!("column-{letter}")));
    let mut table = Table::new(&header);
    table.push(
        header
            .iter()
            .map(|name| Cell::from(name.to_uppercase()))
            .collect(),
    );
    let text = render::terminal_blocks(&[table.into()], 80);
    assert!(
        text.lines().all(|line| line.chars().count() <= 80),
        "{text}"
    );
    for (index, name) in header.iter().enumerate() {
        let expected = if index == 0 { 2 } else { 1 };
        assert_eq!(
            text.matches(&name.to_uppercase()).count(),
            expected,
            "{text}"
        );
    }
}

#[test]
fn empty_sections_are_omitted() {
    let mut document = Document::new(Headline::new(crate::Outcome::Passed, "Done."));
    let blocks = vec![Table::new(&["a"]).into(), Block::Note(String::new())];
    document.sections.push(Section::new("Unused", blocks));
    assert_eq!(
        render::terminal(&document, Screen::PLAIN),
        "PASSED: Done.\n"
    );
    assert_eq!(render::markdown(&document), "## ✅ Passed: Done.\n");
    assert!(!render::html(&document).contains("Unused"));
}

#[test]
fn a_page_keeps_a_flag_on_one_line() {
    let mut document = Document::new(Headline::default());
    let text = "Raise the  limit (--max-lost), or run `audit --min-insync 2`.";
    document.summary.push(Block::Paragraph(text.to_owned()));
    assert_contains(
        &render::html(&document),
        &[
            r#"Raise the  limit <span class="option">(--max-lost),</span> or run"#,
            r#"<code>audit <span class="option">--min-insync</span> 2</code>."#,
        ],
    );
}

#[test]
fn csv_escapes_formulas_but_not_numbers() {
    for (field, expected) in [
        ("=1+1", "'=1+1"),
        (" @SUM(A1)", "' @SUM(A1)"),
        ("\t=1", "' =1"),
        ("a;=1", "a;'=1"),
        ("-1.5", "-1.5"),
        ("-x", "'-x"),
        ("a,\"b\"\nc", r#""a,""b""\nc""#),
    ] {
        let mut table = Table::new(&["field"]);
        table.push(row![field]);
        assert_eq!(render::csv(&table).unwrap(), format!("field\n{expected}\n"));
    }
}

#[test]
fn markdown_keeps_only_harmless_code_spans() {
    for (fix, expected) in [
        (
            "Run `plimsoll compare` *now*.",
            r"Run `plimsoll compare` \*now\*.",
        ),
        ("Run `<img>`.", r"Run \`&lt;img&gt;\`."),
        ("One ` only.", r"One \` only."),
    ] {
        let headline = Headline {
            fix: fix.to_owned(),
            ..Headline::default()
        };
        assert_contains(&render::markdown(&Document::new(headline)), &[expected]);
    }
}
