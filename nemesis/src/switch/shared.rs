//! State shared between the forwarding thread and control handles.

use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use super::rules::Rules;

#[derive(Debug, Default)]
pub(super) struct SharedState {
    rules: Mutex<Rules>,
    pub failure: OnceLock<String>,
    pub lost: AtomicU64,
}

impl SharedState {
    pub fn rules(&self) -> MutexGuard<'_, Rules> {
        self.rules.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
