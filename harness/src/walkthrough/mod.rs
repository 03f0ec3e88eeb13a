//! Walkthroughs of replication trade-offs. Each runs a few operations on one register in a
//! simulated three-node cluster and prints every replica after each step.
//! The exception is [`isr_recovery`], which uses a log on real processes.

mod asynchronous;
mod cluster;
pub mod isr_recovery;
mod leaderless;
mod lost_update;
mod partition;
mod script;
mod synchronous;

use anyhow::Context;
use plimsoll_console::say_result;
use plimsoll_engine::exit::Exit;

use self::script::Script;

/// The name, title and script of a walkthrough.
type Walkthrough = (&'static str, &'static str, fn() -> anyhow::Result<()>);

/// All simulated walkthroughs.
const SIMULATED: [Walkthrough; 10] = [
    (
        "cap-theorem",
        "An isolated node must either return stale data or fail the read",
        partition::cap_n1_n2,
    ),
    (
        "async-replication",
        "Asynchronous replication loses acknowledged writes on failover",
        asynchronous::lost_write,
    ),
    (
        "sync-replication",
        "Synchronous replication blocks writes while any replica is unreachable",
        synchronous::blocked_writes,
    ),
    (
        "stale-follower-reads",
        "Reads from backups are fast but can be stale",
        asynchronous::read_splitting,
    ),
    (
        "quorum-overlap",
        "A read can miss the latest write unless W + R > N",
        leaderless::overlap,
    ),
    (
        "vector-clock-siblings",
        "Concurrent writes remain siblings until a client merges them",
        leaderless::siblings,
    ),
    (
        "lww-skew",
        "With clock skew, last-write-wins discards the newer write",
        leaderless::skew,
    ),
    (
        "raft-minority",
        "A Raft leader without a majority cannot commit writes",
        partition::raft_minority,
    ),
    (
        "isr-shrink",
        "Writes resume once a lagging follower leaves the ISR",
        synchronous::isr_shrink,
    ),
    (
        "lost-update",
        "Two clients update the same value concurrently, in each replication mode",
        lost_update::in_every_mode,
    ),
];

/// Returns the name and the title of every walkthrough.
pub fn titles() -> impl Iterator<Item = (&'static str, &'static str)> {
    let simulated = SIMULATED.into_iter().map(|(name, title, _)| (name, title));
    std::iter::once((isr_recovery::NAME, isr_recovery::TITLE)).chain(simulated)
}

/// Returns whether there is a simulated walkthrough called `name`.
pub fn is_simulated(name: &str) -> bool {
    SIMULATED.iter().any(|(known, ..)| *known == name)
}

/// Runs a walkthrough. Fails if a step has an unexpected result.
pub fn run(name: &str) -> anyhow::Result<Exit> {
    let walkthrough = SIMULATED.iter().find(|(known, ..)| *known == name);
    let (_, title, script) = walkthrough.with_context(|| format!("unknown walkthrough {name}"))?;
    say_result!("{title}.");
    script()?;
    say_result!("\nEvery step had the expected result.");
    Ok(Exit::Valid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_walkthrough_has_the_expected_results() {
        for (name, _, script) in SIMULATED {
            if let Err(error) = script() {
                panic!("{name}: {error:#}");
            }
        }
    }
}
