//! Stores the first time that each offset, or a higher one, was observed, in four bytes per offset.

/// First observation times, indexed from the first observed offset.
#[derive(Debug, Clone, Default)]
pub(super) struct OffsetTimes {
    start: i64,
    /// For each offset, the nanoseconds since the base time of its segment.
    deltas: Vec<u32>,
    /// The start index in `deltas` and the base time of each segment.
    bases: Vec<(usize, u64)>,
}

impl OffsetTimes {
    /// Records that `offset` was observed at `time`.
    #[inline]
    pub(super) fn record(&mut self, offset: i64, time: u64) {
        let next = self.start + self.deltas.len() as i64;
        if offset < next {
            return;
        }
        let base = self.bases.last().map_or(0, |&(_, base)| base);
        // Saturating is safe because a history whose times go backward gets a full check.
        match u32::try_from(time.saturating_sub(base)) {
            Ok(_) if self.bases.is_empty() => self.start_segment(offset, time),
            Ok(delta) if offset == next => self.deltas.push(delta),
            Ok(delta) => self
                .deltas
                .resize((offset - self.start) as usize + 1, delta),
            Err(_) => self.start_segment(offset, time),
        }
    }

    /// Starts a segment with `time` as its base.
    #[cold]
    fn start_segment(&mut self, offset: i64, time: u64) {
        if self.deltas.is_empty() {
            self.start = offset;
        }
        self.bases.push((self.deltas.len(), time));
        self.deltas.resize((offset - self.start) as usize + 1, 0);
    }

    /// Returns the first time that an offset above `offset` was observed.
    #[inline]
    pub(super) fn above(&self, offset: i64) -> Option<u64> {
        let at = (offset.saturating_add(1)).saturating_sub(self.start).max(0) as usize;
        let delta = *self.deltas.get(at)?;
        let segment = match self.bases.last() {
            Some(&(first, _)) if first <= at => self.bases.len(),
            _ => self.bases.partition_point(|&(first, _)| first <= at),
        };
        let &(_, base) = self.bases.get(segment.checked_sub(1)?)?;
        Some(base + u64::from(delta))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_the_first_observation_of_any_higher_offset() {
        let known = [
            (7, 10),
            (8, 20),
            (3, 25),
            (12, 30),
            (13, 6_000_000_000),
            (20, 20_000_000_000),
            (21, 20_000_000_001),
        ];
        let mut offset_times = OffsetTimes::default();
        assert_eq!(offset_times.above(-1), None);
        for (offset, time) in known {
            offset_times.record(offset, time);
        }
        for offset in -1..23 {
            let above = known.iter().filter(|(observed, _)| *observed > offset);
            let expected = above.map(|&(_, time)| time).min();
            assert_eq!(offset_times.above(offset), expected, "{offset}");
        }
    }
}
