//! Who waits for answers of a partition: availability as it is met.

use crate::facts::faults::FaultWindow;
use crate::measures::Outages;

/// Writes and reads of one partition, by all clients or by those of one place.
#[derive(Debug, Clone, Default)]
pub(super) struct Service {
    pub writes: Outages,
    pub reads: Reads,
}

/// Reads by consumers. Whether a read is one, or belongs to the final reads of everything, only its
/// answer says, so a read counts as begun when it must.
#[derive(Debug, Clone, Default)]
pub(super) struct Reads {
    outages: Outages,
    /// Begun and not counted yet, by process.
    asked: Vec<(u32, u64)>,
    /// Whether any was counted.
    any: bool,
}

/// A final read was open while a consumer was served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Mixed;

impl Reads {
    #[inline]
    pub(super) fn ask(&mut self, process: u32, time: u64) {
        self.asked.push((process, time));
    }

    /// A consumer was served. Who else waits counts from now on, and is taken for a consumer.
    #[inline]
    pub(super) fn serve(&mut self, time: u64) {
        self.count_asked();
        self.outages.serve(time);
    }

    pub(super) fn refuse(&mut self, process: u32, time: u64) {
        if let Some(asked) = self.take(process) {
            self.outages.ask(asked);
        }
        self.any = true;
        self.outages.refuse(time);
    }

    /// It was a final read: as if it had never been begun.
    pub(super) fn forget(&mut self, process: u32) -> Result<(), Mixed> {
        self.take(process).map(|_| ()).ok_or(Mixed)
    }

    /// All outages, where anybody read.
    pub(super) fn finish(mut self, faults: &[FaultWindow]) -> Option<Vec<(u64, u64)>> {
        self.count_asked();
        self.any.then(|| self.outages.finish(faults))
    }

    #[inline]
    fn count_asked(&mut self) {
        for &(_, time) in &self.asked {
            self.outages.ask(time);
            self.any = true;
        }
        self.asked.clear();
    }

    fn take(&mut self, process: u32) -> Option<u64> {
        let at = self.asked.iter().position(|asked| asked.0 == process)?;
        Some(self.asked.swap_remove(at).1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    #[test]
    fn final_reads_leave_no_trace_in_the_outages_of_consumers() {
        let mut reads = Reads::default();
        reads.ask(1, 0);
        reads.serve(0);
        reads.ask(1, 0);
        reads.ask(2, S);
        reads.refuse(2, 2 * S);
        reads.serve(3 * S);
        reads.ask(7, 4 * S);
        reads.ask(8, 5 * S);
        assert_eq!(reads.forget(7), Ok(()));
        reads.refuse(8, 6 * S);
        assert_eq!(
            reads.clone().finish(&[]),
            Some(vec![(0, 3 * S), (5 * S, 6 * S)])
        );
        reads.ask(9, 7 * S);
        reads.serve(8 * S);
        assert_eq!(reads.forget(9), Err(Mixed), "it was taken for a consumer");
    }

    #[test]
    fn nobody_who_read_is_no_outage() {
        let mut reads = Reads::default();
        reads.ask(1, 0);
        assert_eq!(reads.forget(1), Ok(()));
        assert_eq!(reads.finish(&[]), None);
    }
}
