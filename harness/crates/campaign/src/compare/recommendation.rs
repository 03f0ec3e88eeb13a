//! Chooses the best configuration, says why the others are less safe, and states what the choice costs.

use plimsoll_checkers::CauseKind;
use plimsoll_report::numbers::{after_ms, outage_ms};
use plimsoll_report::text::{and_list, group, join, text_if};
use plimsoll_report::{Effect, Outcome};
use plimsoll_run::Situation;

use super::labels;
use super::result::{ComparisonResult, ConfigurationResult, Downtime};
use super::speed::{Figure, Measure, ranges_differ};
use super::tradeoff::Tradeoff;
use crate::audit::cost::range;
use crate::driver::record::Measurements;

const MAY_BE_NOISE: &str = " (may be noise)";

impl ComparisonResult<'_> {
    /// Returns the configurations that lost nothing and are safer than some other. There are
    /// none if the comparison does not pass, or did not exercise a setting that it varies.
    pub(crate) fn best(&self) -> Vec<Tradeoff<'_>> {
        let is_conclusive = matches!(self.outcome, Outcome::Permitted(_) | Outcome::Passed);
        if !is_conclusive || !self.unexercised_names().is_empty() {
            return Vec::new();
        }
        let all = self.tradeoffs();
        let mut candidates = all.clone();
        candidates.retain(|candidate| can_be_best(*candidate));
        let mut best = candidates.clone();
        best.retain(|own| {
            all.iter().any(|other| own.is_safer_than(*other))
                && !candidates.iter().any(|other| other.is_safer_than(*own))
        });
        best
    }
}

/// Returns `false` for a configuration that may have lost nothing only by luck, or for lack of a test.
fn can_be_best(candidate: Tradeoff<'_>) -> bool {
    // A mirror always loses the records that are on their way.
    let is_mirror = candidate.configuration.catalog().has_backup_cluster;
    candidate.lost() == Some(0)
        && !candidate.lacks_safeguard
        && !candidate.missed_incident
        && !is_mirror
}

