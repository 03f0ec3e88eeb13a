//! Sorts the runs of a soak into findings.
//!
//! A violation that nothing explains yet starts a *candidate*, which keeps the run's scenario. Until one
//! of them is shrunk, nobody knows whether the candidates with one signature are one bug, so they appear
//! as one finding. Afterward, those that lack a fault that it needs become a finding of their own. The
//! findings are derived from the candidates anew each time, so the shards of a soak can be merged.
//!
//! A finding that is never shrunk needs the classes of fault that all of its runs had. Unless those runs
//! were tiny, only the failure of a node counts among them. A finding that matches a bug of the track
//! record needs no particular fault, because its signature and the version already identify it.

use std::collections::BTreeSet;
use std::sync::Arc;

use plimsoll_run::InjectedFaults;

use super::{FindingGroup, Standing};
use crate::broker_log::LineKind;
use crate::evidence::{Identity, Known, Triage};
use crate::losses::LossTally;
use crate::record::TriageRecord;
use crate::signature::Signature;
use crate::soak_run::SoakRun;

/// After this many runs of a finding, further ones are only counted.
const REPORTED_RUNS_MAX: u64 = 3;

/// The findings in the order in which they appeared.
#[derive(Clone, Debug, Default)]
pub struct FindingGroups {
    candidates: Vec<FindingGroup>,
    groups: Vec<FindingGroup>,
    /// The kinds of line that the brokers have logged in healthy runs.
    pub usual_lines: BTreeSet<LineKind>,
}

impl FindingGroups {
    pub fn iter(&self) -> impl Iterator<Item = &FindingGroup> {
        self.groups.iter()
    }

    pub fn with_standing(&self, standing: Standing) -> impl Iterator<Item = &FindingGroup> {
        self.iter()
            .filter(move |finding| finding.standing() == standing)
    }

    /// Returns the findings with the most severe result first, and the known ones last.
    pub fn by_severity(&self) -> Vec<&FindingGroup> {
        let mut findings = Vec::from_iter(&self.groups);
        findings.sort_by_key(|finding| {
            (
                finding.standing(),
                finding.is_due_to_strict(),
                finding.outcome(),
            )
        });
        findings
    }

    /// Returns the findings that a run belongs to.
    pub fn of(&self, record: &SoakRun) -> Vec<&FindingGroup> {
        let bugs = record.bugs().into_iter();
        bugs.filter_map(|signature| {
            let faults = &record.injected.classes;
            self.iter()
                .find(|finding| finding.includes(record, signature, faults))
        })
        .collect()
    }

    /// Returns whether every bug of `record` belongs to a finding that already has
    /// `REPORTED_RUNS_MAX` runs. Call it before adding `record`.
    pub fn is_repetition(&self, record: &SoakRun) -> bool {
        let findings = self.of(record);
        !findings.is_empty()
            && findings.len() == record.bugs().len()
            && findings
                .iter()
                .all(|finding| finding.runs >= REPORTED_RUNS_MAX)
    }

    /// Returns whether `record` would start a candidate, and so must keep its evidence and its scenario.
    pub fn needs_evidence(&self, record: &SoakRun) -> bool {
        record.bugs().into_iter().any(|signature| {
            !self.documented().any(|candidate| {
                // A tiny scenario is much cheaper to repeat and shrink.
                let is_better = record.is_tiny && !candidate.is_tiny() && !candidate.is_known();
                !is_better && candidate.explains(record, signature, &record.injected.classes)
            })
        })
    }

    /// Returns the bugs that have a run with a report.
    pub fn documented_identities(&self) -> Vec<Identity> {
        self.documented()
            .map(|candidate| candidate.identity.clone())
            .collect()
    }

    fn documented(&self) -> impl Iterator<Item = &FindingGroup> {
        let candidates = self.candidates.iter();
        candidates.filter(|candidate| candidate.first.evidence.is_some())
    }

