//! Ends a run in which the application lacks a topic that no broker has been asked for.
//!
//! The brokers create a topic that an application keeps looking up. But kafka-go lists all topics, and then
//! refuses a write to any other by itself. The application cannot set an input aside then, which is a defect of
//! the test and must not become a finding. Only its log shows this, and not even that has the topic's name.

use anyhow::bail;
use plimsoll_checkers::history::error_code::UNKNOWN_TOPIC_OR_PARTITION;
use plimsoll_checkers::history::request_log::Request;

use super::PipelineContext;
use super::pacing::until;

/// How kafka-go spells that error. Libraries that do ask a broker spell it differently.
const ERROR: &str = "Unknown Topic Or Partition";

/// The signs of such a topic so far.
#[derive(Default)]
pub(super) struct MissingTopic {
    /// The first line of a log that has the error.
    line: Option<String>,
    /// Whether a response had the error, which explains any such line.
    was_received: bool,
}

impl MissingTopic {
    pub fn observe_line(&mut self, line: &str) {
        if line.contains(ERROR) {
            self.line.get_or_insert_with(|| line.to_owned());
        }
    }

    pub fn observe_request(&mut self, request: &Request) {
        self.was_received |= request.received_error() == Some(UNKNOWN_TOPIC_OR_PARTITION);
    }

    fn unexplained_line(&self) -> Option<String> {
        if self.was_received {
            None
        } else {
            self.line.clone()
        }
    }
}

/// Fails the run as soon as the application shows such a topic. That requires a request log.
pub(super) fn spawn(cx: &PipelineContext) {
    if cx.requests.is_none() {
        return;
    }
    let context = cx.clone();
    cx.tasks.spawn(async move {
        let unexplained = || context.observed.borrow().missing_topic.unexplained_line();
        until(|| unexplained().is_some()).await;
        bail!(
            "the application writes to a topic that does not exist, and its library asks no broker for it; name it in `dead-letter-topics` or `retry-topics`, or create it in --setup-command; the log says: {}",
            unexplained().unwrap_or_default()
        )
    });
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::request_log::Response;

    use super::*;

    #[test]
    fn the_error_counts_only_if_no_broker_has_sent_it() {
        let mut missing = MissingTopic::default();
        missing.observe_line("WARN {dead=UNKNOWN_TOPIC_OR_PARTITION}");
        assert_eq!(missing.unexplained_line(), None);
        missing.observe_line("write: [3] Unknown Topic Or Partition: the request is for a topic");
        assert!(missing.unexplained_line().is_some());
        missing.observe_request(&Request {
            received: Some(Response {
                error: Some(UNKNOWN_TOPIC_OR_PARTITION),
                ..Response::default()
            }),
            ..Request::default()
        });
        assert_eq!(missing.unexplained_line(), None);
    }
}
