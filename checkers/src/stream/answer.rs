//! What a stream says.

use crate::attribution::Provenance;
use crate::check::Findings;
use crate::consistency::Consistency;
use crate::exercised::Exercised;
use crate::history::{Header, Op};
use crate::measures::Measures;

/// Something that the whole history has to explain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suspicion {
    /// The anomaly's name, unless the stream could not go on for another reason.
    pub anomaly: Option<&'static str>,
    /// Partition.
    pub key: String,
    /// Index of the op at which it showed.
    pub op: u64,
    /// For a person.
    pub sentence: String,
}

/// What a stream says at its end.
#[derive(Debug, Clone)]
pub struct Streamed {
    /// What the whole history has to explain; nothing: no anomaly is in it, and its end is known.
    pub suspicions: Vec<Suspicion>,
    /// Numbers of the run, where there is nothing to explain.
    pub measures: Measures,
    /// Linearizable where no read refuted it, else unknown.
    pub consistency: Consistency,
    /// What the recorder said about the run.
    pub header: Option<Header>,
    /// The last line, where it was cut off and left out.
    pub torn_line: Option<u64>,
    /// Lines of the nemesis and the monitor, which reports need; `None` where they take too much memory,
    /// or the stream was not read from a file.
    pub told: Option<Vec<Op>>,
}

impl Streamed {
    /// What the whole would have found, where there is nothing to explain.
    pub fn findings(self) -> Result<Findings, Vec<Suspicion>> {
        if !self.suspicions.is_empty() {
            return Err(self.suspicions);
        }
        let missed_goal = Exercised::of_log(&self.measures).missed_goal(self.header.as_ref());
        Ok(Findings {
            findings: Vec::new(),
            provenance: Provenance::default(),
            consistency: self.consistency,
            measures: self.measures,
            doubts: missed_goal.into_iter().collect(),
            test_bed_failed: None,
            stopped: None,
            seed: self.header.map(|header| header.seed),
        })
    }
}
