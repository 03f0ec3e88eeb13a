//! Shows the *witnesses* of a finding, which are the operations that prove it.
//!
//! The figure draws them among nearby operations and faults. Each lane is an SVG element with
//! positions in percent, so that text keeps its size on any screen.

mod axis;
mod bars;
mod elements;
mod focus;
mod header;
mod neighbors;
mod scene;
mod span;
mod table;
#[cfg(test)]
mod tests;

use maud::{Markup, html};
use plimsoll_checkers::history::History;
use plimsoll_checkers::{FaultWindow, Finding};

use crate::document::Block;
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{join, text_if, truncate};
use scene::{MAX_NAME_CHARS, Scene};

/// Explains the symbols of the figures.
pub(crate) fn legend(is_log: bool) -> Block {
    Block::Figure(html! {
        p.witness-legend {
            span { i.witness {} "evidence, numbered as in the table" }
            span { i.nearby {} "nearby operation" }
            span { i.fail {} "failed" }
            span { i.info {} "indeterminate" }
            span { i.band {} "active fault" }
            span { i.gap {} "omitted time (each side has its own scale)" }
        }
        p.cap {
            @if is_log { "Labels: send VALUE at OFFSET; poll OFFSET: VALUE; poll FIRST to LAST offset." }
            @else { "Dark gray marks other operations on the same value." }
        }
    })
}

/// Returns a table of the witnesses, after a figure if `with_figure` is set.
pub(crate) fn blocks(
    history: &History,
    faults: &[FaultWindow],
    finding: &Finding,
    with_figure: bool,
) -> Vec<Block> {
    let Some(scene) = Scene::new(history, faults, &finding.ops, finding.into()) else {
        return Vec::new();
    };
    let omitted = format!(
        "Not shown: {}.",
        counted(scene.omitted as u64, "more operation")
    );
    vec![
        Block::Figure(html! { @if with_figure { (figure(&scene)) } }),
        table::table(&scene, with_figure).into(),
        Block::Note(text_if(scene.omitted > 0, omitted)),
    ]
}

fn figure(scene: &Scene<'_>) -> Markup {
    html! {
        figure.witness-plot role="img" aria-label="Timeline of the operations in the table below" {
            (header::header(scene))
            @for lane in &scene.lanes {
                @let processes = join(lane.processes.iter().map(u64::to_string), ", ");
                div.witness-lane.quiet[!lane.has_witness()] {
                    div.witness-label title=(lane.name) {
                        b { (truncate(&lane.name, MAX_NAME_CHARS)) }
                        @if lane.has_witness() && !processes.is_empty() {
                            " " small { "process " (truncate(&processes, MAX_NAME_CHARS)) }
                        }
                    }
                    (bars::draw(scene, lane))
                }
            }
        }
    }
}
