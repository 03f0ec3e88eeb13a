//! Leader election as a pure state machine. When the primary times out, the standby with the
//! highest WAL position replaces it.

use plimsoll_workloads::clients::registers::ReplicationStatus;

/// A standby that has not replicated for this long needs a new base backup: its WAL has diverged,
/// or the primary has removed the segments that it needs.
const STUCK_AFTER_MS: u64 = 10_000;

/// A server's replication status and the time at which it was requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StatusSample {
    pub at_ms: u64,
    pub status: ReplicationStatus,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ElectionRules {
    /// How long a server may be unresponsive.
    pub timeout_ms: u64,
    /// Number of standbys that must respond before one is promoted.
    pub standbys: usize,
}

/// Tracks the current leader and the health of its standbys.
#[derive(Debug)]
pub(crate) struct LeaderElection {
    rules: ElectionRules,
    leader: usize,
    /// When the leader last responded or was elected. `None` until the initial leader responds.
    alive_ms: Option<u64>,
    /// When each server last showed no sign of stalled replication.
    healthy_ms: Vec<u64>,
}

impl LeaderElection {
    pub(crate) fn new(rules: ElectionRules, servers: usize) -> LeaderElection {
        LeaderElection {
            rules,
            leader: 0,
            alive_ms: None,
            healthy_ms: vec![0; servers],
        }
    }

    pub(crate) fn leader(&self) -> usize {
        self.leader
    }

    /// Elects and returns a new leader if the current one has timed out and enough standbys
    /// respond.
    pub(crate) fn elect(&mut self, now_ms: u64, samples: &[Option<StatusSample>]) -> Option<usize> {
        let responded_ms = samples
            .get(self.leader)
            .copied()
            .flatten()
            .map(|sample| sample.at_ms);
        self.alive_ms = self.alive_ms.max(responded_ms);
        if now_ms <= self.alive_ms? + self.rules.timeout_ms {
            return None;
        }
        let others = samples
            .iter()
            .enumerate()
            .filter(|(index, _)| *index != self.leader);
        let standbys =
            others.filter_map(|(index, sample)| Some((index, self.fresh(now_ms, *sample)?)));
        let standbys = standbys.filter(|(_, status)| status.is_standby);
        let standbys: Vec<(usize, ReplicationStatus)> = standbys.collect();
        if standbys.len() < self.rules.standbys {
            return None;
        }
        let (next, _) = standbys
            .iter()
            .rev()
            .max_by_key(|(_, status)| status.position)?;
        self.leader = *next;
        self.alive_ms = Some(now_ms);
        self.healthy_ms.fill(now_ms);
        Some(*next)
    }

    /// Returns the responsive standbys that have not been on the leader's timeline for
    /// [`STUCK_AFTER_MS`], each at most once per such period.
    ///
    /// Being connected is not enough: a diverged standby keeps reconnecting to an old timeline.
    pub(crate) fn stuck(&mut self, now_ms: u64, samples: &[Option<StatusSample>]) -> Vec<usize> {
        let leader = samples.get(self.leader).copied().flatten();
        let leader = leader.and_then(|sample| self.fresh(now_ms, Some(sample)));
        let primary = leader.filter(|status| !status.is_standby);
        let mut stuck = Vec::new();
        for (index, sample) in samples.iter().enumerate() {
            let status = self.fresh(now_ms, *sample);
            let follows = |status: &ReplicationStatus| {
                primary.is_some_and(|primary| primary.timeline == status.timeline)
            };
            let is_stalled = status.is_some_and(|status| status.is_standby && !follows(&status));
            let Some(healthy_ms) = self.healthy_ms.get_mut(index) else {
                continue;
            };
            if primary.is_none() || !is_stalled || index == self.leader {
                *healthy_ms = now_ms;
            } else if now_ms > *healthy_ms + STUCK_AFTER_MS {
                *healthy_ms = now_ms;
                stuck.push(index);
            }
        }
        stuck
    }

