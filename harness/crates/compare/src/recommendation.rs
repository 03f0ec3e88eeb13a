//! Chooses the best configuration, says why the others are less safe, and states what the choice costs.

use std::cmp::Reverse;

use plimsoll_checkers::CauseKind;
use plimsoll_console::numbers::outage_ms;
use plimsoll_console::text::{and_list, group, join, text_if};
use plimsoll_report::figures::DowntimeFigure;
use plimsoll_report::{Effect, Outcome};
use plimsoll_run::{FinishedRun, Situation};

use super::labels;
use super::result::{ComparisonResult, ConfigurationResult};
use super::speed::{Figure, Measure, ranges_differ};
use super::tradeoff::Tradeoff;
use plimsoll_audit::cost::{WAITS_FOR_LAG, range};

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
    let any = |holds: fn(&FinishedRun) -> bool| tradeoff.runs().any(holds);
    let has_stopped = tradeoff.has_stopped();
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

fn loss_cause(run: &FinishedRun) -> Option<&'static str> {
    let was_forced =
        run.situations.contains(&Situation::ForcedElection) && !run.facts.unclean_elections;
    match run.loss_cause? {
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

fn has_lost_tail(run: &FinishedRun) -> bool {
    let mirror = run.mirror.as_ref();
    mirror.is_some_and(|mirror| mirror.tail > 0)
}

/// Returns whether the run's writes stop if any one replica is down.
pub(crate) fn needs_every_replica(run: &FinishedRun) -> bool {
    run.facts.acks_all && run.facts.min_insync >= run.facts.replication_factor
}

/// How one measure of the best configuration compares with that of another.
enum Change {
    /// The text says by how much, and whether that may be noise.
    Worse(String),
    NoWorse,
    NotMeasured,
}

/// States the cost of the first of the `winners`, compared with the fastest of the configurations
/// that are less safe. A difference that is visible in the tables is always reported, even if it
/// may be noise.
pub(crate) fn cost(winners: &[Tradeoff<'_>], all: &[Tradeoff<'_>]) -> String {
    let Some(&best) = winners.first() else {
        return String::new();
    };
    let Some(other) = fastest_alternative(best, all) else {
        return String::new();
    };
    let speed = Measure::ALL.map(|measure| (measure.name(), speed_change(measure, best, other)));
    let (mut parts, mut no_worse, mut unmeasured) = (Vec::new(), Vec::new(), Vec::new());
    for (name, change) in speed
        .into_iter()
        .chain(downtime_change(best, other).map(|change| ("downtime", change)))
    {
        match change {
            Change::Worse(text) => parts.push(format!("{name} {text}")),
            Change::NoWorse => no_worse.push(name),
            Change::NotMeasured => unmeasured.push(name),
        }
    }
    let waits = |row: Tradeoff<'_>| {
        row.results
            .iter()
            .any(|result| result.summary.figures.waits_for_lag)
    };
    if waits(best) && !waits(other) {
        parts.push(WAITS_FOR_LAG.to_owned());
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
    // If no latency was measured, prefer a configuration that has a downtime to compare.
    let lacks_downtime = |tradeoff: &Tradeoff<'_>| {
        tradeoff
            .results
            .iter()
            .all(|result| result.downtime().is_none())
    };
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
    let caveat = text_if(
        !own.differs_from(theirs) && overlap(own.range, theirs.range),
        MAY_BE_NOISE,
    );
    let [own, theirs] = [own, theirs].map(Figure::with_wide_range);
    Change::Worse(format!("{own} instead of {theirs}{caveat}"))
}

/// Compares the downtimes in the incident in which that of `best` exceeds the other by the most. Returns
/// `None` if the only downtime is that of a mirror's failover, which an operator decides.
fn downtime_change(best: Tradeoff<'_>, other: Tradeoff<'_>) -> Option<Change> {
    let place = |result: &ConfigurationResult| match &result.incident {
        Some(incident) if best.results.len() > 1 => format!(" in {incident}"),
        _ => String::new(),
    };
    let mut pairs = Vec::from_iter(best.results.iter().zip(other.results));
    pairs.retain(|(own, theirs)| own.downtime().is_some() && theirs.downtime().is_some());
    let is_open =
        |result: &ConfigurationResult| result.downtime().is_some_and(DowntimeFigure::is_open);
    if let Some((own, _)) = pairs
        .iter()
        .find(|(own, theirs)| is_open(own) && !is_open(theirs))
    {
        return Some(Change::Worse(format!(
            "for as long as a fault lasts{}",
            place(own)
        )));
    }
    let rises = pairs.iter().filter_map(|&(own, theirs)| {
        let rise_ms = own
            .downtime()?
            .ms()?
            .saturating_sub(theirs.downtime()?.ms()?);
        Some((rise_ms, own, theirs))
    });
    match rises.min_by_key(|(rise_ms, _, _)| Reverse(*rise_ms)) {
        Some((_, own, theirs)) => Some(time_change(own, theirs, &place(own))),
        None if pairs.is_empty() => Some(Change::NotMeasured),
        None if pairs.iter().any(|(_, theirs)| theirs.has_stopped()) => Some(Change::NoWorse),
        None => None,
    }
}

/// Compares the worst downtimes of two results of one incident, which `place` names.
fn time_change(own: &ConfigurationResult, theirs: &ConfigurationResult, place: &str) -> Change {
    let [own_ms, their_ms] = [own, theirs].map(|result| Vec::from_iter(result.downtimes_ms()));
    let range_of = |samples: &[f64]| range(samples.iter().copied().map(Some));
    let Some((own_range, their_range)) = range_of(&own_ms).zip(range_of(&their_ms)) else {
        return Change::NotMeasured;
    };
    let [own_worst, their_worst] = [own_range, their_range].map(|[_, high]| high as u64);
    let [own_text, their_text] = [own_worst, their_worst].map(outage_ms);
    if own_worst < their_worst || own_text == their_text {
        return Change::NoWorse;
    }
    if theirs.loses_instead_of_waiting() {
        return Change::Worse(format!(
            "{own_text}{place}, where {} loses writes instead",
            theirs.label
        ));
    }
    let caveat = match own_ms.len().min(their_ms.len()) {
        runs if ranges_differ(own_range, their_range, runs) => "",
        1 => " (one run each)",
        _ if overlap(own_range, their_range) => MAY_BE_NOISE,
        _ => "",
    };
    Change::Worse(format!("{own_text} instead of {their_text}{place}{caveat}"))
}

fn overlap([low, high]: [f64; 2], [other_low, other_high]: [f64; 2]) -> bool {
    low <= other_high && other_low <= high
}