    /// Adds a run to the finding of each bug that it shows.
    pub fn add_run(&mut self, record: &SoakRun) {
        self.usual_lines.extend(&record.usual_lines);
        if record.signatures.is_empty() {
            return;
        }
        let first = Arc::new(record.clone());
        for signature in record.bugs() {
            let run = FindingGroup::of_run(signature, &first);
            let mut candidates = self.candidates.iter_mut();
            match candidates
                .find(|other| other.explains(record, signature, &record.injected.classes))
            {
                Some(candidate) if record.evidence.is_none() => candidate.absorb(&run),
                _ => self.candidates.push(run),
            }
        }
        self.regroup();
    }

    /// Adds the result of a triage to its finding.
    pub fn add_triage(&mut self, line: &TriageRecord) {
        let triage = &line.triage;
        for candidate in &mut self.candidates {
            if candidate.first.seed == triage.first_seed && candidate.signature == triage.signature
            {
                candidate.apply_triage(triage, line.at_ms);
            }
        }
        self.regroup();
    }

    fn regroup(&mut self) {
        let mut candidates = Vec::from_iter(&self.candidates);
        candidates.sort_by_cached_key(|candidate| candidate.rank());
        let mut groups: Vec<FindingGroup> = Vec::new();
        for candidate in candidates {
            let (signature, faults) = candidate.smallest_run();
            let is_same = |group: &&mut FindingGroup| {
                // The faults of a tiny run and those of a cluster have too little in common to intersect.
                if group.is_tiny() == candidate.is_tiny() {
                    group.includes(&candidate.first, signature, faults)
                } else {
                    group.explains(&candidate.first, signature, faults)
                }
            };
            match groups.iter_mut().find(is_same) {
                Some(group) => {
                    group.absorb(candidate);
                    group.has_confirmed_part |= candidate.standing() == Standing::Confirmed;
                    if !group.is_minimal() {
                        group.identity.needs.retain(|class| faults.contains(class));
                    }
                }
                None => groups.push(candidate.clone()),
            }
        }
        groups.sort_by_key(|group| group.first_seen_ms);
        let accepted = groups.iter().filter(|group| group.is_accepted());
        let mut names = BTreeSet::from_iter(accepted.map(|group| group.name.clone()));
        for group in groups.iter_mut().filter(|group| !group.is_accepted()) {
            group.name = unused_name(&group.signature.to_string(), |name| names.contains(name));
            names.insert(group.name.clone());
        }
        self.groups = groups;
    }
}

/// Returns `name`, with a number after it if it is taken.
pub(super) fn unused_name(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let mut unused = name.to_owned();
    let mut number = 1;
    while is_taken(&unused) {
        number += 1;
        unused = format!("{name}.{number}");
    }
    unused
}

impl FindingGroup {
    /// Returns the candidate that has only the run `first`.
    pub(super) fn of_run(signature: &Signature, first: &Arc<SoakRun>) -> Self {
        let others = first
            .signatures
            .iter()
            .filter(|other| other.accompanies(signature));
        let mut needs = first.injected.classes.clone();
        // A long scenario has so many faults that no other run would have them all. Keep only the
        // node failure, which still distinguishes its bug from those of tiny runs.
        if !first.is_tiny {
            needs.retain(|class| class == InjectedFaults::NODE_FAILURE);
        }
        // The track record lists only signatures that identify a bug, whichever fault triggers it.
        if first.recognized.contains_key(signature) {
            needs.clear();
        }
        let mut losses = LossTally::default();
        if let Some(loss) = &first.permitted_loss {
            losses.add(loss);
        }
        let name = match first.known.get(signature) {
            Some(Known::Accepted(name)) => name.clone(),
            _ => signature.to_string(),
        };
        Self {
            name,
            signature: *signature,
            identity: Identity {
                signatures: others.chain([signature]).copied().collect(),
                needs,
            },
            runs: 1,
            inconclusive_runs: u64::from(first.is_inconclusive()),
            losses,
            first_seen_ms: first.at_ms,
            last_seen_ms: first.at_ms,
            last_start_ms: first.at_ms.saturating_sub(first.wall_ms),
            missed_runs: 0,
            missed_at_ms: None,
            has_confirmed_part: false,
            is_confirmed_earlier: first.confirmed_earlier.contains(signature),
            first: Arc::clone(first),
            triage: None,
        }
    }

