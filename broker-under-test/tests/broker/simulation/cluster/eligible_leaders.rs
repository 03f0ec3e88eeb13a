//! Tests the guarantees of eligible leader replicas (ELR, KIP-966) and the bugs that break them.

use plimsoll_broker::core::bugs::Bug;
use plimsoll_broker::core::messages::admin::{AdminRequest, ReplicaState};

use super::*;

/// Interval between checks for whether the cluster has recovered.
const CHECK_INTERVAL_MS: u64 = 20;

fn cluster(seed: u64, elr: bool, min_insync_replicas: i32, bugs: &[Bug]) -> Cluster {
    let plan = RunSetup {
        // Without fsync, a power loss can destroy records.
        flush_every_batch: false,
        min_insync_replicas,
        retention_bytes: None,
        compacts: false,
        settings: Settings {
            elr,
            ..Settings::default()
        },
        mode: "isr",
        bugs: Bugs::new(bugs.to_vec()),
    };
    Cluster::new(seed, plan)
}

fn tp() -> TopicPartition {
    TopicPartition::new(TOPIC, 0)
}

/// The roles of the nodes in a scenario.
#[derive(Clone, Copy)]
struct Roles {
    /// The leader, which becomes the only ISR member.
    leader: NodeId,
    /// An ISR member that is partitioned from the other nodes.
    eligible: NodeId,
    /// A replica without records, needed only for the controller quorum.
    laggard: NodeId,
}

impl Cluster {
    fn hold(&mut self, node: NodeId, fetch_until: Option<i64>) {
        let conn = self.sim.attach(node);
        let hold = AdminRequest::Hold {
            tp: tp(),
            fetch_until,
        };
        self.sim.request(conn, 1, Request::Admin(hold));
    }

    fn state(&self, node: NodeId) -> Option<ReplicaState> {
        Some(self.sim.node(node)?.replicas().get(&tp())?.state())
    }

    fn send_value(&mut self, to: NodeId, acks: i16) -> (ConnId, Bytes) {
        self.next_value += 1;
        let value = Bytes::from(self.next_value.to_string());
        let request = ProduceRequest {
            acks,
            timeout_ms: 1_000,
            partitions: vec![(tp(), self.batch(&value))],
        };
        let conn = self.request(to, Requester::Test, ClientRequest::Produce(request));
        (conn, value)
    }

    /// Waits for a produce response. Records acknowledged with `acks=all` must survive the run.
    fn outcome(&mut self, sent: (ConnId, Bytes), acks: i16) -> Result<ErrorCode, String> {
        let (conn, value) = sent;
        self.eventually("a response", |cluster| {
            cluster.responses.contains_key(&conn)
        })?;
        let Some(ClientResponse::Produce(results)) = self.responses.remove(&conn) else {
            return Err("expected a produce response".to_owned());
        };
        if acks == -1 && results[0].error.is_none() {
            self.invariants.acked(tp(), results[0].base_offset, value);
        }
        Ok(results[0].error)
    }

    fn eventually(&mut self, what: &str, holds: impl Fn(&Self) -> bool) -> Result<(), String> {
        if self.run_until(self.now() + HEAL_MS_MAX, holds)? {
            Ok(())
        } else {
            Err(format!("timed out waiting for {what}: {}", self.describe()))
        }
    }

    /// Commits a record on the leader and one follower, and then isolates that follower.
    fn isolate_eligible_replica(&mut self) -> Result<Roles, String> {
        self.set_up()?;
        self.eventually("a leader", |cluster| cluster.leader_of(&tp()).is_some())?;
        let leader = self.leader_of(&tp()).ok_or("no leader")?;
        let others: Vec<NodeId> = NODES.filter(|node| *node != leader).collect();
        let roles = Roles {
            leader,
            eligible: others[0],
            laggard: others[1],
        };
        self.hold(roles.laggard, Some(0));
        let sent = self.send_value(leader, -1);
        assert_eq!(self.outcome(sent, -1)?, ErrorCode::NONE);
        let links = [roles.leader, roles.laggard].map(|other| {
            let eligible = roles.eligible;
            [(eligible, other), (other, eligible)]
        });
        self.block(links.as_flattened());
        Ok(roles)
    }

    fn wait_for_isr_of_one(&mut self, roles: Roles) -> Result<(), String> {
        self.eventually("an ISR of one", |cluster| {
            let state = cluster.state(roles.leader);
            state.is_some_and(|state| state.isr == [roles.leader])
        })
    }

    fn terminate(&mut self, node: NodeId, loss: Loss) {
        self.sim.kill(node, loss);
        self.invariants.forget(node);
    }