/// Says why the configurations had their findings, with a sentence for each cause that names those that had it.
pub(crate) fn causes(all: &[Tradeoff<'_>]) -> String {
    let pairs = all
        .iter()
        .filter_map(|tradeoff| Some((cause(*tradeoff)?, tradeoff.label())));
    let sentences = group(pairs)
        .into_iter()
        .map(|(cause, labels)| format!("{}, {cause}.", labels::with_any(&labels)));
    join(sentences, " ")
}

/// Returns the cause as a clause.
fn cause(tradeoff: Tradeoff<'_>) -> Option<&'static str> {
    let any = |holds: fn(&Measurements) -> bool| tradeoff.runs().any(holds);
    let has_stopped = tradeoff.downtime().is_endless();
    match tradeoff.effect()? {
        Effect::Loss if tradeoff.missing() > Some(0) => {
            Some("records that are sent to a failing leader vanish unnoticed")
        }
        Effect::Loss if any(has_lost_tail) => {
            Some("the primary acknowledges a record before the mirror has copied it")
        }
        Effect::Loss => tradeoff.runs().find_map(loss_cause),
        Effect::Outage if has_stopped && any(|run| run.facts.replication_factor == 1) => {
            Some("no other replica can take over from a broker that is down")
        }
        Effect::Outage if has_stopped && any(needs_every_replica) => {
            Some("writes need every replica, so one broker that is down stops them")
        }
        _ => None,
    }
}

fn loss_cause(run: &Measurements) -> Option<&'static str> {
    let was_forced =
        run.situations.contains(&Situation::ForcedElection) && !run.facts.unclean_elections;
    match run.loss_cause_kind? {
        CauseKind::LeaderChange => Some("a replica that lacked the latest records became leader"),
        CauseKind::UncleanElection if was_forced => Some(
            "the records were only on replicas that failed, and an operator forced another to lead",
        ),
        CauseKind::UncleanElection => {
            Some("an unclean election chose a leader that had fallen behind")
        }
        CauseKind::PowerLoss => Some("a power loss erased records that were not yet on disk"),
        CauseKind::DiskLoss => Some("a disk with the records was erased or damaged"),
        _ => Some("records were lost for a reason that the run's report gives"),
    }
}

fn has_lost_tail(run: &Measurements) -> bool {
    let mirror = run.detail.mirror.as_ref();
    mirror.is_some_and(|mirror| mirror.tail > 0)
}

/// Returns whether the run's writes stop if any one replica is down.
pub(crate) fn needs_every_replica(run: &Measurements) -> bool {
    run.facts.acks_all && run.facts.min_insync >= run.facts.replication_factor
}

/// How one measure of the best configuration compares with that of another.
enum Change {
    /// The text says by how much, and whether that may be noise.
    Worse(String),
    NoWorse,
    NotMeasured,
}

/// States the price of the first of the `winners`, compared with the fastest of the configurations that
/// are less safe. A gap that the tables show is never denied, even if it may be noise.
pub(crate) fn cost(winners: &[Tradeoff<'_>], all: &[Tradeoff<'_>]) -> String {
    let Some(&best) = winners.first() else {
        return String::new();
    };
    let Some(other) = fastest_alternative(best, all) else {
        return String::new();
    };
    let speed = Measure::ALL.map(|measure| (measure.name(), speed_change(measure, best, other)));
    let (mut parts, mut no_worse, mut unmeasured) = (Vec::new(), Vec::new(), Vec::new());
    for (name, change) in speed.into_iter().chain(downtime_changes(best, other)) {
        match change {
            Change::Worse(text) => parts.push(format!("{name} {text}")),
            Change::NoWorse => no_worse.push(name),
            Change::NotMeasured => unmeasured.push(name),
        }
    }
    let same = format!("no worse in {}", and_list(&no_worse));
    parts.push(text_if(!no_worse.is_empty(), same));
    let unknown = format!("{} not measured", and_list(&unmeasured));
    parts.push(text_if(!unmeasured.is_empty(), unknown));
    let opening = match winners.len() {
        1 => "Compared".to_owned(),
        _ => format!("For {}, compared", best.label()),
    };
    format!("{opening} with {}: {}.", other.label(), join(parts, "; "))
}

fn fastest_alternative<'a>(best: Tradeoff<'_>, all: &[Tradeoff<'a>]) -> Option<Tradeoff<'a>> {
    let latency = |tradeoff: &Tradeoff<'_>| {
        let median = tradeoff.speed.get(Measure::MedianLatency);
        median.map_or(f64::INFINITY, |median| median.value)
    };
    // Without any speed, at least the downtime should be comparable.
    let lacks_downtime = |tradeoff: &Tradeoff<'_>| tradeoff.downtime() == Downtime::NotMeasured;
    let less_safe = all.iter().filter(|other| best.is_safer_than(**other));
    let fastest = less_safe.min_by(|a, b| {
        let by_latency = latency(a).total_cmp(&latency(b));
        by_latency.then(lacks_downtime(a).cmp(&lacks_downtime(b)))
    });
    fastest.copied()
}

fn speed_change(measure: Measure, best: Tradeoff<'_>, other: Tradeoff<'_>) -> Change {
    let Some((own, theirs)) = best.speed.get(measure).zip(other.speed.get(measure)) else {
        return Change::NotMeasured;
    };
    if !own.looks_worse_than(theirs) {
        return Change::NoWorse;
    }
    let caveat = text_if(!own.differs_from(theirs), MAY_BE_NOISE);
    let [own, theirs] = [own, theirs].map(Figure::with_wide_range);
    Change::Worse(format!("{own} instead of {theirs}{caveat}"))
}

/// Returns the names of the times without writes that the two can be compared by, and how they differ.
fn downtime_changes(best: Tradeoff<'_>, other: Tradeoff<'_>) -> Vec<(&'static str, Change)> {
    let (own, theirs) = (best.downtime(), other.downtime());
    let downtime = |change| vec![("downtime", change)];
    if [own, theirs].contains(&Downtime::NotMeasured) {
        return downtime(Change::NotMeasured);
    }
    if (own.is_endless() && !theirs.is_endless()) || stops_where_other_resumes(best, other) {
        return downtime(Change::Worse("for as long as a fault lasts".to_owned()));
    }
    let rise = largest_rise(best, other);
    let has_risen = matches!(rise, Change::Worse(_));
    if theirs.is_endless() {
        return downtime(if has_risen { rise } else { Change::NoWorse });
    }
    if [own, theirs].contains(&Downtime::UntilFailover) {
        return Vec::new();
    }
    let is_longest_on_purpose =
        |row: Tradeoff<'_>| row.longest_down().is_some_and(was_stalled_on_purpose);
    if !is_longest_on_purpose(best) && !is_longest_on_purpose(other) {
        return downtime(rise);
    }
    let recovery = time_change(&recoveries_ms(best), &recoveries_ms(other), after_ms, "");
    let mut changes = vec![("recovery time after a site is destroyed", recovery)];
    if has_risen {
        changes.extend(downtime(rise));
    }
    changes
}

/// Returns whether there is an incident in which the writes of `other` resume, and those of `best` do not.
fn stops_where_other_resumes(best: Tradeoff<'_>, other: Tradeoff<'_>) -> bool {
    best.results.iter().zip(other.results).any(|(own, theirs)| {
        own.downtime().is_endless() && matches!(theirs.downtime(), Downtime::Millis(_))
    })
}

/// Compares the downtimes in the incident in which that of `best` exceeds the other by the most. The
/// longest downtimes of the two can be in different incidents, and would then hide a rise.
fn largest_rise(best: Tradeoff<'_>, other: Tradeoff<'_>) -> Change {
    let mut largest: Option<(u64, &ConfigurationResult, &ConfigurationResult)> = None;
    for (own, theirs) in best.results.iter().zip(other.results) {
        if let (Downtime::Millis(own_ms), Downtime::Millis(their_ms)) =
            (own.downtime(), theirs.downtime())
            && !was_stalled_on_purpose(own)
        {
            let rise_ms = own_ms.saturating_sub(their_ms);
            if largest.is_none_or(|(largest_ms, _, _)| rise_ms > largest_ms) {
                largest = Some((rise_ms, own, theirs));
            }
        }
    }
    let Some((_, own, theirs)) = largest else {
        return Change::NotMeasured;
    };
    let place = match &own.incident {
        Some(incident) if best.results.len() > 1 => format!(" in {incident}"),
        _ => String::new(),
    };
    let [own_ms, their_ms] = [own, theirs].map(|result| Vec::from_iter(result.downtimes_ms()));
    time_change(&own_ms, &their_ms, outage_ms, &place)
}

/// Returns whether its downtime includes the time for which the scenario degrades the link to a site
/// before it destroys that site.
fn was_stalled_on_purpose(result: &ConfigurationResult) -> bool {
    !result.summary.sites.destroyed_sites.is_empty()
}

/// Returns the time until writes resumed in each run that destroyed a site.
fn recoveries_ms(tradeoff: Tradeoff<'_>) -> Vec<f64> {
    let runs = tradeoff.runs();
    let times = runs.filter_map(|run| run.detail.sites.resumed_after_destruction_ms());
    times.map(|ms| ms as f64).collect()
}

/// Compares the worst of two sets of times, which were measured at `place`. The noise of each set is its
/// range.
fn time_change(own_ms: &[f64], their_ms: &[f64], format: fn(u64) -> String, place: &str) -> Change {
    let range_of = |samples: &[f64]| range(samples.iter().copied().map(Some));
    let Some((own, theirs)) = range_of(own_ms).zip(range_of(their_ms)) else {
        return Change::NotMeasured;
    };
    let [own_worst, their_worst] = [own, theirs].map(|[_, high]| high as u64);
    let [own_text, their_text] = [own_worst, their_worst].map(format);
    if own_worst < their_worst || own_text == their_text {
        return Change::NoWorse;
    }
    let caveat = match own_ms.len().min(their_ms.len()) {
        runs if ranges_differ(own, theirs, runs) => "",
        1 => " (one run each)",
        _ => MAY_BE_NOISE,
    };
    Change::Worse(format!("{own_text} instead of {their_text}{place}{caveat}"))
}
