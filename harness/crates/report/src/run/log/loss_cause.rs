//! Explains a loss of records in words that need no knowledge of Kafka, with one event as the example.

use plimsoll_checkers::guarantees::{Acks, Guarantees, Replication, Settings};
use plimsoll_checkers::{Anomaly, CauseKind, LogVerdict, LossCause, Permitted};

use super::at_risk;
use crate::figures::{Exposure, LossFigure};
use crate::losses::loss_events;
use crate::outcome::{Effect, Outcome};
use crate::run::cause;
use crate::run::context::Context;
use plimsoll_console::numbers::{counted, setting_ms};
use plimsoll_console::text::{join, text_if};

/// The cause of records that are missing although nothing was acknowledged.
pub(super) const WITHOUT_ACKS: &str = "With acks=0, the producer does not wait for a broker to \
    confirm a record. It never learns that a record did not arrive, or was dropped when another \
    broker took over.";

/// Returns whether the result of the run is that it lost acknowledged records.
pub(super) fn is_the_result(context: &Context<'_>, verdict: &LogVerdict) -> bool {
    match context.outcome {
        Outcome::Permitted(Effect::Loss) => verdict.measures.lost_acked > 0,
        Outcome::Forbidden(Effect::Loss) => verdict.main_violations().contains(&Anomaly::LostWrite),
        _ => false,
    }
}

/// Describes the main event. The section about the lost records has the others.
pub(super) fn describe(context: &Context<'_>, verdict: &LogVerdict) -> String {
    let events = loss_events(&verdict.measures);
    let Some(&(event, records)) = events.first() else {
        return String::new();
    };
    let why = match &verdict.guarantees.settings {
        Some(settings) if event.permitted == Permitted::Yes => {
            by_settings(event, &verdict.guarantees, settings)
        }
        _ => against_settings(context, event),
    };
    if let Some(LossFigure::Open {
        limit: Some(limit), ..
    }) = &context.figures.loss
        && event.permitted == Permitted::Yes
    {
        return format!(
            "{why} The producers kept writing to a leader that had been replaced, because without an error they look for a new one only after {}.",
            limit.name
        );
    }
    let example = match events.len() {
        1 => "In this run:".to_owned(),
        _ => format!("Example ({}):", counted(records, "record")),
    };
    join([&why, &example, &event.evidence], " ")
}

/// Says how large the same loss can be in production. It is empty if the harness did not determine
/// the size of the loss in this run, or if there is nothing to add.
pub(super) fn extent(context: &Context<'_>) -> String {
    match &context.figures.loss {
        Some(LossFigure::Open { limit: Some(limit), .. }) => format!(
            "Such a loss can last for up to {} ({}), and the producers see no error.",
            setting_ms(limit.ms),
            limit.name
        ),
        Some(LossFigure::Open { limit: None, .. }) => {
            "Such a loss lasts for as long as the fault, and the producers see no error.".to_owned()
        }
        Some(LossFigure::Staged { exposure: Exposure::Unreplicated }) => join(
            ["Replication was blocked just before the crash, so that there were such records.".to_owned(), at_risk::describe(context)],
            " ",
        ),
        Some(LossFigure::Staged { exposure: Exposure::Unsynced }) => {
            "Linux writes data to disk after about 30 s by default, so a power loss can erase 30 s of writes.".to_owned()
        }
        _ => String::new(),
    }
}

/// Explains a loss that no setting accounts for. The finding knows more if a client or a container is
/// at fault.
fn against_settings(context: &Context<'_>, event: &LossCause) -> String {
    let findings = context.main_findings();
    let first = findings.into_iter().next();
    match first.filter(|finding| !finding.cause.kind.is_unknown() && !finding.is_permitted()) {
        // The event's evidence follows anyway.
        Some(finding) if finding.cause.evidence != event.evidence => cause::explain(finding),
        _ => event.kind.description().to_owned(),
    }
}

/// Explains how the settings let `event` lose records.
fn by_settings(event: &LossCause, guarantees: &Guarantees, settings: &Settings) -> String {
    let explanation = match event.kind {
        CauseKind::LeaderChange if settings.mode == Replication::PrimaryAsync => {
            "An asynchronous primary confirms a record before any other broker has a copy. If another broker then takes over, the record is gone."
        }
        CauseKind::LeaderChange => {
            "With acks=1, a broker confirms a record before any other broker has a copy. If another broker then takes over as leader, the record is gone."
        }
        CauseKind::UncleanElection if was_forced(guarantees, settings) => {
            "No broker that had these records was available, so an operator promoted a broker that lacked them."
        }
        CauseKind::UncleanElection => {
            "No broker that had these records was available, and the settings let a broker that lacked them take over as leader (an unclean election)."
        }
        CauseKind::PowerLoss if settings.replication_factor == 1 => {
            "Only one broker had the records, and it lost power before it had written them from memory to disk."
        }
        CauseKind::PowerLoss if event.had_one_replica => {
            "The only broker that counted as up to date lost power before it had written the records from memory to disk. It returned as leader, and the others adopted its shorter log."
        }
        CauseKind::PowerLoss => {
            "Brokers confirm a record while it is still only in memory. A power loss erased the records before they were written to disk."
        }
        CauseKind::DiskLoss => {
            "A disk with the records was erased or damaged, and no broker with an intact copy took over."
        }
        other => other.description(),
    };
    let acknowledges_alone = event.had_one_replica
        && settings.acks == Acks::All
        && settings.min_insync == 1
        && settings.replication_factor > 1;
    let alone = "With min.insync.replicas=1, a broker confirms a record even if no other broker has a copy.";
    join(
        [text_if(acknowledges_alone, alone).as_str(), explanation],
        " ",
    )
}

/// Returns whether only an operator can have caused an unclean election.
fn was_forced(guarantees: &Guarantees, settings: &Settings) -> bool {
    guarantees.classes.forced_election && !settings.unclean_elections
}
