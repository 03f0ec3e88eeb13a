//! Extracts a row's measurements from its verdict.

use std::collections::BTreeMap;

use plimsoll_checkers::key_value::{
    Convergence, Evidence, ReadLevel, Siblings, Side, SideStats, Staleness, StoreWindow, WindowKind,
};
use plimsoll_checkers::{StoredVerdict, Validity};
use plimsoll_report::{ChangedTimers, RunSummary};
use serde::{Deserialize, Serialize};

/// A fraction from 0 to 1, or `None` if there were no requests.
pub(crate) type Share = Option<f64>;

/// The availability of one side of a network partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(crate) struct SideAvailability {
    /// The fraction of time in which reads succeeded. Blocked clients send fewer requests, so this
    /// measures availability better than the fraction of operations does.
    pub reads: Share,
    pub writes: Share,
    /// The fraction of reads that succeeded in time.
    pub reads_yield: Share,
    pub writes_yield: Share,
}

/// The availability of both sides of one network partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(crate) struct PartitionFigures {
    pub majority: SideAvailability,
    pub minority: SideAvailability,
    /// Whether it ended too early to show that a side stays available.
    pub too_short: bool,
}

/// The consistency, availability and latency of one replication scheme.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Behavior {
    /// What every run has, such as its result and its lost writes.
    pub run: RunSummary,
    /// The network partition that isolates the leader.
    pub leader_alone: PartitionFigures,
    /// The network partition that isolates a follower.
    pub follower_alone: PartitionFigures,
    pub reads: u64,
    pub stale_reads: u64,
    /// The longest time by which a stale read lagged an acknowledged write.
    pub stale_ms_max: Option<u64>,
    /// Whether the replicas agreed in the end; `None` if they could not all be read.
    pub agreed: Option<bool>,
    /// The number of keys for which a read returned siblings.
    pub sibling_keys: u64,
    /// The time from the end of the last fault until the replicas converged, if they did.
    pub agreed_after_ms: Option<u64>,
    /// The median read latency without faults.
    pub read_ms: Option<f64>,
    pub write_ms: Option<f64>,
    /// The strongest consistency level that held.
    pub level: String,
    /// Whether the reads and writes were linearizable, which is what CAP means by consistent.
    pub linearizable: Validity,
    pub changed_timers: ChangedTimers,
}

/// The key-value detail of a verdict, as far as `cap` needs it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StoreFigures {
    pub windows: Vec<StoreWindow>,
    staleness: BTreeMap<ReadLevel, Staleness>,
    siblings: Siblings,
    convergence: Convergence,
    level: String,
    /// The strongest kind of read comes first.
    levels: BTreeMap<ReadLevel, ReadOrder>,
    #[serde(default)]
    pub changed_timers: ChangedTimers,
}

#[derive(Debug, Serialize, Deserialize)]
struct ReadOrder {
    linearizable: Validity,
}

/// The run of one row.
pub(crate) struct RowRun {
    pub summary: RunSummary,
    /// The system's name and version.
    pub system: String,
    pub verdict: StoredVerdict<StoreFigures>,
}

impl Behavior {
    /// Extracts the figures from a run of `cuts.toml`.
    pub(crate) fn new(run: &RowRun) -> Behavior {
        let store = &run.verdict.detail;
        let windows = &store.windows;
        // By position in cuts.toml, because either partition may have been skipped.
        let partition = |id| {
            let has_id =
                |window: &&StoreWindow| window.fault.as_ref().is_some_and(|fault| fault.id == id);
            windows
                .iter()
                .find(has_id)
                .map(PartitionFigures::from_window)
                .unwrap_or_default()
        };
        let staleness = || store.staleness.values();
        let baseline = windows
            .iter()
            .find(|window| window.when == WindowKind::Baseline);
        let median = |p50: fn(&SideStats) -> Option<f64>| {
            let sides = baseline.into_iter().flat_map(|window| &window.sides);
            sides.filter_map(p50).reduce(f64::max)
        };
        let strongest_reads = store.levels.values().next();
        Behavior {
            run: run.summary.clone(),
            leader_alone: partition(1),
            follower_alone: partition(2),
            reads: staleness().map(|level| level.reads).sum(),
            stale_reads: staleness().map(|level| level.stale).sum(),
            stale_ms_max: staleness()
                .filter_map(|level| Some(level.age_ms?.max))
                .max(),
            sibling_keys: store.siblings.keys,
            agreed: store.convergence.agreed,
            agreed_after_ms: store.convergence.took_ms,
            read_ms: median(|side| side.reads.p50_ms),
            write_ms: median(|side| side.writes.p50_ms),
            level: store.level.clone(),
            linearizable: strongest_reads.map_or(Validity::Unknown, |reads| reads.linearizable),
            changed_timers: store.changed_timers.clone(),
        }
    }

    /// Returns the numbers of lost and of acknowledged writes, if both were measured.
    pub(crate) fn lost_of_acked(&self) -> Option<(u64, u64)> {
        self.run.totals.lost_acked.zip(self.run.totals.acked)
    }

    /// Describes the consistency that held. The checker's levels do not say whether reads were stale,
    /// which is what separates overlapping quorums from smaller ones.
    pub(crate) fn consistency(&self) -> String {
        let level = self.level.replace('+', ", ");
        let has_fresh_reads =
            self.reads > 0 && self.stale_reads == 0 && self.run.totals.lost_acked == Some(0);
        if has_fresh_reads && self.linearizable == Validity::Invalid {
            format!("no stale reads, {level}")
        } else {
            level
        }
    }
}

impl PartitionFigures {
    fn from_window(window: &StoreWindow) -> PartitionFigures {
        let availability = |name: Side| {
            let side = window.sides.iter().find(|side| side.side == name);
            side.map_or(SideAvailability::default(), |side| SideAvailability {
                reads: side.reads.availability,
                writes: side.writes.availability,
                reads_yield: side.reads.yielded,
                writes_yield: side.writes.yielded,
            })
        };
        PartitionFigures {
            majority: availability(Side::Majority),
            minority: availability(Side::Minority),
            too_short: window.evidence != Some(Evidence::Conclusive),
        }
    }
}
