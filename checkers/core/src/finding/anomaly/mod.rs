//! The kinds of anomaly that the checkers look for.
//!
//! Each [`Anomaly`] is one row in `table.rs`. Code that treats several anomalies alike asks for a
//! [`Property`], a [`Family`] or an [`Effect`] of the row, and keeps no list of its own.
//!
//! A variant's name in kebab case is the anomaly's name in JSON, in reports and in signatures. Its
//! comment is the definition that reports show, unless the checker has a more precise one for its workload.

mod effect;
mod property;
mod table;

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use self::effect::Effect;
pub use self::property::Property;
pub use self::table::{Anomaly, Family};

/// The columns of the table. A row sets one by calling the method of the same name.
#[derive(Clone, Copy)]
struct Row {
    family: Option<Family>,
    description: &'static str,
    /// What a result calls it.
    effect: Effect,
    properties: &'static [Property],
    /// See [`Anomaly::root_rank`].
    root_rank: Option<u8>,
    /// See [`Anomaly::title`].
    title: Option<&'static str>,
    /// See [`Anomaly::incident_phrase`].
    incident_phrase: Option<&'static str>,
    /// See [`Anomaly::seen_in`].
    seen: &'static str,
    /// See [`Anomaly::suspected_in`].
    suspected: &'static str,
}

impl Row {
    const CUSTOM: Self = Self {
        family: None,
        description: "",
        effect: Effect::Anomaly,
        properties: &[],
        root_rank: None,
        title: None,
        incident_phrase: None,
        seen: "There is a finding in {topics}.",
        suspected: "There may be a finding in {topics}.",
    };

    const fn new(family: Family, description: &'static str) -> Self {
        Self {
            family: Some(family),
            description,
            ..Self::CUSTOM
        }
    }

    const fn effect(self, effect: Effect) -> Self {
        Self { effect, ..self }
    }

    const fn properties(self, properties: &'static [Property]) -> Self {
        Self { properties, ..self }
    }

    const fn root_rank(self, rank: u8) -> Self {
        Self {
            root_rank: Some(rank),
            ..self
        }
    }

    const fn title(self, title: &'static str) -> Self {
        Self {
            title: Some(title),
            ..self
        }
    }

    const fn incident_phrase(self, phrase: &'static str) -> Self {
        Self {
            incident_phrase: Some(phrase),
            ..self
        }
    }

    const fn seen(self, seen: &'static str) -> Self {
        Self { seen, ..self }
    }

    const fn suspected(self, suspected: &'static str) -> Self {
        Self { suspected, ..self }
    }
}

impl Anomaly {
    /// Returns the built-in anomaly with this name, or else a custom one.
    pub fn named(name: &str) -> Self {
        name.parse().unwrap_or_else(|_| Self::Custom(intern(name)))
    }

    /// Returns the name in JSON and in reports, such as `lost-write`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Custom(name) => name,
            built_in => built_in.into(),
        }
    }

    /// Returns a sentence that says what happened. A custom anomaly has none.
    pub fn description(self) -> Option<&'static str> {
        self.family().map(|_| self.row().description)
    }

    /// Returns the part of the table that it is in. A custom anomaly is in none.
    pub fn family(self) -> Option<Family> {
        self.row().family
    }

    /// Returns whether its row lists `property`.
    pub fn has(self, property: Property) -> bool {
        self.row().properties.contains(&property)
    }

    /// Returns a rank if it causes other anomalies. The lowest rank in a run names a soak's finding.
    pub fn root_rank(self) -> Option<u8> {
        self.row().root_rank
    }

    /// Returns the headline of a soak's finding, if the checker's definition does not make a good one.
    pub fn title(self) -> Option<&'static str> {
        self.row().title
    }

    /// Completes a sentence such as "2 of 9 incidents ...", if its [`Effect`] says too little.
    pub fn incident_phrase(self) -> Option<&'static str> {
        self.row().incident_phrase
    }

    /// Returns the sentence with which a watch reports that it happened to a list of `topics`.
    pub fn seen_in(self, topics: &str) -> String {
        self.row().seen.replace("{topics}", topics)
    }

    /// Like [`Self::seen_in`], for a watch that cannot tell whether it happened.
    pub fn suspected_in(self, topics: &str) -> String {
        self.row().suspected.replace("{topics}", topics)
    }
}

impl Effect {
    /// Returns the effect of a finding of `anomaly`.
    pub fn of(anomaly: Anomaly) -> Self {
        anomaly.row().effect
    }

    /// Returns the most severe effect of `anomalies`.
    pub fn worst(anomalies: &[Anomaly]) -> Option<Self> {
        anomalies.iter().copied().map(Self::of).min()
    }
}

impl Property {
    /// Returns the anomalies that have it, in the order of the table.
    pub fn anomalies(self) -> impl Iterator<Item = Anomaly> {
        let all = Anomaly::ROWS.iter().copied();
        all.filter(move |anomaly| anomaly.has(self))
    }
}

impl Family {
    /// Returns its anomalies in the order of the table.
    pub fn anomalies(self) -> impl Iterator<Item = Anomaly> {
        let all = Anomaly::ROWS.iter().copied();
        all.filter(move |anomaly| anomaly.family() == Some(self))
    }
}

impl AsRef<str> for Anomaly {
    fn as_ref(&self) -> &str {
        self.name()
    }
}

impl Ord for Anomaly {
    fn cmp(&self, other: &Self) -> Ordering {
        self.name().cmp(other.name())
    }
}

impl PartialOrd for Anomaly {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(self.name())
    }
}

impl Serialize for Anomaly {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Anomaly {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::named(&String::deserialize(deserializer)?))
    }
}

/// Keeps one copy of a custom name for the rest of the program, so that `Anomaly` can be `Copy`.
fn intern(name: &str) -> &'static str {
    thread_local! {
        static NAMES: RefCell<BTreeSet<&'static str>> = const { RefCell::new(BTreeSet::new()) };
    }
    NAMES.with_borrow_mut(|names| {
        let interned = names.get(name).copied();
        let interned = interned.unwrap_or_else(|| name.to_owned().leak());
        names.insert(interned);
        interned
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_built_in_anomaly_has_a_description() {
        let description = Anomaly::Siblings.description();
        assert_eq!(
            description,
            Some("A read returned several concurrent values.")
        );
        assert_eq!(Anomaly::Custom("overdraft").description(), None);
    }

    #[test]
    fn an_anomaly_is_read_back_from_its_name() {
        let names = [
            (Anomaly::LostWrite, "lost-write"),
            (Anomaly::ReadAboveHw, "read-above-hw"),
            (Anomaly::G1cRealtime, "G1c-realtime"),
            (Anomaly::Custom("overdraft"), "overdraft"),
        ];
        for (anomaly, name) in names {
            assert_eq!(json!(anomaly), json!(name));
            assert_eq!(Anomaly::named(name), anomaly);
            assert_eq!(Anomaly::deserialize(json!(name)).unwrap(), anomaly);
        }
    }
}
