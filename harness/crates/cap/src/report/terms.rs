//! Defines the schemes, classes and guarantees that a report names.

use plimsoll_report::document::{Block, Fact, Section};

use crate::classification::CapClass;
use crate::figures::Behavior;
use crate::rows::{Row, wrappable};

/// The classes, from the most consistent to the most available.
pub(super) const CLASSES: [CapClass; 7] = [
    CapClass::Consistent,
    CapClass::FreshReads,
    CapClass::AvailableForReads,
    CapClass::AvailableForWrites,
    CapClass::Available,
    CapClass::Neither,
    CapClass::Unknown,
];

/// The parts of a [level](Behavior::level), the strongest first.
const GUARANTEES: [(&str, &str); 7] = [
    (
        "linearizable",
        "The store behaved like a single copy of the data. Only this is consistent in the sense of CAP.",
    ),
    (
        "sequential",
        "All clients saw the writes in one order, although some may have lagged behind.",
    ),
    (
        "monotonic-reads",
        "No client read an older value after a newer one.",
    ),
    (
        "monotonic-writes",
        "Each client's writes took effect in the order in which it made them.",
    ),
    (
        "read-your-writes",
        "Each client saw its own acknowledged writes.",
    ),
    (
        "writes-follow-reads",
        "Each write took effect after the writes that its client had read.",
    ),
    (
        "eventual",
        "The replicas agreed once the writes had stopped.",
    ),
];

/// Says how each scheme of the built-in broker replicates.
pub(crate) fn schemes<'a>(rows: impl IntoIterator<Item = &'a Row>) -> Section {
    let known = rows.into_iter().filter(|row| !row.meaning.is_empty());
    let facts = known.map(|row| Fact::new(&wrappable(&row.label), &row.meaning));
    Section::new("Schemes", vec![Block::Facts(facts.collect())])
}

/// Defines the classes that one of `runs` has.
pub(super) fn classes(runs: &[&Behavior]) -> Block {
    let occurs = |class: &CapClass| runs.iter().any(|run| CapClass::classify(run) == *class);
    let present = CLASSES.into_iter().filter(occurs);
    Block::Facts(
        present
            .map(|class| Fact::new(class.name(), class.meaning()))
            .collect(),
    )
}

/// Defines the guarantees that held in one of `runs`.
pub(super) fn guarantees(runs: &[&Behavior]) -> Block {
    let held = |name: &str| {
        runs.iter()
            .any(|run| run.level.split('+').any(|part| part == name))
    };
    let present = GUARANTEES.into_iter().filter(|(name, _)| held(name));
    Block::Facts(
        present
            .map(|(name, meaning)| Fact::new(name, meaning))
            .collect(),
    )
}
