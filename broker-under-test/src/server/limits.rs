//! Divides the memory limit and the file descriptor limit among the listeners.

use std::sync::Arc;
use std::time::Duration;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::Serialize;

use super::budget::Budget;
use super::log_throttle::LogThrottle;
use super::request_buffer::RequestPool;

/// Default value of `--memory-limit`.
pub const MEMORY_BYTES: u64 = 512 << 20;
/// The smallest memory limit at which a maximum-size batch still fits.
pub(crate) const MEMORY_BYTES_MIN: u64 = 128 << 20;
/// Maximum request size, like `socket.request.max.bytes`. A low memory limit reduces it.
pub(crate) const REQUEST_BYTES_MAX: usize = 32 << 20;
/// Maximum number of client connections. Each other listener gets one eighth as many.
const CLIENTS_MAX: usize = 4_096;
/// A generous estimate of a connection's memory use, excluding large messages.
const BYTES_PER_CLIENT: usize = 128 << 10;
/// A request or response that makes no progress for this long can be evicted.
const STALL_MAX: Duration = Duration::from_secs(1);
/// A client connection that is idle for this long can be evicted.
const CLIENT_IDLE_MAX: Duration = Duration::from_secs(10);
/// Any other connection that is idle for this long can be evicted. Healthy peers are never idle,
/// and a restarted node must get a connection well within `--broker-session-timeout`.
const PEER_IDLE_MAX: Duration = Duration::from_millis(500);

/// A class of traffic with a separate listener and separate limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plane {
    /// Kafka clients and key-value clients.
    Clients,
    /// Traffic between the replicas of a partition.
    Replication,
    /// The controller quorum, and broker requests to the controller.
    Controllers,
    /// The admin API.
    Admin,
}

/// The budgets of one plane, isolated from all other planes.
#[derive(Debug)]
pub struct PlaneLimits {
    /// Connection slots.
    pub connections: Arc<Budget>,
    /// Memory for requests that are being received or processed.
    pub requests: RequestPool,
    /// Memory for responses, from the disk read until the socket write.
    pub responses: Arc<Budget>,
    /// Rate limiter for connection warnings.
    pub log_throttle: LogThrottle,
}

/// The resource limits of a node.
#[derive(Debug)]
pub struct Limits {
    clients: PlaneLimits,
    replication: PlaneLimits,
    controllers: PlaneLimits,
    admin: PlaneLimits,
    /// Memory for batches that are queued for the disk.
    pub appends: Arc<Budget>,
}

/// The usage of one budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct BudgetUsage {
    /// Amount in use.
    pub used: usize,
    /// Capacity.
    pub max: usize,
}

/// The resource usage of one plane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct PlaneUsage {
    /// Open connections.
    pub connections: BudgetUsage,
    /// Memory held by large requests.
    pub request_bytes: BudgetUsage,
    /// Memory held by large responses.
    #[serde(rename = "answer_bytes")]
    pub response_bytes: BudgetUsage,
}

/// The resource usage of all planes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Usage {
    /// Open connections on all ports.
    pub connections: usize,
    /// Usage of the client listener.
    pub clients: PlaneUsage,
    /// Usage of the replication listener.
    pub replication: PlaneUsage,
    /// Usage of the controller listener.
    pub controllers: PlaneUsage,
    /// Usage of the admin listener.
    pub admin: PlaneUsage,
    /// Memory held by batches that are queued for the disk.
    pub append_bytes: BudgetUsage,
}