    fn fresh(&self, now_ms: u64, sample: Option<StatusSample>) -> Option<ReplicationStatus> {
        let is_fresh = |sample: &StatusSample| now_ms <= sample.at_ms + self.rules.timeout_ms;
        sample.filter(is_fresh).map(|sample| sample.status)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULES: ElectionRules = ElectionRules {
        timeout_ms: 1000,
        standbys: 1,
    };

    fn sample(at_ms: u64, is_standby: bool, position: u64) -> Option<StatusSample> {
        let status = ReplicationStatus {
            is_standby,
            timeline: (!is_standby).then_some(1),
            position,
        };
        Some(StatusSample { at_ms, status })
    }

    #[test]
    fn no_election_before_the_initial_leader_responds() {
        let mut leader_election = LeaderElection::new(RULES, 2);
        assert_eq!(
            leader_election.elect(99_000, &[None, sample(99_000, true, 5)]),
            None
        );
        assert_eq!(
            leader_election.elect(99_100, &[sample(99_100, false, 5), None]),
            None
        );
        let silent = [sample(99_100, false, 5), sample(100_101, true, 5)];
        assert_eq!(leader_election.elect(100_101, &silent), Some(1));
    }

    #[test]
    fn most_up_to_date_responsive_standby_replaces_a_timed_out_leader() {
        let mut leader_election = LeaderElection::new(RULES, 4);
        let servers = |now_ms| {
            let (silent, gone) = (sample(0, false, 9), sample(0, true, 8));
            [
                silent,
                sample(now_ms, true, 6),
                sample(now_ms, true, 7),
                gone,
            ]
        };
        assert_eq!(leader_election.elect(1000, &servers(1000)), None);
        assert_eq!(leader_election.elect(1001, &servers(1001)), Some(2));
        assert_eq!(leader_election.leader(), 2);
        // The new leader gets a full timeout from its election.
        let silent = [None, sample(2002, true, 6), sample(900, true, 7), None];
        assert_eq!(leader_election.elect(2001, &silent), None);
        assert_eq!(leader_election.elect(2002, &silent), Some(1));
    }

    #[test]
    fn synchronous_replication_requires_all_standbys_to_respond() {
        let rules = ElectionRules {
            standbys: 2,
            ..RULES
        };
        let mut leader_election = LeaderElection::new(rules, 3);
        let one = [sample(0, false, 9), sample(5000, true, 6), None];
        assert_eq!(leader_election.elect(5000, &one), None);
        let both = [
            sample(0, false, 9),
            sample(5000, true, 6),
            sample(5000, true, 7),
        ];
        assert_eq!(leader_election.elect(5000, &both), Some(2));
    }

    #[test]
    fn disconnected_standby_is_stuck_only_while_a_primary_exists() {
        let mut leader_election = LeaderElection::new(RULES, 2);
        let servers =
            |now_ms, primary: bool| [sample(now_ms, !primary, 9), sample(now_ms, true, 8)];
        assert!(
            leader_election
                .stuck(50_000, &servers(50_000, false))
                .is_empty()
        );
        assert!(
            leader_election
                .stuck(60_000, &servers(60_000, true))
                .is_empty()
        );
        assert_eq!(leader_election.stuck(60_001, &servers(60_001, true)), [1]);
        assert!(
            leader_election
                .stuck(60_002, &servers(60_002, true))
                .is_empty()
        );
    }

    #[test]
    fn standby_on_an_old_timeline_is_stuck() {
        let on = |is_standby, timeline| {
            move |at_ms| {
                let status = ReplicationStatus {
                    is_standby,
                    timeline: Some(timeline),
                    position: 9,
                };
                Some(StatusSample { at_ms, status })
            }
        };
        let (leader, healthy, diverged) = (on(false, 3), on(true, 3), on(true, 1));
        let mut leader_election = LeaderElection::new(RULES, 3);
        let servers = |now_ms| [leader(now_ms), healthy(now_ms), diverged(now_ms)];
        assert!(leader_election.stuck(0, &servers(0)).is_empty());
        assert_eq!(leader_election.stuck(10_001, &servers(10_001)), [2]);
    }
}
