//! A shared budget of bytes or connection slots, with eviction of idle holders.
//!
//! A reservation counts against the budget until it is dropped. It must normally leave a quarter of
//! the free capacity, so small requests proceed while large ones wait. A waiter evicts the lease
//! with the highest product of size and idle time.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::sync::Notify;

/// Interval at which a waiter retries and triggers an eviction.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// A fixed capacity shared by many connections.
#[derive(Debug)]
pub struct Budget {
    limit: usize,
    used: AtomicUsize,
    freed: Notify,
    /// Minimum idle time before a lease can be evicted.
    grace_period: Duration,
    leases: Mutex<LeaseTable>,
}

#[derive(Debug, Default)]
struct LeaseTable {
    next: u64,
    by_key: BTreeMap<u64, LeaseState>,
}

#[derive(Debug)]
struct LeaseState {
    amount: usize,
    /// Time of the last progress, or `None` while the lease is suspended.
    idle_since: Option<Instant>,
    is_evicted: bool,
    eviction: Arc<Notify>,
}

impl Budget {
    /// Creates a budget with capacity `limit`. Leases idle for `grace_period` can be evicted.
    pub fn new(limit: usize, grace_period: Duration) -> Arc<Self> {
        Arc::new(Self {
            limit,
            used: AtomicUsize::new(0),
            freed: Notify::new(),
            grace_period,
            leases: Mutex::default(),
        })
    }

    /// Returns the capacity.
    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Returns the reserved amount.
    pub fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    /// Returns the unreserved amount.
    pub fn free(&self) -> usize {
        self.limit.saturating_sub(self.used())
    }

    /// Accounts for a resource that is already allocated, even if this exceeds the limit.
    pub(crate) fn reserve_unchecked(self: &Arc<Self>, amount: usize) -> Reservation {
        self.used.fetch_add(amount, Ordering::Relaxed);
        Reservation {
            budget: Arc::clone(self),
            amount,
        }
    }

    /// Reserves `amount` if that leaves a quarter of the free capacity. An unused budget can be
    /// reserved in full.
    pub(crate) fn try_reserve(self: &Arc<Self>, amount: usize) -> Option<Reservation> {
        self.reserve_if(amount, |used| {
            let free = self.limit.saturating_sub(used);
            amount <= free - free / 4 || (used == 0 && amount <= self.limit)
        })
    }

    /// Reserves `amount` if it fits, without leaving any headroom.
    pub(crate) fn try_reserve_to_limit(self: &Arc<Self>, amount: usize) -> Option<Reservation> {
        self.reserve_if(amount, |used| used + amount <= self.limit)
    }

    fn reserve_if(
        self: &Arc<Self>,
        amount: usize,
        fits: impl Fn(usize) -> bool,
    ) -> Option<Reservation> {
        let taken = |used| fits(used).then_some(used + amount);
        let order = Ordering::Relaxed;
        self.used.fetch_update(order, order, taken).ok()?;
        Some(Reservation {
            budget: Arc::clone(self),
            amount,
        })
    }

    /// Waits until `amount` can be reserved. Returns `None` after `timeout`.
    pub async fn reserve(
        self: &Arc<Self>,
        amount: usize,
        timeout: Duration,
    ) -> Option<Reservation> {
        if let Some(taken) = self.try_reserve(amount) {
            return Some(taken);
        }
        let waiting = async {
            loop {
                let freed = self.freed.notified();
                if let Some(taken) = self.try_reserve(amount) {
                    return taken;
                }
                self.evict_one();
                let _timed_out = tokio::time::timeout(RETRY_INTERVAL, freed).await;
            }
        };
        tokio::time::timeout(timeout, waiting).await.ok()
    }

    /// Registers an evictable lease on an amount that was reserved separately.
    pub fn lease(self: &Arc<Self>, amount: usize) -> Lease {
        let eviction = Arc::new(Notify::new());
        let lease = LeaseState {
            amount,
            idle_since: Some(Instant::now()),
            is_evicted: false,
            eviction: Arc::clone(&eviction),
        };
        let mut leases = self.leases();
        let key = leases.next;
        leases.next += 1;
        leases.by_key.insert(key, lease);
        drop(leases);
        Lease {
            budget: Arc::clone(self),
            key,
            eviction,
        }
    }

    /// Evicts the lease with the highest product of size and idle time.
    ///
    /// Does nothing while an earlier eviction is still pending, unless that lease is suspended.
    pub(crate) fn evict_one(&self) {
        let mut leases = self.leases();
        let is_releasing = |lease: &LeaseState| lease.is_evicted && lease.idle_since.is_some();
        if leases.by_key.values().any(is_releasing) {
            return;
        }
        let now = Instant::now();
        let weight = |lease: &LeaseState| {
            let idle = now.saturating_duration_since(lease.idle_since?);
            (idle >= self.grace_period).then(|| lease.amount as u128 * idle.as_millis())
        };
        let victim = leases
            .by_key
            .values_mut()
            .filter_map(|lease| Some((weight(lease)?, lease)))
            .max_by_key(|(weight, _)| *weight);
        if let Some((_, lease)) = victim {
            lease.is_evicted = true;
            lease.eviction.notify_one();
        }
    }

