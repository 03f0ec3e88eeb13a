//! Groups the runs that show the same bug into findings, and prepares each for a bug report.
//!
//! `identity` says when two violations are one bug, and `groups` sorts the runs of a soak by that rule.
//! `known` says which bugs do not fail a soak, and `accepted` stores findings so that they become known.
//! `queue` chooses the finding to repeat or shrink next.

mod accepted;
mod groups;
mod headline;
mod identity;
mod known;
mod minimize;
mod page;
mod queue;
mod replay;
mod replay_targets;
mod signature_inputs;
#[cfg(test)]
pub(super) mod tests;
mod triage;
mod wording;

use std::sync::Arc;

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::clients::library_causes::ExampleFinding;
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{join, text_if};
use plimsoll_report::{Effect, Outcome};
use plimsoll_run::Situation;
use plimsoll_track_record::{Bug, recognized_as};

pub use self::accepted::{read_accepted, write_accepted};
pub use self::groups::FindingGroups;
pub use self::page::{page_file, write_pages};
pub use self::queue::{Progress, TriageQueue};
pub use self::replay_targets::already_tested;
pub use self::signature_inputs::SignatureInputs;
pub use self::triage::TriageJob;
use super::evidence::{HitRate, Identity, Known, Triage};
use super::losses::LossTally;
use super::soak_run::SoakRun;
use crate::signature::Signature;

/// What a finding means for the result of its soak. The most serious comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// A new violation that recurred or needs no repeat, or a library's stall that recurred. It fails the soak.
    Confirmed,
    /// A new violation that was not repeated often enough to tell. It makes the soak inconclusive.
    Undecided,
    /// A new violation that did not recur.
    Unconfirmed,
    /// Any other stall, or a permitted loss.
    NoViolation,
    /// A bug that is [`Known`].
    Known,
}

/// The runs that show one bug.
#[derive(Clone, Debug)]
pub struct FindingGroup {
    /// Unique in its soak. It is the name of the accepted finding, or else made from the signature.
    pub name: String,
    /// The signature that it has in the run `first`.
    pub signature: Signature,
    pub identity: Identity,
    pub runs: u64,
    /// Those of its runs that were inconclusive.
    inconclusive_runs: u64,
    /// What its runs lost as their settings permit.
    losses: LossTally,
    /// When its first run ended, on the soak's clock.
    pub first_seen_ms: u64,
    last_seen_ms: u64,
    /// When the last of its runs began.
    last_start_ms: u64,
    /// The total number of repeats of the scenarios with which the finding never recurred.
    missed_runs: u64,
    /// When the first triage without a hit ended, on the soak's clock.
    missed_at_ms: Option<u64>,
    /// Whether it has absorbed a finding that was confirmed, or is tiny and has absorbed a long run's violation.
    has_confirmed_part: bool,
    /// Whether an earlier soak has confirmed it, so that it need not recur in this one.
    is_confirmed_earlier: bool,
    /// The run that its page describes, and whose scenario is repeated and shrunk.
    pub first: Arc<SoakRun>,
    pub triage: Option<Triage>,
}

impl FindingGroup {
    /// Returns the result of the finding's first run, or the effect of its own anomaly if that run
    /// shows several bugs. A permitted loss is reported as such even if the run stalled afterward.
    pub fn outcome(&self) -> Outcome {
        if self.is_permitted_loss() {
            return Outcome::Permitted(Effect::Loss);
        }
        if self.is_due_to_strict() {
            return Outcome::Forbidden(Effect::Loss);
        }
        if self.is_repeated_client_stall() {
            return Outcome::Forbidden(Effect::Outage);
        }
        if self.is_violation() && self.first.bugs().len() > 1 {
            return Outcome::Forbidden(Effect::of(self.signature.anomaly));
        }
        self.first.result
    }

    pub fn standing(&self) -> Standing {
        if self.is_known() {
            return Standing::Known;
        }
        if self.is_repeated_client_stall() {
            return Standing::Confirmed;
        }
        if !self.is_violation() {
            return Standing::NoViolation;
        }
        let has_recurred =
            self.hits() > 0 || self.recurred_in_search() || self.is_confirmed_earlier;
        if has_recurred || self.has_confirmed_part || !self.needs_repeat() {
            return Standing::Confirmed;
        }
        // A long run can be repeated only a few times, which is too few to rule out a rare race
        // among brokers.
        let is_of_brokers = !self.is_tiny() && !self.suspects_client();
        if self.missed_runs == 0 || is_of_brokers {
            return Standing::Undecided;
        }
        Standing::Unconfirmed
    }

    /// Returns whether a library stalled in a tiny run, and again when that scenario was repeated.
    ///
    /// One stall is inconclusive, because no timeout tells a client that is stuck from one that the machine
    /// has starved. A tiny run's broker never fails, so a scenario that stalls twice leaves only its faults.
    /// Without any fault, the settings may be ones with which no client can work.
    pub fn is_repeated_client_stall(&self) -> bool {
        let is_stall = self.first.is_inconclusive() && self.suspects_client();
        let follows_fault = self.signature.anomaly != Anomaly::NoProgress;
        let has_recurred = self.hits() > 0 || self.has_confirmed_part || self.is_confirmed_earlier;
        is_stall && self.is_tiny() && follows_fault && has_recurred
    }

