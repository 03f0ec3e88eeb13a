//! The guarantees that a key-value store declares in `[[guarantees]]` tables.

use plimsoll_checkers::guarantees::{GuaranteedLevel, StoreGuarantees};

use super::Description;
use super::raw::RawGuarantees;
use super::template::Values;
use super::validator::{Validated, Validator};

/// The default guarantees: reads may be stale and acknowledged writes may be lost.
const DEFAULT_GUARANTEES: StoreGuarantees = StoreGuarantees {
    level: GuaranteedLevel::Eventual,
    fresh_reads: false,
    keeps_acknowledged: false,
    converges: true,
};

impl Validator<'_> {
    pub(super) fn guarantees(
        &self,
        all: &[RawGuarantees],
    ) -> Validated<Vec<(Vec<String>, StoreGuarantees)>> {
        let validate = |raw: &RawGuarantees| {
            let when = raw.when.iter();
            let when = when.map(|when| self.when("guarantees.when", when));
            let guarantees = StoreGuarantees {
                level: raw.level,
                fresh_reads: raw.fresh_reads || raw.level == GuaranteedLevel::Linearizable,
                keeps_acknowledged: raw.keeps_acknowledged,
                converges: raw.converges,
            };
            Ok((when.collect::<Validated<_>>()?, guarantees))
        };
        all.iter().map(validate).collect()
    }
}

impl Description {
    fn variable_values(&self) -> Values {
        let mut values = Values::new();
        for (name, template) in &self.vars {
            // A variable that depends on the node counts as non-empty.
            let value = template.fill(&values).unwrap_or_else(|_| name.clone());
            values.insert(name.clone(), value);
        }
        values
    }

    /// Returns whether the store declares that it syncs each write before acknowledging it.
    pub fn syncs_writes(&self) -> bool {
        let value = self
            .synced
            .as_ref()
            .and_then(|template| template.fill(&self.variable_values()).ok());
        matches!(value.as_deref(), Some("yes" | "true" | "on" | "always"))
    }

    /// Returns the last declared guarantees whose `when` variables are all non-empty.
    pub fn guarantees(&self) -> StoreGuarantees {
        let values = self.variable_values();
        let has_value = |name: &String| values.get(name).is_none_or(|value| !value.is_empty());
        let holds = |when: &[String]| when.iter().all(has_value);
        let mut applicable = self.guarantees.iter().filter(|(when, _)| holds(when));
        applicable
            .next_back()
            .map_or(DEFAULT_GUARANTEES, |(_, guarantees)| *guarantees)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_syncs_only_if_it_declares_so() {
        let mut redis = Description::built_in("redis").expect("valid input");
        assert!(!redis.syncs_writes());
        redis.set("fsync", "always").expect("known");
        assert!(redis.syncs_writes());
        assert!(
            !Description::built_in("cassandra")
                .expect("valid input")
                .syncs_writes()
        );
    }

    #[test]
    fn guarantees_depend_on_variables() {
        let mut postgresql = Description::built_in("postgresql").expect("valid input");
        assert!(!postgresql.guarantees().keeps_acknowledged);
        postgresql.set("synchronous", "yes").expect("known");
        assert!(postgresql.guarantees().keeps_acknowledged);
        postgresql.set("fencing", "").expect("known");
        assert!(!postgresql.guarantees().keeps_acknowledged);
    }
}
