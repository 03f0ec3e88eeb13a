//! Proposes what may fix a failed incident. Reruns then decide whether a proposal is verified.

mod mirror;
mod placement;
mod problem;

pub(super) use self::mirror::for_mirror;
pub(super) use self::placement::is_affected;
pub(super) use self::problem::{Problem, weak_settings};
