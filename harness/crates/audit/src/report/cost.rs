//! Says what the verified changes cost: downtime in the incidents that they fix, and latency.

use plimsoll_console::numbers::{duration_ms, outage_ms};
use plimsoll_console::text::{and_list, join, text_if};

use super::inputs::Report;
use crate::cost::{Cost, RUNS_MIN, WAITS_FOR_LAG, exceeds_noise};
use crate::result::{IncidentResult, Recommendation};

impl Report<'_> {
    /// Returns the headline's line on cost.
    pub(super) fn cost(&self) -> String {
        let writes = Vec::from_iter(self.incidents_to_fix().filter_map(write_downtime_rise));
        let reads = Vec::from_iter(self.incidents_to_fix().filter_map(read_downtime_rise));
        let mut sentences = Vec::new();
        for (kind, rises) in [("write", writes), ("read", reads)] {
            let downtime = format!(
                "With the fix, {kind} downtime rose in {}.",
                and_list(&rises)
            );
            sentences.push(text_if(!rises.is_empty(), downtime));
        }
        let starts_waiting = self.incidents_to_fix().any(|incident| {
            let after = incident
                .recommendation
                .as_ref()
                .and_then(Recommendation::after);
            !incident.summary.figures.waits_for_lag
                && after.is_some_and(|after| after.figures.waits_for_lag)
        });
        sentences.push(text_if(
            starts_waiting,
            format!("With the fix, {WAITS_FOR_LAG}."),
        ));

        let incidents = self.incidents_to_fix();
        let fixes = incidents.filter_map(|incident| incident.recommendation.as_ref());
        let fixes = Vec::from_iter(fixes.filter(|fix| fix.verified && fix.may_have_cost()));
        for fix in &fixes {
            let cost = self.cost_or_drawback(fix);
            let is_covered = fixes.iter().any(|other| covers(other, fix));
            if !is_covered && !sentences.contains(&cost) {
                sentences.push(cost);
            }
        }
        join(sentences, " ")
    }

    /// A broker crash does not show every drawback.
    fn cost_or_drawback(&self, fix: &Recommendation) -> String {
        let is_measured = fix.costs.as_ref().is_some_and(|costs| !costs.is_empty());
        if is_measured || !fix.is_costly() {
            return self.measured_cost(fix);
        }
        let drawbacks = fix.changes.iter().filter_map(|change| {
            let (name, text) = (self.describe(&[*change]), change.drawback()?.text);
            Some(format!("The drawback of {name}: {text}"))
        });
        join(drawbacks, " ")
    }

    /// Says what the changes of `fix` cost in repeated runs of a broker crash.
    pub(super) fn measured_cost(&self, fix: &Recommendation) -> String {
        let changes = self.describe(&fix.changes);
        let Some(costs) = &fix.costs else {
            return format!(
                "The cost of {changes} was not measured, because a run of broker-crash has no result."
            );
        };
        let effect = if costs.is_empty() {
            "latency did not rise measurably".to_owned()
        } else {
            and_list(&Vec::from_iter(costs.iter().map(describe_cost)))
        };
        let place = if self.options.simulate {
            "in the simulator"
        } else {
            "on this machine"
        };
        // Latency depends on the load. A workload with a feeder has another default for it.
        let has_feeder = self.options.workload.properties().has_feeder;
        let load = text_if(!has_feeder, format!(", at --rate {}", self.options.rate));
        format!("With {changes}, {effect} ({place}{load}).")
    }
}

/// Names `incident` with the figures of its table, if its verified fix stops writes for longer.
fn write_downtime_rise(incident: &IncidentResult) -> Option<String> {
    let IncidentResult {
        name,
        summary: before,
        ..
    } = incident;
    let after = incident.recommendation.as_ref()?.after()?;
    if before.sites.down_until_replaced_ms().is_some() || before.has_stopped() {
        return None;
    }
    if after.sites.down_until_replaced_ms().is_some() {
        return Some(format!("{name} (until the site was replaced)"));
    }
    rise(
        name,
        before.write_downtime_ms()?,
        after.write_downtime_ms()?,
    )
}

/// Names `incident` with its read downtimes, if its verified fix stops reads for longer and
/// `write_downtime_rise` does not report it already.
fn read_downtime_rise(incident: &IncidentResult) -> Option<String> {
    if write_downtime_rise(incident).is_some() || incident.summary.has_stopped() {
        return None;
    }
    let before_ms = incident.summary.read_downtime_ms()?;
    let after = incident.recommendation.as_ref()?.after()?;
    rise(&incident.name, before_ms, after.read_downtime_ms()?)
}

fn rise(name: &str, before_ms: u64, after_ms: u64) -> Option<String> {
    // These downtimes are not measured repeatedly, so treat each as a range of width zero.
    // `exceeds_noise` then applies only its minimum margin.
    let [before, after] = [before_ms, after_ms].map(|ms| [ms as f64; 2]);
    if !exceeds_noise(before, after, RUNS_MIN) {
        return None;
    }
    let (from, to) = (outage_ms(before_ms), outage_ms(after_ms));
    Some(format!("{name} (from {from} to {to})"))
}

/// Returns whether `larger` has all the changes of `fix` and more, and has every cost that `fix`
/// has.
fn covers(larger: &Recommendation, fix: &Recommendation) -> bool {
    let (Some(own), Some(others)) = (&fix.costs, &larger.costs) else {
        return false;
    };
    let has_change = |change| larger.changes.contains(change);
    let has_cost = |cost: &Cost| others.iter().any(|other| other.measure == cost.measure);
    larger.is_costly() == fix.is_costly()
        && larger.changes.len() > fix.changes.len()
        && fix.changes.iter().all(has_change)
        && own.iter().all(has_cost)
}

/// Gives the worst run of each side, as the tables do.
fn describe_cost(cost: &Cost) -> String {
    let [before, after] = [cost.before_ms, cost.after_ms].map(|[_, high]| duration_ms(high));
    format!("{} rose from {before} to {after}", cost.measure)
}
