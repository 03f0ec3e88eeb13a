//! Decides what to do after each attempt to create the run's topic.

use plimsoll_checkers::history::error_code::{self, TOPIC_ALREADY_EXISTS};
use plimsoll_engine::ClientError;

use crate::messages::Response;

/// Brokers are still registering, or the controller has moved.
const NOT_READY: [i16; 3] = [
    error_code::INVALID_REPLICATION_FACTOR,
    error_code::INVALID_REPLICA_ASSIGNMENT,
    error_code::NOT_CONTROLLER,
];
const INVALID_OPTIONS: [i16; 4] = [
    error_code::INVALID_TOPIC_EXCEPTION,
    error_code::INVALID_PARTITIONS,
    error_code::INVALID_CONFIG,
    error_code::POLICY_VIOLATION,
];
const PERMANENT: [i16; 4] = [
    error_code::TOPIC_AUTHORIZATION_FAILED,
    error_code::CLUSTER_AUTHORIZATION_FAILED,
    error_code::UNSUPPORTED_VERSION,
    error_code::INVALID_REQUEST,
];

/// Why an attempt did not create the topic.
#[derive(Debug, PartialEq, Eq)]
pub enum CreationError {
    /// Another attempt may succeed.
    Retriable(String),
    /// The cluster rejected the topic's name, size or settings.
    InvalidOptions(String),
    /// No further attempt can succeed.
    Permanent(String),
}

/// State kept between attempts.
#[derive(Debug, Default)]
pub struct TopicCreation {
    /// Whether an existing topic may be ours, for example after an indeterminate attempt.
    may_have_created: bool,
}

impl TopicCreation {
    /// Starts to create a topic that was absent a moment ago.
    ///
    /// Even the first attempt can then find that it exists, because a broker repeats a request that
    /// it forwarded to a slow controller.
    pub(crate) fn of_absent_topic() -> Self {
        Self {
            may_have_created: true,
        }
    }

    /// Interprets the result of one CreateTopics request.
    ///
    /// # Errors
    /// If the topic was not created, or existed before the run: its records would be mistaken for ours.
    pub fn interpret(
        &mut self,
        topic: &str,
        result: Result<Response, ClientError>,
    ) -> Result<(), CreationError> {
        let (code, message) = match result {
            Ok(Response::TopicCreated { code, message }) => (code, message),
            Ok(_) => {
                return Err(CreationError::Retriable(
                    "an unexpected response".to_owned(),
                ));
            }
            Err(error) => {
                self.may_have_created |= matches!(error, ClientError::Indeterminate(_));
                return Err(CreationError::Retriable(error.message().to_owned()));
            }
        };
        let error = format!("{}: {message}", error_code::name(code));
        let rejected = format!("the cluster rejected CreateTopics for {topic} with {error}");
        match code {
            0 => Ok(()),
            TOPIC_ALREADY_EXISTS if self.may_have_created => Ok(()),
            TOPIC_ALREADY_EXISTS => Err(CreationError::Permanent(format!(
                "the cluster already has a topic {topic}; choose another name with `topic`"
            ))),
            code if INVALID_OPTIONS.contains(&code) => Err(CreationError::InvalidOptions(rejected)),
            code if PERMANENT.contains(&code) => Err(CreationError::Permanent(rejected)),
            _ => {
                self.may_have_created |= !NOT_READY.contains(&code);
                Err(CreationError::Retriable(error))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_was_absent_may_exist_after_the_first_attempt() {
        let exists = || {
            Ok(Response::TopicCreated {
                code: TOPIC_ALREADY_EXISTS,
                message: String::new(),
            })
        };
        assert_eq!(
            TopicCreation::of_absent_topic().interpret("log", exists()),
            Ok(())
        );
        assert!(TopicCreation::default().interpret("log", exists()).is_err());
    }
}
