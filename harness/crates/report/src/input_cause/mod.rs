//! Tells the author of an application what a bug is, how one input met it, and how to fix it.

mod sequence;
mod wording;

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::cause::{CauseSummary, Life};
use plimsoll_checkers::history::pipeline::Malformed;

use crate::document::{Block, Item};
use plimsoll_console::numbers::seconds;
use plimsoll_console::text::{text_if, truncate};

/// The CSS of the figure in [`evidence`].
pub const STYLESHEET: &str = include_str!("../../assets/sequence.css");
const PAYLOAD_CHARS_MAX: usize = 400;
const MALFORMED_CAPTION: &str = "Its payload, which plimsoll made unreadable on purpose";

/// Returns the blocks for one cause: the fix if `needs_fix` is set, the life of the example input,
/// its `payload` if that is known, and the log. Clear `needs_fix` if the headline already shows the
/// fix. A page shows the life as a sequence diagram, and any other format as a list.
pub fn evidence(
    found: &CauseSummary,
    needs_fix: bool,
    payload: Option<&[u8]>,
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
    let text = found.recommendation()?;
    Some(Block::Paragraph(format!("{label}: {text}")))
}

fn example(found: &CauseSummary, payload: Option<&[u8]>, is_page: bool) -> Vec<Block> {
    let Some(life) = &found.life else {
        return Vec::new();
    };
    let if_lost = text_if(found.anomaly == Anomaly::LostInput, ", which was lost");
    let caption = format!("What happened to input {}{if_lost}", life.id);
    let mut blocks = vec![if is_page {
        Block::Figure(sequence::diagram(life, &caption))
    } else {
        Block::Listing(caption, lines(life))
    }];
    let (caption, payload) = if life.is_malformed {
        (MALFORMED_CAPTION, Malformed::VALUE)
    } else {
        ("Its payload", payload.unwrap_or_default())
    };
    let payload = truncate(&escape_binary(payload), PAYLOAD_CHARS_MAX);
    blocks.push(Block::Listing(caption.to_owned(), payload));
    blocks.extend(life.log.iter().map(|log| {
        let caption = format!(
            "From the log of {} at that time, errors first",
            log.instance
        );
        Block::Listing(caption, log.lines.join("\n"))
    }));
    blocks
}

/// Writes each byte that is not UTF-8 as `\xNN`, so that a test can send the same bytes.
fn escape_binary(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text += chunk.valid();
        text += &chunk.invalid().escape_ascii().to_string();
    }
    text
}

/// Returns the blocks of a run's report for one cause. Clear `needs_fix` if the headline already
/// shows the fix.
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
    use plimsoll_checkers::cause::{CauseKind, LifeEvent, LogExcerpt, Step};

    use super::*;
    use crate::document::{Document, Headline};
    use crate::render;

    const PAYLOAD: &[u8] = b"order-7";

    fn loss(is_malformed: bool) -> CauseSummary {
        let event = |step| LifeEvent {
            time_ns: 1,
            instance: Some("app-1".to_owned()),
            step,
        };
        CauseSummary {
            kind: CauseKind::CommittedBeforeWork,
            anomaly: Anomaly::LostInput,
            inputs: 1,
            practices: Default::default(),
            topics: [].into(),
            message: String::new(),
            life: Some(Life {
                id: 7,
                is_malformed,
                events: vec![event(Step::Fetched(3, 9)), event(Step::Committed(9))],
                log: Some(LogExcerpt {
                    instance: "app-1".to_owned(),
                    lines: vec!["<b>boom".to_owned()],
                }),
            }),
        }
    }

    #[test]
    fn a_malformed_input_shows_the_bytes_that_were_sent() {
        let blocks = evidence(&loss(true), false, Some(PAYLOAD), false);
        let text = render::markdown_blocks(&blocks);
        assert!(text.contains(r#"\xff{"malformed"#), "{text}");
        assert!(!text.contains("order-7"), "{text}");
    }

    #[test]
    fn every_format_has_the_life_the_payload_the_log_and_the_fix() {
        let found = loss(false);
        for is_page in [false, true] {
            let mut document = Document::new(Headline::default());
            document.summary = evidence(&found, true, Some(PAYLOAD), is_page);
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
