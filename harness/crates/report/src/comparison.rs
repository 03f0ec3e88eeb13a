//! The figures of a page that compares configurations: a bar chart with a row for each configuration,
//! and a small timeline for each run.
//!
//! The chart is a table whose cells have a bar below their text, so it can be read without the bars.

use std::collections::BTreeSet;

use maud::{Markup, html};

use crate::document::{Block, Item};
pub use crate::timeline::{SmallTimeline, TimelineGroup, TimelineRow, small_timelines};

/// The CSS for these figures, and for [the drawing of sites](crate::sites::SiteMap::drawing).
pub const STYLESHEET: &str = concat!(
    include_str!("../assets/sites.css"),
    include_str!("../assets/comparison.css")
);
/// The width of the longest finite bar in a column that also has an infinite one, in percent.
const FINITE_WIDTH: f64 = 70.0;

/// A column of the chart. Its bars start at zero, and share a scale.
#[derive(Debug)]
pub struct ChartColumn {
    /// What it measures.
    pub title: String,
    /// A few words on how to read it, such as "lower is better".
    pub hint: String,
}

/// One configuration in the chart.
#[derive(Debug)]
pub struct ChartRow {
    /// Its name.
    pub name: String,
    /// Its result.
    pub caption: Item,
    /// Whether to highlight it.
    pub is_recommended: bool,
    /// One for each column.
    pub bars: Vec<Bar>,
}

/// One figure in the chart.
#[derive(Debug, Default)]
pub struct Bar {
    /// The figure as text.
    pub text: String,
    /// Smaller text below the bar.
    pub note: String,
    /// Selects the color.
    pub kind: BarKind,
    /// Infinity is for a time that did not end. There is no bar for `None` or 0.
    pub length: Option<f64>,
    /// The single measurements behind the figure, which are drawn as strokes.
    pub samples: Vec<f64>,
}

/// What a bar measures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BarKind {
    /// Records that were lost or are missing.
    Loss,
    /// Time without writes.
    Downtime,
    /// Latency or throughput.
    #[default]
    Speed,
}

impl BarKind {
    fn class(self) -> &'static str {
        match self {
            Self::Loss => "loss",
            Self::Downtime => "downtime",
            Self::Speed => "speed",
        }
    }
}

/// Draws the chart. `row_title` says what a row is, such as "layout".
pub fn chart(row_title: &str, columns: &[ChartColumn], rows: &[ChartRow]) -> Block {
    let scales = Vec::from_iter((0..columns.len()).map(|column| scale(rows, column)));
    Block::Figure(html! {
        figure.trade {
            table.st {
                thead { tr {
                    th scope="col" { (row_title) }
                    @for column in columns { th scope="col" { (column.title) small { (column.hint) } } }
                } }
                tbody { @for row in rows {
                    tr.recommended[row.is_recommended] {
                        td { b { (row.name) } (row.caption) }
                        @for ((bar, column), scale) in row.bars.iter().zip(columns).zip(&scales) {
                            td data-h=(column.title) { (draw(bar, *scale)) }
                        }
                    }
                } }
            }
        }
    })
}

/// Returns the width of one unit of the values in `column`, in percent of the column's width.
fn scale(rows: &[ChartRow], column: usize) -> f64 {
    let bars = rows.iter().filter_map(|row| row.bars.get(column));
    let values = bars.flat_map(|bar| bar.length.iter().chain(&bar.samples));
    let (finite, endless): (Vec<f64>, Vec<f64>) =
        values.copied().partition(|value| value.is_finite());
    let width = if endless.is_empty() {
        100.0
    } else {
        FINITE_WIDTH
    };
    let longest = finite.into_iter().fold(0.0, f64::max);
    if longest > 0.0 { width / longest } else { 1.0 }
}

fn draw(bar: &Bar, scale: f64) -> Markup {
    let percent = |value: f64| format!("{:.1}%", (value * scale).min(100.0));
    let length = bar.length.filter(|length| *length > 0.0);
    let is_loss = bar.kind == BarKind::Loss && length.is_some();
    // Many runs can end up at the same place.
    let strokes = BTreeSet::from_iter(bar.samples.iter().map(|sample| percent(*sample)));
    html! {
        span.alert[is_loss] { (bar.text) }
        span.track.(bar.kind.class()) aria-hidden="true" {
            @if let Some(length) = length {
                i.endless[length.is_infinite()] style={ "width:" (percent(length)) } {}
                @for left in &strokes { b style={ "left:" (left) } {} }
            }
        }
        small { (bar.note) }
    }
}

#[cfg(test)]
mod tests {
    use maud::Render;

    use super::*;

    #[test]
    fn a_column_has_one_scale_and_no_bar_for_nothing() {
        let row = |length: Option<f64>| ChartRow {
            name: "<acks>".to_owned(),
            caption: Item::from(String::new()),
            is_recommended: false,
            bars: vec![Bar {
                length,
                ..Bar::default()
            }],
        };
        let rows = [None, Some(0.0), Some(1.0), Some(2.0), Some(f64::INFINITY)].map(row);
        let columns = [ChartColumn {
            title: "downtime".to_owned(),
            hint: "".to_owned(),
        }];
        let page = chart("layout", &columns, &rows).render().into_string();
        assert_eq!(page.matches("width:").count(), 3, "{page}");
        for part in ["width:35.0%", "width:70.0%", "width:100.0%", "&lt;acks&gt;"] {
            assert!(page.contains(part), "{part}: {page}");
        }
    }
}
