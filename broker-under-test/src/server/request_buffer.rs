//! Memory accounting for requests while they are being received.
//!
//! A request reserves memory incrementally as its bytes arrive. Partial requests could fill the
//! budget and deadlock, so an overflow area that fits the largest request is granted to one of them
//! at a time. A stalled request loses its reservation.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout, timeout_at};

use super::budget::{Budget, Lease, Reservation, evicted, with_guard};

/// Messages up to this size count as connection overhead and need no reservation.
pub(crate) const SMALL_BYTES: usize = 16 << 10;
/// The connection is closed if a partial request makes no progress for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Base deadline for a request. It is extended by the transfer time at the minimum rate below.
const BASE_TIMEOUT: Duration = Duration::from_secs(10);
const BYTES_PER_SECOND_MIN: usize = 256 << 10;
/// Memory is reserved in increments of this size.
const STEP_BYTES: usize = 512 << 10;
/// Receiving this many bytes counts as progress.
const PROGRESS_BYTES: usize = 64 << 10;
/// Maximum time to wait for the next memory increment.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(30);

/// The memory for one listener's incoming requests.
#[derive(Debug)]
pub struct RequestPool {
    /// The budget shared by all connections.
    pub budget: Arc<Budget>,
    /// Maximum request size in bytes, which is also the size of the overflow area.
    pub bytes_max: usize,
    overflow: Arc<Semaphore>,
}

/// The reason a request could not be received.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// Reading from the socket failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The sender stopped or was too slow.
    #[error("timed out reading a partial request")]
    Stalled,
    /// The request was evicted to free memory.
    #[error("evicted a stalled request to free memory for other requests")]
    Evicted,
    /// No memory became available in time.
    #[error("not enough memory for the request; see --memory-limit")]
    OutOfMemory,
}

impl RequestPool {
    /// Creates a pool of `bytes` bytes for requests of at most `bytes_max` bytes.
    pub fn new(bytes: usize, bytes_max: usize, grace_period: Duration) -> Self {
        let bytes_max = bytes_max.min(bytes / 3 * 2);
        Self {
            budget: Budget::new(bytes - bytes_max, grace_period),
            bytes_max,
            overflow: Arc::new(Semaphore::new(1)),
        }
    }

    /// Returns the used and total size in bytes.
    pub fn usage(&self) -> (usize, usize) {
        let overflow = match self.overflow.available_permits() {
            0 => self.bytes_max,
            _ => 0,
        };
        let budget = &self.budget;
        (budget.used() + overflow, budget.limit() + self.bytes_max)
    }

    /// Reads a request of `size` bytes. Returns `None` if the sender disconnects first.
    ///
    /// The memory is released when the last reference to the returned bytes is dropped.
    pub async fn read(
        &self,
        from: &mut (impl AsyncRead + Unpin),
        size: usize,
    ) -> Result<Option<Bytes>, ReadError> {
        let transfer_time = Duration::from_secs((size / BYTES_PER_SECOND_MIN) as u64);
        let mut deadline = Instant::now() + BASE_TIMEOUT + transfer_time;
        let mut buffer = RequestBuffer {
            pool: self,
            size,
            reservation: None,
            bytes: SMALL_BYTES.min(size),
            overflow: None,
            lease: None,
        };
        // Allocate once to avoid copying. Pages become resident only when they are written.
        let mut frame = BytesMut::with_capacity(size);
        let mut last_progress = 0;
        while frame.len() < size {
            if frame.len() == buffer.bytes {
                let waits_since = Instant::now();
                buffer.grow().await?;
                deadline += waits_since.elapsed();
            }
            let mut limited = (&mut *from).take((buffer.bytes - frame.len()) as u64);
            let read_deadline = deadline.min(Instant::now() + STALL_TIMEOUT);
            let reading = timeout_at(read_deadline, limited.read_buf(&mut frame));
            let read = tokio::select! {
                read = reading => read.map_err(|_| ReadError::Stalled)??,
                () = evicted(buffer.lease.as_ref()) => return Err(ReadError::Evicted),
            };
            if read == 0 {
                return Ok(None);
            }
            if frame.len() >= last_progress + PROGRESS_BYTES {
                last_progress = frame.len();
                buffer.lease.iter().for_each(Lease::record_progress);
            }
        }
        let frame = frame.freeze();
        let frame = match buffer.reservation.take() {
            Some(reservation) => reservation.attach_to(frame),
            None => frame,
        };
        Ok(Some(match buffer.overflow.take() {
            Some(overflow) => with_guard(frame, overflow),
            None => frame,
        }))
    }
}

