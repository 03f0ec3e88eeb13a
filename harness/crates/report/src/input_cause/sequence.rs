//! Draws the life of an input as a sequence diagram.
//!
//! It is a CSS grid, so that its text wraps on a narrow screen. Column 1 has the times. Each actor has
//! two columns, with its lifeline between them.

use maud::{Markup, html};
use plimsoll_checkers::cause::{Life, LifeEvent, Step};
use plimsoll_checkers::history::request_log::Reply;

use super::wording;
use plimsoll_console::numbers::seconds;

const CLUSTER: &str = "Kafka";

pub(super) fn diagram(life: &Life, caption: &str) -> Markup {
    let mut actors = vec![CLUSTER];
    for name in life
        .events
        .iter()
        .filter_map(|event| event.instance.as_deref())
    {
        if !actors.contains(&name) {
            actors.push(name);
        }
    }
    let style = format!(
        "--columns:{};--rows:{}",
        2 * actors.len(),
        life.events.len() + 1
    );
    html! {
        figure.sequence {
            figcaption.cap { (caption) }
            div style=(style) {
                @for (actor, name) in actors.iter().enumerate() {
                    b.actor style=(place(1, lifeline(actor) - 1, lifeline(actor) + 1)) { (name) }
                    i.lifeline style={ "grid-column:" (lifeline(actor)) } {}
                }
                @for (event, row) in life.events.iter().zip(2..) {
                    time style=(place(row, 1, 2)) { (seconds(event.time_ns)) " s" }
                    (message(event, life.id, &actors, row))
                }
            }
        }
    }
}

/// Returns the grid line of an actor's lifeline.
fn lifeline(actor: usize) -> usize {
    2 * actor + 3
}

fn place(row: usize, from: usize, to: usize) -> String {
    format!("grid-area:{row}/{from}/auto/{to}")
}

fn message(event: &LifeEvent, id: i64, actors: &[&str], row: usize) -> Markup {
    let name = event.instance.as_deref().unwrap_or(CLUSTER);
    let own = lifeline(actors.iter().position(|actor| *actor == name).unwrap_or(0));
    let arrow = (lifeline(0), own);
    let note = (own - 1, own + 1);
    let all_actors = (2, lifeline(actors.len()) - 1);
    let (class, (from, to)) = match event.step {
        Step::Fetched(..)
        | Step::FetchedPart
        | Step::Replied(Reply::Ok)
        | Step::EnteredGeneration(_) => ("arrow inward", arrow),
        Step::Replied(_) => ("arrow inward bad", arrow),
        Step::Sent(..)
        | Step::Committed(_)
        | Step::TriedToCommit(_)
        | Step::AddedOffset(..)
        | Step::CommittedTransaction
        | Step::AbortedTransaction
        | Step::Joined
        | Step::LastHeartbeat
        | Step::Left => ("arrow outward", arrow),
        Step::Discarded | Step::DroppedOut | Step::Terminated | Step::Killed | Step::Exited(_) => {
            ("note bad", note)
        }
        Step::ExitedAgain(_) => ("note bad", all_actors),
        Step::PartWritten(..) | Step::Irregular(..) => ("note", note),
        Step::Written(..) | Step::Accepted | Step::Retried(_) | Step::Started => ("note", note),
        Step::Fault(_) | Step::Healed(_) => ("note fault", all_actors),
    };
    html! {
        p class=(class) style=(place(row, from, to)) {
            @if let Some(instance) = &event.instance { span.sr { (instance) " " } }
            span { (wording::step(&event.step, id)) }
        }
    }
}
