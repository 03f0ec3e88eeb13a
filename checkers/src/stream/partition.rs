//! One partition as its events go by.
//!
//! Every condition of a correct log is held against each event as it comes; the first one that fails
//! is kept as a [`Suspicion`] and the partition is not followed any further. Nothing is decided here
//! that the checkers of `anomalies` would not find as well: they explain, this only tells that there
//! is something to explain.

use std::collections::{BTreeMap, BTreeSet};

use super::client::Client;
use super::event::{Event, Kind};
use super::firsts::Firsts;
use super::floors::{Floors, MAX_OFFSET};
use super::offsets::{Offsets, Slot};
use super::order::{HandOver, ProducerOrder};
use super::reigns::Reigns;
use super::replicas::{Cursor, FinalLog};
use super::service::Service;
use super::tally::Tally;
use super::values::Values;
use crate::history::Cleanup;

/// What is wrong, or cannot be told while the events go by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trouble {
    /// An anomaly by its name, at an offset, with the value in question.
    Anomaly(&'static str, i64, i64),
    /// It needs the whole history.
    Beyond(&'static str),
}

/// A send that has ended and has no place.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unplaced {
    pub(super) reached: i64,
    pub(super) answered: Answered,
    pub(super) hand_over: Option<HandOver>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answered {
    /// Acknowledged without an offset.
    Acked,
    /// Sent with acks=0.
    Unasked,
    Unknown,
}

/// One partition's state.
pub(super) struct Partition {
    /// Something is wrong with it, and it is not followed any further.
    pub tainted: bool,
    /// An op was begun that writes to it, or one was answered that reads it.
    pub named: bool,
    pub replication_factor: Option<usize>,
    pub cleanup: Option<Cleanup>,
    pub floors: Floors,
    pub barrier: Option<i64>,
    pub records_sent: u64,
    pub(super) offsets: Offsets,
    pub firsts: Firsts,
    /// Ended sends without a place, by value.
    pub(super) unplaced: BTreeMap<i64, Unplaced>,
    pub(super) barriers: BTreeSet<i64>,
    pub(super) order: ProducerOrder,
    pub(super) reigns: Reigns,
    pub(super) finals: Vec<FinalLog>,
    /// Readers by process that begin below what is open.
    pub(super) cursors: BTreeMap<u32, Cursor>,
    pub(super) highest_acked: i64,
    pub(super) late: BTreeSet<i64>,
    pub service: Service,
    /// The same for the clients of each place; empty where all live in one.
    pub by_place: Vec<Service>,
}

impl Partition {
    pub(super) fn new(places: usize) -> Self {
        Self {
            tainted: false,
            named: false,
            replication_factor: None,
            cleanup: None,
            floors: Floors::NONE,
            barrier: None,
            records_sent: 0,
            offsets: Offsets::default(),
            firsts: Firsts::default(),
            unplaced: BTreeMap::new(),
            barriers: BTreeSet::new(),
            order: ProducerOrder::default(),
            reigns: Reigns::default(),
            finals: Vec::new(),
            cursors: BTreeMap::new(),
            highest_acked: -1,
            late: BTreeSet::new(),
            service: Service::default(),
            by_place: vec![Service::default(); places],
        }
    }

    /// End of what is closed already.
    #[cfg(test)]
    pub(super) fn old_until(&self) -> i64 {
        self.offsets.open_from()
    }

    /// Whom the clients of a place ask, besides everybody.
    #[inline]
    pub(super) fn at_place(&mut self, place: u8) -> Option<&mut Service> {
        self.by_place.get_mut(usize::from(place).wrapping_sub(1))
    }

    #[inline]
    pub(super) fn begin_send(&mut self, event: &Event, values: &mut Values) -> Result<(), Trouble> {
        self.named = true;
        if event.barrier {
            self.barriers.insert(event.value);
            return Ok(());
        }
        if !values.send(event.value, event.process) {
            return Err(Trouble::Beyond(
                "a value that is sent twice, or lies far from the others",
            ));
        }
        self.records_sent += 1;
        if event.acks != Some(0) {
            self.service.writes.ask(event.time);
            if let Some(service) = self.at_place(event.place) {
                service.writes.ask(event.time);
            }
        }
        Ok(())
    }

    #[inline]
    pub(super) fn begin_read(&mut self, event: &Event) {
        self.service.reads.ask(event.process, event.time);
        if let Some(service) = self.at_place(event.place) {
            service.reads.ask(event.process, event.time);
        }
    }

    /// A read that got no answer had `asked` for this partition.
    pub(super) fn refuse_read(
        &mut self,
        event: &Event,
        asked: u32,
        is_final: bool,
    ) -> Result<(), Trouble> {
        if event.partition != asked && event.partition != super::NOWHERE {
            return Err(Trouble::Beyond("a read whose ends do not agree"));
        }
        self.named |= event.partition == asked;
        if is_final {
            return self.forget_read(event.process, event.place);
        }
        self.service.reads.refuse(event.process, event.time);
        if let Some(service) = self.at_place(event.place) {
            service.reads.refuse(event.process, event.time);
        }
        Ok(())
    }

    /// The end of a send, which `client` holds.
    #[inline]
    pub(super) fn end_send(
        &mut self,
        event: &Event,
        client: &Client,
        values: &mut Values,
        tally: &mut Tally,
    ) -> Result<(), Trouble> {
        // A library's hidden retries matter only if they leave a second copy, which is detected.
        if event.attempts > 1 {
            return Err(Trouble::Beyond("a send that was tried more than once"));
        }
        if event.acks.is_some_and(|acks| (acks == 0) != client.unasked) {
            return Err(Trouble::Beyond("a send whose ends name different acks"));
        }
        if !event.barrier && !client.unasked {
            self.answer(event, client.place);
        }
        if client.placed >= 0 && event.kind == Kind::SendOk && !client.unasked {
            self.order.acknowledge(client.placed, event.value)?;
        }
        match event.kind {
            Kind::SendOk if event.offset >= 0 => self.acknowledge(event, client, values, tally),
            Kind::SendOk => {
                let answered = match client.unasked {
                    true => Answered::Unasked,
                    false => Answered::Acked,
                };
                self.leave_open(client, answered, values, tally);
                Ok(())
            }
            Kind::SendFailed if client.placed >= 0 => {
                Err(Trouble::Anomaly("G1a", client.placed, event.value))
            }
            Kind::SendFailed => {
                values.fail(event.value);
                Ok(())
            }
            _ => {
                self.leave_open(client, Answered::Unknown, values, tally);
                Ok(())
            }
        }
    }

    #[inline]
    fn answer(&mut self, event: &Event, place: u8) {
        let answer = |service: &mut Service| match event.kind {
            Kind::SendOk => service.writes.serve(event.time),
            _ => service.writes.refuse(event.time),
        };
        answer(&mut self.service);
        self.at_place(place).map(answer);
    }

    #[inline]
    fn acknowledge(
        &mut self,
        event: &Event,
        client: &Client,
        values: &mut Values,
        tally: &mut Tally,
    ) -> Result<(), Trouble> {
        let (offset, value) = (event.offset, event.value);
        if offset > MAX_OFFSET {
            return Err(Trouble::Beyond("an offset beyond all bounds"));
        }
        if client.unasked {
            return Err(Trouble::Beyond("an offset that was not asked for"));
        }
        if offset <= client.floors.reached {
            return Err(Trouble::Anomaly("realtime-order", offset, value));
        }
        if client.placed != offset {
            if client.placed >= 0 {
                return Err(Trouble::Anomaly("duplicate", offset, value));
            }
            let held = self.offsets.hold(offset, value, event.barrier);
            match held.map_err(|_| Trouble::Beyond("offsets that lie far apart"))? {
                Slot::Empty => {}
                Slot::Holds(other) if other == value && event.barrier => {}
                Slot::Absent => return Err(Trouble::Anomaly("poll-skip", offset, value)),
                _ => return Err(Trouble::Anomaly("inconsistent-offsets", offset, value)),
            }
            self.order
                .place(client.hand_over(), (offset, value), true)?;
            values.place(value);
        }
        if event.barrier {
            self.barrier.get_or_insert(offset);
        } else {
            self.highest_acked = self.highest_acked.max(offset);
        }
        tally.refuted |= client.floors.key > 2 * offset + 1;
        self.floors.reached = self.floors.reached.max(offset);
        self.floors.acked = self.floors.acked.max(offset);
        self.floors.key = self.floors.key.max(2 * offset + 1);
        self.firsts.know(offset, event.time);
        Ok(())
    }

    fn leave_open(
        &mut self,
        client: &Client,
        answered: Answered,
        values: &mut Values,
        tally: &mut Tally,
    ) {
        if self.barriers.contains(&client.value) {
            return;
        }
        if client.placed >= 0 {
            return tally.placed(answered == Answered::Unknown);
        }
        let unplaced = Unplaced {
            reached: client.floors.reached,
            hand_over: client.hand_over(),
            answered,
        };
        self.unplaced.insert(client.value, unplaced);
        values.leave(client.value);
    }

    /// A send that nothing was heard of any more.
    pub(super) fn lose_send(
        &mut self,
        client: &Client,
        values: &mut Values,
        tally: &mut Tally,
    ) -> Result<(), Trouble> {
        if client.unasked {
            return Err(Trouble::Beyond(
                "a send without an end that asked for no answer",
            ));
        }
        self.leave_open(client, Answered::Unknown, values, tally);
        Ok(())
    }

    /// What keeps the end of the run from being known, if anything.
    pub(super) fn finish(&mut self, tally: &mut Tally) -> Result<(), Trouble> {
        self.order.finish()?;
        let unacked = self
            .unplaced
            .values()
            .filter(|send| send.answered == Answered::Unasked);
        tally.missing_unacknowledged += unacked.count() as u64;
        tally.late += self.late.len() as u64;
        if self.records_sent == 0 {
            return Ok(());
        }
        let Some(barrier) = self.barrier else {
            return Err(Trouble::Beyond("no acknowledged barrier"));
        };
        let acked = self
            .unplaced
            .values()
            .any(|send| send.answered == Answered::Acked);
        if self.cleanup.is_some() && self.finals.iter().any(|log| log.start > 0) {
            return Err(Trouble::Beyond("records below the log start offset"));
        }
        let whole = |log: &&FinalLog| {
            log.next > barrier && !log.stepped_over && log.start <= self.offsets.start()
        };
        let complete = self.finals.iter().filter(whole).count();
        let half = |cursor: &Cursor| !cursor.is_whole(&self.offsets);
        if complete < self.replication_factor.unwrap_or(1) || complete < self.finals.len() {
            Err(Trouble::Beyond(
                "replicas that were not read to the barrier",
            ))
        } else if acked || self.highest_acked > barrier || self.offsets.unread() > 0 {
            Err(Trouble::Beyond(
                "acknowledged records that were read by nobody",
            ))
        } else if self.cursors.values().any(half) {
            Err(Trouble::Beyond("a read of a part of old records"))
        } else {
            Ok(())
        }
    }
}