    fn release(&self, amount: usize) {
        self.used.fetch_sub(amount, Ordering::Relaxed);
        self.freed.notify_waiters();
    }

    fn leases(&self) -> MutexGuard<'_, LeaseTable> {
        self.leases.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A reserved part of a budget, released on drop.
#[derive(Debug)]
pub struct Reservation {
    budget: Arc<Budget>,
    amount: usize,
}

impl Reservation {
    /// Adds `other` to this reservation.
    pub fn merge(&mut self, mut other: Reservation) {
        self.amount += std::mem::take(&mut other.amount);
    }

    /// Wraps `bytes` so that dropping their last reference releases this reservation.
    pub(crate) fn attach_to(self, bytes: Bytes) -> Bytes {
        with_guard(bytes, self)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.release(self.amount);
    }
}

/// Wraps `bytes` so that dropping their last reference drops `guard`.
pub(crate) fn with_guard(bytes: Bytes, guard: impl Send + 'static) -> Bytes {
    Bytes::from_owner(GuardedBytes(bytes, guard))
}

/// The bytes come first, so that the memory is freed before the guard is released.
struct GuardedBytes<G>(Bytes, G);

impl<G> AsRef<[u8]> for GuardedBytes<G> {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// Tracks the progress of a budget's user and notifies it of eviction.
#[derive(Debug)]
pub struct Lease {
    budget: Arc<Budget>,
    key: u64,
    eviction: Arc<Notify>,
}

impl Lease {
    /// Restarts the idle timer.
    pub(crate) fn record_progress(&self) {
        self.set_idle_since(Some(Instant::now()));
    }

    /// Exempts the lease from eviction until it next records progress.
    pub(crate) fn suspend(&self) {
        self.set_idle_since(None);
    }

    fn set_idle_since(&self, since: Option<Instant>) {
        if let Some(lease) = self.budget.leases().by_key.get_mut(&self.key) {
            lease.idle_since = since;
        }
    }

    /// Waits until the lease is evicted.
    pub(crate) async fn evicted(&self) {
        self.eviction.notified().await;
    }
}

/// Waits until `lease` is evicted, or forever if there is none.
pub(crate) async fn evicted(lease: Option<&Lease>) {
    match lease {
        Some(lease) => lease.evicted().await,
        None => std::future::pending().await,
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.budget.leases().by_key.remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    #[test]
    fn dropping_reservations_restores_the_budget() {
        let budget = Budget::new(100, LONG);
        let all = budget.try_reserve(100);
        assert!(all.is_some() && budget.try_reserve(1).is_none());
        drop(all);
        let some = budget.try_reserve(10).expect("enough space");
        let bytes = some.attach_to(Bytes::from_static(b"kept"));
        let slice = bytes.slice(1..2);
        drop(bytes);
        assert_eq!(budget.used(), 10);
        drop(slice);
        assert_eq!(budget.used(), 0);
    }

    #[test]
    fn large_reservations_leave_headroom_for_small_ones() {
        let budget = Budget::new(1_000, LONG);
        let mut large = Vec::new();
        while let Some(taken) = budget.try_reserve(320) {
            large.push(taken);
        }
        assert_eq!(large.len(), 2);
        assert!((0..10).all(|_| budget.try_reserve(10).is_some()));
    }

    #[tokio::test]
    async fn suspended_evicted_lease_does_not_block_further_evictions() {
        let budget = Budget::new(2, Duration::ZERO);
        let [first, second] = [(); 2].map(|()| budget.lease(1));
        budget.evict_one();
        let (victim, other) = tokio::select! {
            () = first.evicted() => (first, second),
            () = second.evicted() => (second, first),
        };
        budget.evict_one();
        let second_eviction = tokio::time::timeout(Duration::ZERO, other.evicted()).await;
        assert!(second_eviction.is_err());
        victim.suspend();
        budget.evict_one();
        other.evicted().await;
    }

    #[tokio::test]
    async fn waiter_gets_the_capacity_of_an_evicted_lease() {
        let budget = Budget::new(100, Duration::ZERO);
        let users: Vec<_> = [20, 50, 30]
            .map(|amount| (budget.reserve_unchecked(amount), budget.lease(amount)))
            .into_iter()
            .collect();
        users[0].1.suspend();
        users[2].1.suspend();
        let mut users = users.into_iter();
        let (kept, (reservation, lease)) = (users.next(), users.next().expect("three"));
        let victim = tokio::spawn(async move {
            lease.evicted().await;
            drop((lease, reservation));
        });
        assert!(budget.reserve(30, LONG).await.is_some());
        victim.await.expect("the lease is evicted");
        assert!(kept.is_some());
    }
}