    /// Returns whether one run is too little to fail a soak. It is enough for a test that the user wrote,
    /// for a simulation, which is exact, and for a violation that the settings or a known bug explain.
    fn needs_repeat(&self) -> bool {
        let is_explained = self.is_due_to_strict() || self.is_recognized();
        self.first.plan.is_some() && !self.first.is_simulated && !is_explained
    }

    /// Returns whether the search itself met it again. Tiny runs that overlap can all suffer from one
    /// hiccup of the machine, so only a later one counts.
    fn recurred_in_search(&self) -> bool {
        if self.is_tiny() {
            // Require a run that began after the first one ended, and a run that ended after the
            // repeats had missed.
            self.first_seen_ms < self.last_start_ms
                && self.missed_at_ms.is_some_and(|ms| ms < self.last_seen_ms)
        } else {
            self.runs > 1
        }
    }

    /// Says why a violation does not fail the soak, or why a stall does. It is empty otherwise.
    pub fn standing_note(&self) -> String {
        let missed = format!(
            "It did not recur in {}",
            counted(self.missed_runs, "repeat")
        );
        match self.standing() {
            Standing::Confirmed if self.is_confirmed_earlier => {
                "An earlier soak has confirmed it.".to_owned()
            }
            Standing::Confirmed if self.is_repeated_client_stall() => {
                "A run that stalls is inconclusive by itself. This scenario stalled again when it was repeated, so it fails the soak.".to_owned()
            }
            Standing::Confirmed | Standing::NoViolation => String::new(),
            Standing::Known => format!("It does not fail the soak, because {}.", self.why_known()),
            Standing::Unconfirmed => {
                format!("{missed}, so it does not fail the soak. It may be a rare bug.")
            }
            Standing::Undecided if self.missed_runs == 0 => {
                "It has not been repeated, so it does not fail the soak yet.".to_owned()
            }
            Standing::Undecided => {
                format!("{missed}, which is too few to rule out a rare bug of the brokers.")
            }
        }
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

    pub fn known(&self) -> Option<&Known> {
        self.first.known.get(&self.signature)
    }

    pub fn is_known(&self) -> bool {
        self.known().is_some()
    }

    pub fn is_accepted(&self) -> bool {
        matches!(self.known(), Some(Known::Accepted(_)))
    }

    /// Returns a clause that says why it is known. It is empty if it is not.
    fn why_known(&self) -> &'static str {
        match self.known() {
            Some(Known::Accepted(_)) => "it has been accepted",
            Some(Known::TrackRecord(_)) => "it is a bug of the track record",
            Some(Known::ClientLibrary) => {
                "the soak tests the brokers, and the client library is at fault"
            }
            None => "",
        }
    }

    /// Returns whether the finding is confirmed, has recurred or is a permitted loss. Any other is
    /// identified so loosely that accepting it would accept every bug with the same anomaly.
    pub fn is_established(&self) -> bool {
        self.standing() == Standing::Confirmed || self.is_permitted_loss() || self.hits() > 0
    }

    fn is_violation(&self) -> bool {
        self.first.is_invalid()
    }

    fn is_tiny(&self) -> bool {
        self.first.is_tiny
    }

    fn hits(&self) -> u64 {
        self.triage.as_ref().map_or(0, |triage| triage.hits)
    }

    /// Returns whether shrinking has shown which faults it needs.
    pub fn is_minimal(&self) -> bool {
        self.triage.as_ref().is_some_and(|triage| triage.is_minimal)
    }

    fn is_permitted_loss(&self) -> bool {
        self.signature.needs_strict() && !self.is_violation()
    }

    fn is_due_to_strict(&self) -> bool {
        self.signature.needs_strict() && self.is_violation()
    }

    /// Returns whether the finding matches a bug of the track record.
    fn is_recognized(&self) -> bool {
        self.known_bug().is_some()
    }

    /// Returns whether the settings permit its loss and several nodes were seen to lose data. Replication
    /// without fsync risks that by design, so it is not worth minutes of shrinking.
    fn is_by_design(&self) -> bool {
        let situations = &self.first.situations;
        self.first.has_permitted_loss() && situations.contains(&Situation::SeveralNodesLostData)
    }

    pub fn known_bug(&self) -> Option<&'static Bug> {
        recognized_as(self.first.recognized.get(&self.signature)?)
    }

    fn example(&self) -> Option<&ExampleFinding> {
        let evidence = self.first.evidence.as_ref()?;
        evidence.examples.get(&self.signature)
    }

    /// Returns whether a client library may be at fault.
    fn suspects_client(&self) -> bool {
        self.signature.library.is_some()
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
            self.signature.anomaly
        };
        let prefix = format!("{anomaly}: ");
        let about_anomaly = sentences
            .iter()
            .find(|sentence| sentence.starts_with(&prefix));
        about_anomaly
            .or(sentences.first())
            .map_or(self.first.problem(), String::as_str)
            .to_owned()
    }

    /// Says in a few words what each replay showed. It is empty if there was none.
    pub fn replays_note(&self) -> String {
        let replays = self.triage.iter().flat_map(|triage| &triage.replays);
        let sentences = replays.map(|replay| {
            let result = wording::replay_briefly(&replay.result, &self.identity.signatures);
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
