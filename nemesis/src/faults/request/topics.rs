//! Selects the topics whose writes a fault rejects.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The topics that a request fault selects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TopicChoice {
    /// Whichever are in the request.
    #[default]
    Any,
    /// The topic with this name.
    Named(String),
    /// Those that an application writes only when something fails, such as one for dead letters.
    New {
        /// The topics that it also writes without faults. A run fills them in.
        usual: BTreeSet<String>,
    },
}

impl TopicChoice {
    /// Returns whether it is [`Self::Any`].
    pub fn is_any(&self) -> bool {
        *self == Self::Any
    }

    /// Returns whether it selects `topic`, which is `None` if a request has only an unknown id for it.
    pub fn selects(&self, topic: Option<&str>) -> bool {
        match self {
            Self::Any => true,
            Self::Named(name) => topic == Some(name),
            Self::New { usual } => topic.is_some_and(|topic| !usual.contains(topic)),
        }
    }

    /// Returns the words that follow a noun such as "request". They start with a space, if there are any.
    pub fn suffix(&self) -> String {
        match self {
            Self::Any => String::new(),
            Self::Named(name) => format!(" for topic {name}"),
            Self::New { .. } => " for a new topic".to_owned(),
        }
    }
}
