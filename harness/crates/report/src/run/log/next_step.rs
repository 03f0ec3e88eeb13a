//! Suggests the command to run next. The headline's fix has Kafka's settings, and this has our options.

use plimsoll_checkers::guarantees::{SaferSetting, SaferSettings};
use plimsoll_checkers::other_topics::is_watched;
use plimsoll_checkers::{AnyVerdict, LogVerdict, Recommendation, log_anomalies};

use crate::meta::is_external;
use crate::run::context::Context;
use crate::run::fix;
use plimsoll_console::text::{join, text_if};

/// Returns a one-line suggestion. There is none for a clean run, or for a history without a run.
pub(in crate::run) fn next_step(context: &Context<'_>) -> Option<String> {
    let run = context.meta.run.as_deref()?;
    // The user's own producers and topics take settings, and not our options.
    if context.events.timeline.is_from_proxy {
        return None;
    }
    // The options of a watch change only its probe topic.
    let findings = context.main_findings();
    if findings
        .first()
        .is_some_and(|found| is_watched(found.anomaly))
    {
        return None;
    }
    match (context.verdict, fix::recommendation(context)) {
        (AnyVerdict::Log(_), Some(Recommendation::ChangeSettings { settings })) => {
            Some(confirm(fix::with_prerequisite(settings, context)))
        }
        (AnyVerdict::Log(verdict), _) => shrink(context, verdict, run),
        (AnyVerdict::KeyValue(_), Some(Recommendation::SyncWrites)) => {
            Some(if context.meta.setup().is_built_in_broker {
                confirm(vec![SaferSetting::Flush].into())
            } else {
                "docs/reference/systems.md lists the settings that make a store sync".to_owned()
            })
        }
        _ => None,
    }
}

fn confirm(settings: SaferSettings) -> String {
    let options = join(settings.iter().map(option), " ");
    format!("run again with {options} to confirm the fix")
}

fn option(setting: SaferSetting) -> &'static str {
    match setting {
        SaferSetting::SynchronousPrimary => "--mode primary-sync",
        SaferSetting::AcksAll => "--acks all",
        SaferSetting::ThreeReplicas => "--replication-factor 3",
        SaferSetting::TwoInSync => "--min-insync 2",
        SaferSetting::CleanElections => "--unclean-elections=false",
        SaferSetting::EligibleLeaderReplicas => "--elr",
        SaferSetting::Flush => "--flush batch",
        SaferSetting::Idempotence => "--idempotent",
    }
}

fn shrink(context: &Context<'_>, verdict: &LogVerdict, run: &str) -> Option<String> {
    // `shrink` does not run custom checkers.
    let is_violated = |anomaly| verdict.violations.contains(&anomaly);
    let can_shrink = !context.meta.header.minimized
        && !is_external(context.history)
        && log_anomalies().into_iter().any(is_violated);
    if !can_shrink {
        return None;
    }
    let setup = context.meta.setup();
    let can_simulate = setup.is_built_in_broker && setup.uses_client_library != Some(true);
    let real = text_if(!can_simulate, " --real");
    Some(format!(
        "`plimsoll shrink {run}{real}` finds the smallest scenario that shows this"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_become_options() {
        let both = vec![SaferSetting::AcksAll, SaferSetting::CleanElections].into();
        assert_eq!(
            confirm(both),
            "run again with --acks all --unclean-elections=false to confirm the fix"
        );
        let others = vec![SaferSetting::SynchronousPrimary, SaferSetting::Flush].into();
        assert_eq!(
            confirm(others),
            "run again with --mode primary-sync --flush batch to confirm the fix"
        );
    }
}
