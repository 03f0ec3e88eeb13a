//! Shows a progress bar on a terminal, or prints periodic status lines, for example to a CI log.

use std::io::IsTerminal;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use plimsoll_clusters::Effective;
use plimsoll_engine::runner::real::Watcher;
use plimsoll_engine::session::{Driver, Phase, Stats, UNTIL_STOPPED_MS};
use plimsoll_report::numbers::counted;

use plimsoll_spec::options::Format;

const STATUS_INTERVAL: Duration = Duration::from_secs(30);

/// Reports the progress of a run on stderr.
pub struct Progress {
    bar: Option<ProgressBar>,
    /// Elapsed time at the last status line. `None` disables status lines.
    last: Option<Duration>,
    /// Whether the run only watches an existing cluster.
    is_watching: bool,
}

impl Progress {
    /// Chooses the display according to the output format and whether stderr is a terminal.
    pub fn new(effective: &Effective<'_>) -> Progress {
        let options = &effective.options;
        let is_watching = effective.is_watching();
        // Someone may be typing the steps.
        let is_quiet = effective.spec.takes_steps();
        if is_quiet || !std::io::stderr().is_terminal() {
            let last = (options.format == Format::Human && !is_quiet).then_some(Duration::ZERO);
            return Progress {
                bar: None,
                last,
                is_watching,
            };
        }
        let bar = ProgressBar::new(options.time_limit.ms);
        let template = match options.time_limit.ms {
            UNTIL_STOPPED_MS => "{prefix:>10} {wide_msg}",
            _ => "{bar:16} {prefix:>10} {wide_msg}",
        };
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style);
        }
        Progress {
            bar: Some(bar),
            last: None,
            is_watching,
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl Watcher for Progress {
    fn watch(&mut self, session: &dyn Driver, elapsed: Duration) {
        let phase = match session.phase() {
            Phase::Faults if self.is_watching => "watching".to_owned(),
            phase => phase.to_string(),
        };
        if let Some(bar) = &self.bar {
            bar.set_position(u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX));
            bar.set_prefix(phase.clone());
            bar.set_message(state(session.stats(), elapsed));
        } else if let Some(last) = &mut self.last
            && elapsed >= *last + STATUS_INTERVAL
        {
            *last = elapsed;
            say!("{phase}: {}", state(session.stats(), elapsed));
        }
    }
}

fn state(stats: &Stats, elapsed: Duration) -> String {
    format!(
        "{:.0}s  {} acked  {} failed  {} indeterminate  {} reads  {}{}",
        elapsed.as_secs_f64(),
        stats.acked,
        stats.failed,
        stats.indeterminate,
        stats.reads,
        counted(stats.faults, "fault"),
        if stats.active_faults > 0 {
            " (one is active)"
        } else {
            ""
        },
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
        let line = state(&stats, Duration::from_secs(3));
        assert!(line.ends_with("0 reads  1 fault"), "{line}");
    }
}