/// The memory reserved for one partial request.
struct RequestBuffer<'a> {
    pool: &'a RequestPool,
    size: usize,
    reservation: Option<Reservation>,
    /// Number of bytes that may be read without reserving more.
    bytes: usize,
    overflow: Option<OwnedSemaphorePermit>,
    lease: Option<Lease>,
}

impl RequestBuffer<'_> {
    /// Reserves the next increment, or the overflow area if that becomes available first.
    async fn grow(&mut self) -> Result<(), ReadError> {
        let budget = &self.pool.budget;
        let step = STEP_BYTES.min(self.size - self.bytes);
        match budget.try_reserve(step) {
            Some(more) => self.add(more, step),
            None => {
                // Waiting for memory is not the sender's fault, so it does not count as stalling.
                if let Some(lease) = &self.lease {
                    lease.suspend();
                }
                let overflow = Arc::clone(&self.pool.overflow).acquire_owned();
                tokio::select! {
                    // The request may have been evicted just before it started to wait.
                    () = evicted(self.lease.as_ref()) => return Err(ReadError::Evicted),
                    more = budget.reserve(step, MEMORY_TIMEOUT) => self.add(more.ok_or(ReadError::OutOfMemory)?, step),
                    Ok(overflow) = overflow => {
                        self.overflow = Some(overflow);
                        self.bytes = self.size;
                    }
                }
            }
        }
        // Renew the lease with the new size and a fresh idle timer.
        self.lease = Some(budget.lease(self.bytes));
        Ok(())
    }

    fn add(&mut self, more: Reservation, bytes: usize) {
        self.bytes += bytes;
        match &mut self.reservation {
            Some(reservation) => reservation.merge(more),
            None => self.reservation = Some(more),
        }
    }
}

/// Runs a short read within a request, with the stall timeout.
pub(crate) async fn with_stall_timeout<T>(
    reading: impl Future<Output = io::Result<T>>,
) -> Result<T, ReadError> {
    Ok(timeout(STALL_TIMEOUT, reading)
        .await
        .map_err(|_| ReadError::Stalled)??)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;

    const MIB: usize = 1 << 20;

    /// Creates a 9 MiB pool with a 6 MiB overflow area.
    fn pool(grace_period: Duration) -> Arc<RequestPool> {
        Arc::new(RequestPool::new(9 * MIB, 6 * MIB, grace_period))
    }

    /// Sends `sent` bytes of a `size`-byte request and stalls. Returns the size received.
    async fn receive(pool: Arc<RequestPool>, size: usize, sent: usize) -> Option<usize> {
        let (mut server, mut client) = duplex(64 << 10);
        let sending = async {
            client.write_all(&vec![7; sent]).await.expect("read");
            std::future::pending::<()>().await;
        };
        tokio::select! {
            read = pool.read(&mut server, size) => read.ok().flatten().map(|frame| frame.len()),
            () = sending => None,
        }
    }

    #[tokio::test]
    async fn concurrent_requests_beyond_the_budget_all_complete() {
        let pool = pool(Duration::from_secs(600));
        let receive = |_| tokio::spawn(receive(Arc::clone(&pool), 5 * MIB, 5 * MIB));
        for task in (0..8).map(receive).collect::<Vec<_>>() {
            assert_eq!(task.await.expect("no panic"), Some(5 * MIB));
        }
        assert_eq!(pool.usage().0, 0);
    }

    #[tokio::test]
    async fn stalled_requests_are_evicted_for_a_complete_one() {
        let pool = pool(Duration::from_millis(500));
        let stall = |_| tokio::spawn(receive(Arc::clone(&pool), 6 * MIB, 5 * MIB));
        let stalled: Vec<_> = (0..8).map(stall).collect();
        for size in [100 << 10, 6 * MIB] {
            let whole = receive(Arc::clone(&pool), size, size).await;
            assert_eq!(whole, Some(size));
        }
        stalled.iter().for_each(tokio::task::JoinHandle::abort);
    }
}
