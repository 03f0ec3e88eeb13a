//! Both sides of the trade for one configuration: what it lost in all incidents, and how fast it writes.

use plimsoll_console::numbers::sum_measured;
use plimsoll_report::figures::LossFigure;
use plimsoll_report::{Effect, Outcome};
use plimsoll_run::FinishedRun;

use super::comparison::Configuration;
use super::result::{ComparisonResult, ConfigurationResult};
use super::speed::Speed;

/// One configuration with its results.
#[derive(Clone, Copy)]
pub(crate) struct Tradeoff<'a> {
    pub configuration: &'a Configuration,
    /// One for each incident.
    pub results: &'a [ConfigurationResult],
    pub speed: &'a Speed,
    /// Whether every incident that applies has a conclusive result.
    pub is_tested: bool,
    /// Whether an incident that applies to another configuration does not apply to this one.
    pub missed_incident: bool,
    /// Whether it lacks one of the [`safeguards`] of another configuration. It then loses nothing
    /// only by luck, or for lack of a test.
    pub lacks_safeguard: bool,
}

impl ComparisonResult<'_> {
    pub(crate) fn tradeoffs(&self) -> Vec<Tradeoff<'_>> {
        let configurations = self.comparison.configurations.iter();
        let rows = configurations.zip(&self.rows);
        let all_safeguards = Vec::from_iter(
            rows.clone()
                .map(|(configuration, results)| safeguards(configuration, results)),
        );
        let rows = rows.zip(&self.speeds);
        rows.map(|((configuration, results), speed)| Tradeoff {
            configuration,
            results,
            speed,
            is_tested: self.is_tested(results),
            missed_incident: self.rows.iter().any(|other| {
                let mut pairs = other.iter().zip(results);
                pairs.any(|(theirs, own)| theirs.applies() && !own.applies())
            }),
            lacks_safeguard: all_safeguards.iter().any(|other| {
                let mut pairs = other.iter().zip(safeguards(configuration, results));
                pairs.any(|(theirs, own)| *theirs && !own)
            }),
        })
        .collect()
    }
}

/// Returns whether the producer, the replication mode, the number of replicas and the minimum ISR each let a
/// write wait for a second copy, and whether a new leader must have that copy.
fn safeguards(configuration: &Configuration, results: &[ConfigurationResult]) -> [bool; 5] {
    let runs = || results.iter().flat_map(ConfigurationResult::runs);
    let mode = configuration.spec.options().mode;
    let has_quorum_of_one = mode.properties.is_leaderless() && mode.writes == 1;
    [
        runs().any(|run| run.facts.acks_all),
        !mode.properties.acknowledges_alone && !has_quorum_of_one,
        runs().any(|run| run.facts.replication_factor > 1),
        !mode.properties.has_isr || runs().any(|run| run.facts.min_insync > 1),
        !runs().any(|run| run.facts.unclean_elections),
    ]
}

impl<'a> Tradeoff<'a> {
    pub(crate) fn label(self) -> &'a str {
        &self.configuration.label
    }

    /// Returns whether this configuration bounds a loss that one of `others` does not. None of its
    /// own losses may last until the heal, and in some incident the system must end its loss while
    /// the other's lasts until the heal.
    pub(crate) fn limits_loss_of(self, others: &[Self]) -> bool {
        let is_open = |result: &ConfigurationResult| {
            matches!(result.summary.figures.loss, Some(LossFigure::Open { .. }))
        };
        let is_ended = |result: &ConfigurationResult| {
            matches!(
                result.summary.figures.loss,
                Some(LossFigure::Measured { records: 1.., .. })
            )
        };
        let mut pairs = (others.iter()).flat_map(|other| self.results.iter().zip(other.results));
        !self.results.iter().any(is_open)
            && pairs.any(|(own, theirs)| is_ended(own) && is_open(theirs))
    }

    /// Returns the runs with faults that have a verdict.
    pub(crate) fn runs(self) -> impl Iterator<Item = &'a FinishedRun> {
        self.results.iter().flat_map(ConfigurationResult::runs)
    }

    /// Returns the most severe of its results, which is at best inconclusive if it was not tested in full.
    pub(crate) fn outcome(self) -> Outcome {
        let results = self.results.iter();
        let outcomes = results.map(|result| result.summary.result);
        let best = if self.is_tested {
            Outcome::Passed
        } else {
            Outcome::Inconclusive
        };
        outcomes
            .chain(self.speed.violation)
            .fold(best, Outcome::min)
    }

    pub(crate) fn lost(self) -> Option<u64> {
        sum_measured(
            self.results
                .iter()
                .map(|result| result.summary.totals.lost_acked),
        )
    }

    pub(crate) fn missing(self) -> Option<u64> {
        sum_measured(
            self.results
                .iter()
                .map(|result| result.summary.missing_unacknowledged),
        )
    }

    /// Returns whether its writes stopped in some incident until the fault ended.
    pub(crate) fn has_stopped(self) -> bool {
        self.results.iter().any(ConfigurationResult::has_stopped)
    }

    /// Returns whether records were lost, or with acks=0 missing.
    pub(crate) fn has_loss(self) -> bool {
        self.results.iter().any(ConfigurationResult::has_loss)
    }

    /// Returns whether it is a mirror that lost nothing with its primary only by luck.
    pub(crate) fn had_nothing_in_flight(self) -> bool {
        let mut results = self.results.iter();
        results.any(ConfigurationResult::had_nothing_in_flight)
    }

    /// Returns whether a lack of loss is meaningful: every incident applied and was conclusive, no
    /// safeguard is missing, and a mirror had records in flight.
    pub(crate) fn had_full_test(self) -> bool {
        self.is_tested
            && !self.missed_incident
            && !self.lacks_safeguard
            && !self.had_nothing_in_flight()
    }

    /// Returns the worst that happened to it.
    pub(crate) fn effect(self) -> Option<Effect> {
        if self.has_loss() {
            return Some(Effect::Loss);
        }
        if self.has_stopped() {
            return Some(Effect::Outage);
        }
        let effects = self.runs().filter_map(|run| match run.result.effect() {
            // Writes that resume before the fault is healed, as after the destruction of a site,
            // count only as downtime.
            Some(Effect::Outage) if run.scenario.writes_stalled_ms.is_some() => None,
            effect => effect,
        });
        effects.min()
    }

    /// Returns whether something worse happened to `other`.
    pub(crate) fn is_safer_than(self, other: Tradeoff<'_>) -> bool {
        match (self.effect(), other.effect()) {
            (_, None) => false,
            (None, Some(_)) => true,
            // The most severe effect is the lowest.
            (Some(own), Some(theirs)) => own > theirs,
        }
    }

    /// Returns whether it had a finding, but neither lost records nor stopped taking writes.
    pub(crate) fn has_other_finding(self) -> bool {
        self.effect().is_some() && !self.has_loss() && !self.has_stopped()
    }
}
