//! Produce rounds that use the harness's own Kafka client, including its generator and journal.

use std::fmt;
use std::path::Path;

use anyhow::bail;
use plimsoll_engine::session::{ClientPlan, Role, Side};

use crate::cluster::Cluster;
use crate::rounds::median;
use crate::session::BenchSession;

/// The benchmark fails if a round has fewer acknowledgments per failure than this.
const MIN_ACKS_PER_FAILURE: u64 = 100;

const ACKS_ALL: i16 = -1;

/// Number of partitions in each topic.
pub const PARTITIONS: i32 = 12;

/// The request counts of one round.
#[derive(Clone, Copy, Debug)]
pub struct RoundResult {
    acked: u64,
    failed: u64,
}

impl RoundResult {
    pub fn per_second(self, seconds: f64) -> f64 {
        self.acked as f64 / seconds
    }

    /// Rejects a round with more failures than a leader change would explain. The warm-up round is
    /// exempt.
    pub fn validate(self, name: &str, round: u16) -> anyhow::Result<Self> {
        if round > 0 && self.failed * MIN_ACKS_PER_FAILURE > self.acked {
            bail!("{name}: too many requests failed for a valid measurement ({self})");
        }
        Ok(self)
    }
}

impl fmt::Display for RoundResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} acknowledged", self.acked)?;
        match self.failed {
            0 => Ok(()),
            failed => write!(f, ", {failed} failed"),
        }
    }
}

/// Returns the median requests/s of each contender.
pub fn medians(all: &[Vec<RoundResult>; 2], seconds: f64) -> [f64; 2] {
    let metric = |round: &RoundResult| round.per_second(seconds);
    all.each_ref()
        .map(|rounds| median(rounds.iter().map(metric).collect()))
}

/// Creates `topic` and produces to it with acks=all for `seconds`.
pub fn round(
    connections: usize,
    seconds: f64,
    cluster: &Cluster,
    topic: &str,
    journal: &Path,
) -> anyhow::Result<RoundResult> {
    let producer = |i: usize| ClientPlan {
        name: format!("p{i}"),
        role: Role::Producer,
        side: Side::Everywhere,
    };
    let session = BenchSession {
        layout: &cluster.layout,
        client_port: cluster.client_port,
        topic,
        partitions: PARTITIONS,
        acks: ACKS_ALL,
        clients: (1..=connections).map(producer).collect(),
        seconds,
        wait_for_replicas: true,
    };
    let stats = session.run(journal)?;
    Ok(RoundResult {
        acked: stats.acked,
        failed: stats.failed + stats.indeterminate,
    })
}
