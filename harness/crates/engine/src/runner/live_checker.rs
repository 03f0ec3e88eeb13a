//! Checks a history as it is recorded, so that a run can stop at its first violation.

use plimsoll_checkers::Permitted;
use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::history::events::PartitionEvent;
use plimsoll_checkers::history::{Header, Observation, Op};
use plimsoll_checkers::other_topics::evaluate_event;
use plimsoll_checkers::stream::LogStream;

/// A streaming log checker that decides when to stop. The verdict still comes from checking the
/// complete history.
pub struct LiveChecker {
    stream: Option<LogStream>,
    guarantees: Guarantees,
}

impl LiveChecker {
    /// Creates a checker for the guarantees in `header`.
    pub fn new(header: &Header) -> LiveChecker {
        LiveChecker {
            stream: Some(LogStream::new(Some(header.clone()))),
            guarantees: header.guarantees.clone(),
        }
    }

    /// Checks a recorded operation. Returns a description of the first violation, exactly once.
    pub fn observe(&mut self, op: &Op) -> Option<String> {
        let stream = self.stream.as_mut()?;
        let known = stream.suspicions().len();
        if stream.push(op).is_err() {
            // The history is malformed. The final check reports that.
            self.stream = None;
            return None;
        }
        let sentence = if stream.suspicions().len() == known {
            violation_in_other_topic(op)?
        } else {
            let violation = stream.violation(&self.guarantees)?;
            format!("{} (op {})", violation.sentence, violation.op)
        };
        self.stream = None;
        Some(sentence)
    }
}

/// Such an event is its own proof, so the streaming checker raises no suspicion for it.
fn violation_in_other_topic(op: &Op) -> Option<String> {
    let found = evaluate_event(&PartitionEvent::from_op(op)?)?;
    (found.permitted == Permitted::No)
        .then(|| format!("{} in {} (op {})", found.anomaly, found.key, op.index))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::events::{LogBound, PartitionChange};

    use super::*;

    #[test]
    fn only_a_violation_in_another_topic_stops_the_run() {
        let stop_at = |bound| {
            let event = PartitionEvent {
                seen_ns: 0,
                topic: "orders".to_owned(),
                topic_id: Some("id".to_owned()),
                partition: 0,
                change: PartitionChange::Commit {
                    group: "billing".to_owned(),
                    offset: 200,
                    bound,
                },
            };
            LiveChecker::new(&Header::custom("watch", 1)).observe(&event.to_op())
        };
        let violation = stop_at(LogBound::Truncation(100));
        assert_eq!(violation.unwrap(), "offset-out-of-log in orders-0 (op 0)");
        assert_eq!(stop_at(LogBound::Start(300)), None, "it is permitted");
        assert_eq!(stop_at(LogBound::End(100)), None, "it is undecided");
    }
}
