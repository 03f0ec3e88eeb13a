//! Destroys the data of nodes that a fault has stopped, and measures what each one lost.

use std::io;

use super::error::InjectError;
use super::nemesis::VerifiedFault;
use super::target::{DataDestroyed, Erase, Storage, Target, Targets};
use crate::faults::{DataLoss, KillMode};

/// Returns the file systems of `target`.
pub(super) fn storage(target: &dyn Target) -> io::Result<Storage> {
    let missing = || io::Error::other("it has no fault-injecting file system");
    target.storage().ok_or_else(missing)
}

/// Stops all disks of the named nodes. This precedes the signals, so that no node can sync more data
/// while another is already dead.
pub(super) fn cut_power(names: &[String], targets: &Targets) -> Result<(), InjectError> {
    for (name, target) in targets.iter().filter(|(name, _)| names.contains(name)) {
        let cut = |storage: Storage| {
            let mut disks = storage.disks.iter();
            disks.try_for_each(|disk| disk.cut_power().map_err(io::Error::other))
        };
        storage(target.as_ref())
            .and_then(cut)
            .map_err(|e| InjectError::io(format!("cutting the power of {name}"), e))?;
    }
    Ok(())
}

/// Applies `mode` to the data of the fault's targets, which must have exited, and adds the evidence.
/// `partitions` select the disk of a wipe.
pub(super) fn apply(
    mode: KillMode,
    partitions: &[String],
    fault: &mut VerifiedFault,
    targets: &mut Targets,
) -> Result<(), InjectError> {
    let names = fault.targets.clone();
    for (name, target) in targets.iter_mut().filter(|(name, _)| names.contains(name)) {
        let (destroyed, loss) = match mode {
            KillMode::Kill | KillMode::Term => return Ok(()),
            KillMode::Power => (discard_unsynced(target.as_ref()), DataLoss::Unsynced),
            KillMode::Wipe => (target.erase(Erase::Records(partitions)), DataLoss::Any),
            KillMode::Recreate => (target.erase(Erase::Container), DataLoss::Volatile),
        };
        let destroyed =
            destroyed.map_err(|e| InjectError::io(format!("discarding the data of {name}"), e))?;
        target.mark_damaged(loss);
        fault.proof += &format!("; {name} {}", destroyed.evidence);
        fault.add_loss(name, destroyed);
    }
    Ok(())
}

fn discard_unsynced(target: &dyn Target) -> io::Result<DataDestroyed> {
    let (mut bytes, mut files, mut entries) = (0, 0, 0);
    for disk in storage(target)?.disks {
        let loss = disk.restore_power().map_err(io::Error::other)?;
        bytes += loss.bytes_lost;
        files += loss.files_affected;
        entries += loss.entries_reverted;
    }
    Ok(DataDestroyed {
        bytes: Some(bytes),
        spared: Vec::new(),
        evidence: format!(
            "lost {bytes} unsynced bytes in {files} files, and {entries} directory changes"
        ),
    })
}
