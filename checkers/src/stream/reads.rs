//! What reads show, held against what is known of a partition.

use super::client::Client;
use super::event::Answer;
use super::floors::MAX_OFFSET;
use super::offsets::Slot;
use super::partition::{Answered, Partition, Trouble};
use super::reigns::{Contradiction, Reply};
use super::replicas::{Cursor, FinalLog, Mismatch};
use super::service::Mixed;
use super::tally::Tally;
use super::values::{State, Values};

/// One ok read.
#[derive(Clone, Copy)]
pub(super) struct Read<'r> {
    pub process: u32,
    pub number: u32,
    pub answer: &'r Answer,
    pub records: &'r [(i64, i64)],
    /// Stamps of its begin and end, and its time.
    pub began: u64,
    pub ended: u64,
    pub time: u64,
    /// Floors of its begin.
    pub acked: i64,
    pub key: i64,
    pub place: u8,
}

/// What partitions share.
pub(super) struct Shared<'s> {
    pub clients: &'s mut [Client],
    pub values: &'s mut Values,
    pub tally: &'s mut Tally,
}

impl Partition {
    /// One ok read; where it leaves its process comes back.
    #[inline]
    pub(super) fn end_read(
        &mut self,
        read: &Read<'_>,
        shared: &mut Shared<'_>,
    ) -> Result<i64, Trouble> {
        self.named = true;
        let answer = read.answer;
        let records = asked_for(answer, read.records);
        if answer.from < 0 || records.last().is_some_and(|record| record.0 > MAX_OFFSET) {
            return Err(Trouble::Beyond("an offset beyond all bounds"));
        }
        let is_compacted = self.cleanup.is_some_and(|it| it.compacted_keys.is_some());
        if is_compacted && has_gaps(answer.from, records) {
            return Err(Trouble::Beyond("a read of a compacted part of the log"));
        }
        if answer.is_final {
            self.follow_final(answer, records);
        }
        self.serve(read)?;
        self.compare(read, records, shared)?;
        let last = records.last().map_or(-1, |record| record.0);
        self.hold_against_reign(read, last)?;
        self.floors.reached = self.floors.reached.max(last);
        self.floors.key = self.floors.key.max(2 * (last + 1));
        if !answer.is_final {
            let tally = &mut *shared.tally;
            tally.consumed(answer.hw, !records.is_empty());
            if answer.hw >= 0 {
                let key = 2 * answer.hw.min(MAX_OFFSET);
                tally.stale_reads += u64::from(read.acked >= answer.hw);
                tally.refuted |= read.key > key;
                self.floors.key = self.floors.key.max(key);
            }
        }
        // What lies below the offset that was asked for was shown all the same.
        let shown = read.records.last().map(|record| record.0);
        if let Some(shown) = shown {
            self.firsts.know(shown, read.time);
        }
        Ok(shown.unwrap_or(answer.from - 1))
    }

    /// Availability, to which final reads do not count.
    #[inline]
    fn serve(&mut self, read: &Read<'_>) -> Result<(), Trouble> {
        if read.answer.is_final {
            return self.forget_read(read.process, read.place);
        }
        self.service.reads.serve(read.time);
        if let Some(service) = self.at_place(read.place) {
            service.reads.serve(read.time);
        }
        Ok(())
    }

    /// Takes a final read out of the availability figures.
    pub(super) fn forget_read(&mut self, process: u32, place: u8) -> Result<(), Trouble> {
        let end = |service: &mut super::service::Service| service.reads.forget(process);
        let at_place = self.at_place(place).map_or(Ok(()), end);
        end(&mut self.service)
            .and(at_place)
            .map_err(|Mixed| Trouble::Beyond("final reads beside those of consumers"))
    }

