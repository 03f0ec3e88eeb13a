//! Groups the runs that show the same problem into findings, and prepares each for a bug report.

mod headline;
mod minimize;
mod page;
mod replay;
mod replay_targets;
mod signature;
mod signature_inputs;
mod track_record;
mod triage;
mod wording;

use std::collections::BTreeSet;

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::clients::library_causes::ExampleFinding;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{Effect, Outcome};
use plimsoll_run::Situation;

pub use self::page::{page_file, write_pages};
pub use self::replay_targets::already_tested;
pub use self::signature::read_known;
pub use self::signature_inputs::SignatureInputs;
use self::track_record::KnownBug;
pub use self::triage::{TriageJob, TriageStage};
use super::evidence::{HitRate, Triage};
use super::losses::LossTally;
use super::record::{Record, RunStatus};

/// The runs with one main signature.
#[derive(Clone, Debug)]
pub struct FindingGroup {
    pub signature: String,
    /// The signatures of all its runs.
    pub signatures: BTreeSet<String>,
    pub runs: u64,
    /// Those of its runs that were inconclusive.
    inconclusive_runs: u64,
    /// What its runs lost as their settings permit.
    losses: LossTally,
    /// The first run that has a report.
    pub first: Record,
    pub triage: Option<Triage>,
}

impl FindingGroup {
    fn new(signature: &str, first: &Record) -> Self {
        let mut finding = Self {
            signature: signature.to_owned(),
            signatures: BTreeSet::new(),
            runs: 0,
            inconclusive_runs: 0,
            losses: LossTally::default(),
            first: first.clone(),
            triage: None,
        };
        finding.add_run(first);
        finding
    }

    /// Returns the result of its first run. A permitted loss stays one even if that run stalled afterward.
    pub fn outcome(&self) -> Outcome {
        if self.is_permitted_loss() {
            return Outcome::Permitted(Effect::Loss);
        }
        self.first.outcome()
    }

    /// Says how many runs stalled after a permitted loss. It is empty if none did.
    pub fn stalls_note(&self) -> String {
        let runs = counted(self.inconclusive_runs, "run");
        text_if(
            self.is_permitted_loss() && self.inconclusive_runs > 0,
            format!(
                "In {runs}, the cluster or its clients did not recover after the loss. Such a run counts as inconclusive."
            ),
        )
    }

    /// Says that `--strict` is the reason why it is forbidden. It is empty if that is not so.
    pub fn strict_note(&self) -> String {
        text_if(self.is_due_to_strict(), "Only --strict forbids this loss.")
    }

    /// Returns whether it is a violation that `--known` accepts.
    pub fn is_known(&self) -> bool {
        self.first.status == RunStatus::Known
    }

    fn is_violation(&self) -> bool {
        matches!(self.first.status, RunStatus::Invalid | RunStatus::Known)
    }

    fn is_permitted_loss(&self) -> bool {
        signature::needs_strict(&self.signature) && !self.is_violation()
    }

    fn is_due_to_strict(&self) -> bool {
        signature::needs_strict(&self.signature) && self.is_violation()
    }

    /// Returns whether the finding matches a bug of the track record, so that it needs no triage.
    pub fn is_recognized(&self) -> bool {
        self.known_bug().is_some()
    }

    /// Returns whether the settings permit its loss and several nodes were seen to lose data. Replication
    /// without fsync risks that by design, so it is not worth minutes of shrinking.
    pub fn is_by_design(&self) -> bool {
        let situations = &self.first.situations;
        self.first.status == RunStatus::PermittedLoss
            && situations.contains(&Situation::SeveralNodesLostData)
    }

