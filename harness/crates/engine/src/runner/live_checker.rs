//! Checks a history as it is recorded, so that a run can stop at its first violation.

use plimsoll_checkers::Finding;
use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::history::events::WatchEvent;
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
            violation_in_other_topic(op, &self.guarantees)?
        } else {
            let violation = stream.violation(&self.guarantees)?;
            format!("{} (op {})", violation.sentence, violation.op)
        };
        self.stream = None;
        Some(sentence)
    }
}

/// Describes the violation in `op`, if it is a `WatchEvent` that shows one. Such an event carries
/// its own evidence, so it is evaluated directly and not by the streaming checker.
fn violation_in_other_topic(op: &Op, guarantees: &Guarantees) -> Option<String> {
    let findings = evaluate_event(&WatchEvent::from_op(op)?, guarantees);
    let found = findings.into_iter().find(Finding::is_violation)?;
    Some(format!(
        "{} in {} (op {})",
        found.anomaly, found.key, op.index
    ))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::events::{GoneTopic, OffsetChange, TopicConfig, WatchedChange};

    use super::*;

    fn stop_at(change: WatchedChange, is_strict: bool) -> Option<String> {
        let event = WatchEvent {
            seen_ns: 0,
            topic: "orders".to_owned(),
            topic_id: Some("id".to_owned()),
            partition: None,
            config: TopicConfig::default(),
            change,
            likely_cause: None,
        };
        let mut header = Header::custom("watch", 1);
        header.guarantees.strict = is_strict;
        LiveChecker::new(&header).observe(&event.to_op())
    }

    #[test]
    fn only_a_violation_in_another_topic_stops_the_run() {
        let vanished = WatchedChange::Gone(GoneTopic {
            has_vanished: true,
            ..GoneTopic::default()
        });
        let violation = stop_at(vanished, false);
        assert_eq!(violation.unwrap(), "vanished-topic in orders (op 0)");

        let of_group = |change| WatchedChange::Group {
            group: "billing".to_owned(),
            change,
        };
        let skip = of_group(OffsetChange::MovedAhead(100..300));
        assert_eq!(stop_at(skip.clone(), false), None, "it is permitted");
        assert!(stop_at(skip, true).is_some(), "--strict forbids it");
        let possible = of_group(OffsetChange::MayHaveMovedAhead(100..300));
        assert_eq!(stop_at(possible, true), None, "it may not have happened");
        let beyond = of_group(OffsetChange::BeyondEnd {
            offset: 200,
            end: 100,
        });
        assert_eq!(stop_at(beyond, true), None, "it is undecided");
    }
}