    fn hold_against_reign(&mut self, read: &Read<'_>, last: i64) -> Result<(), Trouble> {
        let answer = read.answer;
        let contradiction = self.reigns.reply(Reply {
            replica: answer.replica,
            incarnation: answer.incarnation,
            leader_epoch: answer.leader_epoch,
            hw: answer.hw,
            last,
            began: read.began,
            ended: read.ended,
        });
        match contradiction {
            None => Ok(()),
            Some(Contradiction::HwFell(_)) => Err(Trouble::Anomaly("hw-regression", answer.hw, 0)),
            Some(Contradiction::ShownAbove(shown)) => {
                Err(Trouble::Anomaly("read-above-hw", shown, 0))
            }
        }
    }

    fn follow_final(&mut self, answer: &Answer, records: &[(i64, i64)]) {
        let same = |log: &FinalLog| log.replica == answer.replica;
        let at = self.finals.iter().position(same).unwrap_or_else(|| {
            self.finals.push(FinalLog::new(answer.replica, answer.from));
            self.finals.len() - 1
        });
        let log = &mut self.finals[at];
        log.begin(answer.from);
        if let Some(&(last, _)) = records.last() {
            log.next = log.next.max(last + 1);
        }
    }

    /// Holds records against what is known: first as whole runs, one by one only where they differ.
    #[inline]
    fn compare(
        &mut self,
        read: &Read<'_>,
        records: &[(i64, i64)],
        shared: &mut Shared<'_>,
    ) -> Result<(), Trouble> {
        let Some(&(first, _)) = records.first() else {
            return Ok(());
        };
        let (mut rest, from) = (records, read.answer.from);
        if from < self.offsets.open_from() {
            rest = self.compare_closed(read.process, from, records)?;
        } else if first > from {
            self.pass_over(from, first)?;
        }
        let mut expected = rest.first().map_or(first, |record| record.0);
        while let Some(&(offset, value)) = rest.first() {
            if offset != expected {
                if offset < expected {
                    return Err(Trouble::Anomaly("int-nonmonotonic-poll", offset, value));
                }
                self.pass_over(expected, offset)?;
            }
            let run = self.offsets.run(offset);
            let equal = same(run, offset, rest);
            if equal == 0 {
                self.see(read, offset, value, shared)?;
                rest = &rest[1..];
                expected = offset + 1;
            } else {
                self.offsets.note_read(offset, equal);
                rest = &rest[equal..];
                expected = offset + equal as i64;
            }
        }
        Ok(())
    }

    /// A record that is not known at its offset yet, or contradicts what is.
    fn see(
        &mut self,
        read: &Read<'_>,
        offset: i64,
        value: i64,
        shared: &mut Shared<'_>,
    ) -> Result<(), Trouble> {
        let held = self.offsets.hold(offset, value, true);
        match held.map_err(|_| Trouble::Beyond("offsets that lie far apart"))? {
            Slot::Empty => {}
            Slot::Absent => return Err(Trouble::Anomaly("poll-skip", offset, value)),
            Slot::Holds(_) | Slot::Closed => {
                return Err(Trouble::Anomaly("inconsistent-offsets", offset, value));
            }
        }
        if self.barriers.contains(&value) {
            return Ok(());
        }
        let phantom = Trouble::Anomaly("phantom-read", offset, value);
        let (reached, hand_over) = match shared.values.state(value) {
            State::Unsent => return Err(phantom),
            State::Settled => return Err(Trouble::Anomaly("duplicate", offset, value)),
            State::Open(process) => {
                let sender = shared.clients.get_mut(process as usize);
                let sender = sender.filter(|sender| sender.partition == read.number);
                let sender = sender.ok_or(phantom)?;
                sender.placed = offset;
                (sender.floors.reached, sender.hand_over())
            }
            State::Left => {
                let send = self.unplaced.remove(&value).ok_or(phantom)?;
                shared.tally.placed(send.answered == Answered::Unknown);
                (send.reached, send.hand_over)
            }
        };
        if offset <= reached {
            return Err(Trouble::Anomaly("realtime-order", offset, value));
        }
        self.order.place(hand_over, (offset, value), false)?;
        if self.barrier.is_some_and(|barrier| offset > barrier) {
            self.late.insert(value);
        }
        shared.values.place(value);
        Ok(())
    }

