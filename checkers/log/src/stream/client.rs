//! The state of each client process.

use super::floors::Floors;
use super::order::Submission;
use crate::measures::Request;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    Idle,
    Sending,
    Reading,
    Crashed,
}

/// A process and its current or most recent operation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Client {
    pub value: i64,
    /// The offset at which a read returned the record before its send completed, or -1.
    pub read_offset: i64,
    /// The stream's event count at the invocation.
    pub invoked: u64,
    pub time: u64,
    pub floors: Floors,
    pub partition: u32,
    pub activity: Activity,
    pub barrier: bool,
    /// Whether the send uses `acks=0`.
    pub acks_zero: bool,
    /// The open request, if it counts for availability.
    pub request: Option<Request>,
    /// The producer instance that received its record.
    pub producer: Option<u16>,
}

impl Client {
    pub(super) const IDLE: Client = Client {
        value: 0,
        read_offset: -1,
        invoked: 0,
        time: 0,
        floors: Floors::NONE,
        partition: super::NO_PARTITION,
        activity: Activity::Idle,
        barrier: false,
        acks_zero: false,
        request: None,
        producer: None,
    };

    #[inline]
    pub(super) fn submission(&self) -> Option<Submission> {
        let stamp = self.invoked;
        self.producer.map(|producer| Submission { producer, stamp })
    }
}
