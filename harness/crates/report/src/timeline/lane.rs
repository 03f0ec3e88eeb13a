//! The time axis and the frame that all lanes share.

use maud::{Markup, Render, html};

use plimsoll_console::escape::printable_json;
use plimsoll_console::numbers::round_step;

const MAX_TICKS: f64 = 13.0;

/// An axis from the start of the run to its end.
#[derive(Clone, Copy)]
pub(super) struct TimeAxis {
    pub end_ns: u64,
}

impl TimeAxis {
    pub fn end_ms(self) -> f64 {
        millis(self.end_ns)
    }

    pub fn percent(self, time_ns: u64) -> f64 {
        (time_ns as f64 / self.end_ns as f64 * 100.0).min(100.0)
    }

    /// Returns the CSS position of an instant.
    pub fn left(self, time_ns: u64) -> String {
        format!("left:{:.3}%", self.percent(time_ns))
    }

    /// Returns the CSS position and width of an interval.
    pub fn span(self, from_ns: u64, to_ns: u64) -> String {
        let width = self.percent(to_ns) - self.percent(from_ns);
        format!("{};width:{width:.3}%", self.left(from_ns))
    }

    /// Returns the times of the ticks, leaving room for the last label.
    pub fn ticks(self) -> impl Iterator<Item = u64> {
        (0..self.end_ns / 100 * 97).step_by(round_step(self.end_ns as f64 / MAX_TICKS) as usize)
    }

    /// Wraps `paths` in an SVG element whose x unit is a millisecond and whose y axis runs down
    /// from 0 to `height`. `ticks` are the labels of the y axis.
    pub fn chart(
        self,
        label: &str,
        height: f64,
        ticks: &[(f64, String)],
        paths: &Markup,
    ) -> Markup {
        html! {
            div.y-axis aria-hidden="true" {
                @for (y, text) in ticks { span.y style=(format!("--y:{:.4}", y / height)) { (text) } }
            }
            svg viewBox={ "0 0 " (self.end_ms()) " " (height) } preserveAspectRatio="none"
                role="img" aria-label=(label)
            {
                path.rule d={ @for (y, _) in ticks { (format!("M0 {y:.1}H{}", self.end_ms())) } } {}
                (paths)
            }
        }
    }
}

/// Converts nanoseconds to milliseconds, with microsecond precision.
pub(super) fn millis(time_ns: u64) -> f64 {
    (time_ns / 1000) as f64 / 1000.0
}

/// One row of the timeline.
#[derive(Default)]
pub(super) struct Lane {
    pub class: &'static str,
    pub title: String,
    pub subtitle: String,
    /// The text to show for the cursor, from each time in nanoseconds until the next.
    pub readout: Vec<(u64, String)>,
    /// Inputs below the subtitle.
    pub controls: Markup,
    pub plot: Markup,
    /// The CSS class and meaning of each symbol in the plot.
    pub legend: Vec<(&'static str, &'static str)>,
}

impl Render for Lane {
    fn render(&self) -> Markup {
        let steps = printable_json(&serde_json::json!(self.readout).to_string());
        html! {
            div.lane.(self.class) {
                div.lane-label { div {
                    b { (self.title) }
                    output aria-live="off" data-steps=(steps) {}
                    small { (self.subtitle) }
                    (self.controls)
                } }
                (self.plot)
            }
        }
    }
}
