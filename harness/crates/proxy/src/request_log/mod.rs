//! Carries the request log from the proxy to the history.
//!
//! The proxy reports a [`RequestEvent`] when a request arrives, and another when it ends. A workload
//! can act on them as they happen. A [`RequestBuffer`] turns them into the events of a history.

mod buffer;
mod event;
pub mod fingerprint;

pub use self::buffer::RequestBuffer;
pub use self::event::{Records, RequestEvent, RequestEvents, RequestPart, Stage};
