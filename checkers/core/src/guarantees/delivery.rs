//! Delivery guarantees, as defined in "Message Delivery Semantics" in Kafka's documentation.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use crate::choice::UnknownChoice;

/// How many outputs each input may have.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Default,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Delivery {
    /// One or more.
    #[default]
    AtLeastOnce,
    /// Zero or one.
    AtMostOnce,
    /// One.
    ExactlyOnce,
}

impl Delivery {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns why an input may be lost, if it may.
    pub fn permits_loss(self) -> Option<&'static str> {
        (self == Self::AtMostOnce).then_some("loss is permitted with at-most-once delivery")
    }

    /// Returns why an input may have its effect twice, if it may.
    pub fn permits_duplicates(self) -> Option<&'static str> {
        (self == Self::AtLeastOnce)
            .then_some("duplicates are permitted with at-least-once delivery")
    }
}
