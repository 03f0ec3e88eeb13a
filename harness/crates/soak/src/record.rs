//! The lines of `runs.jsonl`, from which a soak can rebuild all of its totals and findings.
//!
//! The line of a run has the keys of [`SoakRun`]. Any other line is told by one further key: `canary`,
//! `batch` or `triage`.

use std::collections::BTreeMap;

use plimsoll_run::Situation;
use serde::{Deserialize, Deserializer, Serialize};

use super::evidence::Triage;
use super::soak_run::SoakRun;

/// One line of the log.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Record {
    /// A run of the system under test.
    Run(Box<SoakRun>),
    /// A run of the built-in broker with a deliberate bug.
    Canary(Box<CanaryRecord>),
    /// Several simulated runs that found nothing.
    Batch(Box<BatchRecord>),
    /// The repeating or shrinking of a finding.
    Triage(Box<TriageRecord>),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CanaryRecord {
    pub canary: CanaryRun,
    #[serde(flatten)]
    pub run: SoakRun,
}

/// One attempt to detect a canary's bug.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryRun {
    pub bug: String,
    /// The index of the round. A round repeats one canary until it is caught or has used up its runs.
    pub round: u64,
    /// The run's number within the round, starting at 1.
    pub number: u32,
    pub runs_max: u32,
    pub caught: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BatchRecord {
    /// The last of the runs, with the totals and the time of all of them.
    #[serde(flatten)]
    pub sum: SoakRun,
    pub batch: Batch,
}

/// The runs that one line of the log stands for. They have the same result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    pub runs: Vec<u64>,
    pub situations: BTreeMap<Situation, usize>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TriageRecord {
    /// The number of the next run. A triage takes no number of its own.
    pub nth: u64,
    /// The error that ended the triage early.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    pub wall_ms: u64,
    /// The soak's total running time when the triage ended.
    pub at_ms: u64,
    pub triage: Triage,
}

impl Record {
    /// Returns the line of `run`, which is that of a canary if `canary` is present.
    pub(crate) fn of_run(run: SoakRun, canary: Option<CanaryRun>) -> Self {
        match canary {
            Some(canary) => Self::Canary(Box::new(CanaryRecord { canary, run })),
            None => run.into(),
        }
    }

    /// Returns its run, or the sum of its runs. A triage has none.
    pub(crate) fn run_mut(&mut self) -> Option<&mut SoakRun> {
        match self {
            Self::Run(run) => Some(run),
            Self::Canary(line) => Some(&mut line.run),
            Self::Batch(line) => Some(&mut line.sum),
            Self::Triage(_) => None,
        }
    }

    /// Returns the soak's total running time when the line was logged.
    pub(crate) fn at_ms(&self) -> u64 {
        match self {
            Self::Run(run) => run.at_ms,
            Self::Canary(line) => line.run.at_ms,
            Self::Batch(line) => line.sum.at_ms,
            Self::Triage(line) => line.at_ms,
        }
    }

    /// Gives the line the run number `nth`, and returns the number for the next line.
    pub(crate) fn renumber(&mut self, nth: u64) -> u64 {
        match self {
            Self::Run(run) => run.nth = nth,
            Self::Canary(line) => line.run.nth = nth,
            Self::Batch(line) => line.sum.nth = nth,
            Self::Triage(line) => {
                line.nth = nth;
                return nth;
            }
        }
        nth + 1
    }
}

impl From<SoakRun> for Record {
    fn from(run: SoakRun) -> Self {
        Self::Run(Box::new(run))
    }
}

impl From<TriageRecord> for Record {
    fn from(line: TriageRecord) -> Self {
        Self::Triage(Box::new(line))
    }
}

/// A derived implementation would try each variant in turn. It would read a damaged canary as a run, and
/// could not say what is wrong with a line.
impl<'de> Deserialize<'de> for Record {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        let has = |key| json.get(key).is_some();
        let record = if has("triage") {
            Box::deserialize(&json).map(Self::Triage)
        } else if has("canary") {
            Box::deserialize(&json).map(Self::Canary)
        } else if has("batch") {
            Box::deserialize(&json).map(Self::Batch)
        } else {
            Box::deserialize(&json).map(Self::Run)
        };
        record.map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::soak_run::tests::passed;

    /// Returns the line of `triage`, at the start of a soak.
    pub(crate) fn triage_line(triage: Triage) -> TriageRecord {
        TriageRecord {
            nth: 1,
            reason: None,
            wall_ms: 0,
            at_ms: 0,
            triage,
        }
    }

    fn read(line: &serde_json::Value) -> serde_json::Result<Record> {
        serde_json::from_str(&line.to_string())
    }

    #[test]
    fn only_a_triage_is_stored_without_the_fields_of_a_run() {
        let record = Record::from(TriageRecord {
            nth: 5,
            reason: Some("no space left".to_owned()),
            wall_ms: 10,
            at_ms: 20,
            triage: Triage::default(),
        });
        let mut line = serde_json::to_value(&record).unwrap();
        for field in ["result", "configuration", "seed"] {
            assert!(line.get(field).is_none(), "{line}");
        }
        assert_eq!(read(&line).unwrap(), record);

        line.as_object_mut().unwrap().remove("triage");
        assert!(read(&line).is_err());
    }

    #[test]
    fn a_triage_stores_its_steps_as_in_a_scenario_file() {
        let text = "title = 't'\nsteps = [{inject='kill'}, {heal='all'}]";
        let scenario = plimsoll_spec::scenario::Scenario::parse("t", text).unwrap();
        let triage = Triage {
            steps: scenario.steps,
            ..Triage::default()
        };
        let json = serde_json::to_value(&triage).unwrap();
        assert_eq!(json["steps"][1]["heal"], "all");
        assert_eq!(serde_json::from_value::<Triage>(json).unwrap(), triage);
    }

    #[test]
    fn a_run_a_canary_and_a_batch_round_trip_through_json() {
        let canary = CanaryRun {
            bug: "ignores-deposition".to_owned(),
            round: 3,
            number: 1,
            runs_max: 2,
            caught: true,
        };
        let batch = BatchRecord {
            sum: passed(3, "a"),
            batch: Batch {
                runs: vec![2, 3],
                situations: [(Situation::Failover, 1)].into(),
            },
        };
        for record in [
            Record::of_run(passed(3, "a"), None),
            Record::of_run(passed(3, "a"), Some(canary)),
            Record::Batch(Box::new(batch)),
        ] {
            let line = serde_json::to_value(&record).unwrap();
            assert_eq!(line["seed"], 103, "{line}");
            assert_eq!(read(&line).unwrap(), record);
        }
    }

    #[test]
    fn a_damaged_canary_is_not_read_as_a_run() {
        let mut line = serde_json::to_value(passed(3, "a")).unwrap();
        line["canary"] = serde_json::json!({});
        let error = read(&line).unwrap_err().to_string();
        assert!(error.contains("missing field `bug`"), "{error}");
    }
}