    pub fn known_bug(&self) -> Option<&'static KnownBug> {
        KnownBug::named(self.first.recognized.get(&self.signature)?)
    }

    fn example(&self) -> Option<&ExampleFinding> {
        let evidence = self.first.evidence.as_ref()?;
        evidence.examples.get(&self.signature)
    }

    /// Returns whether a client library may be at fault.
    fn suspects_client(&self) -> bool {
        signature::library(&self.signature).is_some()
    }

    pub fn sentence(&self) -> String {
        if let Some(ExampleFinding { violation, .. }) = self.example() {
            return format!("{}: {}", violation.anomaly, violation.message);
        }
        let sentences = self
            .first
            .evidence
            .as_ref()
            .map_or(&[][..], |evidence| &evidence.sentences);
        let anomaly = if self.is_permitted_loss() {
            Anomaly::LostWrite
        } else {
            signature::anomaly(&self.signature)
        };
        let prefix = format!("{anomaly}: ");
        let about_anomaly = sentences
            .iter()
            .find(|sentence| sentence.starts_with(&prefix));
        about_anomaly
            .or(sentences.first())
            .unwrap_or(&self.first.finding)
            .clone()
    }

    /// Returns whether `record` says more than the first run. In a version that the known bug does not
    /// affect, the same signature is a new bug.
    fn prefers(&self, record: &Record) -> bool {
        let is_new = record.signatures.contains(&self.signature)
            && !record.recognized.contains_key(&self.signature);
        self.first.evidence.is_none() || (self.is_recognized() && is_new)
    }

    fn add_run(&mut self, record: &Record) {
        self.runs += 1;
        self.inconclusive_runs += u64::from(record.status == RunStatus::Unknown);
        if let Some(loss) = &record.loss {
            self.losses.add(loss);
        }
        self.signatures.extend(record.signatures.iter().cloned());
        if record.evidence.is_some() && self.prefers(record) {
            self.first = record.clone();
        }
    }

    /// Keeps the better result, because several shards can shrink the same finding.
    fn add_triage(&mut self, triage: &Triage) {
        if self
            .triage
            .as_ref()
            .is_none_or(|earlier| triage.is_better_than(earlier))
        {
            self.triage = Some(triage.clone());
        }
    }

    /// Says what keeps a violation from being accepted, if `known` has only some of its signatures.
    pub fn partly_known_note(&self, known: &[String]) -> String {
        let (listed, unlisted): (Vec<_>, Vec<_>) = self
            .signatures
            .iter()
            .partition(|signature| known.contains(signature));
        if self.first.status != RunStatus::Invalid || listed.is_empty() || unlisted.is_empty() {
            return String::new();
        }
        format!(
            "Its runs also had known signatures, so this may be a bug that you accepted. If it is, add these to --known: {}",
            join(unlisted, ", ")
        )
    }

    /// Says in a few words what each replay showed. It is empty if there was none.
    pub fn replays_note(&self) -> String {
        let replays = self.triage.iter().flat_map(|triage| &triage.replays);
        let sentences = replays.map(|replay| {
            let result = wording::replay_briefly(&replay.result, &self.signatures);
            format!("With {}: {result}.", replay.subject)
        });
        join(sentences, " ")
    }

    /// Returns how often the scenario repeats the finding, such as `2 of 3 further runs`.
    pub fn hit_rate(&self) -> Option<String> {
        let HitRate { hits, runs } = self.triage.as_ref()?.hit_rate();
        (runs > 0).then(|| format!("{hits} of {}", counted(runs, "further run")))
    }
}

/// The findings in the order in which they appeared.
#[derive(Clone, Debug, Default)]
pub struct FindingGroups {
    groups: Vec<FindingGroup>,
}

impl FindingGroups {
    pub fn iter(&self) -> impl Iterator<Item = &FindingGroup> {
        self.groups.iter()
    }

    /// Returns the findings with the most severe result first, and the known ones last.
    pub fn by_severity(&self) -> Vec<&FindingGroup> {
        let mut findings = Vec::from_iter(&self.groups);
        findings.sort_by_key(|finding| {
            let is_by_strict = finding.is_due_to_strict();
            let is_minor = is_by_strict || !finding.is_violation();
            (finding.is_known(), is_minor, finding.outcome())
        });
        findings
    }

    /// Returns the finding that a run belongs to, once it has been added.
    pub fn of(&self, record: &Record) -> Option<&FindingGroup> {
        let signature = record.signatures.first()?;
        self.groups.get(self.position(signature, record)?)
    }

    /// Adds a run to the finding of its main signature, or the result of a triage to its finding.
    pub fn add(&mut self, record: &Record) {
        if let Some(triage) = &record.triage {
            if let Some(index) = self.position(&triage.signature, record) {
                self.groups[index].add_triage(triage);
            }
            return;
        }
        let Some(main) = record.signatures.first() else {
            return;
        };
        match self.position(main, record) {
            Some(index) => self.groups[index].add_run(record),
            None => self.groups.push(FindingGroup::new(main, record)),
        }
    }

