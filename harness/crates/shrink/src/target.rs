//! The anomaly that every smaller run must still show.

use anyhow::{Context, bail};
use plimsoll_checkers::{Anomaly, Finding, StoredVerdict, Verdict};
use plimsoll_console::text::join;

pub struct Target {
    pub anomaly: Anomaly,
    /// Whether the anomaly must remain a violation. A smaller configuration may permit the same
    /// anomaly.
    pub is_violation: bool,
    /// Whether it must remain a violation without `--strict`, so that a bug does not shrink to a
    /// loss that only `--strict` forbids.
    is_violation_without_strict: bool,
}

impl Target {
    /// Chooses `requested`, or else the run's most serious anomaly, violations first.
    ///
    /// # Errors
    /// If the workload has no anomaly named `requested`, or the run shows none.
    pub fn choose(verdict: &StoredVerdict, requested: Option<&str>) -> anyhow::Result<Target> {
        // The checkers list causes before the anomalies that follow from them.
        let known = Vec::from_iter(
            verdict
                .checked_anomalies
                .iter()
                .map(|summary| summary.anomaly),
        );
        let first_of = |found: &[Anomaly]| {
            known
                .iter()
                .copied()
                .find(|anomaly| found.contains(anomaly))
        };
        let anomaly = match requested.map(Anomaly::named) {
            Some(anomaly) if known.contains(&anomaly) => anomaly,
            Some(anomaly) => bail!(
                "--anomaly {anomaly}: expected one of {}",
                join(&known, ", ")
            ),
            None => first_of(&verdict.main_violations())
                .or_else(|| first_of(&Vec::from_iter(verdict.anomaly_counts.keys().copied())))
                .context("the run has no anomaly to shrink")?,
        };
        Ok(Target {
            anomaly,
            is_violation: verdict.violations.contains(&anomaly),
            is_violation_without_strict: verdict.violations_without_strict().contains(&anomaly),
        })
    }

    /// Returns a finding of the anomaly in `verdict`. A verdict lists its violations first.
    pub fn example<'v>(&self, verdict: &'v StoredVerdict) -> Option<&'v Finding> {
        if !self.is_in(verdict) {
            return None;
        }
        let findings = &verdict.findings;
        // A stored verdict lists only its first findings, which may all have other anomalies.
        let own = findings.iter().find(|found| found.anomaly == self.anomaly);
        own.or(findings.first())
    }

    pub fn is_in<D>(&self, verdict: &Verdict<D>) -> bool {
        if self.is_violation_without_strict {
            verdict.violations_without_strict().contains(&self.anomaly)
        } else if self.is_violation {
            verdict.violations.contains(&self.anomaly)
        } else {
            verdict.anomaly_counts.contains_key(&self.anomaly)
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Permitted;

    use super::*;

    #[test]
    fn a_permitted_loss_does_not_reproduce_a_violation() {
        let anomaly = Anomaly::LostWrite;
        let mut verdict = Verdict::new(());
        verdict.anomaly_counts.insert(anomaly, 1);
        let target = |is_violation| Target {
            anomaly,
            is_violation,
            is_violation_without_strict: is_violation,
        };
        assert!(target(false).is_in(&verdict));
        assert!(!target(true).is_in(&verdict));
        verdict.violations.push(anomaly);
        assert!(target(true).is_in(&verdict));
    }

    #[test]
    fn a_loss_that_only_strict_forbids_reproduces_itself_but_no_bug() {
        let [bug, by_strict] = [false, true].map(|is_due_to_strict| {
            let mut verdict = Verdict::new(());
            verdict.checked(Anomaly::LostWrite, "an acknowledged record is missing");
            verdict.add_finding(Finding::of(Anomaly::LostWrite).due_to_strict_if(is_due_to_strict));
            verdict
        });
        let target = |verdict| Target::choose(verdict, None).unwrap();
        assert!(target(&bug).is_in(&bug));
        assert!(!target(&bug).is_in(&by_strict));
        assert!(target(&by_strict).is_in(&by_strict));
    }

    #[test]
    fn an_undecided_anomaly_can_be_shrunk() {
        let mut verdict = Verdict::new(());
        verdict.checked(Anomaly::LostWrite, "an acknowledged record is missing");
        verdict.count_findings(Anomaly::LostWrite, Permitted::Undecided, 1);
        let target = Target::choose(&verdict, None).unwrap();
        assert_eq!(
            (target.anomaly, target.is_violation),
            (Anomaly::LostWrite, false)
        );
    }
}
