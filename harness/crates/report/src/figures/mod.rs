//! What a run cost, with what ended each loss and each outage.
//!
//! A reader quotes these figures, so each must be a fact about their system and not about our script. Say a
//! leader is cut off for 20 s, and acknowledges records until we heal the network. "20 s of writes" is then
//! the length of our fault. What is true of the system is that it loses every write for as long as such a
//! fault lasts. Each figure therefore has one of three kinds:
//!
//! | Kind | What ended it | What it says |
//! |---|---|---|
//! | measured | the system, while the fault was in force | a number |
//! | open | our healing of the fault | the rate, and the setting that bounds it in production |
//! | staged | a step that set the scene, or the schedule of random faults | which records were exposed |
//!
//! `Figures::new` decides the kinds once, and every report reads them. `script.rs` finds what the harness
//! did and when, and `loss.rs` and `downtime.rs` compare the losses and the outages with that.

mod downtime;
mod loss;
mod script;

use plimsoll_checkers::history::History;
use plimsoll_checkers::history::events::TopicGone;
use plimsoll_checkers::{AnyVerdict, SiteMeasures, Timeline};
use serde::{Deserialize, Serialize};

pub use self::downtime::{DowntimeFigure, Until};
pub use self::loss::{Exposure, LossFigure};
use self::script::Script;
use crate::stalls::{Clients, Stall, Stalls};

/// The loss and the downtime of a run. `None` means not measured.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    /// The acknowledged records that were lost, or with acks=0 the records that went missing.
    pub loss: Option<LossFigure>,
    /// For how long the worst partition took no writes. The time of a staged lag does not count.
    pub write_downtime: Option<DowntimeFigure>,
    /// The same for consumers.
    pub read_downtime: Option<DowntimeFigure>,
    /// Whether writes waited while the scenario made the followers lag.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub waits_for_lag: bool,
}

impl Figures {
    pub(crate) fn new(
        history: &History,
        timeline: &Timeline,
        verdict: &AnyVerdict,
        stalls: &Stalls,
        sites: &SiteMeasures,
    ) -> Self {
        let mut script = Script::new(history, timeline);
        let is_log = matches!(verdict, AnyVerdict::Log(_));
        if !is_log {
            script.ignore_heals_of_clients();
            script.ignore_heals_after_recovery();
        }
        let (totals, outages) = (verdict.totals(), verdict.outages());
        let mut figures = Self {
            loss: (totals.lost_acked)
                .map(|records| loss::of_count(records, totals.lost_ms, &script)),
            write_downtime: (totals.unavailable_ms)
                .map(|ms| downtime::of_total(ms, &outages.writes, &script)),
            read_downtime: (totals.reads_unavailable_ms)
                .map(|ms| downtime::of_total(ms, &outages.reads, &script)),
            waits_for_lag: false,
        };
        if let AnyVerdict::Log(log) = verdict {
            figures.loss = figures.loss.map(|_| loss::of_log(log, &script));
            if !script.is_random {
                let outages = &log.measures.unavailable;
                let writes = downtime::of_writes(&outages.writes, sites, &script);
                let reads = downtime::of_reads(log, &script);
                figures.write_downtime = figures.write_downtime.and(Some(writes));
                figures.read_downtime = figures.read_downtime.and(Some(reads));
                figures.waits_for_lag = downtime::waits_for_lag(&outages.writes, &script);
            }
        }
        if let Some(stall) = stalls.main()
            && script.lag_at(stall.end_ns).is_none()
        {
            figures.open(stall, is_log);
        }
        // If the whole topic is gone, the outage never ended, not even at the heal. There is no
        // downtime figure for that.
        let mut gone = history.observations::<TopicGone>();
        if gone.any(|(_, gone)| gone.is_whole_topic) {
            (figures.write_downtime, figures.read_downtime) = (None, None);
        }
        figures
    }

    /// Marks the downtime of the clients in `stall` as lasting until the heal. A stall of producers
    /// also marks the read downtime in two cases: no replica was running, or the workload is not a
    /// log, and so cannot show that consumers were served while there was nothing to read.
    fn open(&mut self, stall: &Stall, is_log: bool) {
        let open = |figure: &mut Option<DowntimeFigure>| {
            if !figure.is_some_and(DowntimeFigure::is_open) {
                *figure = Some(DowntimeFigure::UNTIL_HEALED);
            }
        };
        if stall.clients == Clients::Producers {
            open(&mut self.write_downtime);
        }
        if stall.clients == Clients::Consumers || stall.is_ruled_out || !is_log {
            open(&mut self.read_downtime);
        }
    }

    /// Returns the worst of each figure in several runs of one scenario.
    pub fn worst<'a>(runs: impl IntoIterator<Item = &'a Self>) -> Self {
        runs.into_iter().fold(Self::default(), |worst, run| Self {
            loss: worst.loss.max(run.loss.clone()),
            write_downtime: worst.write_downtime.max(run.write_downtime),
            read_downtime: worst.read_downtime.max(run.read_downtime),
            waits_for_lag: worst.waits_for_lag || run.waits_for_lag,
        })
    }

    /// Returns the longer of the two downtimes, as far as the system decides them. A limit on downtime applies
    /// to this.
    pub fn own_downtime_ms(&self) -> Option<u64> {
        let downtimes = [self.write_downtime, self.read_downtime].into_iter();
        downtimes.filter_map(|downtime| downtime?.own_ms()).max()
    }
}
