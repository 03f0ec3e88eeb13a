//! Peer connections that have not completed the handshake.
//!
//! They are limited separately from established connections, so that silent connections cannot lock
//! real nodes out. At the limit, a new connection evicts the oldest one. A real node sends its
//! handshake immediately and finishes before it can be evicted.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// A bounded set of connections that are waiting for their handshake.
#[derive(Debug)]
pub(crate) struct PendingHandshakes {
    capacity: usize,
    entries: Mutex<Entries>,
}

#[derive(Debug, Default)]
struct Entries {
    next: u64,
    by_arrival: BTreeMap<u64, Arc<Notify>>,
}

impl PendingHandshakes {
    /// Creates a set that holds up to `capacity` connections.
    pub(crate) fn new(capacity: usize) -> Arc<Self> {
        let entries = Mutex::default();
        Arc::new(Self { capacity, entries })
    }

    /// Adds a connection, evicting the oldest one if the set is full.
    pub(crate) fn register(self: &Arc<Self>) -> PendingHandshake {
        let evicted = Arc::new(Notify::new());
        let mut entries = self.lock();
        if entries.by_arrival.len() >= self.capacity
            && let Some((_, oldest)) = entries.by_arrival.pop_first()
        {
            oldest.notify_one();
        }
        let id = entries.next;
        entries.next += 1;
        entries.by_arrival.insert(id, Arc::clone(&evicted));
        PendingHandshake {
            pending_handshakes: Arc::clone(self),
            id,
            evicted,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A connection's entry in the set, removed on drop.
#[derive(Debug)]
pub(crate) struct PendingHandshake {
    pending_handshakes: Arc<PendingHandshakes>,
    id: u64,
    evicted: Arc<Notify>,
}

impl PendingHandshake {
    /// Runs the handshake. Returns `None` if the connection is evicted first.
    pub(crate) async fn complete<T>(self, handshake: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            // A completed handshake takes priority over eviction.
            biased;
            result = handshake => Some(result),
            () = self.evicted.notified() => None,
        }
    }
}

impl Drop for PendingHandshake {
    fn drop(&mut self) {
        self.pending_handshakes.lock().by_arrival.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn evicts_the_oldest_connection_unless_its_handshake_is_complete() {
        let pending_handshakes = PendingHandshakes::new(2);
        let [first, second, third] = [(); 3].map(|()| pending_handshakes.register());
        assert_eq!(first.complete(pending::<()>()).await, None);
        let fourth = pending_handshakes.register();
        assert_eq!(second.complete(ready(2)).await, Some(2));
        drop(third);
        let _fifth = pending_handshakes.register();
        assert_eq!(fourth.complete(ready(4)).await, Some(4));
        assert_eq!(pending_handshakes.lock().by_arrival.len(), 1);
    }
}
