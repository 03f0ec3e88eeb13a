//! What the proxy reports about a request while a run is in progress.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use plimsoll_checkers::history::request_log::Request;
use tokio::sync::mpsc::UnboundedReceiver;

use super::fingerprint::Batch;

/// The events of all clients, in the order in which they happened.
pub type RequestEvents = UnboundedReceiver<RequestEvent>;

/// The arrival or the end of a request.
#[derive(Clone, Debug)]
pub struct RequestEvent {
    /// Identifies the request among all connections.
    pub id: u64,
    /// Which of the two it is.
    pub stage: Stage,
    /// When the request reached the proxy. The times in `parts` count from here, because a proxy can
    /// outlive a run.
    pub sent: Instant,
    /// What is known of the request so far.
    pub parts: Vec<RequestPart>,
}

/// How far a request has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// It has reached the proxy, and may go on to the broker.
    Sent,
    /// Its response is about to reach the client, or never will.
    Ended,
}

/// An entry of the request log, with the records that a history does not keep.
#[derive(Clone, Debug)]
pub struct RequestPart {
    /// The entry.
    pub request: Request,
    /// The records that it produces.
    pub records: Records,
}

/// The records of a Produce request for one partition, in the form that the run's workload needs.
#[derive(Clone, Debug, Default)]
pub enum Records {
    /// There are none, or the entry already has their numbers.
    #[default]
    None,
    /// An application's batches. Only its workload can tell which inputs they stand for.
    Encoded(Bytes),
    /// The records of the user's own clients. The proxy hashes them, so that no payload waits in a queue.
    Hashed(Arc<Batch>),
}
