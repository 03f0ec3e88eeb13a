//! The steps of the walkthrough. Each waits until the replicas reach the expected state and prints
//! it, or fails after a timeout.

use std::time::{Duration, Instant};

use plimsoll_console::Screen;
use plimsoll_console::say_result;
use plimsoll_report::render::layout::paragraph;

use super::cluster::{Cluster, PendingSend};
use super::replica::{Replica, table};

const STEP_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(30);
const ACKS_ALL: i16 = -1;
const A: usize = 0;
const B: usize = 1;
const C: usize = 2;

/// A step did not reach its expected state.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct StepFailure(String);

/// The expected log and high watermark of one replica.
struct ExpectedReplica {
    log: &'static [i64],
    hw: i64,
}

/// The state that one step must reach.
struct ExpectedState {
    leader: usize,
    isr: &'static str,
    /// `None` means that the node is down.
    replicas: [Option<ExpectedReplica>; 3],
}

fn state(log: &'static [i64], hw: i64) -> Option<ExpectedReplica> {
    Some(ExpectedReplica { log, hw })
}

impl ExpectedState {
    fn new(leader: usize, isr: &'static str, replicas: [Option<ExpectedReplica>; 3]) -> Self {
        Self {
            leader,
            isr,
            replicas,
        }
    }

    fn describe(&self) -> String {
        let mut all = vec![format!(
            "leader {}, ISR {{{}}}",
            letter(self.leader),
            self.isr
        )];
        for (replica, letter) in self.replicas.iter().zip('A'..) {
            all.push(match replica {
                None => format!("{letter} is down"),
                Some(state) => format!("{letter} has {:?} and HW {}", state.log, state.hw),
            });
        }
        all.join("; ")
    }

    fn matches(&self, observed: &[Replica]) -> bool {
        let each = self.replicas.iter().zip(observed).enumerate();
        observed.len() == 3
            && each
                .into_iter()
                .all(|(position, (state, replica))| match state {
                    None => !replica.up,
                    Some(state) => {
                        replica.up
                            && replica.is_leader == (position == self.leader)
                            && replica.isr == self.isr
                            && replica.log == state.log
                            && replica.leo == i64::try_from(state.log.len()).unwrap_or(-1)
                            && replica.hw == state.hw
                    }
                })
    }
}

fn letter(replica: usize) -> char {
    "ABC".chars().nth(replica).unwrap_or('?')
}

/// Runs all steps.
pub async fn run(mut cluster: Cluster) -> anyhow::Result<()> {
    let text = "The partition has three replicas, all in the ISR. A is the leader.";
    let replicas = [state(&[], 0), state(&[], 0), state(&[], 0)];
    show_step(&cluster, 0, text, &ExpectedState::new(A, "ABC", replicas)).await?;
    let (m2, m3) = commit_m1(&cluster).await?;
    commit_m2(&cluster, m2).await?;
    kill_leader(&mut cluster, m3).await?;
    write_to_new_leader(&cluster).await?;
    restart_old_leader(&mut cluster).await?;
    retry_m3(&cluster).await?;
    say_result!("\nEvery step had the expected result.");
    Ok(())
}

/// Holds B at offset 2 and C at offset 1 while A appends m1, m2 and m3. Returns the pending
/// requests for m2 and m3.
async fn commit_m1(cluster: &Cluster) -> anyhow::Result<(PendingSend, PendingSend)> {
    cluster.hold(B, Some(2)).await?;
    cluster.hold(C, Some(1)).await?;
    cluster.send(A, 1, ACKS_ALL).acknowledged().await?;
    let m2 = cluster.send(A, 2, ACKS_ALL);
    cluster.await_leo(A, 2).await?;
    let m3 = cluster.send(A, 3, ACKS_ALL);
    let text = "A has m1, m2, m3; B has m1, m2; C has m1. Only m1 is on every member of the ISR, \
                so only m1 is committed and acknowledged.";
    let replicas = [state(&[1, 2, 3], 1), state(&[1, 2], 1), state(&[1], 1)];
    show_step(cluster, 1, text, &ExpectedState::new(A, "ABC", replicas)).await?;
    Ok((m2, m3))
}

