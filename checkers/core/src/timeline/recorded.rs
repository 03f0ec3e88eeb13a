//! A fact together with the moment at which it was recorded.

use crate::history::{Moment, Observation, Op};

/// The value of an event, and its place in the history. It dereferences to the value.
#[derive(Debug, Clone)]
pub struct Recorded<T> {
    /// When it was recorded.
    pub at: Moment,
    /// What was recorded.
    pub value: T,
}

impl<T: Observation> Recorded<T> {
    /// Returns `None` if `op` is another kind of event.
    pub(super) fn from_op(op: &Op) -> Option<Self> {
        Some(Self {
            value: T::from_op(op)?,
            at: op.moment(),
        })
    }
}

impl<T> std::ops::Deref for Recorded<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}
