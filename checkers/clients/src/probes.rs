//! Decides which of the inputs that were sent during the startup need an output.

use std::collections::BTreeSet;

/// The probes of a run. A consumer with `auto.offset.reset=latest` rightly skips the first ones.
///
/// The drain and the checker share this rule. If the drain did not wait for a probe that the checker
/// expects, a subject that starts slowly would be blamed for a loss.
#[derive(Debug)]
pub struct Probes<Partition> {
    first_id: i64,
    /// The partitions in which the subject has been seen to handle an input.
    started: BTreeSet<Partition>,
}

impl<Partition: Ord> Probes<Partition> {
    /// Begins before the first input. The ids below `first_id` are those of probes.
    pub fn new(first_id: i64) -> Self {
        Self {
            first_id,
            started: BTreeSet::new(),
        }
    }

    /// Takes the next input of `partition`, and returns whether it is a probe that the subject may never
    /// have received. `was_handled` is whether it has an output, or the subject tried to send one.
    pub fn is_skipped(&mut self, partition: Partition, id: i64, was_handled: bool) -> bool {
        if was_handled {
            self.started.insert(partition);
            return false;
        }
        id < self.first_id && !self.started.contains(&partition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_probes_before_the_first_handled_input_of_their_partition_are_skipped() {
        let mut probes = Probes::new(7);
        let needed = (1..=8).filter(|&id| !probes.is_skipped(id % 2, id, id == 4));
        assert_eq!(Vec::from_iter(needed), [4, 6, 7, 8]);
    }
}
