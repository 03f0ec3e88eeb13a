//! The report for a replicated log: what was lost, why, and how the cluster recovered.

mod at_risk;
mod changes;
mod csv;
mod disks;
mod headline;
mod loss_cause;
mod lost;
mod metrics;
mod next_step;
mod other_topics;
mod recovery;

use plimsoll_checkers::{LogVerdict, Measures};

use super::context::{Context, Medium};
use super::findings;
use crate::document::{Block, Document, Fact, Section};
use crate::events::fault_label;
pub(super) use csv::write_lost_csv;
pub(super) use next_step::next_step;
pub(super) use other_topics::watched_topics;
use plimsoll_console::numbers::{counted, timestamp};
use plimsoll_console::text::text_if;

pub(super) fn document(context: &Context<'_>, verdict: &LogVerdict) -> Document {
    let measures = &verdict.measures;
    let mut document = Document::new(headline::headline(context, verdict));
    document.summary = vec![terms(context, measures), metrics::outcome_bar(measures)];
    let figures = text_if(context.is_watch(), "Figures of the probe topic");
    document.sections = vec![
        other_topics::section(context, verdict),
        Section::new(
            &figures,
            vec![Block::Metrics(metrics::metrics(context, verdict))],
        ),
        context.timeline(acks_during_faults(measures)),
        lost::section(context, verdict),
        changes::section(context),
        recovery::faults(context, verdict),
        recovery::outages_by_side(context, measures),
        disks::section(context),
        findings::section(context),
        questions(context),
    ];
    document
}

/// Explains the words of the cause, because the page of a loss is sent to people who do not know Kafka.
fn terms(context: &Context<'_>, measures: &Measures) -> Block {
    let explanation = measures.lost.first().map(|record| {
        format!(
            "A broker is a server, with a name such as n1. A partition, such as {}, is one part of the data. One broker is its leader and takes the writes, and the others copy them. A broker is in sync while its copy is up to date. With acks=1 the leader confirms a write at once, and with acks=all it first waits for those copies. A loss in seconds of writes applies only to the partitions that lost records.",
            record.key
        )
    });
    Block::Note(text_if(context.is_page(), explanation.unwrap_or_default()))
}

fn acks_during_faults(measures: &Measures) -> String {
    let Some(worst) = measures.fault_windows.iter().max_by_key(|fault| fault.lost) else {
        return String::new();
    };
    let acks = counted(measures.acks_in_fault_windows, "acknowledgment");
    let label = fault_label(&worst.window);
    let time = timestamp(worst.window.from_ns);
    let comment = format!(" The fault that lost the most records was {label} at {time}.");
    format!(
        "{acks} arrived during faults.{}",
        text_if(worst.lost > 0, comment)
    )
}

fn questions(context: &Context<'_>) -> Section {
    let answers = context.losses.questions.iter();
    let facts = Vec::from_iter(answers.map(|entry| Fact::new(entry.question, &entry.answer)));
    if facts.is_empty() || context.medium == Medium::Terminal {
        return Section::default();
    }
    let caveat = "One run without loss does not prove that a configuration is safe.";
    let blocks = vec![Block::Facts(facts), Block::Note(caveat.to_owned())];
    Section::new("Questions", blocks)
}
