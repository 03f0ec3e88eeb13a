//! What each process is doing.

use super::floors::Floors;
use super::order::HandOver;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doing {
    Nothing,
    Sending,
    Reading,
    Crashed,
}

/// A process with its last op. An op in flight has its place here and nowhere else.
#[derive(Debug, Clone, Copy)]
pub(super) struct Client {
    pub value: i64,
    /// Where a read showed the value before its answer came; -1 for nowhere.
    pub placed: i64,
    /// Stamp and time of the begin.
    pub began: u64,
    pub time: u64,
    pub floors: Floors,
    pub partition: u32,
    pub doing: Doing,
    pub barrier: bool,
    /// A send with acks=0.
    pub unasked: bool,
    /// Where its client lives.
    pub place: u8,
    /// The producer instance that received its record.
    pub producer: Option<u16>,
}

impl Client {
    pub(super) const IDLE: Client = Client {
        value: 0,
        placed: -1,
        began: 0,
        time: 0,
        floors: Floors::NONE,
        partition: super::NOWHERE,
        doing: Doing::Nothing,
        barrier: false,
        unasked: false,
        place: 0,
        producer: None,
    };

    #[inline]
    pub(super) fn hand_over(&self) -> Option<HandOver> {
        let stamp = self.began;
        self.producer.map(|producer| HandOver { producer, stamp })
    }
}
