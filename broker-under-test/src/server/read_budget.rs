//! Charges disk reads to the response budget of the plane that requested them.

use std::sync::Arc;

use bytes::Bytes;

use super::budget::Budget;
use super::limits::Plane;
use super::registry::ConnectionRegistry;
use crate::core::io::ReaderKind;
use crate::record::batch::BATCH_BYTES_MAX;
use crate::storage::bounded_read::ReadBudget;

/// Reads up to this size may use the reserved part of the budget.
const SMALL_BYTES: usize = 64 << 10;

/// Read accounting backed by the response budgets of all planes.
pub(crate) struct ResponseBudgets(pub Arc<ConnectionRegistry>);

impl ResponseBudgets {
    fn responses(&self, reader: ReaderKind) -> Option<&Arc<Budget>> {
        let plane = match reader {
            ReaderKind::Client => Plane::Clients,
            ReaderKind::Peer => Plane::Replication,
            ReaderKind::Node => return None,
        };
        Some(&self.0.plane_limits(plane).responses)
    }
}

impl ReadBudget for ResponseBudgets {
    /// Offers half of the free memory, excluding the last eighth of the budget. Small responses
    /// therefore still fit when clients do not read their large ones.
    fn available(&self, reader: ReaderKind) -> usize {
        let Some(responses) = self.responses(reader) else {
            return usize::MAX;
        };
        if responses.used() == 0 {
            return responses.limit();
        }
        let free = responses.free();
        let available = free.saturating_sub(responses.limit() / 8) / 2;
        if available < BATCH_BYTES_MAX {
            responses.evict_one();
        }
        available.max(SMALL_BYTES).min(free)
    }

    fn track(&self, reader: ReaderKind, read: Bytes) -> Bytes {
        match self.responses(reader) {
            Some(responses) if !read.is_empty() => {
                responses.reserve_unchecked(read.len()).attach_to(read)
            }
            _ => read,
        }
    }
}
