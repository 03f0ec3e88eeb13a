//! Looks up fault kinds by name, including those defined by other crates.

use std::str::FromStr;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Deserializer};

use crate::faults::{FaultGroup, FaultKind};
use crate::inject::Nemesis;

/// Names other than groups that already have a meaning in `--faults` or as nemesis ops in a history.
const RESERVED_NAMES: &[&str] = &[
    "all",
    "dir-offline",
    "disagree",
    "instance-exit",
    "instance-start",
    "node-exit",
    "none",
    "observe",
    "phase",
    "replica",
    "settled",
    "shutdown",
    "start",
    "step",
    "stopped",
    "topic-change",
    "topic-deleted",
    "topic-gone",
    "topics-followed",
    "watch-event",
];

static KINDS: LazyLock<Mutex<Vec<FaultKind>>> =
    LazyLock::new(|| Mutex::new(FaultKind::built_in().collect()));

/// An error from registering or looking up a fault name.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum FaultNameError {
    /// No kind has this name.
    #[error("unknown fault \"{0}\"; use {names}", names = names())]
    Unknown(String),
    /// The name is reserved or belongs to a different kind.
    #[error("the fault name \"{0}\" is already in use; choose another")]
    InUse(&'static str),
    /// The name is empty or contains an unsupported character.
    #[error("invalid fault name \"{0}\"; use lowercase letters, digits and hyphens")]
    Invalid(&'static str),
}

/// Registers the kinds of `nemesis` for this process. Registering a kind again has no effect.
///
/// Call this before parsing options or scenario files that name the kinds.
///
/// # Errors
/// Fails if a name is malformed, reserved, or registered with different properties.
pub fn register(nemesis: &dyn Nemesis) -> Result<(), FaultNameError> {
    nemesis.kinds().into_iter().try_for_each(register_kind)
}

fn register_kind(kind: FaultKind) -> Result<(), FaultNameError> {
    let name = kind.name();
    if name.is_empty()
        || !name
            .chars()
            .all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
    {
        return Err(FaultNameError::Invalid(name));
    }
    let mut kinds = kinds();
    if kinds.contains(&kind) {
        return Ok(());
    }
    let is_group = FaultGroup::ALL.map(FaultGroup::name).contains(&name);
    if is_group || RESERVED_NAMES.contains(&name) || kinds.iter().any(|kind| kind.name() == name) {
        return Err(FaultNameError::InUse(name));
    }
    kinds.push(kind);
    Ok(())
}

/// Returns the kinds that the running program has added with [`register`].
pub fn registered() -> Vec<FaultKind> {
    Vec::from_iter(kinds().iter().copied().filter(|kind| kind.is_custom()))
}

fn kinds() -> MutexGuard<'static, Vec<FaultKind>> {
    KINDS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn names() -> String {
    Vec::from_iter(kinds().iter().map(|kind| kind.name())).join(", ")
}

impl FromStr for FaultKind {
    type Err = FaultNameError;

    fn from_str(name: &str) -> Result<Self, FaultNameError> {
        let kind = kinds().iter().copied().find(|kind| kind.name() == name);
        kind.ok_or_else(|| FaultNameError::Unknown(name.to_owned()))
    }
}

impl<'de> Deserialize<'de> for FaultKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::{Effect, Fault, FaultSpec, TargetSelector};

    fn custom(name: &'static str) -> FaultKind {
        FaultKind::Custom(Box::leak(Box::new(FaultSpec::new(name, Effect::Other))))
    }

    #[test]
    fn registered_kind_can_be_parsed_and_deserialized() {
        assert!("renice".parse::<FaultKind>().is_err());
        for _ in 0..2 {
            register_kind(custom("renice")).unwrap();
        }
        let fault = Fault::on_nodes("renice".parse().unwrap(), TargetSelector::default()).unwrap();
        let json = serde_json::to_string(&fault).unwrap();
        assert_eq!(serde_json::from_str::<Fault>(&json).unwrap(), fault);
        assert!(
            "typo"
                .parse::<FaultKind>()
                .unwrap_err()
                .to_string()
                .contains("renice")
        );
    }

    #[test]
    fn the_old_name_of_packet_loss_is_refused_with_the_new_one() {
        let error = "loss".parse::<FaultKind>().unwrap_err();
        assert!(error.to_string().contains("packet-loss"), "{error}");
    }

    #[test]
    fn rejects_conflicting_and_malformed_names() {
        for name in ["kill", "all", "storage", "observe", "", "a,b"] {
            assert!(register_kind(custom(name)).is_err(), "{name}");
        }
    }
}