    /// Cuts power to the last ISR member while the eligible replica is isolated.
    fn last_member_loses_power(&mut self) -> Result<usize, String> {
        let roles = self.isolate_eligible_replica()?;
        self.wait_for_isr_of_one(roles)?;
        self.terminate(roles.leader, Loss::Power);
        self.run_until(self.now() + 1_000, |_| false)?;
        self.settle_with(roles)
    }

    /// Sends a record to the last ISR member and kills it. Returns the produce error code and the
    /// result of the run.
    fn last_member_takes_a_record(&mut self, acks: i16) -> (ErrorCode, Result<usize, String>) {
        let mut scenario = || {
            let roles = self.isolate_eligible_replica()?;
            // The ISR still has two members, so `acks=all` is not rejected.
            let sent = self.send_value(roles.leader, acks);
            self.wait_for_isr_of_one(roles)?;
            let code = self.outcome(sent, acks)?;
            self.run_until(self.now() + 100, |_| false)?;
            self.terminate(roles.leader, Loss::Process);
            Ok::<_, String>((roles, code))
        };
        let (roles, code) = scenario().unwrap();
        (code, self.settle_with(roles))
    }

    fn settle_with(&mut self, roles: Roles) -> Result<usize, String> {
        self.hold(roles.laggard, None);
        self.heal_network();
        // Allow time for an election before the old leader restarts.
        self.run_until(self.now() + 2_000, |_| false)?;
        self.settle()
    }

    /// Performs a controlled shutdown and then powers off the machine.
    fn stop_cleanly(&mut self, node: NodeId) -> Result<(), String> {
        let stops = |cluster: &Self| {
            let stats = cluster.stats.borrow();
            stats.counts.get("clean stop").copied().unwrap_or(0)
        };
        let before = stops(self);
        self.sim.request_shutdown(node);
        self.eventually("a clean stop", |cluster| stops(cluster) > before)?;
        self.terminate(node, Loss::Power);
        Ok(())
    }

    /// Returns whether every ISR has its minimum size and every broker's current incarnation is
    /// registered. A crashed broker that is not yet fenced could otherwise count toward an ISR.
    fn has_recovered(&self, newest: &mut u64) -> bool {
        let images = self.nodes().map(Node::image);
        let Some(image) = images.max_by_key(|image| image.applied) else {
            return false;
        };
        // Recently restarted nodes can have stale metadata.
        if image.applied < *newest {
            return false;
        }
        *newest = image.applied;
        let is_known = |node: NodeId| {
            self.sim.node(node).is_some()
                && image.brokers[&node].incarnation == self.sim.starts(node)
        };
        NODES.into_iter().all(is_known)
            && image.partitions().all(|(_, topic, partition)| {
                let min_isr = usize::try_from(topic.config.min_insync_replicas).unwrap();
                partition.isr.len() >= min_isr
            })
    }

    /// Injects random faults within the guarantee of KIP-966: fewer than `min.insync.replicas`
    /// unclean shutdowns between recoveries. Network partitions and clean shutdowns are unlimited.
    fn run_within_guarantee(&mut self) -> Result<usize, String> {
        self.set_up()?;
        self.faults = true;
        self.sim.set_latency(latency(true));
        self.set_timer(1, CLIENT);
        let unclean_max = self.plan.min_insync_replicas - 1;
        let (mut unclean, mut newest) = (0, 0);
        let end = self.now() + 2 * FAULTS_MS;
        let mut next_fault = self.now();
        while self.now() < end {
            self.run_until(self.now() + CHECK_INTERVAL_MS, |_| false)?;
            if self.has_recovered(&mut newest) {
                unclean = 0;
            }
            if self.now() < next_fault {
                continue;
            }
            next_fault = self.now() + self.rng.random_range(50..600);
            let node = self.rng.random_range(NODES);
            match self.rng.random_range(0..8) {
                0..3 if unclean < unclean_max && self.sim.node(node).is_some() => {
                    unclean += 1;
                    self.terminate(node, Loss::Power);
                    self.schedule_restart(node);
                }
                // A clean shutdown needs a broker epoch, so the broker must be registered.
                3 if self.sim.node(node).is_some_and(Node::is_ready_for_clients) => {
                    // A controlled shutdown must reach the controller.
                    self.heal_network();
                    self.stop_cleanly(node)?;
                    self.schedule_restart(node);
                }
                4..7 => {
                    let others = NODES.filter(|other| *other != node);
                    let links: Vec<_> = others
                        .flat_map(|other| [(node, other), (other, node)])
                        .collect();
                    self.block(&links);
                }
                _ => self.heal_network(),
            }
        }
        self.settle()
    }

    fn schedule_restart(&mut self, node: NodeId) {
        let delay = self.rng.random_range(10..1_500);
        self.set_timer(delay, u64::try_from(node).unwrap());
    }
}

