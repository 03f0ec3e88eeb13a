//! Flips a bit in one file of a node, or cuts off its end.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use super::data_loss::storage;
use super::error::InjectError;
use super::kill::crash_and_restart;
use super::nemesis::{HealReport, Injection, Nemesis, VerifiedFault};
use super::target::{Storage, Targets};
use crate::disk::{Disk, DiskError};
use crate::faults::{ClusterView, DataLoss, FaultKind, FileClass};
use crate::schedule::PlannedFault;

/// The nemesis for `bit-flip` and `truncate`.
///
/// The node may be down. A running one rewrites its checkpoints every few seconds, and one that has shut
/// down cleanly trusts its files more than one that has crashed. Healing restarts a running node, because
/// brokers check their files only at startup.
#[derive(Debug, Default)]
pub(crate) struct DamageNemesis {
    /// The damaged nodes by fault ID.
    active: BTreeMap<u64, Vec<String>>,
}

impl Nemesis for DamageNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::BitFlip, FaultKind::Truncate]
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let selector = planned.fault.selector();
        let names = match selector.resolve(view) {
            Ok(names) => names,
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        let mut verified = VerifiedFault::default();
        let mut evidence = Vec::new();
        let selected = targets.iter_mut().filter(|(name, _)| names.contains(name));
        for ((name, target), index) in selected.zip(0..) {
            // Replicas have the same files, so each node needs its own seed.
            let seed = selector.salt ^ (planned.id << 8) ^ index;
            let named = planned.fault.file().or(verified.file);
            let damaged = storage(target.as_ref()).and_then(|storage| {
                let classes = classes(&storage, named, selector.salt);
                damage_any(&storage, &classes, planned.fault.kind(), seed)
            });
            let failed = |error| InjectError::not_verified(planned, format!("{name}: {error}"));
            if let Some((class, Damage { path, proof })) = damaged.map_err(failed)? {
                target.mark_damaged(DataLoss::Any);
                verified.file = Some(class);
                let spared = spared(class, &path, selector.partitions(view));
                if !spared.is_empty() {
                    verified.spared.insert(name.clone(), spared);
                }
                verified.targets.push(name.clone());
                evidence.push(format!("{name}: {proof}"));
            }
        }
        if verified.targets.is_empty() {
            return Ok(Injection::Skipped(why_skipped(planned)));
        }
        verified.proof = evidence.join("; ");
        self.active.insert(planned.id, verified.targets.clone());
        Ok(Injection::Installed(verified))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        let names = self.active.remove(&id).unwrap_or_default();
        for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
            crash_and_restart(target.as_mut())
                .map_err(|error| InjectError::io(format!("restarting {name}"), error))?;
        }
        Ok(HealReport::default())
    }
}

/// A file that has been damaged.
struct Damage {
    /// Relative to the root of its disk.
    path: PathBuf,
    proof: String,
}

/// Returns those of `partitions` whose records do not depend on the file of this `class` at `path`.
fn spared(class: FileClass, path: &Path, partitions: Vec<String>) -> Vec<String> {
    match class {
        FileClass::Records => {
            let has_file = |partition: &String| path.iter().any(|name| name == partition.as_str());
            let (hit, others): (Vec<_>, Vec<_>) = partitions.into_iter().partition(has_file);
            // Not every system names its directories after the partitions.
            if hit.is_empty() { Vec::new() } else { others }
        }
        // Such a topic says which records of any partition are committed, or where they are in the tier.
        FileClass::InternalTopic => Vec::new(),
        FileClass::Index | FileClass::Checkpoint | FileClass::Snapshot | FileClass::Metadata => {
            partitions
        }
    }
}

fn why_skipped(planned: &PlannedFault) -> String {
    let class = planned.fault.file().map(FileClass::name);
    match (planned.fault.kind(), class) {
        // Cutting a file is a write, which another fault of the disk can refuse.
        (FaultKind::Truncate, class) => format!(
            "no target has a file of the class {} that could be cut",
            class.unwrap_or(FileClass::Records.name())
        ),
        (_, Some(class)) => format!("no target has data in a file of the class {class}"),
        (_, None) => "no target has stored a record".to_owned(),
    }
}

/// Returns the classes of file to try, in order. A class that the salt chooses may have no data yet, and
/// the records then take its place.
fn classes(storage: &Storage, named: Option<FileClass>, salt: u64) -> Vec<FileClass> {
    if let Some(class) = named {
        return vec![class];
    }
    let index = salt % storage.files.len().max(1) as u64;
    let chosen = storage.files.keys().nth(index as usize).copied();
    chosen.into_iter().chain([FileClass::Records]).collect()
}

/// Damages a file of the first of `classes` that has any data. Returns that class and the file.
fn damage_any(
    storage: &Storage,
    classes: &[FileClass],
    kind: FaultKind,
    seed: u64,
) -> io::Result<Option<(FileClass, Damage)>> {
    let mut disks = storage.disks.clone();
    let first = seed % disks.len().max(1) as u64;
    disks.rotate_left(first as usize);
    for class in classes {
        let Some(patterns) = storage.files.get(class) else {
            continue;
        };
        for disk in &disks {
            if let Some(file) = damage(disk, patterns, kind, seed).map_err(io::Error::other)? {
                return Ok(Some((*class, file)));
            }
        }
    }
    Ok(None)
}

fn damage(
    disk: &Disk,
    patterns: &[String],
    kind: FaultKind,
    seed: u64,
) -> Result<Option<Damage>, DiskError> {
    if kind == FaultKind::Truncate {
        return Ok(disk.truncate(patterns, seed)?.map(|cut| {
            let (path, lost, size) = (cut.path.display(), cut.bytes_lost, cut.size);
            let proof = format!("{path} lost {lost} bytes, and has {size} left");
            Damage {
                path: cut.path,
                proof,
            }
        }));
    }
    Ok(disk.flip_bit(patterns, seed)?.map(|flipped| {
        let (bit, offset, path) = (flipped.bit, flipped.offset, flipped.path.display());
        let proof = format!("bit {bit} of byte {offset} in {path} reads back inverted");
        Damage {
            path: flipped.path,
            proof,
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_spares_the_partitions_that_do_not_depend_on_the_file() {
        let cases: [(_, _, &[&str]); 4] = [
            (FileClass::Records, "log-1/0.log", &["log-0"]),
            (FileClass::Records, "kafka/log/1_7/0.log", &[]),
            (FileClass::InternalTopic, "__transaction_state-0/0.log", &[]),
            (FileClass::Index, "log-1/0.index", &["log-0", "log-1"]),
        ];
        for (class, path, expected) in cases {
            let partitions = ["log-0", "log-1"].map(str::to_owned).into();
            assert_eq!(
                spared(class, Path::new(path), partitions),
                expected,
                "{path}"
            );
        }
    }
}
