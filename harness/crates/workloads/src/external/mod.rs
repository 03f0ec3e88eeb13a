//! Turns the requests of the user's own clients into a history for the log checker.
//!
//! The proxy reports each Produce request, and the response that its client received. The [`Ledger`] numbers
//! the records and keeps only a hash of each. The final read finds them again by offset and hash, and
//! writes nothing to the user's topics.

mod final_read;
mod ledger;
mod removal;
#[cfg(test)]
mod tests;
mod topics;

pub use self::final_read::{TopicSettings, final_read};
pub use self::ledger::{Ledger, ProducerSettings};
pub use self::topics::Topics;