    /// Returns the finding with the main signature `main`, or else one that has had it as a side effect.
    fn position(&self, main: &String, record: &Record) -> Option<usize> {
        let has_had = |group: &FindingGroup| {
            group.first.status == record.status
                && group.signatures.contains(main)
                && signature::may_follow(main, &group.signature)
                && (!group.is_recognized() || record.recognized.contains_key(main))
        };
        let named = self
            .groups
            .iter()
            .position(|group| group.signature == *main);
        named.or_else(|| self.groups.iter().position(has_had))
    }

    /// Puts the signature first that is most likely a new bug, and the `known` ones last.
    pub fn choose_main(&self, record: &mut Record, known: &[String]) {
        let mut signatures = std::mem::take(&mut record.signatures);
        let rank = |signature: &String| {
            (
                known.contains(signature),
                signature::needs_strict(signature),
                record.recognized.contains_key(signature),
            )
        };
        signatures.sort_by_key(rank);
        let is_new = |name: &String| {
            let main = &signatures[0];
            rank(name) == rank(main)
                && (name == main || !signature::may_follow(name, main))
                && self.position(name, record).is_none()
        };
        if let Some(index) = signatures.iter().position(is_new) {
            signatures[..=index].rotate_right(1);
        }
        record.signatures = signatures;
    }

    /// Returns whether `record` would be the first run of a finding that has a report.
    pub fn is_first(&self, record: &Record) -> bool {
        record.signatures.first().is_some_and(|main| {
            let index = self.position(main, record);
            index.is_none_or(|index| self.groups[index].prefers(record))
        })
    }

