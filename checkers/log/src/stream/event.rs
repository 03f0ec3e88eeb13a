//! The compact input events of the streaming checker.

use crate::measures::{Access, Request};

/// The type of an [`Event`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventKind {
    /// A send was invoked.
    SendInvoked,
    /// A send was acknowledged, or was written with `acks=0`.
    SendOk,
    /// A send definitely failed.
    SendFailed,
    /// A send completed with an unknown outcome.
    SendUnknown,
    /// A read was invoked.
    ReadInvoked,
    /// A read succeeded. Its records are passed separately.
    ReadOk,
    /// A read failed or timed out.
    ReadFailed,
}

/// The invocation or completion of an operation on one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Event {
    /// Nanoseconds since the run's start.
    pub time: u64,
    /// The client's process.
    pub process: u32,
    /// The id from [`LogStream::partition`](super::LogStream::partition).
    pub partition: u32,
    /// The event type.
    pub kind: EventKind,
    /// The `acks` setting of a send (0, 1 or -1), if recorded.
    pub acks: Option<i8>,
    /// Whether this is a barrier send or a final read.
    pub barrier: bool,
    /// Whether this invokes a read of a replica that the consumer chose.
    pub any_replica: bool,
    /// The id of the client's location, or 0 if it has none.
    pub location: u8,
    /// The producer instance that receives the record, at the start of a send.
    pub producer: Option<u16>,
    /// The number of requests for a send, or 0 if a client library handled the retries.
    pub attempts: u16,
    /// Value of a send.
    pub value: i64,
    /// The acknowledged offset, or -1.
    pub offset: i64,
}

impl Event {
    /// Returns the request that this event invokes, if it counts for availability.
    #[inline]
    pub(super) fn request(&self) -> Option<Request> {
        if self.barrier {
            return None;
        }
        let access = match self.kind {
            EventKind::SendInvoked if self.acks != Some(0) => Access::Write,
            EventKind::ReadInvoked if !self.any_replica => Access::Read,
            _ => return None,
        };
        Some(Request {
            access,
            partition: self.partition,
            location: self.location,
        })
    }
}

/// The metadata of a successful read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FetchResponse {
    /// The fetch offset.
    pub from: i64,
    /// The high watermark, or -1 if unknown.
    pub hw: i64,
    /// The node that responded, or -1 if unknown.
    pub replica: i32,
    /// The number of times that node had been started.
    pub incarnation: u64,
    /// The leader epoch, or -1 if it could not be established.
    pub leader_epoch: i32,
    /// Whether this is part of the final read.
    pub is_final: bool,
}
