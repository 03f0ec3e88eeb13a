//! Draws the operations of one lane.
//!
//! A bar is filled for `ok`, hollow for `fail`, and striped and open-ended for `info`.

use maud::{Markup, html};
use plimsoll_checkers::history::{OpType, Process};

use super::axis::{percent, text_width};
use super::focus::{excerpt, label};
use super::scene::{Lane, Role, Scene};
use super::span::{Span, type_name};

/// A row with a witness is taller, because the label is above the bar.
const WITNESS_ROW_PX: u32 = 32;
const ROW_PX: u32 = 15;
/// The minimum width of a bar, in percent.
const MIN_WIDTH: f64 = 0.7;
/// The ratio of the plot widths on a desktop and a phone. Only a desktop labels the neighbors.
const DESKTOP_SCALE: f64 = 2.7;
const MAX_LABEL_CHARS: usize = 26;
const MAX_TOOLTIP_CHARS: usize = 160;

/// A bar with horizontal positions in percent.
struct Bar {
    span: Span,
    role: Role,
    from: f64,
    to: f64,
    label: String,
    /// The start and end of a witness's label.
    label_extent: (f64, f64),
}

pub(super) fn draw(scene: &Scene<'_>, lane: &Lane) -> Markup {
    let mut rows: Vec<Vec<Bar>> = Vec::new();
    for &(span, role) in &lane.bars {
        let bar = Bar::new(scene, span, role);
        let has_room = |row: &&mut Vec<Bar>| row.iter().all(|earlier| bar.can_follow(earlier));
        match rows.iter_mut().find(has_room) {
            Some(row) => row.push(bar),
            None => rows.push(vec![bar]),
        }
    }
    let mut placed = Vec::new();
    let mut height = 3;
    for row in &rows {
        let has_witness = row.iter().any(|bar| bar.role.is_witness());
        height += if has_witness { WITNESS_ROW_PX } else { ROW_PX };
        for (index, bar) in row.iter().enumerate() {
            let free_until = row.get(index + 1).map_or(100.0, |next| next.from);
            placed.push((bar, height - 9, free_until));
        }
    }
    html! {
        svg.witness-ops height=(height) {
            @for (bar, y, _) in &placed { (bar.shape(scene, *y)) }
            // Gaps fade the bars that cross them, but not the labels.
            @for (before, after) in scene.axis.gaps() {
                @let width = percent(after.left - before.right - 0.2);
                rect.cover x=(percent(before.right + 0.1)) width=(width) height="100%" {}
            }
            @for (bar, y, free_until) in placed { (bar.text(y, free_until)) }
        }
    }
}

impl Bar {
    fn new(scene: &Scene<'_>, span: Span, role: Role) -> Self {
        let (invoke, completion) = (span.invoke(scene.history), span.completion(scene.history));
        let from = scene.x(span.from);
        let end = if invoke.process == Process::Nemesis {
            from
        } else {
            match (span.to, span.outcome(scene.history)) {
                // An indeterminate operation can take effect at any later time.
                (Some(to), OpType::Info) => scene.axis.segment_end(scene.time(to)),
                (Some(to), _) => scene.x(to),
                (None, _) => 100.0,
            }
        };
        let to = end.max(from + MIN_WIDTH);
        let label = label(invoke, completion, scene.focus, MAX_LABEL_CHARS);
        let label_extent = match text_width(&format!("00 {label}")) {
            width if from + width <= 100.0 => (from, from + width),
            width => ((to - width).max(0.0), to.max(width)),
        };
        Self {
            span,
            role,
            from,
            to,
            label,
            label_extent,
        }
    }

    fn can_follow(&self, earlier: &Self) -> bool {
        let both_labeled = self.role.is_witness() && earlier.role.is_witness();
        let (_, earlier_label_end) = earlier.label_extent;
        let (label_start, _) = self.label_extent;
        let labels_overlap = both_labeled && earlier_label_end > label_start;
        earlier.to <= self.from + 0.05 && !labels_overlap
    }

    /// Draws the bar, centered vertically on `y`.
    fn shape(&self, scene: &Scene<'_>, y: u32) -> Markup {
        let (class, height) = match self.role {
            Role::Witness(_) => ("witness", 11),
            Role::SameValue => ("nearby same", 8),
            Role::Nearby => ("nearby", 8),
        };
        let (from, to) = (percent(self.from), percent(self.to));
        let outcome = self.span.outcome(scene.history);
        html! {
            g.(class) {
                title { (self.tooltip(scene)) }
                @if self.span.invoke(scene.history).process == Process::Nemesis {
                    circle cx=(from) cy=(y) r="4.5" {}
                } @else {
                    rect.(type_name(outcome)) x=(from) y=(y - height / 2)
                        width=(percent(self.to - self.from)) height=(height) rx="1.5" {}
                    @if outcome == OpType::Info {
                        @let timeout = self.span.to.map_or(self.to, |to| scene.x(to));
                        @let timeout = percent(timeout.max(self.from + MIN_WIDTH));
                        line.pending x1=(from) x2=(timeout) y1=(y) y2=(y) stroke-width=(height) {}
                        line.open x1=(timeout) x2=(to) y1=(y) y2=(y) {}
                    }
                }
            }
        }
    }

    fn text(&self, y: u32, free_until: f64) -> Markup {
        let (start, end) = self.label_extent;
        html! {
            @if let Role::Witness(number) = self.role {
                @let (anchor, x) = if start < self.from { ("end", end) } else { ("start", start) };
                text text-anchor=(anchor) x=(percent(x)) y=(y - 10) {
                    tspan.number { (number) } " " (self.label)
                }
            } @else if text_width(&self.label) / DESKTOP_SCALE <= free_until - self.to {
                text.context x=(percent(self.to)) dx="4" y=(y + 4) { (self.label) }
            }
        }
    }

    fn tooltip(&self, scene: &Scene<'_>) -> String {
        let invoke = self.span.invoke(scene.history);
        let input = excerpt(&invoke.value, scene.focus, MAX_TOOLTIP_CHARS);
        let (index, process, f) = (invoke.index, invoke.process, &invoke.f);
        let request = format!("op {index}, process {process}: {f} {input}");
        if process == Process::Nemesis {
            return request;
        }
        match self.span.to.zip(self.span.completion(scene.history)) {
            None => format!("{request}; never completed"),
            Some((to, op)) => {
                let result = match &op.error {
                    Some(error) => error.clone(),
                    None => excerpt(&op.value, scene.focus, MAX_TOOLTIP_CHARS),
                };
                let took = scene.format_length(scene.time(to) - scene.time(self.span.from));
                format!("{request}; {} after {took}: {result}", type_name(op.kind))
            }
        }
    }
}
