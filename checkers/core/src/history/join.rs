//! How the inputs of a join are numbered.
//!
//! The input topics take turns, and every input has a number of its own in the history. For a join, the
//! inputs of one round are its *parts*. The application sees the same id and key in all of them, and
//! that id is the number of the first part. So the first part has the output, and the others need none.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// Which inputs share an id and a key. By default, none do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// The number of input topics that are joined with the first.
    pub further_topics: u16,
}

impl Join {
    /// Returns whether any inputs share an id.
    pub fn is_used(self) -> bool {
        self.further_topics > 0
    }

    /// Returns the number of inputs that share one id.
    pub fn size(self) -> usize {
        usize::from(self.further_topics) + 1
    }

    /// Returns the id that the application sees in the input `id`.
    pub fn shared_id(self, id: i64) -> i64 {
        id.saturating_sub(id.saturating_sub(1).rem_euclid(self.step()))
    }

    /// Returns whether the input `id` is a first part, or no part of a join at all.
    pub fn is_first_part(self, id: i64) -> bool {
        self.shared_id(id) == id
    }

    /// Returns the inputs that share their id with the input `id`, including that one.
    pub fn parts(self, id: i64) -> Range<i64> {
        let first = self.shared_id(id);
        first..first.saturating_add(self.step())
    }

    /// Returns the number from which the record key of the input `id` is derived. Unlike the shared
    /// ids, these numbers are consecutive, so that every key and partition is used.
    pub fn key_number(self, id: i64) -> i64 {
        id.saturating_sub(1).div_euclid(self.step()) + 1
    }

    fn step(self) -> i64 {
        i64::from(self.further_topics) + 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_inputs_of_one_round_share_an_id_and_a_key() {
        let join = Join { further_topics: 2 };
        let ids = [1, 2, 3, 4, 6, 7];
        assert_eq!(ids.map(|id| join.shared_id(id)), [1, 1, 1, 4, 4, 7]);
        assert_eq!(ids.map(|id| join.key_number(id)), [1, 1, 1, 2, 2, 3]);
        assert_eq!(join.parts(5), 4..7);
    }

    #[test]
    fn without_a_join_each_input_keeps_its_number() {
        let join = Join::default();
        for id in [-3, 0, 7] {
            assert_eq!((join.shared_id(id), join.key_number(id)), (id, id));
            assert_eq!(join.parts(id), id..id + 1);
        }
    }
}
