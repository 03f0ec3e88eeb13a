//! Describes a run in the [status line](plimsoll_console::progress).

use std::time::Duration;

use plimsoll_clusters::Effective;
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::progress::Activity;
use plimsoll_console::text::text_if;
use plimsoll_engine::runner::real::Watcher;
use plimsoll_engine::session::{Driver, Phase, Stats, UNTIL_STOPPED_MS};

/// Shows the phase and the counts of a run until it is dropped.
pub struct Progress {
    /// `None` if someone may be typing the steps.
    activity: Option<Activity>,
    /// How long the clients run, if that is known in advance.
    time_limit: Option<Duration>,
    /// The elapsed time at which the time limit began to count.
    faults_began: Option<Duration>,
    /// Whether the run only watches an existing cluster.
    is_watching: bool,
}

impl Progress {
    pub fn new(effective: &Effective<'_>) -> Progress {
        let limit_ms = effective.options.time_limit.ms;
        let is_timed = limit_ms != UNTIL_STOPPED_MS && !effective.spec.ends_with_last_step();
        let is_shown = !effective.spec.takes_steps();
        Progress {
            // A simulated run reports no progress, so this text stays until it ends.
            activity: is_shown.then(|| Activity::start("running the test")),
            time_limit: is_timed.then_some(Duration::from_millis(limit_ms)),
            faults_began: None,
            is_watching: effective.is_watching(),
        }
    }

    /// Returns how much longer the clients run. The phases after that take as long as the cluster needs.
    fn time_left(&mut self, phase: Phase, elapsed: Duration) -> Option<Duration> {
        if phase != Phase::Faults {
            return None;
        }
        let began = *self.faults_began.get_or_insert(elapsed);
        self.time_limit?.checked_sub(elapsed.saturating_sub(began))
    }
}

impl Watcher for Progress {
    fn watch(&mut self, session: &dyn Driver, elapsed: Duration) {
        let time_left = self.time_left(session.phase(), elapsed);
        let phase = match session.phase() {
            Phase::Faults if self.is_watching => "watching".to_owned(),
            phase => phase.to_string(),
        };
        if let Some(activity) = &self.activity {
            activity.update(&format!("{phase}: {}", state(session.stats())), time_left);
        }
    }
}

/// A narrow terminal shows only the first of these counts.
fn state(stats: &Stats) -> String {
    let active = format!(" ({} active)", stats.active_faults);
    format!(
        "{} acked, {}{}, {} failed, {} indeterminate, {}",
        count(stats.acked),
        counted(stats.faults, "fault"),
        text_if(stats.active_faults > 0, active),
        count(stats.failed),
        count(stats.indeterminate),
        counted(stats.reads, "read"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_fault_is_singular() {
        let stats = Stats {
            faults: 1,
            ..Stats::default()
        };
        assert_eq!(
            state(&stats),
            "0 acked, 1 fault, 0 failed, 0 indeterminate, 0 reads"
        );
    }

    #[test]
    fn the_time_limit_counts_from_the_start_of_the_faults() {
        let mut progress = Progress {
            activity: None,
            time_limit: Some(Duration::from_secs(30)),
            faults_began: None,
            is_watching: false,
        };
        for (phase, elapsed_s, expected_s) in [
            (Phase::Setup, 5, None),
            (Phase::Faults, 12, Some(30)),
            (Phase::Faults, 22, Some(20)),
            (Phase::Settle, 23, None),
        ] {
            let left = progress.time_left(phase, Duration::from_secs(elapsed_s));
            assert_eq!(left, expected_s.map(Duration::from_secs));
        }
    }
}