impl Limits {
    /// Divides up `memory` bytes and at most half of the descriptors. Files use the other half.
    pub fn new(memory: u64, descriptors: usize) -> Self {
        // Shares are in 64ths. The remainder covers the core, connections and fragmentation.
        let part =
            |sixty_fourths: u64| usize::try_from(memory / 64 * sixty_fourths).unwrap_or(usize::MAX);
        let clients = (part(64) / BYTES_PER_CLIENT)
            .min(descriptors / 4)
            .clamp(8, CLIENTS_MAX);
        let plane_limits = |(connections, idle_max), requests: u64, responses: u64| PlaneLimits {
            connections: Budget::new(connections, idle_max),
            requests: RequestPool::new(part(requests), REQUEST_BYTES_MAX, STALL_MAX),
            responses: Budget::new(part(responses), STALL_MAX),
            log_throttle: LogThrottle::default(),
        };
        let others = ((clients / 8).max(8), PEER_IDLE_MAX);
        Self {
            clients: plane_limits((clients, CLIENT_IDLE_MAX), 12, 12),
            replication: plane_limits(others, 6, 4),
            controllers: plane_limits(others, 3, 2),
            admin: plane_limits(others, 1, 2),
            appends: Budget::new(part(6), STALL_MAX),
        }
    }

    /// Returns the budgets of `plane`.
    pub fn plane(&self, plane: Plane) -> &PlaneLimits {
        match plane {
            Plane::Clients => &self.clients,
            Plane::Replication => &self.replication,
            Plane::Controllers => &self.controllers,
            Plane::Admin => &self.admin,
        }
    }

    /// Returns the current usage.
    pub fn usage(&self) -> Usage {
        let planes = [
            &self.clients,
            &self.replication,
            &self.controllers,
            &self.admin,
        ];
        Usage {
            connections: planes.iter().map(|plane| plane.connections.used()).sum(),
            clients: self.clients.usage(),
            replication: self.replication.usage(),
            controllers: self.controllers.usage(),
            admin: self.admin.usage(),
            append_bytes: budget_usage(&self.appends),
        }
    }
}

impl PlaneLimits {
    fn usage(&self) -> PlaneUsage {
        let (used, max) = self.requests.usage();
        PlaneUsage {
            connections: budget_usage(&self.connections),
            request_bytes: BudgetUsage { used, max },
            response_bytes: budget_usage(&self.responses),
        }
    }
}

fn budget_usage(budget: &Budget) -> BudgetUsage {
    BudgetUsage {
        used: budget.used(),
        max: budget.limit(),
    }
}

/// Raises the soft file descriptor limit to the hard limit and returns the effective limit.
pub fn descriptors() -> usize {
    // If the limit cannot be raised, use the current one.
    let now = getrlimit(Resource::RLIMIT_NOFILE).map_or(0, |(soft, hard)| {
        match setrlimit(Resource::RLIMIT_NOFILE, hard, hard) {
            Ok(()) => hard,
            Err(_) => soft,
        }
    });
    usize::try_from(now).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn budgets_leave_headroom_and_fit_the_largest_batch() {
        for memory in [MEMORY_BYTES_MIN, MEMORY_BYTES, 4 << 30] {
            let usage = Limits::new(memory, 1 << 20).usage();
            let planes = [
                usage.clients,
                usage.replication,
                usage.controllers,
                usage.admin,
            ];
            let plane_bytes =
                |plane: &PlaneUsage| plane.request_bytes.max + plane.response_bytes.max;
            let shared = planes.iter().map(plane_bytes).sum::<usize>() + usage.append_bytes.max;
            assert!(shared as u64 <= memory / 4 * 3, "{usage:?}");
            let batch = crate::record::batch::BATCH_BYTES_MAX;
            assert!(usage.clients.response_bytes.max >= 2 * batch, "{usage:?}");
            assert!(usage.replication.response_bytes.max >= batch, "{usage:?}");
        }
    }

    #[test]
    fn connections_use_at_most_half_of_the_descriptors() {
        let usage = Limits::new(MEMORY_BYTES, 1_024).usage();
        let planes = [
            usage.clients,
            usage.replication,
            usage.controllers,
            usage.admin,
        ];
        let connections: usize = planes.iter().map(|plane| plane.connections.max).sum();
        assert!(connections <= 512, "{usage:?}");
    }
}
