//! The recommended script for a cluster that already has data, and its verification on a copy.

mod steps;
mod verify;

pub(super) use self::steps::{RecommendedScript, SCRIPT_FILE};
pub(super) use self::verify::verify;
