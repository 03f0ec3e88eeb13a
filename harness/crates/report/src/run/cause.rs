//! The `Cause` of a headline: how the main findings came about, and one example of them.

use plimsoll_checkers::other_topics::is_watched;
use plimsoll_checkers::{CauseKind, Component, Finding, Recommendation};

use super::context::Context;
use super::findings;
use plimsoll_console::text::{join, sentence};

/// The most characters that a cause quotes. A longer text is shown in full further down.
pub(super) const MAX_QUOTED_CHARS: usize = 400;

/// Returns whether `text` is short enough for a headline.
pub(super) fn is_quotable(text: &str) -> bool {
    text.chars().count() <= MAX_QUOTED_CHARS
}

/// Describes the first of the findings that the outcome is about. It is empty if there is none.
pub(super) fn of_findings(context: &Context<'_>) -> String {
    let Some(finding) = context.main_findings().into_iter().next() else {
        return String::new();
    };
    let why = explain(finding);
    let message = findings::message(finding);
    let example = if !is_quotable(&message) {
        format!("The section \"{}\" has an example.", findings::TITLE)
    } else if why.is_empty() {
        message
    } else {
        format!("Example: {}", sentence(&message))
    };
    join([why, example], " ")
}

/// Says how `finding` came about. It is empty if that is not known.
pub(super) fn explain(finding: &Finding) -> String {
    if let Some(Recommendation::FixApplication { cause, .. }) = finding.recommendation {
        return sentence(cause.title());
    }
    if let Some(reason) = &finding.reason {
        return findings::reason_sentence(reason);
    }
    // Only these findings have evidence that explains what happened. The evidence of the others
    // only says why their component is responsible.
    if finding.cause.component == Component::Configuration || is_watched(finding.anomaly) {
        return finding.cause.evidence.clone();
    }
    let kind = finding.cause.kind.known();
    kind.map_or("", CauseKind::description).to_owned()
}
