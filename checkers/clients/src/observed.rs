//! An observation together with the event that recorded it.

use std::ops::Deref;

use plimsoll_checkers_core::history::{History, HistoryError, Observation, Op};

/// An [`Observation`] and the event that recorded it.
#[derive(Debug, Clone)]
pub struct Observed<'h, T> {
    /// The event.
    pub op: &'h Op,
    /// Its parsed value.
    pub value: T,
}

impl<T> Deref for Observed<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<'h, T: Observation> Observed<'h, T> {
    /// Returns every observation of this type, in order of time.
    ///
    /// # Errors
    /// Returns the line of the first one that is malformed.
    pub fn all(history: &'h History) -> Result<Vec<Self>, HistoryError> {
        let mut all = Vec::new();
        for (position, op) in history.ops().iter().enumerate() {
            if T::is(op) {
                let value = T::deserialize(op.value.to_json().as_ref()).map_err(|error| {
                    let reason = format!("malformed {}: {error}", T::NAME);
                    HistoryError::new(history.line_of(position), reason)
                })?;
                all.push(Self { op, value });
            }
        }
        Ok(all)
    }
}