    pub fn signatures(&self) -> BTreeSet<String> {
        self.groups
            .iter()
            .flat_map(|group| group.signatures.iter().cloned())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::soak::evidence::Evidence;

    fn run(signatures: &[&str]) -> Record {
        Record {
            status: RunStatus::Invalid,
            signatures: signatures.iter().map(ToString::to_string).collect(),
            evidence: Some(Evidence::default()),
            ..Record::default()
        }
    }

    fn main_signatures(runs: Vec<Record>) -> Vec<String> {
        let mut findings = FindingGroups::default();
        for mut record in runs {
            findings.choose_main(&mut record, &[]);
            findings.add(&record);
        }
        findings
            .groups
            .into_iter()
            .map(|group| group.signature)
            .collect()
    }

    #[test]
    fn a_partly_known_finding_names_the_signatures_that_are_not_listed() {
        let all = [
            "lost-write.log.unclassified",
            "lost-write.log.leader-change",
        ];
        let mut findings = FindingGroups::default();
        findings.add(&run(&all));
        let note = |known: &str| findings.groups[0].partly_known_note(&[known.to_owned()]);
        assert!(note(all[1]).ends_with("--known: lost-write.log.unclassified"));
        assert_eq!(note("duplicate.log.new-epoch"), "");
    }

    #[test]
    fn a_finding_summarizes_its_replays() {
        use crate::soak::evidence::{Replay, ReplayResult, ReplayTarget};
        let mut findings = FindingGroups::default();
        findings.add(&run(&["duplicate.log.new-epoch.sarama"]));
        let finding = &mut findings.groups[0];
        assert_eq!(finding.replays_note(), "");
        finding.triage = Some(Triage {
            replays: vec![Replay {
                target: ReplayTarget::ApacheKafka,
                subject: "Apache Kafka 4.4.0".to_owned(),
                result: ReplayResult::Hit { runs: 2 },
            }],
            ..Triage::default()
        });
        assert_eq!(
            finding.replays_note(),
            "With Apache Kafka 4.4.0: reproduced in 1 of 2 runs."
        );
    }

    #[test]
    fn only_a_permitted_loss_on_several_nodes_is_by_design() {
        use Situation::{PowerLoss, SeveralNodesLostData};
        for (status, situation, expected) in [
            (RunStatus::PermittedLoss, SeveralNodesLostData, true),
            (RunStatus::PermittedLoss, PowerLoss, false),
            (RunStatus::Invalid, SeveralNodesLostData, false),
            (RunStatus::Unknown, SeveralNodesLostData, false),
        ] {
            let mut findings = FindingGroups::default();
            findings.add(&Record {
                status,
                situations: [situation].into(),
                ..run(&["any.log.power-loss"])
            });
            assert_eq!(findings.groups[0].is_by_design(), expected, "{status:?}");
        }
    }

    #[test]
    fn a_permitted_loss_has_the_fixes_of_all_its_runs_and_counts_those_that_stalled() {
        use plimsoll_checkers::CauseKind::PowerLoss;
        use plimsoll_checkers::guarantees::SaferSetting::{EligibleLeaderReplicas, Flush};

        use crate::soak::losses::tests::loss;

        let mut findings = FindingGroups::default();
        for (status, setting) in [
            (RunStatus::Unknown, EligibleLeaderReplicas),
            (RunStatus::PermittedLoss, Flush),
        ] {
            findings.add(&Record {
                status,
                result: Some(Outcome::Inconclusive),
                loss: Some(loss(PowerLoss, &[setting])),
                ..run(&["permitted-loss-one-node.log.power-loss"])
            });
        }
        let finding = &findings.groups[0];
        assert_eq!(finding.outcome(), Outcome::Permitted(Effect::Loss));
        assert!(finding.stalls_note().starts_with("In 1 run, "));
        let fix = finding.fix();
        for part in ["For 1 other run, the fix is flush.messages=1.", "Kafka 4.0"] {
            assert!(fix.contains(part), "{fix}");
        }
    }

    #[test]
    fn a_loss_that_only_strict_forbids_neither_leads_a_bug_nor_joins_it() {
        let (bug, loss) = (
            "duplicate.log.same-sequence",
            "strict-loss.log.leader-change",
        );
        let mut findings = FindingGroups::default();
        for mut record in [run(&[loss, bug]), run(&[loss])] {
            findings.choose_main(&mut record, &[]);
            findings.add(&record);
        }
        let by_severity = findings.by_severity();
        let names = Vec::from_iter(by_severity.iter().map(|found| found.signature.as_str()));
        assert_eq!(names, [bug, loss]);
    }

    #[test]
    fn a_finding_of_a_run_with_an_upgrade_names_both_versions() {
        for (upgrade, expected) in [
            ("", "Kafka 3.9.2."),
            ("4.4.0", "Kafka 3.9.2, with an upgrade to 4.4.0."),
        ] {
            let mut findings = FindingGroups::default();
            findings.add(&Record {
                evidence: Some(Evidence {
                    system: "Kafka 3.9.2".to_owned(),
                    upgrade_version: upgrade.to_owned(),
                    ..Evidence::default()
                }),
                ..run(&["lost-write.log.leader-change"])
            });
            assert_eq!(findings.groups[0].system().to_string(), expected);
        }
    }

    #[test]
    fn each_cause_of_a_library_gets_one_finding_even_if_it_never_occurs_alone() {
        let all = [
            "lost-write.log.reused-sequence.sarama",
            "duplicate.log.reused-sequence.sarama",
            "duplicate.log.new-epoch.sarama",
        ];
        let runs = vec![run(&all), run(&all), run(&all[1..2])];
        assert_eq!(main_signatures(runs), [all[0], all[2]]);
    }

    #[test]
    fn a_finding_of_the_cluster_absorbs_its_side_effects_but_not_a_bug_of_the_library() {
        let all = [
            "lost-write.log.leader-change",
            "vanished-read.log.leader-change",
            "duplicate.log.new-epoch.sarama",
        ];
        let runs = vec![run(&all), run(&all[..2]), run(&all[1..2]), run(&all[2..])];
        assert_eq!(main_signatures(runs), [all[0], all[2]]);
    }

    #[test]
    fn a_known_bug_does_not_absorb_its_side_effect_in_another_version() {
        let all = ["torn-transaction.txn.late-end-txn", "G1a.txn.late-end-txn"];
        let recognized = all.map(|signature| (signature.to_owned(), "KAFKA-17754".to_owned()));
        let affected = Record {
            recognized: recognized.into(),
            ..run(&all)
        };
        assert_eq!(main_signatures(vec![affected, run(&all[1..])]), all);
    }

    #[test]
    fn a_known_bug_does_not_hide_its_signature_in_another_version() {
        let signature = "lost-write.log.reused-sequence.franz-go".to_owned();
        let unaffected = run(&[signature.as_str()]);
        let affected = Record {
            recognized: [(signature, "franz-go #1217".to_owned())].into(),
            ..unaffected.clone()
        };
        let mut findings = FindingGroups::default();
        findings.add(&affected);
        assert!(findings.groups[0].is_recognized() && !findings.is_first(&affected));
        assert!(findings.is_first(&unaffected));
        findings.add(&unaffected);
        findings.add(&affected);
        assert!(!findings.groups[0].is_recognized());
    }
}
