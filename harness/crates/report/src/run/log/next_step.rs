//! Suggests what to do after a run with a violation or a permitted loss.

use plimsoll_checkers::guarantees::{SaferSetting, SaferSettings};
use plimsoll_checkers::key_value::StoreVerdict;
use plimsoll_checkers::{AnyVerdict, LogVerdict, Recommendation, log_anomalies};

use crate::meta::is_external;
use crate::run::context::Context;
use crate::text::{join, text_if};

const FLUSH_PRICE: &str = "; every batch then waits for an fsync";

/// Returns a one-line suggestion. There is none for a clean run, or for a log's history without a run.
pub(in crate::run) fn next_step(context: &Context<'_>) -> Option<String> {
    match context.verdict {
        AnyVerdict::KeyValue(verdict) => sync_writes(context, verdict),
        AnyVerdict::Log(verdict) => {
            let run = context.meta.run.as_deref()?;
            if verdict.has_permitted_loss() {
                Some(change_settings(verdict, verdict.loss_prevented_by?))
            } else {
                shrink(context, verdict, run)
            }
        }
        AnyVerdict::Model(_) => None,
    }
}

fn sync_writes(context: &Context<'_>, verdict: &StoreVerdict) -> Option<String> {
    let mut findings = verdict.findings.iter();
    let needs_sync = findings.any(|found| found.recommendation == Some(Recommendation::SyncWrites));
    // A store that does not guarantee durability can lose writes even if it syncs them.
    if !needs_sync || !verdict.has_permitted_loss() || !verdict.guarantees.keeps_acknowledged {
        return None;
    }
    Some(if context.meta.setup().is_built_in_broker {
        format!("use --flush batch instead to prevent this loss{FLUSH_PRICE}")
    } else {
        "make the store sync every write; docs/reference/systems.md lists the settings".to_owned()
    })
}

fn change_settings(verdict: &LogVerdict, settings: SaferSettings) -> String {
    // The user's own producers and topics take settings, and not our options.
    let changes = if verdict.measures.is_from_proxy {
        join(settings.iter().map(SaferSetting::assignment), " and ")
    } else {
        join(settings.iter().map(option), " ")
    };
    let price = text_if(settings.contains(SaferSetting::Flush), FLUSH_PRICE);
    format!("use {changes} instead to prevent this loss{price}")
}

fn option(setting: SaferSetting) -> &'static str {
    match setting {
        SaferSetting::SynchronousPrimary => "--mode primary-sync",
        SaferSetting::AcksAll => "--acks all",
        SaferSetting::CleanElections => "--unclean-elections=false",
        SaferSetting::Flush => "--flush batch",
        SaferSetting::Idempotence => "--idempotent",
    }
}

fn shrink(context: &Context<'_>, verdict: &LogVerdict, run: &str) -> Option<String> {
    // `shrink` does not run custom checkers.
    let is_violated = |anomaly| verdict.violations.contains(&anomaly);
    let can_shrink = !context.meta.header.minimized
        && !verdict.measures.is_from_proxy
        && !is_external(context.history)
        && log_anomalies().into_iter().any(is_violated);
    if !can_shrink {
        return None;
    }
    let setup = context.meta.setup();
    let can_simulate = setup.is_built_in_broker && setup.uses_client_library != Some(true);
    let real = text_if(!can_simulate, " --real");
    Some(format!(
        "`plimsoll shrink {run}{real}` finds a minimal fault schedule"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::log_verdict;

    #[test]
    fn settings_are_options_unless_the_clients_are_the_users_own() {
        let history = plimsoll_checkers::history::History::new(None, Vec::new()).unwrap();
        let mut verdict = log_verdict(&history);
        let both = vec![SaferSetting::AcksAll, SaferSetting::CleanElections].into();
        assert_eq!(
            change_settings(&verdict, both),
            "use --acks all --unclean-elections=false instead to prevent this loss"
        );
        let others = vec![SaferSetting::SynchronousPrimary, SaferSetting::Flush].into();
        assert_eq!(
            change_settings(&verdict, others),
            "use --mode primary-sync --flush batch instead to prevent this loss; every batch then waits for an fsync"
        );
        verdict.measures.is_from_proxy = true;
        assert_eq!(
            change_settings(&verdict, both),
            "use acks=all and unclean.leader.election.enable=false instead to prevent this loss"
        );
    }
}