    /// No record stands at these offsets, says a read that covers them.
    fn pass_over(&mut self, from: i64, to: i64) -> Result<(), Trouble> {
        if to - from > 1 << 16 {
            return Err(Trouble::Beyond("offsets that lie far apart"));
        }
        for offset in from..to {
            match self.offsets.get(offset) {
                Slot::Absent => {}
                Slot::Empty => {
                    let passed = self.offsets.pass_over(offset);
                    passed.map_err(|_| Trouble::Beyond("offsets that lie far apart"))?;
                }
                Slot::Holds(value) => return Err(Trouble::Anomaly("poll-skip", offset, value)),
                Slot::Closed => return Err(Trouble::Beyond("a read that passes over old records")),
            }
        }
        Ok(())
    }

    /// Compares the records that lie in closed blocks by fingerprint; the rest comes back.
    fn compare_closed<'r>(
        &mut self,
        process: u32,
        from: i64,
        records: &'r [(i64, i64)],
    ) -> Result<&'r [(i64, i64)], Trouble> {
        let trouble = |mismatch| match mismatch {
            Mismatch::Differs => Trouble::Anomaly("inconsistent-offsets", from, 0),
            Mismatch::Partial => Trouble::Beyond("a read of a part of old records"),
        };
        if from < self.offsets.start() {
            return Err(Trouble::Beyond("a read below everything that is known"));
        }
        let continued = self
            .cursors
            .get(&process)
            .filter(|cursor| cursor.continues(from));
        let mut cursor = continued.copied().unwrap_or(Cursor::at(from));
        if continued.is_none() && from % super::offsets::BLOCK != 0 {
            return Err(Trouble::Beyond("a read of a part of old records"));
        }
        let open = self.offsets.open_from();
        let mut last = from - 1;
        let mut read = 0;
        for &(offset, value) in records.iter().take_while(|record| record.0 < open) {
            if offset <= last {
                return Err(Trouble::Anomaly("int-nonmonotonic-poll", offset, value));
            }
            cursor.step(&self.offsets, offset, value).map_err(trouble)?;
            last = offset;
            read += 1;
        }
        let rest = &records[read..];
        if let Some(&(first, _)) = rest.first() {
            cursor.skip_to(&self.offsets, open).map_err(trouble)?;
            self.cursors.remove(&process);
            self.pass_over(open, first)?;
        } else {
            self.cursors.insert(process, cursor);
        }
        Ok(rest)
    }
}

fn has_gaps(from: i64, records: &[(i64, i64)]) -> bool {
    let last = records.last();
    last.is_some_and(|last| last.0.abs_diff(from) >= records.len() as u64)
}

/// A batch may begin below the offset asked for; that is no answer.
#[inline]
fn asked_for<'r>(answer: &Answer, records: &'r [(i64, i64)]) -> &'r [(i64, i64)] {
    match records.first() {
        Some(first) if first.0 < answer.from => {
            let below = records.iter().take_while(|record| record.0 < answer.from);
            &records[below.count()..]
        }
        _ => records,
    }
}

/// How many records, from the first on, stand exactly where they are known to. Eight at a time,
/// without a branch for each, since nearly all of them do.
#[inline]
fn same(run: &[i64], offset: i64, records: &[(i64, i64)]) -> usize {
    const WIDTH: usize = 8;
    let mut equal = 0;
    for (known, shown) in run.chunks_exact(WIDTH).zip(records.chunks_exact(WIDTH)) {
        let mut differs = 0;
        for step in 0..WIDTH {
            let at = offset + (equal + step) as i64;
            differs |= (known[step] ^ shown[step].1) | (at ^ shown[step].0);
        }
        if differs != 0 {
            break;
        }
        equal += WIDTH;
    }
    let rest = run[equal..].iter().zip(&records[equal..]);
    let rest = rest.zip(offset + equal as i64..);
    equal += rest
        .take_while(|&((&known, &(place, value)), at)| known == value && place == at)
        .count();
    equal
}
