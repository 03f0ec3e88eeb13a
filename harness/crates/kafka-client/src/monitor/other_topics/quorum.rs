//! Whether the KRaft controllers have a majority, and which of them are down.
//!
//! Clients cannot connect to controllers, so one broker forwards the question. The metadata log gets a
//! record twice per second even in an idle cluster (KIP-835), so a voter that is down soon falls behind.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::{Activity, Symptom};

use super::rhythm::LONG_SILENCE_ROUNDS;
use super::stoppages::{Downtime, Stop, Subject};
use super::{BASELINE_ROUNDS, Round};
use crate::messages::bulk::QuorumState;

#[derive(Debug, Default)]
pub(super) struct Quorum {
    /// `None` until a controller has responded.
    downtime: Option<Downtime>,
    /// The high watermark in the last response.
    high_watermark: Option<i64>,
    /// The voters by id. One that has been behind since the start has `None`.
    voters: BTreeMap<i32, Option<Downtime>>,
}

impl Quorum {
    /// Returns whether to ask after the `last` round. A cluster that does not describe its controllers
    /// is asked rarely, because it logs each refusal, or lets the request time out.
    pub fn is_due(&self, last: Round, is_ending: bool) -> bool {
        let is_urgent = self
            .downtime
            .as_ref()
            .is_some_and(|downtime| is_ending || downtime.is_down());
        is_urgent
            || self.high_watermark.is_some()
            || last.number < BASELINE_ROUNDS
            || last.number.is_multiple_of(LONG_SILENCE_ROUNDS)
    }

    pub fn observe(&mut self, state: &QuorumState, round: Round) {
        let has_majority = match state {
            QuorumState::Leaderless => false,
            QuorumState::Denied => true,
            QuorumState::Led {
                leader,
                high_watermark,
                log_ends,
            } => {
                let earlier = self.high_watermark.replace(*high_watermark);
                self.observe_voters(log_ends, earlier.unwrap_or(0), round);
                // Before Kafka 3.7, a leader without followers stays in office, and commits nothing.
                let has_uncommitted = log_ends.get(leader) > Some(high_watermark);
                !has_uncommitted || earlier != Some(*high_watermark)
            }
        };
        if has_majority || self.downtime.is_some() {
            self.downtime
                .get_or_insert_default()
                .observe(has_majority, round);
        }
    }

    /// A voter works if it has the metadata up to the `earlier_end` that was committed a poll ago.
    fn observe_voters(&mut self, log_ends: &BTreeMap<i32, i64>, earlier_end: i64, round: Round) {
        self.voters.retain(|id, _| log_ends.contains_key(id));
        for (&id, &log_end) in log_ends {
            let downtime = self.voters.entry(id).or_default();
            let is_current = log_end >= earlier_end;
            // The first response has nothing to compare with.
            if is_current && earlier_end > 0 || downtime.is_some() {
                downtime.get_or_insert_default().observe(is_current, round);
            }
        }
    }

    /// Returns whether the last poll found a majority, or `None` if no poll ever has.
    pub fn has_majority(&self) -> Option<bool> {
        self.downtime.as_ref().map(|downtime| !downtime.is_down())
    }

    /// Returns the quorum if it has stopped, and else its voters that have. A voter that is also a broker
    /// is left out while that broker `is_down`.
    pub fn stopped(&self, round: Round, is_down: impl Fn(i32) -> bool) -> Vec<(Subject, Stop)> {
        let symptom = Symptom::NoMajority(self.voters.keys().copied().collect());
        let downtime = self.downtime.as_ref();
        if let Some(stop) = downtime.and_then(|downtime| downtime.stop(symptom, round)) {
            return vec![(Subject::of_cluster(Activity::Quorum), stop)];
        }
        let voters = self.voters.iter().filter(|(id, _)| !is_down(**id));
        let stopped = voters.filter_map(|(&id, downtime)| {
            let stop = downtime.as_ref()?.stop(Symptom::StaleMetadata, round)?;
            Some((Subject::of_cluster(Activity::Controller(id)), stop))
        });
        stopped.collect()
    }
}
