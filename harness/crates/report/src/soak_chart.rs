//! Draws the findings and the coverage of a series of soaks, with one column for each soak.

use maud::{Markup, html};

use crate::document::Block;
use crate::outcome::{Outcome, Status};
use crate::render::html::status_class;
use plimsoll_console::numbers::{count, counted};

/// The styles that a page with this chart needs.
pub const STYLESHEET: &str = include_str!("../assets/soak.css");
/// The labels of more columns would not fit on a phone.
pub const COLUMNS_MAX: usize = 14;

const BAR_HEIGHT_PX: f64 = 56.0;
const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// One soak.
#[derive(Debug)]
pub struct SoakColumn {
    /// Its start time, in RFC 3339 format.
    pub started_utc: String,
    /// The number of its runs that were conclusive.
    pub conclusive_runs: u64,
    /// The number of situations that they reached.
    pub situations_reached: u64,
    /// The number of situations that its workloads can reach.
    pub situations_possible: u64,
}

/// One finding.
#[derive(Debug)]
pub struct FindingRow {
    /// What happened, in words.
    pub title: String,
    /// Its signature.
    pub signature: String,
    /// What changed in the last column, such as `New`.
    pub change: String,
    /// The path of its page, if it has one. It must be trusted.
    pub link: Option<String>,
    /// Its result in each soak, or `None` where it was not seen.
    pub results: Vec<Option<Outcome>>,
}

/// Returns a grid of `findings` by soak, above bars for the coverage. The oldest soak comes first.
pub fn figure(soaks: &[SoakColumn], findings: &[FindingRow]) -> Block {
    Block::Figure(html! {
        figure.soaks {
            (dates(soaks))
            @for finding in findings { (finding_row(soaks, finding)) }
            (situations(soaks))
            (runs(soaks))
            @if !findings.is_empty() { (legend()) }
        }
    })
}

/// Formats a start time as in `2026-01-02 01:17 UTC`.
pub fn start_time(utc: &str) -> String {
    match (utc.get(..10), utc.get(11..16)) {
        (Some(date), Some(time)) => format!("{date} {time} UTC"),
        _ => utc.to_owned(),
    }
}

fn month(utc: &str) -> Option<&'static str> {
    let number: usize = utc.get(5..7)?.parse().ok()?;
    MONTHS.get(number.checked_sub(1)?).copied()
}

fn dates(soaks: &[SoakColumn]) -> Markup {
    html! {
        div.soak-row.soak-dates {
            div { small { "One column for each soak. This one is the last." } }
            div.soak-strip {
                @for soak in soaks {
                    @let utc = soak.started_utc.as_str();
                    span title=(start_time(utc)) {
                        (month(utc).unwrap_or_default()) br; (utc.get(8..10).unwrap_or_default())
                    }
                }
            }
        }
    }
}

fn finding_row(soaks: &[SoakColumn], finding: &FindingRow) -> Markup {
    html! {
        div.soak-row {
            div {
                @if !finding.change.is_empty() { b { (finding.change) ": " } }
                @if let Some(link) = &finding.link { a href=(link) { (finding.title) } }
                @else { (finding.title) }
                small { code { (finding.signature) } }
            }
            div.soak-strip {
                @for (soak, result) in soaks.iter().zip(&finding.results) { (mark(soak, *result)) }
            }
        }
    }
}

fn mark(soak: &SoakColumn, result: Option<Outcome>) -> Markup {
    let (class, words) = match result {
        Some(result) => (status_class(result.status()), result.to_string()),
        None => ("absent", "not seen".to_owned()),
    };
    let label = format!("{}: {words}", start_time(&soak.started_utc));
    html! { span role="img" aria-label=(label) title=(label) { i.soak-mark.(class) {} } }
}

fn situations(soaks: &[SoakColumn]) -> Markup {
    let possible = soaks.iter().map(|soak| soak.situations_possible);
    let full = possible.max().unwrap_or(0);
    html! {
        div.soak-row {
            div { "Situations reached" small { "A full bar would be " (count(full)) "." } }
            div.soak-strip {
                @for soak in soaks {
                    @let reached = soak.situations_reached;
                    @let label = format!("{}: {reached} of {}", start_time(&soak.started_utc), soak.situations_possible);
                    span title=(label) { (reached) i.soak-bar style=(height(reached, full)) {} }
                }
            }
        }
    }
}

/// A count of runs can be too wide for its column, so only the last and the largest are written out.
fn runs(soaks: &[SoakColumn]) -> Markup {
    let counts = soaks.iter().map(|soak| soak.conclusive_runs);
    let most = counts.max().unwrap_or(0);
    let last = soaks.last().map_or(0, |soak| soak.conclusive_runs);
    html! {
        div.soak-row {
            div {
                "Conclusive runs"
                small { "This soak had " (count(last)) ". The tallest bar is " (count(most)) "." }
            }
            div.soak-strip {
                @for soak in soaks {
                    @let label = format!("{}: {}", start_time(&soak.started_utc), counted(soak.conclusive_runs, "run"));
                    span role="img" aria-label=(label) title=(label) {
                        i.soak-bar.muted style=(height(soak.conclusive_runs, most)) {}
                    }
                }
            }
        }
    }
}

fn height(value: u64, full: u64) -> String {
    let share = value.min(full) as f64 / full.max(1) as f64;
    format!("height:{:.0}px", share * BAR_HEIGHT_PX)
}

fn legend() -> Markup {
    let keys = [
        (status_class(Status::Invalid), "forbidden"),
        (status_class(Status::Permitted), "permitted"),
        (status_class(Status::Unknown), "inconclusive"),
        ("absent", "not seen"),
    ];
    html! {
        figcaption.legend {
            @for (class, words) in keys { span { i.sw.soak-mark.(class) {} (words) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::Effect;

    fn soak(started_utc: &str, conclusive_runs: u64) -> SoakColumn {
        SoakColumn {
            started_utc: started_utc.to_owned(),
            conclusive_runs,
            situations_reached: 14,
            situations_possible: 28,
        }
    }

    #[test]
    fn every_mark_says_in_words_what_it_shows() {
        let soaks = [soak("2026-01-02T01:17:00Z", 0), soak("damaged", 9)];
        let finding = FindingRow {
            title: "<script>".to_owned(),
            signature: "a.b.c".to_owned(),
            change: "New".to_owned(),
            link: None,
            results: vec![None, Some(Outcome::Forbidden(Effect::Loss))],
        };
        let Block::Figure(markup) = figure(&soaks, &[finding]) else {
            panic!("not a figure");
        };
        let html = markup.into_string();
        for part in [
            "2026-01-02 01:17 UTC: not seen",
            "damaged: loss, forbidden",
            "Jan<br>02",
            "&lt;script&gt;",
            "height:28px",
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
    }
}
