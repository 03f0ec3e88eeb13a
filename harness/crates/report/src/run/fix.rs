//! The `Fix` and the `Cost` of a headline, from the recommendations of the main findings.

use plimsoll_checkers::guarantees::{Guarantees, SaferSetting, SaferSettings};
use plimsoll_checkers::{
    Anomaly, AnyVerdict, CauseKind, Finding, LogVerdict, Permitted, Recommendation,
};

use super::context::Context;
use crate::document::Headline;
use crate::outcome::{Effect, Outcome};
use plimsoll_console::text::{join, text_if};

/// The settings that slow down the writes of a healthy cluster.
const SLOWER_WRITES: [SaferSetting; 3] = [
    SaferSetting::SynchronousPrimary,
    SaferSetting::AcksAll,
    SaferSetting::Flush,
];
const HOW_TO_MEASURE: &str =
    "Use `plimsoll compare` to measure the effect on latency and throughput.";
const ALSO_TWO_IN_SYNC: &str = "Also set min.insync.replicas=2. With a minimum of 1, acks=all waits \
    for no other broker once the followers have fallen behind.";

/// Returns the one recommendation that the headline shows. The sections below have any others.
pub(super) fn recommendation(context: &Context<'_>) -> Option<Recommendation> {
    if let Some(settings) = against_every_loss(context) {
        return Some(settings.into());
    }
    let findings = context.main_findings();
    let recommendations = || findings.iter().filter_map(|finding| finding.recommendation);
    let first = recommendations().next()?;
    if settings_of(first).is_none() {
        return Some(first);
    }
    let all = recommendations().filter_map(settings_of);
    Some(SaferSettings::from_iter(all.flat_map(SaferSettings::iter)).into())
}

/// Returns the settings that `recommendation` changes, if it is of that kind.
pub(super) fn settings_of(recommendation: Recommendation) -> Option<SaferSettings> {
    match recommendation {
        Recommendation::ChangeSettings { settings } => Some(settings),
        _ => None,
    }
}

/// Returns whether the recommendation of `finding` adds nothing to the one that the headline `shows`.
pub(super) fn is_covered(finding: &Finding, shows: Option<Recommendation>) -> bool {
    let own = finding.recommendation;
    match shows.and_then(settings_of).zip(own.and_then(settings_of)) {
        // The headline's settings already prevent all losses together. A finding adds to them only
        // if it needs idempotence, and the headline does not recommend that.
        Some((shown, own)) => {
            shown.contains(SaferSetting::Idempotence) || !own.contains(SaferSetting::Idempotence)
        }
        None => own == shows,
    }
}

/// Returns the settings that prevent all of the permitted loss of a log, if any do.
fn against_every_loss(context: &Context<'_>) -> Option<SaferSettings> {
    let verdict = log_with_loss(context)?;
    if verdict.measures.lost_acked == 0 {
        return against_unacknowledged_loss(verdict);
    }
    let configured = verdict.guarantees.without_strict();
    configured.settings_against_events(&verdict.measures.causes)
}

/// Returns the settings that prevent the loss of records that were sent with `acks=0`. Such a
/// record has a finding only if a consumer had read it. It was then committed, so `acks=all` alone
/// would not have saved it, and the finding's own settings are added.
fn against_unacknowledged_loss(verdict: &LogVerdict) -> Option<SaferSettings> {
    let uncommitted = (verdict.guarantees).settings_against_loss(&[CauseKind::LeaderChange])?;
    let mut all = Vec::from(uncommitted);
    for finding in &verdict.findings {
        if finding.anomaly == Anomaly::VanishedRead {
            all.extend(settings_of(finding.recommendation?)?.iter());
        }
    }
    Some(all.into())
}

/// Returns the verdict of a log whose own records were lost or are missing, if the settings permit that.
fn log_with_loss<'c>(context: &Context<'c>) -> Option<&'c LogVerdict> {
    let AnyVerdict::Log(verdict) = context.verdict else {
        return None;
    };
    let gone = verdict.measures.lost_acked + verdict.measures.missing_unacknowledged;
    let mut causes = verdict.measures.causes.iter();
    let is_permitted = context.outcome == Outcome::Permitted(Effect::Loss)
        || (context.fails_only_strict() && causes.all(|cause| cause.permitted == Permitted::Yes));
    (is_permitted && gone > 0).then_some(verdict)
}

/// Sets the fix and its cost, as far as they are known.
pub(super) fn add(headline: &mut Headline, context: &Context<'_>) {
    let Some(recommendation) = recommendation(context) else {
        let is_loss = log_with_loss(context).is_some();
        headline.fix = text_if(is_loss, "No setting is known to prevent this loss.");
        return;
    };
    headline.fix = recommendation.to_string();
    if recommendation == Recommendation::SyncWrites {
        headline.cost =
            format!("Each write waits for the disk, so it takes longer. {HOW_TO_MEASURE}");
    }
    if let Some((settings, guarantees)) = settings_of(recommendation).zip(context.guarantees()) {
        let needs_two_in_sync = relies_on_two_in_sync(settings, guarantees);
        let has_alternative = settings.contains(SaferSetting::EligibleLeaderReplicas)
            && guarantees.classes.only_unsynced;
        let sentences = [
            recommendation.to_string(),
            text_if(needs_two_in_sync, ALSO_TWO_IN_SYNC),
            text_if(has_alternative, SaferSetting::WITHOUT_ELR),
            text_if(
                is_partial(context),
                "No setting is known to prevent the rest.",
            ),
        ];
        headline.fix = join(sentences, " ");
        headline.cost = cost(with_prerequisite(settings, context));
    }
}

/// Returns `settings`, with `min.insync.replicas=2` added if they rely on it. The headline's fix
/// also names that setting.
pub(super) fn with_prerequisite(settings: SaferSettings, context: &Context<'_>) -> SaferSettings {
    let is_needed = context
        .guarantees()
        .is_some_and(|guarantees| relies_on_two_in_sync(settings, guarantees));
    let also = is_needed.then_some(SaferSetting::TwoInSync);
    settings.iter().chain(also).collect()
}

/// Returns whether the changed `settings` would still let a leader acknowledge records alone.
fn relies_on_two_in_sync(settings: SaferSettings, guarantees: &Guarantees) -> bool {
    let Some(current) = &guarantees.settings else {
        return false;
    };
    let waits_for_followers = settings.contains(SaferSetting::ThreeReplicas)
        || (settings.contains(SaferSetting::AcksAll) && current.replication_factor >= 3);
    waits_for_followers && current.min_insync == 1 && !settings.contains(SaferSetting::TwoInSync)
}

/// Returns whether some of the main findings have no recommendation.
fn is_partial(context: &Context<'_>) -> bool {
    let findings = context.main_findings();
    let lacks_one = |finding: &&Finding| finding.recommendation.is_none();
    against_every_loss(context).is_none() && findings.iter().any(lacks_one)
}

/// Says what `settings` cost, and how to measure that.
fn cost(settings: SaferSettings) -> String {
    let costs = join(settings.iter().map(SaferSetting::cost), " ");
    let is_slower = SLOWER_WRITES
        .into_iter()
        .any(|slow| settings.contains(slow));
    join([costs, text_if(is_slower, HOW_TO_MEASURE)], " ")
}