async fn commit_m2(cluster: &Cluster, m2: PendingSend) -> anyhow::Result<()> {
    cluster.hold(C, Some(2)).await?;
    let text = "C fetches m2. The whole ISR now has it, so it is committed and acknowledged.";
    let replicas = [state(&[1, 2, 3], 2), state(&[1, 2], 2), state(&[1, 2], 2)];
    show_step(cluster, 2, text, &ExpectedState::new(A, "ABC", replicas)).await?;
    m2.acknowledged().await.map(drop)
}

async fn kill_leader(cluster: &mut Cluster, m3: PendingSend) -> anyhow::Result<()> {
    cluster.kill(A)?;
    cluster.hold(B, None).await?;
    cluster.hold(C, None).await?;
    let text = "A is killed and B is elected from the ISR. m1 and m2 survive. Only A had m3, and \
                its producer receives an error instead of an acknowledgment.";
    let replicas = [None, state(&[1, 2], 2), state(&[1, 2], 2)];
    show_step(cluster, 3, text, &ExpectedState::new(B, "BC", replicas)).await?;
    match m3.acknowledged().await {
        Err(_) => Ok(()),
        Ok(offset) => anyhow::bail!("m3 was acknowledged at offset {offset} and is lost"),
    }
}

async fn write_to_new_leader(cluster: &Cluster) -> anyhow::Result<()> {
    cluster.send(B, 4, ACKS_ALL).acknowledged().await?;
    cluster.send(B, 5, ACKS_ALL).acknowledged().await?;
    let text = "B appends m4 and m5. C replicates them, so both are committed.";
    let replicas = [None, state(&[1, 2, 4, 5], 4), state(&[1, 2, 4, 5], 4)];
    show_step(cluster, 4, text, &ExpectedState::new(B, "BC", replicas)).await
}

async fn restart_old_leader(cluster: &mut Cluster) -> anyhow::Result<()> {
    cluster.start(A)?;
    let text = "A restarts, truncates m3 because its log diverges there, catches up with B and \
                rejoins the ISR.";
    let replicas = [A, B, C].map(|_| state(&[1, 2, 4, 5], 4));
    show_step(cluster, 5, text, &ExpectedState::new(B, "ABC", replicas)).await
}

async fn retry_m3(cluster: &Cluster) -> anyhow::Result<()> {
    cluster.send(B, 3, ACKS_ALL).acknowledged().await?;
    let text = "The producer retries m3, which now follows m5. The log preserves commit order, \
                not send order.";
    let replicas = [A, B, C].map(|_| state(&[1, 2, 4, 5, 3], 5));
    show_step(cluster, 6, text, &ExpectedState::new(B, "ABC", replicas)).await
}

/// Prints `text`, waits for the expected state and prints that state.
async fn show_step(
    cluster: &Cluster,
    step: u32,
    text: &str,
    expected: &ExpectedState,
) -> anyhow::Result<()> {
    let columns = Screen::stdout().columns;
    let heading = paragraph(&format!("Step {step}. {text}"), columns);
    say_result!("\n{}", heading.trim_end());
    let deadline = Instant::now() + STEP_TIMEOUT;
    loop {
        let observed = cluster.snapshot().await;
        if expected.matches(&observed) {
            say_result!("{}", table(&observed));
            return Ok(());
        }
        if Instant::now() > deadline {
            let (expected, actual) = (expected.describe(), table(&observed));
            let limit = STEP_TIMEOUT.as_secs();
            let message = format!(
                "step {step} failed. Expected within {limit} s: {expected}. Actual state:\n{actual}"
            );
            return Err(StepFailure(message).into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replica(position: usize, log: &[i64], hw: i64) -> Replica {
        Replica {
            letter: letter(position),
            up: true,
            is_leader: position == A,
            log: log.into(),
            leo: i64::try_from(log.len()).expect("small"),
            hw,
            isr: "ABC".to_owned(),
            ..Replica::default()
        }
    }

    #[test]
    fn a_state_matches_only_if_every_replica_matches() {
        let expected = ExpectedState {
            leader: A,
            isr: "ABC",
            replicas: [state(&[1, 2], 1), state(&[1], 1), state(&[1], 1)],
        };
        let right = [
            replica(A, &[1, 2], 1),
            replica(B, &[1], 1),
            replica(C, &[1], 1),
        ];
        assert!(expected.matches(&right));
        let mut wrong = right.clone();
        wrong[2].hw = 2;
        assert!(!expected.matches(&wrong));
        let mut wrong = right;
        wrong[1].is_leader = true;
        assert!(!expected.matches(&wrong));
    }
}
