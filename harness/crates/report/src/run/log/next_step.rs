//! Suggests what to do after a log run with a violation or a permitted loss.

use plimsoll_checkers::guarantees::{Acks, Flush, Guarantees, Replication, Scope};
use plimsoll_checkers::{Anomaly, AnyVerdict, CauseKind, log_anomalies};

use crate::meta::is_external;
use crate::run::context::Context;
use crate::text::{join, text_if};

const FLUSH_PRICE: &str = "; every batch then waits for an fsync";

/// Returns a one-line suggestion. There is none for a clean run or for a history without a run.
pub(in crate::run) fn next_step(context: &Context<'_>) -> Option<String> {
    let (meta, setup) = (context.meta, context.meta.setup());
    if let AnyVerdict::KeyValue(verdict) = context.verdict {
        let is_unsynced = verdict.data_loss.as_ref()?.kind == CauseKind::PowerLoss;
        let recommendation = if setup.is_built_in_broker {
            format!("use --flush batch instead to prevent this loss{FLUSH_PRICE}")
        } else {
            "make the store sync every write; docs/reference/systems.md lists the settings"
                .to_owned()
        };
        return (verdict.has_permitted_loss()
            && is_unsynced
            && verdict.guarantees.keeps_acknowledged)
            .then_some(recommendation);
    }
    let (AnyVerdict::Log(verdict), Some(run)) = (context.verdict, &meta.run) else {
        return None;
    };
    if verdict.has_permitted_loss() {
        let needed = recommendations(&verdict.guarantees, context.losses.causes.keys())?;
        let price = text_if(needed.contains(&Recommendation::Flush), FLUSH_PRICE);
        // The user's own producers and topics take settings, and not our options.
        let options = if verdict.measures.is_from_proxy {
            join(needed.iter().map(|change| change.kafka_setting()), " and ")
        } else {
            join(needed.iter().map(|change| change.option()), " ")
        };
        return Some(format!("use {options} instead to prevent this loss{price}"));
    }
    // `shrink` does not run custom checkers.
    let is_violated = |anomaly| verdict.violations.contains(&anomaly);
    let can_shrink = !meta.header.minimized
        && !verdict.measures.is_from_proxy
        && !is_external(context.history)
        && log_anomalies().into_iter().any(is_violated);
    let can_simulate = setup.is_built_in_broker && setup.uses_client_library != Some(true);
    let real = text_if(!can_simulate, " --real 3");
    let recommendation = format!("`plimsoll shrink {run}{real}` finds a minimal fault schedule");
    can_shrink.then_some(recommendation)
}

/// A change that prevents a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recommendation {
    SynchronousPrimary,
    AcksAll,
    CleanElections,
    Flush,
}

impl Recommendation {
    fn option(self) -> &'static str {
        match self {
            Self::SynchronousPrimary => "--mode primary-sync",
            Self::AcksAll => "--acks all",
            Self::CleanElections => "--unclean-elections=false",
            Self::Flush => "--flush batch",
        }
    }

    fn kafka_setting(self) -> &'static str {
        match self {
            Self::SynchronousPrimary => "",
            Self::AcksAll => "acks=all",
            Self::CleanElections => "unclean.leader.election.enable=false",
            Self::Flush => "flush.messages=1",
        }
    }
}

/// Returns the changes that would forbid a loss through the observed `causes`, if there are any.
pub(super) fn recommendations<'a>(
    guarantees: &Guarantees,
    causes: impl IntoIterator<Item = &'a CauseKind>,
) -> Option<Vec<Recommendation>> {
    let mut settings = guarantees.settings.clone()?;
    let mut needed = Vec::new();
    if settings.mode == Replication::PrimaryAsync {
        settings.mode = Replication::PrimarySync;
        needed.push(Recommendation::SynchronousPrimary);
    }
    if settings.mode == Replication::Isr && settings.acks != Acks::All {
        settings.acks = Acks::All;
        needed.push(Recommendation::AcksAll);
    }
    let causes = Vec::from_iter(causes.into_iter().copied());
    // The header has the settings at the start, which the topic may not have kept.
    let was_enabled = settings.mode == Replication::Isr
        && causes.contains(&CauseKind::UncleanElection)
        && !guarantees.classes.forced_election;
    if settings.unclean_elections || was_enabled {
        settings.unclean_elections = false;
        needed.push(Recommendation::CleanElections);
    }
    let mut classes = guarantees.classes;
    if !causes.iter().any(|kind| kind.is_storage()) {
        // A fault that destroyed no record needs no recommendation.
        (classes.disk, classes.only_unsynced) = (false, false);
    } else if classes.only_unsynced {
        (settings.flush, classes.disk, classes.only_unsynced) = (Flush::Batch, false, false);
        needed.push(Recommendation::Flush);
    }
    let changed = Guarantees::resolve(&settings, classes, false);
    let is_durable = changed.permits(Anomaly::LostWrite, Scope::Any).is_none();
    (is_durable && !needed.is_empty()).then_some(needed)
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::guarantees::{FaultClasses, Settings};

    use super::*;

    fn suggestion(change: impl Fn(&mut Settings), cause: CauseKind) -> Option<String> {
        let classes = FaultClasses {
            process: true,
            disk: true,
            only_unsynced: cause != CauseKind::DiskLoss,
            ..FaultClasses::default()
        };
        let mut settings = Settings {
            acks: Acks::All,
            min_insync: 2,
            replication_factor: 3,
            unclean_elections: false,
            flush: Flush::Never,
            elr: false,
            idempotent: false,
            retries: 0,
            max_in_flight: None,
            mode: Replication::Isr,
        };
        change(&mut settings);
        let needed = recommendations(&Guarantees::resolve(&settings, classes, false), [&cause])?;
        Some(join(needed.iter().map(|change| change.option()), " "))
    }

    #[test]
    fn suggests_settings_that_forbid_the_loss() {
        let acks_1 = suggestion(
            |settings| settings.acks = Acks::Leader,
            CauseKind::LeaderChange,
        );
        assert_eq!(acks_1.as_deref(), Some("--acks all"));
        let both = |settings: &mut Settings| {
            settings.acks = Acks::Leader;
            settings.unclean_elections = true;
        };
        let both = suggestion(both, CauseKind::UncleanElection);
        assert_eq!(
            both.as_deref(),
            Some("--acks all --unclean-elections=false")
        );
        let asynchronous = suggestion(
            |settings| settings.mode = Replication::PrimaryAsync,
            CauseKind::LeaderChange,
        );
        assert_eq!(asynchronous.as_deref(), Some("--mode primary-sync"));
        let unsynced = suggestion(|_| (), CauseKind::PowerLoss);
        assert_eq!(unsynced.as_deref(), Some("--flush batch"));
    }

    #[test]
    fn suggests_nothing_if_no_setting_would_help() {
        let acks_1 = suggestion(|settings| settings.acks = Acks::Leader, CauseKind::DiskLoss);
        assert_eq!(acks_1, None, "a disk fault can destroy the last copy");
    }
}
