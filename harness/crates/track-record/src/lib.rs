//! The bugs of real brokers and client libraries that plimsoll has found or reproduces.
//!
//! Several parts of plimsoll speak of these bugs. A soak must not report one as new, `plimsoll list` and
//! `docs/reference/track-record.md` describe them, and the nightly tests reproduce them. So that they cannot
//! disagree, each bug is described once, in the repository's `bugs/NAME/bug.toml`. The build script embeds
//! those files, and [`bugs`] returns them as values. `bugs/README.md` has the format.
//!
//! # An example
//!
//! `bugs/kafka-6361/bug.toml` says in words that replicas diverge after two quick failovers. It also has
//! this table:
//!
//! ```toml
//! [[signature]]
//! software = "kafka"
//! last-version = "1.1.1"
//! workload = "log"
//! anomalies = ["divergent-replicas"]
//! causes = ["different-records"]
//! ```
//!
//! Suppose that a soak of Kafka 1.1.0 finds replicas with different records. It describes that as a
//! [`Symptom`], and [`recognize`] returns the [`Bug`], so the soak says "Known: KAFKA-6361" and passes. On
//! Kafka 4.4.0 the same symptom matches nothing, and fails the soak as a new bug.
//!
//! Read `description.rs` first, which has the file's fields, and then `recognition/mod.rs`.

include!(concat!(env!("OUT_DIR"), "/command_tests.rs"));

mod description;
mod recognition;
#[cfg(test)]
mod reference;

use std::sync::LazyLock;

use self::description::Directory;
pub use self::description::{Bug, Command, DescriptionError, Origin, Report};
use self::recognition::Pattern;
pub use self::recognition::{Damage, Software, Symptom, Version};

/// The name and TOML text of each scenario in the directory of a bug.
pub const SCENARIOS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

const DIRECTORIES: &[Directory] = include!(concat!(env!("OUT_DIR"), "/directories.rs"));

static BUGS: LazyLock<Result<Vec<Bug>, DescriptionError>> =
    LazyLock::new(|| description::parse_all(DIRECTORIES));

/// Returns all bugs: those of Kafka, and then those of other software by its name.
///
/// # Errors
/// If a description is malformed. The tests of this crate then fail too.
pub fn bugs() -> Result<&'static [Bug], DescriptionError> {
    BUGS.as_deref().map_err(Clone::clone)
}

/// Returns the bug that a soak recognizes under this [name](Bug::name).
pub fn recognized_as(name: &str) -> Option<&'static Bug> {
    let mut all = bugs().ok()?.iter();
    all.find(|bug| bug.is_recognizable() && bug.name() == name)
}

/// Returns the bug that has `symptom` in one of the `tested` versions.
pub fn recognize(symptom: &Symptom, tested: &[(Software, Version)]) -> Option<&'static Bug> {
    let matches = |pattern: &Pattern| pattern.matches(symptom, tested);
    let mut all = bugs().ok()?.iter();
    all.find(|bug| bug.own_patterns().any(matches))
}

/// Returns the bugs that have `symptom` in one of the `tested` versions, although a new bug can have it too.
pub fn candidates(symptom: &Symptom, tested: &[(Software, Version)]) -> Vec<&'static Bug> {
    let matches = |pattern: &Pattern| pattern.matches(symptom, tested);
    let all = bugs().into_iter().flatten();
    Vec::from_iter(all.filter(|bug| bug.shared_patterns().any(matches)))
}
