//! Chooses the safest configuration, says why the others are less safe, and states what the choice costs.

use plimsoll_checkers::CauseKind;
use plimsoll_report::numbers::{after_ms, outage_ms};
use plimsoll_report::text::{and_list, join, text_if};
use plimsoll_report::{Effect, Outcome};

use super::labels;
use super::result::{ComparisonResult, Downtime};
use super::speed::{Measure, ranges_differ};
use super::tradeoff::Tradeoff;
use crate::audit::cost::range;
use crate::driver::record::Measurements;

impl ComparisonResult<'_> {
    /// Returns the configurations that lost nothing and are safer than some other. There are
    /// none if the comparison does not pass, or did not exercise a setting that it varies.
    pub(crate) fn safest(&self) -> Vec<Tradeoff<'_>> {
        let is_conclusive = matches!(self.outcome, Outcome::Permitted(_) | Outcome::Passed);
        if !is_conclusive || !self.unexercised_names().is_empty() {
            return Vec::new();
        }
        let all = self.tradeoffs();
        let mut candidates = all.clone();
        candidates.retain(|candidate| can_be_safest(*candidate, &all));
        let mut safest = candidates.clone();
        safest.retain(|own| {
            all.iter().any(|other| own.is_safer_than(*other))
                && !candidates.iter().any(|other| other.is_safer_than(*own))
        });
        safest
    }
}

/// Returns `false` for a configuration that may have lost nothing only by luck, or for lack of a test.
fn can_be_safest(candidate: Tradeoff<'_>, all: &[Tradeoff<'_>]) -> bool {
    let has_acks_all = |tradeoff: Tradeoff<'_>| tradeoff.runs().any(|run| run.facts.acks_all);
    let has_weaker_acks = !has_acks_all(candidate) && all.iter().any(|other| has_acks_all(*other));
    let missed_incident = all.iter().any(|other| {
        let mut pairs = other.results.iter().zip(candidate.results);
        pairs.any(|(theirs, own)| theirs.applies() && !own.applies())
    });
    // A mirror always loses the records that are on their way.
    let is_mirror = candidate.configuration.catalog().has_backup_cluster;
    candidate.lost() == Some(0) && !has_weaker_acks && !missed_incident && !is_mirror
}

