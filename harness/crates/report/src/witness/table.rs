//! Lists the witnesses of a finding in order of time.

use std::collections::BTreeMap;

use plimsoll_checkers::history::{Op, OpType, Value};

use super::elements::membership;
use super::focus::excerpt;
use super::scene::Scene;
use super::span::type_name;
use crate::document::{Cell, NarrowLayout, Table};
use crate::row;
use plimsoll_console::text::{join, text_if};

const MAX_VALUE_CHARS: usize = 240;
/// The limit for a value in a text report, or for a list that is also summarized.
const SHORT_VALUE_CHARS: usize = 56;

/// Builds the table. The bar numbers and times are included only if it accompanies a figure.
pub(super) fn table(scene: &Scene<'_>, with_figure: bool) -> Table {
    let history = scene.history;
    let mut rows = BTreeMap::from_iter(scene.witnesses.iter().copied());
    for &(position, number) in &scene.witnesses {
        // An invocation without a value, such as a dequeue, is meaningless without its result.
        let op = &history.ops()[position];
        if op.kind == OpType::Invoke && op.value == Value::None {
            rows.extend(history.partner(position).map(|result| (result, number)));
        }
    }
    let header = [
        "#", "index", "line", "process", "type", "f", "value", "time",
    ];
    let mut table = Table::new(&header).align_right(1..3).align_right(7..);
    table.narrow_layout = NarrowLayout::Inline;
    for (position, number) in rows {
        let op = &history.ops()[position];
        table.push(row![
            Cell::from(number.to_string()).alert_if(true),
            op.index.to_string(),
            history.line_of(position).to_string(),
            process(scene, op),
            type_name(op.kind),
            &op.f,
            value(scene, op, with_figure),
            text_if(scene.has_times, format!("{:.6} s", op.time as f64 / 1e9)),
        ]);
    }
    table.select(&|column| with_figure || (1..7).contains(&column))
}

fn process(scene: &Scene<'_>, op: &Op) -> String {
    let client = op.client.iter().map(|client| scene.client_name(client));
    let node = op.node.iter().map(|node| format!("at {node}"));
    match join(client.chain(node), " ").as_str() {
        "" => op.process.to_string(),
        origin => format!("{} ({origin})", op.process),
    }
}

fn value(scene: &Scene<'_>, op: &Op, is_wide: bool) -> String {
    let excerpt = |max_chars| excerpt(&op.value, scene.focus, max_chars);
    let value = match membership(&op.value, &scene.elements) {
        Some(summary) => format!("{} ({summary})", excerpt(SHORT_VALUE_CHARS)),
        None if is_wide => excerpt(MAX_VALUE_CHARS),
        None => excerpt(SHORT_VALUE_CHARS),
    };
    match &op.error {
        Some(error) => format!("{value} error: {error}"),
        None => value,
    }
}
