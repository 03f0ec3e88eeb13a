//! Says why runs lost records that their settings permit them to lose, and which settings prevent that.
//!
//! Runs lose records in different ways, and a setting that helps one may not help another. So each fix
//! comes with the number of runs that it is for.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::guarantees::{Guarantees, SaferSetting, SaferSettings};
use plimsoll_checkers::{CauseKind, LossCause, Permitted, Recommendation};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{and_list, join};
use serde::{Deserialize, Serialize};

use plimsoll_shrink::describe_conditions;

/// The part of a run's loss that its settings permit, with or without `--strict`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LossSummary {
    pub causes: BTreeSet<CauseKind>,
    /// The settings that would have prevented all of it.
    pub prevented_by: Option<SaferSettings>,
}

impl LossSummary {
    /// Summarizes the `events` that lost the records of a log, unless none of them is permitted.
    pub(crate) fn new(events: &[LossCause], guarantees: &Guarantees) -> Option<Self> {
        let mut events = events.to_vec();
        events.retain(|event| event.permitted == Permitted::Yes);
        if events.is_empty() {
            return None;
        }
        Some(Self {
            causes: events.iter().map(|event| event.kind).collect(),
            prevented_by: guarantees.without_strict().settings_against_events(&events),
        })
    }
}

/// The runs whose losses have the same fix.
#[derive(Clone, Debug, Default)]
struct LossGroup {
    prevented_by: Option<SaferSettings>,
    runs: u64,
    causes: BTreeSet<CauseKind>,
}

/// The losses of many runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct LossTally {
    groups: BTreeMap<Option<SaferSettings>, LossGroup>,
}

impl LossTally {
    pub(crate) fn add(&mut self, loss: &LossSummary) {
        let group = self.groups.entry(loss.prevented_by).or_default();
        group.prevented_by = loss.prevented_by;
        group.runs += 1;
        group.causes.extend(&loss.causes);
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (prevented_by, added) in &other.groups {
            let group = self.groups.entry(*prevented_by).or_default();
            group.prevented_by = *prevented_by;
            group.runs += added.runs;
            group.causes.extend(&added.causes);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Returns the groups with the most runs first, and the one without a fix last.
    fn by_size(&self) -> Vec<&LossGroup> {
        let mut groups = Vec::from_iter(self.groups.values());
        groups.sort_by_key(|group| (group.prevented_by.is_none(), Reverse(group.runs)));
        groups
    }

    /// Says how the losses with the first fix came about, and which settings permit them.
    pub(crate) fn cause(&self) -> String {
        let groups = self.by_size();
        let Some(main) = groups.first() else {
            return String::new();
        };
        let descriptions = main.causes.iter().map(|cause| cause.description());
        let mut sentences = vec![join(descriptions, " ")];
        if let Some(settings) = main.prevented_by {
            let weaknesses = Vec::from_iter(settings.iter().map(weakness));
            sentences.push(format!("That can happen with {}.", and_list(&weaknesses)));
        }
        let all = BTreeSet::from_iter(groups.iter().flat_map(|group| &group.causes).copied());
        let others = Vec::from_iter(all.difference(&main.causes).map(|cause| cause.label()));
        if !others.is_empty() {
            sentences.push(format!(
                "Other runs had other causes: {}.",
                and_list(&others)
            ));
        }
        join(sentences, " ")
    }

    /// Says which settings would have prevented the losses.
    pub(crate) fn fix(&self) -> String {
        let groups = self.by_size();
        let main = groups.first();
        let Some((settings, runs)) = main.and_then(|main| Some((main.prevented_by?, main.runs)))
        else {
            return "No setting is known to prevent this loss.".to_owned();
        };
        let mut sentences = vec![Recommendation::from(settings).to_string()];
        if groups.len() > 1 {
            let runs = counted(runs, "run");
            sentences.push(format!("That would have prevented the loss in {runs}."));
        }
        sentences.extend(groups.iter().skip(1).map(|group| other_fix(group)));
        let fixes = groups.iter().filter_map(|group| group.prevented_by);
        sentences.push(describe_conditions(
            fixes.flat_map(SaferSettings::iter).collect(),
        ));
        join(sentences, " ")
    }
}

fn other_fix(group: &LossGroup) -> String {
    let runs = counted(group.runs, "other run");
    match group.prevented_by {
        Some(settings) => {
            let assignments = Vec::from_iter(settings.iter().map(SaferSetting::assignment));
            format!("For {runs}, the fix is {}.", and_list(&assignments))
        }
        None => format!("For {runs}, no setting is known."),
    }
}

/// Returns what a run had in place of `setting`.
fn weakness(setting: SaferSetting) -> &'static str {
    match setting {
        SaferSetting::SynchronousPrimary => "asynchronous replication",
        SaferSetting::AcksAll => "acks=1",
        SaferSetting::ThreeReplicas => "fewer than three replicas",
        SaferSetting::TwoInSync => "min.insync.replicas=1",
        SaferSetting::CleanElections => "unclean elections",
        SaferSetting::EligibleLeaderReplicas => "eligible.leader.replicas.version=0",
        SaferSetting::Flush => "no fsync before an acknowledgment",
        SaferSetting::Idempotence => "a producer that is not idempotent",
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// A loss with one cause. No setting prevents it if `settings` is empty.
    pub(crate) fn loss(cause: CauseKind, settings: &[SaferSetting]) -> LossSummary {
        LossSummary {
            causes: [cause].into(),
            prevented_by: (!settings.is_empty()).then(|| settings.to_vec().into()),
        }
    }

    #[test]
    fn each_fix_has_the_number_of_its_runs() {
        use SaferSetting::{AcksAll, Flush};
        let mut tally = LossTally::default();
        for (runs, summary) in [
            (5, loss(CauseKind::DiskLoss, &[])),
            (1, loss(CauseKind::PowerLoss, &[AcksAll, Flush])),
            (3, loss(CauseKind::LeaderChange, &[AcksAll])),
        ] {
            for _ in 0..runs {
                tally.add(&summary);
            }
        }
        assert_eq!(
            tally.cause(),
            "A replica that did not have the records became leader. That can happen with acks=1. \
             Other runs had other causes: power loss and disk loss."
        );
        assert_eq!(
            tally.fix(),
            "Set acks=all. That would have prevented the loss in 3 runs. \
             For 1 other run, the fix is acks=all and flush.messages=1. \
             For 5 other runs, no setting is known. Flushing slows down every write."
        );
    }

    #[test]
    fn a_forbidden_loss_has_no_summary() {
        let event = CauseKind::LeaderChange.because(Permitted::No, String::new());
        assert_eq!(LossSummary::new(&[event], &Guarantees::default()), None);
    }
}
