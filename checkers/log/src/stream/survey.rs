//! Finds the records that were acknowledged or read, and are in no final log.
//!
//! The survey gives up unless each record was observed at one offset only, after it was sent, and
//! without a failed send. It needs eight bytes per record.

use std::collections::{BTreeMap, BTreeSet};

use super::event::{Event, EventKind};

/// How far a value can exceed the number of sends. This keeps memory proportional to the input.
const VALUE_SLACK: usize = 1 << 20;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum State {
    /// It is not a workload record, or its send failed.
    #[default]
    Unsent,
    /// Its offset is not known.
    Sent,
    /// It was acknowledged or read, but no final read has returned it.
    Missing,
    /// A final read returned it.
    Kept,
    /// A final read returned it at the offset of a missing record.
    Replacing,
}

/// Where a record was observed.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Place {
    pub offset: u32,
    partition: u16,
    pub state: State,
}

impl Place {
    fn id(self) -> (u32, i64) {
        (self.partition.into(), self.offset.into())
    }
}

/// The place of each record, by value.
#[derive(Default)]
pub(super) struct Places(Vec<Place>);

impl Places {
    #[inline]
    pub(super) fn get(&self, value: i64) -> Place {
        let place = usize::try_from(value).ok().and_then(|at| self.0.get(at));
        place.copied().unwrap_or_default()
    }

    #[inline]
    pub(super) fn is_missing(&self, value: i64) -> bool {
        self.get(value).state == State::Missing
    }

    /// Splits a read before its first missing record.
    #[inline]
    pub(super) fn split<'r>(&self, records: &'r [(i64, i64)]) -> [&'r [(i64, i64)]; 2] {
        let first = if self.0.is_empty() {
            None
        } else {
            records
                .iter()
                .position(|&(_, value)| self.is_missing(value))
        };
        records.split_at(first.unwrap_or(records.len())).into()
    }

    fn get_mut(&mut self, value: i64) -> Option<&mut Place> {
        self.0.get_mut(usize::try_from(value).ok()?)
    }
}

/// The survey so far.
#[derive(Default)]
pub(super) struct Survey {
    places: Places,
    sends: usize,
    barriers: BTreeSet<i64>,
    /// The partition and offset of each barrier in the final logs.
    barrier_places: BTreeSet<(u32, i64)>,
    /// The highest offset in the final logs, by partition.
    ends: BTreeMap<u32, i64>,
}

impl Survey {
    /// Processes an event, with its records if it is a read. `None` means that the survey gives up.
    pub(super) fn record(&mut self, event: &Event, records: &[(i64, i64)]) -> Option<()> {
        if event.kind == EventKind::ReadOk {
            return self.read(event, records);
        }
        if event.barrier {
            if event.kind == EventKind::SendInvoked {
                self.barriers.insert(event.value);
            }
            return Some(());
        }
        if event.attempts > 1 {
            return None;
        }
        match event.kind {
            EventKind::SendInvoked => self.send(event)?,
            EventKind::SendOk if event.offset >= 0 => {
                self.observe(event.partition, (event.offset, event.value), false)?;
            }
            EventKind::SendFailed => {
                let place = self.places.get_mut(event.value)?;
                if std::mem::take(&mut place.state) != State::Sent {
                    return None;
                }
            }
            _ => {}
        }
        Some(())
    }

    fn send(&mut self, event: &Event) -> Option<()> {
        self.sends += 1;
        let value = usize::try_from(event.value).ok();
        let value = value.filter(|value| *value < 2 * self.sends + VALUE_SLACK)?;
        let places = &mut self.places.0;
        places.resize(places.len().max(value + 1), Place::default());
        places[value].partition = event.partition.try_into().ok()?;
        places[value].state = State::Sent;
        Some(())
    }

    fn read(&mut self, event: &Event, records: &[(i64, i64)]) -> Option<()> {
        let is_final = event.barrier;
        for &(offset, value) in records {
            if self.places.get(value).state != State::Unsent || !self.barriers.contains(&value) {
                self.observe(event.partition, (offset, value), is_final)?;
            } else if is_final {
                self.barrier_places.insert((event.partition, offset));
            }
        }
        if is_final && let Some(&(last, _)) = records.last() {
            let end = self.ends.entry(event.partition).or_insert(last);
            *end = last.max(*end);
        }
        Some(())
    }

    fn observe(
        &mut self,
        partition: u32,
        (offset, value): (i64, i64),
        is_final: bool,
    ) -> Option<()> {
        let place = self.places.get_mut(value)?;
        if place.state == State::Sent {
            (place.offset, place.state) = (offset.try_into().ok()?, State::Missing);
        }
        if place.state == State::Unsent || place.id() != (partition, offset) {
            return None;
        }
        if is_final {
            place.state = State::Kept;
        }
        Some(())
    }

    /// Returns the places if some records are missing, and each of them was overwritten or is beyond
    /// the end of the log. Any other absence can be due to retention, which needs a full check.
    pub(super) fn finish(mut self) -> Option<Places> {
        let missing = self
            .places
            .0
            .iter()
            .filter(|place| place.state == State::Missing);
        let mut is_replaced = BTreeMap::from_iter(missing.map(|place| (place.id(), false)));
        for place in &mut self.places.0 {
            if place.state == State::Kept
                && let Some(is_replaced) = is_replaced.get_mut(&place.id())
            {
                (*is_replaced, place.state) = (true, State::Replacing);
            }
        }
        let is_truncated = |(id @ (partition, offset), is_replaced): (&(u32, i64), &bool)| {
            let is_beyond = self.ends.get(partition).is_some_and(|end| offset > end);
            (*is_replaced || is_beyond || self.barrier_places.contains(id))
                && *offset < (2 * self.sends + VALUE_SLACK) as i64
        };
        let is_unique = |barrier: &i64| self.places.get(*barrier).state == State::Unsent;
        let is_usable = !is_replaced.is_empty()
            && is_replaced.iter().all(is_truncated)
            && self.barriers.iter().all(is_unique);
        is_usable.then_some(self.places)
    }
}
