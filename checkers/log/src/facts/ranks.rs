//! Coordinate compression: maps integers to table indices without a hash map.
//!
//! Dense sets use subtraction and sparse sets use binary search, so memory is proportional to the
//! number of integers and not to their magnitude.

use super::records::widen;

/// Maps a fixed set of integers to `0..len`, in ascending order.
#[derive(Debug, Clone)]
pub(crate) enum Ranks {
    /// Every integer in the range has a rank, whether or not it is in the set.
    Dense { first: i64, len: usize },
    /// The integers, sorted and distinct.
    Sparse(Vec<i64>),
}

impl Ranks {
    /// Returns an empty mapping.
    pub(crate) fn none() -> Self {
        Ranks::Sparse(Vec::new())
    }

    /// Ranks `numbers`, which may contain duplicates.
    pub(crate) fn new(numbers: impl Iterator<Item = i64> + Clone) -> Self {
        let mut span: Option<(i64, i64)> = None;
        let mut count = 0_u64;
        for number in numbers.clone() {
            widen(&mut span, number);
            count += 1;
        }
        let Some((first, last)) = span else {
            return Self::none();
        };
        let max_dense_len = 16 * count + 1024;
        let distance = last.abs_diff(first);
        if distance < max_dense_len {
            // The cast is safe because `distance` is at most a small multiple of the input size.
            return Ranks::Dense {
                first,
                len: distance as usize + 1,
            };
        }
        let mut numbers: Vec<i64> = numbers.collect();
        numbers.sort_unstable();
        numbers.dedup();
        Ranks::Sparse(numbers)
    }

    /// Returns the number of ranks.
    pub(crate) fn len(&self) -> usize {
        match self {
            Ranks::Dense { len, .. } => *len,
            Ranks::Sparse(numbers) => numbers.len(),
        }
    }

    /// Returns the rank of `number`, if it has one.
    #[inline]
    pub(crate) fn rank(&self, number: i64) -> Option<usize> {
        match self {
            Ranks::Dense { first, len } => {
                let rank = number.wrapping_sub(*first) as u64;
                (number >= *first && rank < *len as u64).then_some(rank as usize)
            }
            Ranks::Sparse(numbers) => numbers.binary_search(&number).ok(),
        }
    }

    /// Returns the first rank whose number is at least `number`, or `len` if there is none.
    pub(crate) fn at_or_after(&self, number: i64) -> usize {
        match self {
            Ranks::Dense { first, len } if number > *first => {
                usize::try_from(number.abs_diff(*first)).map_or(*len, |rank| rank.min(*len))
            }
            Ranks::Dense { .. } => 0,
            Ranks::Sparse(numbers) => numbers.partition_point(|&other| other < number),
        }
    }

    /// Returns the number with this rank, which must be less than `len`.
    pub(crate) fn number(&self, rank: usize) -> i64 {
        match self {
            Ranks::Dense { first, .. } => first.wrapping_add(rank as i64),
            Ranks::Sparse(numbers) => numbers[rank],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Ranks;

    #[test]
    fn dense_and_sparse_ranks_round_trip() {
        for numbers in [vec![5, 3, 9, 3], vec![i64::MIN, 0, i64::MAX, 7]] {
            let ranks = Ranks::new(numbers.iter().copied());
            for &number in &numbers {
                let rank = ranks.rank(number).unwrap();
                assert_eq!(ranks.number(rank), number);
                assert_eq!(ranks.at_or_after(number), rank);
            }
            assert_eq!(ranks.at_or_after(i64::MIN), 0);
        }
        assert_eq!(Ranks::none().len(), 0);
        assert_eq!(Ranks::new([1, 9].into_iter()).rank(10), None);
        assert_eq!(Ranks::new([1, 9].into_iter()).rank(i64::MIN), None);
        assert_eq!(Ranks::new([1, 9].into_iter()).at_or_after(i64::MAX), 9);
    }
}
