//! Reports data loss found at startup and applies `--accept-loss`.

use std::collections::BTreeSet;

use super::BrokerError;
use super::args::Settings;
use crate::core::node::RecoveredState;
use crate::core::replica::Damage;
use crate::storage::recovery::{self, DataDir};
use crate::storage::votes::{AcceptedLoss, QUORUM};

/// Recovers the data directory and logs any damage.
pub fn recover(settings: &Settings) -> Result<(DataDir, RecoveredState), BrokerError> {
    let accepted = &settings.accept_loss;
    let others = settings.node.controllers.len().saturating_sub(1);
    if others > 0 && accepted.iter().any(|name| name == QUORUM) {
        return Err(BrokerError::Usage(format!(
            "--accept-loss {QUORUM} requires a single-voter quorum, but there are {others} other \
             voters: copy {QUORUM} from the active controller while this node is down"
        )));
    }
    // If there are other voters, `all` covers partition data but never Raft state.
    let (data_dir, mut recovered, notes) =
        recovery::open(&settings.data_dir, AcceptedLoss::new(accepted, others == 0))?;
    for note in notes {
        tracing::warn!("recovery: {note}");
    }
    accept(&mut recovered, accepted);
    warn_of_unknown(&recovered, accepted);
    Ok((data_dir, recovered))
}

/// Warns about `--accept-loss` values that match no local partition.
fn warn_of_unknown(recovered: &RecoveredState, accepted: &[String]) {
    let logs = recovered.logs.keys().map(ToString::to_string);
    let groups = recovered.groups.keys().map(|group| group.tp.to_string());
    let known: BTreeSet<String> = logs.chain(groups).collect();
    let damaged = recovered
        .logs
        .iter()
        .filter(|(_, log)| log.damage.is_some());
    let damaged: Vec<String> = damaged.map(|(tp, _)| tp.to_string()).collect();
    let damaged = if damaged.is_empty() {
        "none".to_owned()
    } else {
        damaged.join(", ")
    };
    let is_unknown =
        |name: &&String| !["all", QUORUM].contains(&name.as_str()) && !known.contains(*name);
    for name in accepted.iter().filter(is_unknown) {
        tracing::warn!(
            "ignoring --accept-loss {name}: this broker has no such partition; damaged: \
             {damaged}"
        );
    }
}

fn accept(recovered: &mut RecoveredState, accepted: &[String]) {
    for (tp, log) in &mut recovered.logs {
        let name = tp.to_string();
        let Some(damage) = &mut log.damage else {
            // The controller may know of a loss that is not visible here, such as after a restore.
            if accepted.contains(&name) {
                tracing::warn!("{tp}: no damage found locally; any earlier loss is accepted");
                let mut unseen = Damage::new(tp, log.end, "not detected locally");
                unseen.is_accepted = true;
                log.damage = Some(unseen);
            }
            continue;
        };
        damage.is_accepted = accepted
            .iter()
            .any(|known| *known == name || known == "all");
        if damage.is_accepted {
            tracing::warn!("{tp}: {damage}. The loss is accepted")
        } else {
            tracing::error!(
                "{tp}: {damage}. The log will be restored from a complete replica. If there is \
                 none, the partition stays offline until you restore the file or restart this \
                 broker with --accept-loss {tp}"
            )
        }
    }
}
