//! The phases of a run, and when each gives way to the next: set up, warm up,
//! faults, heal, settle, final read, done.

use super::config::key;
use super::messages::Command;
use super::timers::TimerKind;
use super::worker::State;
use super::{Out, Session, record};

const MS: u64 = 1_000_000;
/// The warm-up ends at the first acknowledged send, or after this long.
const WARM_UP_LIMIT_NS: u64 = 1000 * MS;

/// Where a run is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    Setup,
    WarmUp,
    Faults,
    Heal,
    Settle,
    FinalRead,
    Done,
}

impl Phase {
    pub fn name(self) -> &'static str {
        match self {
            Phase::Setup => "setup",
            Phase::WarmUp => "warm-up",
            Phase::Faults => "faults",
            Phase::Heal => "heal",
            Phase::Settle => "settle",
            Phase::FinalRead => "final-read",
            Phase::Done => "done",
        }
    }

    pub fn runs_clients(self) -> bool {
        matches!(self, Phase::WarmUp | Phase::Faults)
    }

    pub fn is_over(self) -> bool {
        self >= Phase::Settle
    }
}

impl Session {
    pub(super) fn enter(&mut self, phase: Phase, out: Out<'_>) {
        self.phase = phase;
        out.push(Command::Record(Box::new(record::phase(phase.name()))));
    }

    /// Moves on to the next phase when this one is over.
    pub(super) fn advance(&mut self, out: Out<'_>) {
        match self.phase {
            Phase::Setup => self.advance_setup(out),
            Phase::WarmUp => self.advance_warm_up(out),
            Phase::Faults => self.advance_faults(out),
            Phase::Heal => self.advance_heal(out),
            Phase::Settle | Phase::FinalRead => self.advance_endgame(out),
            Phase::Done => {}
        }
    }

    fn clients_end_ns(&self) -> u64 {
        self.setup.clients_started_ns + self.config.time_limit_ms * MS
    }

    pub(super) fn set_warm_up_limit(&mut self) {
        let until = self.now_ns + WARM_UP_LIMIT_NS;
        self.timers.set(TimerKind::Phase, until);
    }

    fn advance_warm_up(&mut self, out: Out<'_>) {
        let waited = self.now_ns - self.setup.clients_started_ns;
        if self.stats.acked > 0 || waited >= WARM_UP_LIMIT_NS || self.stopping {
            self.enter(Phase::Faults, out);
            self.timers.set(TimerKind::Phase, self.clients_end_ns());
        }
    }

    fn advance_faults(&mut self, out: Out<'_>) {
        if self.now_ns < self.clients_end_ns()
            && !self.stopping
            && !self.faults.is_script_finished()
        {
            return;
        }
        self.enter(Phase::Heal, out);
        self.generator = None;
        let (faults, mut stage) = self.nemesis();
        faults.heal_all(&mut stage, out);
        for worker in 0..self.workers.len() {
            let state = std::mem::replace(&mut self.workers[worker].state, State::Resting);
            match state {
                State::BeforeRetry(op) => self.give_up_retry(worker, &op, out),
                other => self.workers[worker].state = other,
            }
        }
        self.start_settle_limit();
    }

    pub(super) fn start_settle_limit(&mut self) {
        let deadline = self.now_ns + self.config.settle_limit_ms * MS;
        self.endgame.begin(deadline);
        self.timers.set(TimerKind::Phase, deadline);
    }

    /// Settling starts when no op is open and no fault is on.
    fn advance_heal(&mut self, out: Out<'_>) {
        // Benchmarks skip settling with a limit of 0, but still wait for their last responses.
        if self.config.settle_limit_ms > 0 && self.now_ns >= self.endgame.deadline_ns {
            self.abandon_overdue_sends(out);
        }
        if self.workers.iter().all(super::worker::Worker::is_idle) && self.faults.all_healed() {
            self.enter(Phase::Settle, out);
            self.settle(out);
        }
    }

    /// The keys of all partitions.
    pub(super) fn keys(&self) -> Vec<String> {
        let topic = &self.config.topic;
        (0..topic.partitions)
            .map(|partition| key(&topic.name, partition))
            .collect()
    }
}
