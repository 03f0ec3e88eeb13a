//! Warns of conclusions that the tables suggest, but that the runs do not support.

use plimsoll_console::text::{join, text_if};
use plimsoll_spec::options::Key;

use super::labels;
use super::result::ComparisonResult;
use super::tradeoff::Tradeoff;
use plimsoll_audit::catalog::LAGGING_FOLLOWERS;

const UNCLEAN_ELECTIONS: &str = "In lagging-followers, the leader loses power and with it its latest \
    records, so waiting for it does not save them. To see what an unclean election loses, use \
    --scenario isr-shrink-kill-leader.";
const NO_DUPLICATES: &str = "No run had a duplicate, so the effect of retries and idempotence was not \
    seen. To provoke duplicates, use --faults drop-response and --retries, without --simulate.";
const MODE_TIMERS: &str =
    "Each mode has its own timers, so the downtimes do not show which design recovers faster.";

impl ComparisonResult<'_> {
    /// Returns a sentence or two for each such conclusion.
    pub(super) fn caveats(&self, all: &[Tradeoff<'_>]) -> String {
        let varies = |key: Key| self.comparison.varies(key);
        let has_loss_after_power_loss = self.results().any(|result| {
            result.incident.as_deref() == Some(LAGGING_FOLLOWERS) && result.runs_with_loss > 0
        });
        let duplicated = self
            .results()
            .map(|result| result.summary.totals.duplicates)
            .max();
        let lacks_duplicates = duplicated.flatten() == Some(0);
        let sentences = [
            lucky_mirrors(all),
            missed_incidents(all),
            text_if(varies(Key::Mode), MODE_TIMERS),
            text_if(
                varies(Key::UncleanElections) && has_loss_after_power_loss,
                UNCLEAN_ELECTIONS,
            ),
            text_if(
                (varies(Key::Retries) || varies(Key::Idempotent)) && lacks_duplicates,
                NO_DUPLICATES,
            ),
        ];
        join(sentences, " ")
    }
}

/// Warns that a mirror lost nothing only because no record was in flight when its primary was
/// destroyed.
fn lucky_mirrors(all: &[Tradeoff<'_>]) -> String {
    let lucky = all.iter().filter(|row| row.had_nothing_in_flight());
    let lucky = Vec::from_iter(lucky.map(|row| row.label()));
    let caveat = format!(
        "{}, no record was in flight when the primary was destroyed. A mirror loses those that are, so try a higher --rate.",
        labels::with_any(&lucky)
    );
    text_if(!lucky.is_empty(), caveat)
}

/// Warns about configurations that lost nothing in some incident, but lack a safeguard that another
/// one has.
pub(super) fn lucky_weaker_settings(all: &[Tradeoff<'_>]) -> String {
    let lucky = all.iter().filter(|row| {
        let mut results = row.results.iter();
        row.lacks_safeguard
            && results.any(|result| result.checked > 0 && result.runs_with_loss == 0)
    });
    let lucky = Vec::from_iter(lucky.map(|row| row.label()));
    let caveat = format!(
        "{}, a failure can lose records that the settings of another configuration protect, even where these runs lost none.",
        labels::with_any(&lucky)
    );
    text_if(!lucky.is_empty(), caveat)
}

/// Warns about configurations that lost nothing, but to which not every incident applies.
fn missed_incidents(all: &[Tradeoff<'_>]) -> String {
    let spared = all
        .iter()
        .filter(|row| row.missed_incident && row.lost() == Some(0));
    let spared = Vec::from_iter(spared.map(|row| row.label()));
    let caveat = format!(
        "{}, not every incident applies, so the runs may have missed a loss.",
        labels::with_any(&spared)
    );
    text_if(!spared.is_empty(), caveat)
}
