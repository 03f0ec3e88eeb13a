//! Assembles a replica's log from its final reads.
//!
//! A *pass* is a series of reads in which each continues the previous one. A read that restarts
//! from the beginning starts a new pass.

use super::records::{Barrier, Read};

/// One replica's final log.
#[derive(Debug, Clone)]
pub(crate) struct FinalLog<'h> {
    pub node: &'h str,
    pub replica: i32,
    /// The rows of its reads, in order.
    pub reads: Vec<u32>,
    /// The highest offset at which each of those reads, or an earlier one, ended.
    reached: Vec<Option<i64>>,
    /// The first fetch offset.
    pub start: i64,
    /// First offset that was not covered.
    pub end: i64,
    /// Half-open offset ranges that no read covered. A reader can advance past batches without
    /// records, and nothing is known about those offsets.
    pub gaps: Vec<(i64, i64)>,
    /// Whether the log was read up to the barrier.
    pub complete: bool,
}

impl<'h> FinalLog<'h> {
    /// Returns the longest pass over one replica, preferring those that reached the barrier.
    pub(crate) fn assemble(
        rows: &[u32],
        reads: &[Read<'h>],
        barrier: Option<Barrier>,
    ) -> Option<Self> {
        let mut passes: Vec<FinalLog<'h>> = Vec::new();
        for &row in rows {
            let read = &reads[row as usize];
            let from = read.start_offset().unwrap_or(0);
            match passes.last_mut() {
                Some(pass) if from > pass.start || from == pass.end => {
                    pass.skip_to(from);
                    pass.append(row, read);
                }
                _ => passes.push(Self::begin(row, read, from)),
            }
        }
        for pass in &mut passes {
            // If the barrier is only an observed log end, the log can end with transaction markers
            // or with records of other runs. Reads omit those, so an empty last read covers the log
            // up to its high watermark.
            if barrier.is_some_and(Barrier::is_log_end)
                && let Some(last) = pass.reads.last().map(|row| &reads[*row as usize])
                && let (true, Some(info)) = (last.records.is_empty(), last.info)
            {
                pass.end = pass.end.max(info.hw);
            }
            pass.complete = barrier.is_some_and(|barrier| pass.end > barrier.offset);
        }
        passes
            .into_iter()
            .max_by_key(|pass| (pass.complete, pass.end.saturating_sub(pass.start)))
    }

    fn begin(row: u32, read: &Read<'h>, from: i64) -> Self {
        let mut pass = Self {
            node: read.node,
            replica: read.info.map_or(-1, |info| info.replica),
            reads: Vec::new(),
            reached: Vec::new(),
            start: from,
            end: from,
            gaps: Vec::new(),
            complete: false,
        };
        pass.append(row, read);
        pass
    }

    fn append(&mut self, row: u32, read: &Read<'h>) {
        self.reads.push(row);
        let last = read.records.last().map(|&(offset, _)| offset);
        (self.reached).push(last.max(self.reached.last().copied().flatten()));
        if let Some(last) = last {
            self.end = self.end.max(last.saturating_add(1));
        }
    }

    fn skip_to(&mut self, from: i64) {
        if from > self.end {
            self.gaps.push((self.end, from));
            self.end = from;
        }
    }

    /// Returns whether a record at `offset` would have been returned.
    pub(crate) fn covers(&self, offset: i64) -> bool {
        let in_gap = |&(from, to): &(i64, i64)| (from..to).contains(&offset);
        self.start <= offset && !self.gaps.iter().any(in_gap)
    }

    /// Returns whether the log starts above offset 0 or has gaps.
    pub(crate) fn has_gaps(&self) -> bool {
        self.start > 0 || !self.gaps.is_empty()
    }

    /// Returns the row of the first read that reached `offset`, or else of the last read.
    pub(crate) fn covering(&self, offset: i64) -> Option<u32> {
        let first = self.reached.partition_point(|last| *last < Some(offset));
        self.reads.get(first).or(self.reads.last()).copied()
    }

    /// Returns all records in the order they were read.
    pub(crate) fn records<'a>(
        &'a self,
        reads: &'a [Read<'h>],
    ) -> impl Iterator<Item = (i64, i64)> + 'a {
        self.reads
            .iter()
            .flat_map(|&row| reads[row as usize].records.iter().copied())
    }

    /// Returns the replica's name for use in messages.
    pub(crate) fn name(&self) -> String {
        match (self.node, self.replica) {
            ("", -1) => "an unnamed replica".to_owned(),
            ("", replica) => format!("replica {replica}"),
            (node, _) => node.to_owned(),
        }
    }
}