/// Returns the seeds that violate an invariant, with their violations.
fn losses(seeds: std::ops::Range<u64>, bugs: &[Bug]) -> Vec<(u64, String)> {
    let outcome = |seed| {
        let min_insync_replicas = 2 + i32::try_from(seed % 2).unwrap();
        let mut cluster = cluster(seed, true, min_insync_replicas, bugs);
        cluster
            .run_within_guarantee()
            .err()
            .map(|what| (seed, what))
    };
    seeds.filter_map(outcome).collect()
}

#[test]
fn tolerates_fewer_unclean_shutdowns_than_min_isr() {
    assert_eq!(losses(0..crate::simulation::seeds() / 5, &[]), []);
}

#[test]
fn crashes_without_disk_loss_lose_no_records() {
    crate::simulation::all_survive(0..crate::simulation::seeds() / 8, |seed| RunSetup {
        settings: Settings {
            elr: true,
            ..Settings::default()
        },
        ..crate::simulation::plan(seed)
    });
}

#[test]
fn finds_reelection_of_last_isr_member_after_power_loss() {
    let found = losses(0..100, &[Bug::LastReplicaAlwaysElectable]).len();
    assert!(found >= 10, "found in {found} of 100 seeds");
}

#[test]
fn elects_eligible_replica_when_last_isr_member_loses_power() {
    let outcome = |seed, bugs: &[Bug]| cluster(seed, true, 2, bugs).last_member_loses_power();
    let mut lost = 0;
    for seed in 0..10 {
        assert_eq!(outcome(seed, &[]), Ok(1), "seed {seed}");
        lost += usize::from(outcome(seed, &[Bug::LastReplicaAlwaysElectable]).is_err());
    }
    // Unsynced data sometimes survives a power loss.
    assert!(lost >= 4, "lost in {lost} of 10 seeds");
}

#[test]
fn high_watermark_must_not_advance_below_min_isr() {
    for seed in 0..10 {
        let outcome = |bugs: &[Bug]| cluster(seed, true, 2, bugs).last_member_takes_a_record(1);
        assert_eq!(outcome(&[]), (ErrorCode::NONE, Ok(1)), "seed {seed}");
        let (_, lost) = outcome(&[Bug::HwBelowMinIsr]);
        assert!(lost.is_err(), "seed {seed}: nothing is lost");
    }
}

#[test]
fn post_append_check_matters_only_if_high_watermark_advances() {
    let outcome = |bugs: &[Bug]| cluster(3, true, 2, bugs).last_member_takes_a_record(-1);
    let (hw_advances, unchecked) = (Bug::HwBelowMinIsr, Bug::NoPostAppendCheck);
    let undecided = (ErrorCode::REQUEST_TIMED_OUT, Ok(1));
    assert_eq!(outcome(&[]), undecided);
    assert_eq!(outcome(&[unchecked]), undecided);
    let checked = outcome(&[hw_advances]).0;
    assert_eq!(checked, ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    let (code, lost) = outcome(&[hw_advances, unchecked]);
    assert_eq!(code, ErrorCode::NONE);
    assert!(lost.is_err(), "an acknowledged record is lost");
}

/// Restarts the last ISR member while the eligible replica is isolated. Returns whether it becomes
/// leader again, and the ELR from before the restart.
fn leads_after(elr: bool, end: impl Fn(&mut Cluster, NodeId)) -> (bool, Vec<NodeId>) {
    let mut cluster = cluster(5, elr, 2, &[]);
    let roles = cluster.isolate_eligible_replica().unwrap();
    cluster.wait_for_isr_of_one(roles).unwrap();
    cluster.run_until(cluster.now() + 500, |_| false).unwrap();
    let state = cluster.state(roles.leader).unwrap();
    end(&mut cluster, roles.leader);
    cluster.sim.start(roles.leader);
    let leads = |cluster: &Cluster| cluster.leader_of(&tp()) == Some(roles.leader);
    let leads = cluster.run_until(cluster.now() + 3_000, leads).unwrap();
    cluster.settle_with(roles).unwrap();
    let is_eligible = |node: &NodeId| *node == roles.eligible;
    assert!(state.elr.iter().all(is_eligible));
    (leads, state.elr)
}

#[test]
fn last_isr_member_is_reelected_only_after_clean_shutdown() {
    let killed = |cluster: &mut Cluster, node| cluster.terminate(node, Loss::Process);
    let (leads, elr) = leads_after(true, killed);
    assert_eq!((leads, elr.len()), (false, 1));
    let (leads, _) = leads_after(true, |cluster, node| cluster.stop_cleanly(node).unwrap());
    assert!(leads, "a cleanly stopped broker must be reelected");
}

#[test]
fn last_isr_member_is_reelected_after_crash_without_elr() {
    let killed = |cluster: &mut Cluster, node| cluster.terminate(node, Loss::Process);
    assert_eq!(leads_after(false, killed), (true, Vec::new()));
}
