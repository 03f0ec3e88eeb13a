//! Renders a document as a self-contained HTML page.
//!
//! A page loads no external resources and is readable without JavaScript. It supports light and
//! dark themes, phones and printing.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use maud::{DOCTYPE, Markup, PreEscaped, Render, html};

use crate::document::{
    Block, Cell, Document, Fact, Headline, Item, NarrowLayout, Section, Status, Table,
};
use plimsoll_console::escape::printable;
use plimsoll_console::text::capitalize;

const CSS: &str = include_str!("../../assets/page.css");
const SCRIPT: &str = include_str!("../../assets/copy.js");

/// Renders `document` as a complete page.
pub fn html(document: &Document) -> String {
    let headline = &document.headline;
    let Headline {
        text,
        highlight,
        explanation,
        context,
        ..
    } = headline;
    let status = headline.status();
    let body = html! {
        @if !document.links.is_empty() {
            nav.links aria-label="Related pages" {
                @for link in &document.links { a href=(link.href) { (link.text) } }
            }
        }
        header.verdict.(status.map_or("", status_class)) {
            div.tag {
                @if let Some(status) = status { b { (status) " " (headline.label()) } }
                span { (context) }
            }
            h1 {
                @if let Some(rest) = text.strip_prefix(highlight) { em { (highlight) } (with_whole_flags(rest)) }
                @else { (with_whole_flags(text)) }
            }
            p.why { (with_whole_flags(explanation)) }
            dl.answers {
                @for answer in headline.answers() {
                    div { dt { (answer.name) } dd { (with_code(&answer.value.text)) } }
                }
            }
            (blocks(&document.summary))
        }
        (sections(&document.sections))
        footer { "plimsoll " (env!("CARGO_PKG_VERSION")) }
    };
    page(&headline.title(), document.stylesheet, &body)
}

/// Wraps `body` in a page that has the standard styles followed by `stylesheet`.
pub(crate) fn page(title: &str, stylesheet: &'static str, body: &Markup) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                title { "plimsoll: " (title) }
                style { (PreEscaped(CSS)) (PreEscaped(stylesheet)) }
            }
            body {
                main { (body) }
                script { (PreEscaped(SCRIPT)) }
            }
        }
        "\n"
    };
    // Templates escape markup, but not control characters.
    printable(&page.into_string())
}

/// Returns the CSS class that selects the color of `status`.
pub fn status_class(status: Status) -> &'static str {
    match status {
        Status::Valid => "o-kept",
        Status::Permitted => "o-permitted",
        Status::Invalid => "o-broken",
        Status::Unknown => "o-unknown",
    }
}

/// Renders the icon. The shapes differ so that they do not depend on color.
impl Render for Status {
    fn render(&self) -> Markup {
        html! {
            svg.icon viewBox="0 0 16 16" aria-hidden="true" {
                @match self {
                    Self::Valid => { circle cx="8" cy="8" r="5" fill="currentColor" {} }
                    Self::Permitted => { path d="M8 1.5 14.5 8 8 14.5 1.5 8Z" {} }
                    Self::Invalid => { path d="M2 2h12v12H2ZM5 5l6 6M11 5l-6 6" {} }
                    Self::Unknown => { circle cx="8" cy="8" r="6" stroke-dasharray="2.6 2" {} }
                }
            }
        }
    }
}

/// Renders `text`, in which a pair of backticks encloses a command or a name.
fn with_code(text: &str) -> Markup {
    let has_pairs = text.matches('`').count().is_multiple_of(2);
    if !has_pairs {
        return with_whole_flags(text);
    }
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index % 2 == 1 { code { (with_whole_flags(part)) } } @else { (with_whole_flags(part)) }
        }
    }
}

/// Renders `text` so that a browser does not break a flag such as `--min-insync` at a hyphen.
fn with_whole_flags(text: &str) -> Markup {
    let is_flag = |word: &str| word.trim_start_matches('(').starts_with("--");
    html! {
        @for (index, word) in text.split(' ').enumerate() {
            @if index > 0 { " " }
            @if is_flag(word) { span.option { (word) } } @else { (word) }
        }
    }
}

fn sections(sections: &[Section]) -> Markup {
    html! {
        @for section in sections.iter().filter(|section| !section.is_empty()) {
            section {
                @if !section.title.is_empty() { h2 { (section.title) } }
                (blocks(&section.blocks))
            }
        }
    }
}

