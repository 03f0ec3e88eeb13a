//! Makes a disk of a running node, or the remote tier, fail, fill up or slow down.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use super::data_loss::storage;
use super::error::InjectError;
use super::kill::crash_and_restart;
use super::nemesis::{HealReport, Injection, Nemesis, wrong_kind};
use super::target::{Target, Targets, running};
use crate::disk::{Disk, DiskFault};
use crate::faults::{ClusterView, DataLoss, FaultKind};
use crate::schedule::PlannedFault;

/// The nemesis for `io-error`, `disk-full` and `slow-disk`.
///
/// A node that exits because its writes fail stays down until the fault is healed. Healing restarts
/// a node that saw errors, because brokers keep a failed disk offline.
#[derive(Debug, Default)]
pub(crate) struct DiskNemesis {
    /// By fault ID.
    active: BTreeMap<u64, Vec<FaultyDisks>>,
}

/// The disks of one target that have a fault.
#[derive(Debug)]
struct FaultyDisks {
    target: String,
    fault: DiskFault,
    disks: Vec<Arc<Disk>>,
}

impl Nemesis for DiskNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::IoError, FaultKind::DiskFull, FaultKind::SlowDisk]
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let fault = match planned.fault.kind() {
            FaultKind::IoError => DiskFault::IoError,
            FaultKind::DiskFull => DiskFault::Full,
            FaultKind::SlowDisk => DiskFault::Slow,
            _ => return Ok(Injection::Skipped(wrong_kind(&planned.fault))),
        };
        let selector = planned.fault.selector();
        let mut names = match selector.resolve(view) {
            Ok(selected) => running(&selected, targets),
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        if names.is_empty() {
            return Ok(Injection::Skipped("no target is running".to_owned()));
        }
        names.sort();
        let partitions = selector.partitions(view);
        let mut evidence = Vec::new();
        for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
            let failed = |error| InjectError::not_verified(planned, format!("{name}: {error}"));
            let disks = storage(target.as_ref()).and_then(|it| it.disks_with_replica(&partitions));
            let faulty = FaultyDisks {
                target: name.clone(),
                fault,
                disks: disks.map_err(failed)?,
            };
            let proof = faulty.start(target.as_mut()).map_err(failed)?;
            evidence.push(format!("{name}: {proof}"));
            self.active.entry(planned.id).or_default().push(faulty);
        }
        Ok(Injection::installed(names, evidence.join("; ")))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        let mut report = HealReport::default();
        for faulty in self.active.remove(&id).unwrap_or_default() {
            let name = &faulty.target;
            let Some(target) = targets.get_mut(name) else {
                continue;
            };
            let failed = |error| InjectError::io(format!("healing the disk of {name}"), error);
            let hits = faulty.end(target.as_mut()).map_err(failed)?;
            report
                .requests
                .push(format!("{name}: {hits} file operations"));
        }
        Ok(report)
    }
}

impl FaultyDisks {
    fn start(&self, target: &mut dyn Target) -> io::Result<String> {
        // A failed write can leave a partial record, on which a later start fails.
        if self.fault != DiskFault::Slow {
            target.mark_damaged(DataLoss::None);
        }
        target.hold_restarts();
        let disks = self.disks.iter();
        let evidence: Result<Vec<_>, _> = disks.map(|disk| disk.inject(self.fault)).collect();
        Ok(evidence.map_err(io::Error::other)?.join(", "))
    }

    /// Returns the number of the target's file operations that the fault hit.
    fn end(&self, target: &mut dyn Target) -> io::Result<u64> {
        let hits: Result<u64, _> = self.disks.iter().map(|disk| disk.heal(self.fault)).sum();
        let hits = hits.map_err(io::Error::other)?;
        if hits > 0 && self.fault != DiskFault::Slow {
            crash_and_restart(target)?;
        }
        target.release_restarts()?;
        Ok(hits)
    }
}
