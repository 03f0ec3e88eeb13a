//! The anomaly that every smaller run must still show.

use plimsoll_checkers::{Detail, StoredVerdict, Verdict};

pub struct Target {
    pub anomaly: String,
    /// A violation must stay one: a smaller configuration may permit the same anomaly.
    pub is_violation: bool,
}

impl Target {
    /// Chooses `requested`, or else the run's most serious anomaly, violations first.
    ///
    /// # Errors
    /// If the workload has no anomaly named `requested`, or the run shows none.
    pub fn choose(verdict: &StoredVerdict, requested: Option<&str>) -> Result<Target, String> {
        // The checkers list causes before the anomalies that follow from them.
        let known: Vec<&str> = verdict
            .checked_anomalies
            .iter()
            .map(|summary| summary.anomaly.as_str())
            .collect();
        let first_of = |names: &[String]| {
            known
                .iter()
                .copied()
                .find(|name| names.iter().any(|other| other == name))
        };
        let anomaly = match requested {
            Some(name) if known.contains(&name) => name,
            Some(name) => {
                return Err(format!(
                    "--anomaly {name}: expected one of {}",
                    known.join(", ")
                ));
            }
            None => first_of(&verdict.violations)
                .or_else(|| first_of(&verdict.permitted))
                .ok_or("the run has no anomaly to shrink")?,
        };
        Ok(Target {
            anomaly: anomaly.to_owned(),
            is_violation: verdict.violations.iter().any(|name| name == anomaly),
        })
    }

    pub fn is_in<D: Detail<Name: AsRef<str>>>(&self, verdict: &Verdict<D>) -> bool {
        let matches = |name: &D::Name| name.as_ref() == self.anomaly;
        match self.is_violation {
            true => verdict.violations.iter().any(matches),
            false => verdict.anomaly_counts.keys().any(matches),
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::{Stored, Validity};

    use super::*;

    #[test]
    fn a_permitted_loss_does_not_reproduce_a_violation() {
        let anomaly = "lost-write".to_owned();
        let mut verdict = StoredVerdict::new(Validity::Valid, Stored(()));
        verdict.anomaly_counts.insert(anomaly.clone(), 1);
        let target = |is_violation| Target {
            anomaly: anomaly.clone(),
            is_violation,
        };
        assert!(target(false).is_in(&verdict));
        assert!(!target(true).is_in(&verdict));
        verdict.violations.push(anomaly.clone());
        assert!(target(true).is_in(&verdict));
    }
}