    fn absorb(&mut self, other: &Self) {
        let signatures = other.identity.signatures.iter().copied();
        self.identity.signatures.extend(signatures);
        // A violation in a long run confirms a tiny finding, even if the repeats of the tiny
        // scenario miss.
        self.has_confirmed_part |= self.is_tiny() && !other.is_tiny() && other.is_violation();
        self.is_confirmed_earlier |= other.is_confirmed_earlier;
        self.runs += other.runs;
        self.inconclusive_runs += other.inconclusive_runs;
        self.losses.merge(&other.losses);
        self.first_seen_ms = self.first_seen_ms.min(other.first_seen_ms);
        self.last_seen_ms = self.last_seen_ms.max(other.last_seen_ms);
        self.last_start_ms = self.last_start_ms.max(other.last_start_ms);
        self.missed_runs += other.missed_runs;
        self.missed_at_ms = self
            .missed_at_ms
            .into_iter()
            .chain(other.missed_at_ms)
            .min();
    }

    fn apply_triage(&mut self, triage: &Triage, at_ms: u64) {
        match &triage.hit {
            Some(hit) => {
                let faults = &hit.faults.classes;
                self.identity.signatures.insert(hit.signature);
                if triage.is_minimal && !self.is_recognized() {
                    self.identity.needs.clone_from(faults);
                } else {
                    self.identity.needs.retain(|class| faults.contains(class));
                }
            }
            None if triage.runs > 0 => {
                self.missed_runs = triage.runs;
                self.missed_at_ms = Some(at_ms);
            }
            None => {}
        }
        self.triage = Some(triage.clone());
    }

    /// Returns a sort key that is lowest for the candidate that best represents a finding. Among
    /// candidates that have not recurred, one without a triage comes first, so that it is repeated
    /// next.
    fn rank(&self) -> impl Ord + use<> {
        let (signature, _) = self.smallest_run();
        (
            !self.is_violation(),
            !self.is_minimal(),
            !self.is_tiny(),
            self.hits() == 0,
            self.first.evidence.is_none(),
            self.triage.is_some(),
            signature.damage.is_some(),
            self.identity.needs.len(),
        )
    }

    /// Returns the signature and the classes of fault of the smallest run that showed it.
    fn smallest_run(&self) -> (&Signature, &BTreeSet<String>) {
        match self.triage.as_ref().and_then(|triage| triage.hit.as_ref()) {
            Some(hit) if !self.is_known() => (&hit.signature, &hit.faults.classes),
            _ => (&self.signature, &self.first.injected.classes),
        }
    }

    /// Returns whether it is the bug behind the `signature` of `run`, given these `faults`.
    fn explains(&self, run: &SoakRun, signature: &Signature, faults: &BTreeSet<String>) -> bool {
        if self.known() != run.known.get(signature) {
            return false;
        }
        if let Some(Known::Accepted(_) | Known::TrackRecord(_)) = self.known() {
            return true;
        }
        // If the signature of a track record bug appears on a version that this bug does not
        // affect, it is a new bug.
        let is_unaffected = self.is_recognized()
            && run.system != self.first.system
            && !run.recognized.contains_key(signature);
        let is_more_serious = run.is_invalid() && !self.is_violation();
        !is_unaffected && !is_more_serious && self.identity.explains(signature, faults)
    }

    /// Like [`Self::explains`], but ignores the run's `faults` until shrinking has shown which ones
    /// the finding needs.
    fn includes(&self, run: &SoakRun, signature: &Signature, faults: &BTreeSet<String>) -> bool {
        let assumed = if self.is_minimal() {
            faults
        } else {
            &self.identity.needs
        };
        self.explains(run, signature, assumed)
    }
}
