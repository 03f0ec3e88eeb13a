//! Makes the disks of running nodes fail, fill up, slow down or corrupt data.

use std::collections::BTreeMap;
use std::io;

use super::data_loss::storage;
use super::error::InjectError;
use super::kill::{REAP_KILLED_MAX, is_paused};
use super::nemesis::{HealReport, Injection, Nemesis, wrong_kind};
use super::target::{Target, Targets, running};
use crate::disk::DiskFault;
use crate::faults::{ClusterView, DataLoss, FaultKind};
use crate::schedule::PlannedFault;

/// The nemesis for `io-error`, `disk-full`, `slow-disk` and `bit-flip`.
///
/// A node that exits because its writes fail stays down until the fault is healed. Healing restarts
/// a node that saw errors, because brokers keep a failed disk offline. It also restarts a node after
/// a bit flip, because brokers check their files only at startup.
#[derive(Debug, Default)]
pub(crate) struct DiskNemesis {
    /// The affected nodes by fault ID. A bit flip has no [`DiskFault`].
    active: BTreeMap<u64, (Option<DiskFault>, Vec<String>)>,
}

impl Nemesis for DiskNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![
            FaultKind::IoError,
            FaultKind::DiskFull,
            FaultKind::SlowDisk,
            FaultKind::BitFlip,
        ]
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let fault = match planned.fault.kind() {
            FaultKind::IoError => Some(DiskFault::IoError),
            FaultKind::DiskFull => Some(DiskFault::Full),
            FaultKind::SlowDisk => Some(DiskFault::Slow),
            FaultKind::BitFlip => None,
            _ => return Ok(Injection::Skipped(wrong_kind(&planned.fault))),
        };
        let selector = planned.fault.selector();
        let names = match selector.resolve(view) {
            Ok(selected) => running(&selected, targets),
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        let (_, affected) = self.active.entry(planned.id).or_insert((fault, Vec::new()));
        let mut evidence = Vec::new();
        let selected = targets.iter_mut().filter(|(name, _)| names.contains(name));
        for ((name, target), index) in selected.zip(0..) {
            let result = match fault {
                Some(fault) => start(target.as_mut(), fault).map(Some),
                // Replicas have the same files, so each node needs its own seed.
                None => flip_bit(target.as_mut(), selector.salt ^ (planned.id << 8) ^ index),
            };
            let proof = result
                .map_err(|error| InjectError::not_verified(planned, format!("{name}: {error}")))?;
            if let Some(proof) = proof {
                affected.push(name.clone());
                evidence.push(format!("{name}: {proof}"));
            }
        }
        Ok(match (names.is_empty(), affected.is_empty()) {
            (true, _) => Injection::Skipped("no target is running".to_owned()),
            (_, true) => Injection::Skipped("no target has stored a record".to_owned()),
            _ => Injection::installed(affected.clone(), evidence.join("; ")),
        })
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        let mut report = HealReport::default();
        let (fault, names) = self.active.remove(&id).unwrap_or_default();
        for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
            let failed = |e| InjectError::io(format!("healing the disk of {name}"), e);
            match fault {
                Some(fault) => {
                    let hits = end(target.as_mut(), fault).map_err(failed)?;
                    report
                        .requests
                        .push(format!("{name}: {hits} file operations"));
                }
                None => crash_and_restart(target.as_mut()).map_err(failed)?,
            }
        }
        Ok(report)
    }
}

fn start(target: &mut dyn Target, fault: DiskFault) -> io::Result<String> {
    let storage = storage(target)?;
    // A failed write can leave a partial record, on which a later start fails.
    if fault != DiskFault::Slow {
        target.mark_damaged(DataLoss::None);
    }
    target.hold_restarts();
    let evidence: Result<Vec<_>, _> = storage
        .disks
        .iter()
        .map(|disk| disk.inject(fault))
        .collect();
    Ok(evidence.map_err(io::Error::other)?.join(", "))
}

/// Returns the number of the node's file operations that the fault hit.
fn end(target: &mut dyn Target, fault: DiskFault) -> io::Result<u64> {
    let disks = storage(target)?.disks;
    let hits: Result<u64, _> = disks.iter().map(|disk| disk.heal(fault)).sum();
    let hits = hits.map_err(io::Error::other)?;
    if hits > 0 && fault != DiskFault::Slow {
        crash_and_restart(target)?;
    }
    target.release_restarts()?;
    Ok(hits)
}

fn flip_bit(target: &mut dyn Target, seed: u64) -> io::Result<Option<String>> {
    let storage = storage(target)?;
    for disk in &storage.disks {
        if let Some(flipped) = disk
            .flip_bit(&storage.record_files, seed)
            .map_err(io::Error::other)?
        {
            target.mark_damaged(DataLoss::Any);
            let (bit, offset, path) = (flipped.bit, flipped.offset, flipped.path.display());
            return Ok(Some(format!(
                "bit {bit} of byte {offset} in {path} reads back inverted"
            )));
        }
    }
    Ok(None)
}

fn crash_and_restart(target: &mut dyn Target) -> io::Result<()> {
    // Another fault or the supervisor restarts a node that is down. A pause must last until its heal.
    if target.pids().is_empty() || is_paused(target) {
        return Ok(());
    }
    target.expect_down();
    target.signal(libc::SIGKILL)?;
    if !target.wait_for_exit(REAP_KILLED_MAX)? {
        return Err(io::Error::other("it is still running after SIGKILL"));
    }
    target.restart()
}
