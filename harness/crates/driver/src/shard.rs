//! `--shard I/N`: splits a campaign across N machines. Every run belongs to exactly one shard, so
//! the shards together execute the same runs as a single machine.

use std::fmt;
use std::str::FromStr;

use plimsoll_engine::usage::{UsageError, usage_error};
use serde::{Deserialize, Serialize};

const SHARDS_MAX: u64 = 100_000;

/// One of several disjoint subsets of a campaign's runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Shard {
    /// Position of this shard, starting at 1.
    pub number: u64,
    /// Total number of shards.
    pub count: u64,
}

impl Shard {
    /// The shard that contains every run.
    pub const WHOLE: Shard = Shard {
        number: 1,
        count: 1,
    };

    /// Returns whether this is the only shard.
    pub fn is_whole(&self) -> bool {
        self.count == 1
    }

    /// Checks that a sharded campaign has an explicit seed.
    ///
    /// # Errors
    /// If it has none, because each machine would then plan different runs.
    pub fn check_seed(self, seed: Option<u64>) -> Result<(), UsageError> {
        if seed.is_none() && !self.is_whole() {
            return Err(UsageError(format!(
                "--shard {self} needs --seed, with the same value on every machine"
            )));
        }
        Ok(())
    }

    /// Returns whether `seed` belongs to this shard. The campaign's first seed does not matter.
    pub fn contains_seed(self, seed: u64) -> bool {
        seed % self.count == self.number % self.count
    }

    /// Returns the campaign-wide index of this shard's `nth` run. Both start at 0.
    pub fn run(self, nth: u64) -> u64 {
        (self.number - 1).saturating_add(nth.saturating_mul(self.count))
    }

    /// Returns the index of `run` within this shard. This is the inverse of [`Self::run`].
    pub fn local_index(self, run: u64) -> u64 {
        run / self.count
    }

    /// Returns `, shard I/N` for a status line, or an empty string if this is the only shard.
    pub fn label_suffix(self) -> String {
        if self.is_whole() {
            String::new()
        } else {
            format!(", shard {self}")
        }
    }
}

impl Default for Shard {
    fn default() -> Shard {
        Shard::WHOLE
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.count)
    }
}

impl FromStr for Shard {
    type Err = UsageError;

    /// Parses `I/N`. `0/N` means `N/N`, for job arrays that start at 0.
    fn from_str(text: &str) -> Result<Shard, UsageError> {
        let invalid = || usage_error("expected a shard number and a shard count, such as 1/4");
        let (number, count) = text.split_once('/').ok_or_else(invalid)?;
        let (Ok(number), Ok(count)) = (number.parse::<u64>(), count.parse::<u64>()) else {
            return Err(invalid());
        };
        if !(1..=SHARDS_MAX).contains(&count) || number > count {
            return Err(invalid());
        }
        let number = if number == 0 { count } else { number };
        Ok(Shard { number, count })
    }
}

impl TryFrom<String> for Shard {
    type Error = UsageError;

    fn try_from(text: String) -> Result<Shard, UsageError> {
        text.parse()
    }
}

impl From<Shard> for String {
    fn from(shard: Shard) -> String {
        shard.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shards(count: u64) -> impl Iterator<Item = Shard> {
        (1..=count).map(move |number| Shard { number, count })
    }

    #[test]
    fn every_seed_belongs_to_exactly_one_shard() {
        for (count, seed) in (1..6).flat_map(|count| (0..20).map(move |seed| (count, seed))) {
            assert_eq!(
                shards(count)
                    .filter(|shard| shard.contains_seed(seed))
                    .count(),
                1
            );
        }
    }

    #[test]
    fn every_run_belongs_to_exactly_one_shard() {
        let mut all: Vec<u64> = shards(3)
            .flat_map(|shard| (0..5).map(move |nth| shard.run(nth)))
            .collect();
        all.sort_unstable();
        assert_eq!(all, (0..15).collect::<Vec<u64>>());
        assert!(shards(3).all(|shard| shard.local_index(shard.run(4)) == 4));
    }

    #[test]
    fn parses_zero_and_one_based_shards_and_rejects_invalid_ones() {
        assert_eq!(
            "2/3".parse(),
            Ok(Shard {
                number: 2,
                count: 3
            })
        );
        assert_eq!(
            "0/3".parse(),
            Ok(Shard {
                number: 3,
                count: 3
            })
        );
        for text in ["5/4", "3", "1/0", "0/0", "-1/4", "1/4/2", "a/b", "1/100001"] {
            let error = text.parse::<Shard>().expect_err(text).to_string();
            assert!(error.contains("such as 1/4"), "{text}: {error}");
        }
    }

    #[test]
    fn sharding_requires_a_seed() {
        let shard = Shard {
            number: 2,
            count: 4,
        };
        let error = shard.check_seed(None).expect_err("no seed").to_string();
        assert!(error.contains("--shard 2/4 needs --seed"), "{error}");
        assert!(shard.check_seed(Some(7)).is_ok() && Shard::WHOLE.check_seed(None).is_ok());
    }
}
