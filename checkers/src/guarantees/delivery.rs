//! Delivery guarantees, as defined in "Message Delivery Semantics" in Kafka's documentation.

use serde::{Deserialize, Serialize};

use crate::choice_enum;

choice_enum! {
    /// How many outputs each input may have.
    #[derive(Default, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    Delivery {
        /// One or more.
        #[default]
        AtLeastOnce = "at-least-once",
        /// Zero or one.
        AtMostOnce = "at-most-once",
        /// One.
        ExactlyOnce = "exactly-once",
    }
}

impl Delivery {
    pub(crate) fn permits_loss(self) -> Option<&'static str> {
        (self == Self::AtMostOnce).then_some("loss is expected with at-most-once delivery")
    }

    pub(crate) fn permits_duplicates(self) -> Option<&'static str> {
        (self == Self::AtLeastOnce).then_some("duplicates are expected with at-least-once delivery")
    }
}
