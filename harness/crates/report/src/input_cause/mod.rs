//! Tells the author of an application what a bug is, how one input met it, and how to fix it.

mod sequence;
mod wording;

use plimsoll_checkers::cause::{CauseSummary, Life};

use crate::document::{Block, Item};
use crate::numbers::seconds;
use crate::text::truncate;

/// The CSS of the figure in [`evidence`].
pub const STYLESHEET: &str = include_str!("../../assets/sequence.css");
const PAYLOAD_CHARS_MAX: usize = 400;

/// Returns the fix, the life of the finding's example, its `payload` if that is known, and the log.
/// It needs no fix if the headline has that. A page has the life as a sequence diagram, and any other
/// format as a list.
pub fn evidence(
    found: &CauseSummary,
    needs_fix: bool,
    payload: Option<&str>,
    is_page: bool,
) -> Vec<Block> {
    let mut blocks = Vec::new();
    if needs_fix {
        blocks.extend(fix(found));
    }
    blocks.extend(example(found, payload, is_page));
    blocks
}

fn fix(found: &CauseSummary) -> Option<Block> {
    let label = if found.kind.is_unknown() {
        "Next"
    } else {
        "Fix"
    };
    let text = found.kind.recommendation()?;
    Some(Block::Paragraph(format!("{label}: {text}")))
}

fn example(found: &CauseSummary, payload: Option<&str>, is_page: bool) -> Vec<Block> {
    let mut blocks = Vec::new();
    if let Some(life) = &found.life {
        blocks.push(if is_page {
            Block::Figure(sequence::diagram(life))
        } else {
            Block::Listing(format!("Input {}", life.id), lines(life))
        });
        let payload = truncate(payload.unwrap_or_default(), PAYLOAD_CHARS_MAX);
        blocks.push(Block::Listing("Its payload".to_owned(), payload));
        blocks.extend(life.log.iter().map(|log| {
            let caption = format!("The log of {} at that time, errors first", log.instance);
            Block::Listing(caption, log.lines.join("\n"))
        }));
    }
    blocks
}

/// Returns the blocks of a run's report for one cause. It needs no fix if the headline has that.
pub(crate) fn of_run(found: &CauseSummary, needs_fix: bool, is_page: bool) -> Vec<Block> {
    let heading = format!("{}: {}", found.anomaly, found.kind.title());
    let mut blocks = vec![Block::Heading(Item::from(heading))];
    blocks.extend(evidence(found, needs_fix, None, is_page));
    blocks
}

fn lines(life: &Life) -> String {
    let lines = life.events.iter().map(|event| {
        let actor = event.instance.as_ref().map(|name| format!("{name} "));
        let text = wording::step(&event.step, life.id);
        format!(
            "{:>8} s  {}{text}",
            seconds(event.time_ns),
            actor.unwrap_or_default()
        )
    });
    Vec::from_iter(lines).join("\n")
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Anomaly;
    use plimsoll_checkers::cause::{CauseKind, LifeEvent, LogExcerpt, Step};

    use super::*;
    use crate::document::{Document, Headline};
    use crate::render;

    #[test]
    fn every_format_has_the_life_the_payload_the_log_and_the_fix() {
        let event = |step| LifeEvent {
            time_ns: 1,
            instance: Some("app-1".to_owned()),
            step,
        };
        let found = CauseSummary {
            kind: CauseKind::CommittedBeforeWork,
            anomaly: Anomaly::LostInput,
            inputs: 1,
            message: String::new(),
            life: Some(Life {
                id: 7,
                events: vec![event(Step::Fetched(3, 9)), event(Step::Committed(9))],
                log: Some(LogExcerpt {
                    instance: "app-1".to_owned(),
                    lines: vec!["<b>boom".to_owned()],
                }),
            }),
        };
        for is_page in [false, true] {
            let mut document = Document::new(Headline::default());
            document.summary = evidence(&found, true, Some("order-7"), is_page);
            let text = if is_page {
                render::html(&document)
            } else {
                render::markdown(&document)
            };
            for part in ["offsets 3 to 8", "offset 9", "order-7", "boom", "Fix: "] {
                assert!(text.contains(part), "{part} is not in {text}");
            }
            assert!(!is_page || !text.contains("<b>boom"));
        }
    }
}