fn blocks(blocks: &[Block]) -> Markup {
    html! { @for block in blocks { (block) "\n" } }
}

impl Render for Block {
    fn render(&self) -> Markup {
        if self.is_empty() {
            return Markup::default();
        }
        match self {
            Self::Heading(item) => html! { h3.heading { (item) } },
            Self::Paragraph(text) => html! { p.text { (with_code(text)) } },
            Self::Note(text) => html! { p.cap { (with_code(text)) } },
            Self::List(items) => html! { ul.items { @for item in items { li { (item) } } } },
            Self::Metrics(metrics) => html! {
                dl.metrics {
                    @for Fact { name, value, note } in metrics {
                        div { dt { (capitalize(name)) } dd { (value) small { (note) } } }
                    }
                }
            },
            Self::Settings(facts) => definition_list("set", facts),
            Self::Facts(facts) => definition_list("facts", facts),
            Self::Table(table) => table.render(),
            Self::Command(label, text) => command(label, text),
            Self::Listing(caption, text) => listing(caption, text),
            Self::Columns(parts) => html! { div.columns { (sections(parts)) } },
            Self::Details(section) => html! {
                details { summary { (section.title) } (blocks(&section.blocks)) }
            },
            Self::Figure(markup) => markup.clone(),
        }
    }
}

impl Render for Item {
    fn render(&self) -> Markup {
        match self.status {
            Some(status) => html! {
                span.status.(status_class(status)) { (status) span { (with_whole_flags(&self.text)) } }
            },
            None => with_code(&self.text),
        }
    }
}

fn definition_list(class: &str, facts: &[Fact]) -> Markup {
    html! { dl.(class) { @for fact in facts { div { dt { (fact.name) } dd { (fact.value) } } } } }
}

fn listing(caption: &str, text: &str) -> Markup {
    let id = BuildHasherDefault::<DefaultHasher>::new().hash_one(text);
    html! {
        p { (caption) }
        div.cmd role="group" aria-label=(caption) {
            pre id={ "listing-" (id) } {
                @if text.contains('\n') { (text) } @else { (command_line(text)) }
            }
            button.js-only data-copy={ "#listing-" (id) } aria-live="polite" { "Copy" }
        }
    }
}

fn command(label: &str, text: &str) -> Markup {
    // A page can have several commands, so the id is derived from the content.
    let id = BuildHasherDefault::<DefaultHasher>::new().hash_one((label, text));
    html! {
        div.cmd role="group" aria-label=(label) {
            pre id={ "command-" (id) } { (command_line(text)) }
            button.js-only data-copy={ "#command-" (id) } aria-live="polite" { "Copy" }
        }
    }
}

/// Renders `text` in spans, each of which keeps an option and its value on one line.
fn command_line(text: &str) -> Markup {
    html! {
        @for (index, part) in text.split(" --").enumerate() {
            @if index == 0 { span { (part) } } @else { " " span { "--" (part) } }
        }
    }
}

impl Render for Table {
    fn render(&self) -> Markup {
        let (class, has_labels) = match self.narrow_layout {
            // Two columns fit on a phone as they are.
            NarrowLayout::Grid if self.header.len() <= 2 => ("pair", false),
            NarrowLayout::Grid => ("st", true),
            NarrowLayout::Inline => ("inline", true),
            NarrowLayout::Scroll => ("plain", false),
        };
        let alignment = |column: usize| self.right_aligned[column].then_some("n");
        html! {
            div.scroll tabindex="0" role="region" aria-label=(self.header.join(", ")) {
                table.(class) {
                    thead { tr {
                        @for (column, name) in self.header.iter().enumerate() {
                            th scope="col" class=[alignment(column)] { (name) }
                        }
                    } }
                    tbody { @for row in &self.rows { tr {
                        @for (column, cell) in row.iter().enumerate() {
                            @let label = (has_labels && column > 0).then(|| &self.header[column]);
                            td id=[&cell.id] class=[alignment(column)] data-h=[label] { (cell) }
                        }
                    } } }
                }
            }
        }
    }
}

impl Render for Cell {
    fn render(&self) -> Markup {
        match &self.link {
            Some(link) => {
                html! { a href=(link) class=[self.is_alert.then_some("alert")] data-t=[link.strip_prefix("#t=")] { (self.text) } }
            }
            None if self.is_alert => html! { b.alert { (self.text) } },
            None => with_whole_flags(&self.text),
        }
    }
}