/// Says why the configurations had their findings, with a sentence for each cause that names those that had it.
pub(crate) fn causes(all: &[Tradeoff<'_>]) -> String {
    let pairs = all
        .iter()
        .filter_map(|tradeoff| Some((cause(*tradeoff)?, tradeoff.label())));
    let sentences = labels::group(pairs)
        .into_iter()
        .map(|(cause, labels)| format!("With {labels}: {cause}"));
    join(sentences, " ")
}

fn cause(tradeoff: Tradeoff<'_>) -> Option<&'static str> {
    let any = |holds: fn(&Measurements) -> bool| tradeoff.runs().any(holds);
    match tradeoff.effect()? {
        Effect::Loss if tradeoff.missing() > Some(0) => {
            Some("The producer never learns whether a record was stored.")
        }
        Effect::Loss if any(has_lost_tail) => {
            Some("The primary acknowledges a record before the mirror has copied it.")
        }
        Effect::Loss => {
            let kind = tradeoff.runs().find_map(|run| run.loss_cause_kind);
            kind.map(CauseKind::description)
        }
        Effect::Outage if tradeoff.downtime().is_endless() && any(needs_every_replica) => {
            Some("Writes need every replica to be in sync.")
        }
        _ => None,
    }
}

fn has_lost_tail(run: &Measurements) -> bool {
    let mirror = run.detail.mirror.as_ref();
    mirror.is_some_and(|mirror| mirror.tail > 0)
}

fn needs_every_replica(run: &Measurements) -> bool {
    run.facts.acks_all && run.facts.min_insync == run.facts.replication_factor
}

/// How one measure of the safest configuration compares with that of another.
enum Change {
    /// It is the first text instead of the second.
    Differs(String, String),
    WithinNoise,
    NotMeasured,
}

/// States the price of `safest`, compared with the fastest of the configurations that are less safe.
pub(crate) fn cost(safest: Tradeoff<'_>, all: &[Tradeoff<'_>]) -> String {
    let Some(other) = fastest_alternative(safest, all) else {
        return String::new();
    };
    let speed = Measure::ALL.map(|measure| (measure.name(), speed_change(measure, safest, other)));
    let (mut differences, mut alike, mut unmeasured) = (Vec::new(), Vec::new(), Vec::new());
    for (name, change) in speed.into_iter().chain(downtime_change(safest, other)) {
        match change {
            Change::Differs(own, theirs) => {
                differences.push(format!("{name} {own} instead of {theirs}"));
            }
            Change::WithinNoise => alike.push(name),
            Change::NotMeasured => unmeasured.push(name),
        }
    }
    let same = format!("no difference beyond the noise in {}", and_list(&alike));
    differences.push(text_if(!alike.is_empty(), same));
    let unknown = format!("{} not measured", and_list(&unmeasured));
    differences.push(text_if(!unmeasured.is_empty(), unknown));
    format!(
        "Compared with {}: {}.",
        other.label(),
        join(differences, "; ")
    )
}

fn fastest_alternative<'a>(safest: Tradeoff<'_>, all: &[Tradeoff<'a>]) -> Option<Tradeoff<'a>> {
    let latency = |tradeoff: &Tradeoff<'_>| {
        let median = tradeoff.speed.get(Measure::MedianLatency);
        median.map_or(f64::INFINITY, |median| median.value)
    };
    // Without any speed, at least the downtime should be comparable.
    let lacks_downtime = |tradeoff: &Tradeoff<'_>| tradeoff.downtime() == Downtime::NotMeasured;
    let less_safe = all.iter().filter(|other| safest.is_safer_than(**other));
    let fastest = less_safe.min_by(|a, b| {
        let by_latency = latency(a).total_cmp(&latency(b));
        by_latency.then(lacks_downtime(a).cmp(&lacks_downtime(b)))
    });
    fastest.copied()
}

fn speed_change(measure: Measure, safest: Tradeoff<'_>, other: Tradeoff<'_>) -> Change {
    let Some((own, theirs)) = safest.speed.get(measure).zip(other.speed.get(measure)) else {
        return Change::NotMeasured;
    };
    if own.differs_from(theirs) {
        Change::Differs(own.to_string(), theirs.to_string())
    } else {
        Change::WithinNoise
    }
}

/// Returns the name of the time without writes that the two can be compared by, and how it differs.
fn downtime_change(safest: Tradeoff<'_>, other: Tradeoff<'_>) -> Option<(&'static str, Change)> {
    let (own, theirs) = (safest.downtime(), other.downtime());
    let change = if [own, theirs].contains(&Downtime::NotMeasured) {
        Change::NotMeasured
    } else if own.is_endless() != theirs.is_endless() {
        Change::Differs(own.to_string(), theirs.to_string())
    } else if own.is_endless() {
        Change::WithinNoise
    } else if [own, theirs].contains(&Downtime::UntilFailover) {
        return None;
    } else if was_stalled_on_purpose(safest) || was_stalled_on_purpose(other) {
        let change = time_change(&recoveries_ms(safest), &recoveries_ms(other), after_ms);
        return Some(("recovery time after a site is destroyed", change));
    } else {
        time_change(&downtimes_ms(safest), &downtimes_ms(other), outage_ms)
    };
    Some(("downtime", change))
}

/// Returns whether its longest downtime includes the time for which the scenario degrades the link to a
/// site before it destroys that site.
fn was_stalled_on_purpose(tradeoff: Tradeoff<'_>) -> bool {
    let longest = tradeoff.longest_down();
    longest.is_some_and(|result| !result.summary.sites.destroyed_sites.is_empty())
}

/// Returns the time until writes resumed in each run that destroyed a site.
fn recoveries_ms(tradeoff: Tradeoff<'_>) -> Vec<f64> {
    let runs = tradeoff.runs();
    let times = runs.filter_map(|run| run.detail.sites.resumed_after_destruction_ms());
    times.map(|ms| ms as f64).collect()
}

/// Returns the downtime in each run of the incident in which it was longest.
fn downtimes_ms(tradeoff: Tradeoff<'_>) -> Vec<f64> {
    let longest = tradeoff.longest_down();
    longest.map_or_else(Vec::new, |result| result.downtimes_ms().collect())
}

/// Compares the worst of two sets of times. The noise of each set is its range.
fn time_change(own_ms: &[f64], their_ms: &[f64], format: fn(u64) -> String) -> Change {
    let range_of = |samples: &[f64]| range(samples.iter().copied().map(Some));
    let Some((own, theirs)) = range_of(own_ms).zip(range_of(their_ms)) else {
        return Change::NotMeasured;
    };
    if ranges_differ(own, theirs, own_ms.len().min(their_ms.len())) {
        let worst = |[_, high]: [f64; 2]| format(high as u64);
        Change::Differs(worst(own), worst(theirs))
    } else {
        Change::WithinNoise
    }
}
