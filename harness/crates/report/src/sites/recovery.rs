//! The recovery time of each fault on a whole site: whether and when writes resumed while it lasted.

use plimsoll_checkers::{SiteMeasures, SiteWrites};

use crate::document::{Block, Section, Table};
use crate::row;
use plimsoll_console::numbers::{NOT_MEASURED, after_ms, share};
use plimsoll_console::text::{and_list, text_if};

/// The writes of some clients during one fault on a site.
#[derive(Clone, Copy, Debug)]
pub struct SiteRecovery<'a> {
    site: &'a str,
    fault: Fault<'a>,
    writes: Option<SiteWrites>,
}

#[derive(Clone, Copy, Debug)]
enum Fault<'a> {
    Down,
    /// The clients are in these sites.
    CutOff(&'a [String]),
    Destroyed,
}

impl<'a> SiteRecovery<'a> {
    /// Defines the figure, for every page that shows it beside a downtime.
    pub const LEGEND: &'static str = "Recovery time runs from the start of a fault on a site until every \
        partition has acknowledged a write.";

    /// Returns a recovery for each site that was down or destroyed, and for each side of a network
    /// partition between sites.
    pub fn all(measures: &'a SiteMeasures) -> Vec<Self> {
        let new = |site: &'a str, fault: Fault<'a>, writes: Option<SiteWrites>| Self {
            site,
            fault,
            writes,
        };
        let mut all = Vec::new();
        for down in &measures.down_sites {
            all.push(new(&down.site, Fault::Down, down.writes));
        }
        for side in &measures.sides {
            all.push(new(&side.cut_site, Fault::CutOff(&side.sites), side.writes));
        }
        for destroyed in &measures.destroyed_sites {
            all.push(new(&destroyed.site, Fault::Destroyed, destroyed.writes));
        }
        all
    }

    /// Names the clients or the site, and gives the recovery time, as in "in east: 2.0 s".
    pub fn describe(&self) -> String {
        format!("{}: {}", self.case(), self.recovery_time())
    }

    fn case(&self) -> String {
        match self.fault {
            Fault::CutOff([only]) => format!("in {only}"),
            Fault::CutOff(_) => format!("outside {}", self.site),
            Fault::Down | Fault::Destroyed => format!("without {}", self.site),
        }
    }

    fn recovery_time(&self) -> String {
        match self.writes.map(|writes| (writes.resumed_ms, writes.acked)) {
            None => NOT_MEASURED.to_owned(),
            Some((Some(ms), _)) => after_ms(ms),
            Some((None, 0)) => "no recovery".to_owned(),
            Some((None, _)) => "no recovery on some partitions".to_owned(),
        }
    }

    fn fault_name(&self) -> String {
        let state = match self.fault {
            Fault::Down => "down",
            Fault::CutOff(_) => "cut off",
            Fault::Destroyed => "destroyed",
        };
        format!("{} {state}", self.site)
    }
}

/// Builds a run's section with at most `rows_max` rows. It is empty if no fault hit a site.
pub(crate) fn section(measures: &SiteMeasures, rows_max: usize) -> Section {
    let recoveries = SiteRecovery::all(measures);
    let columns = [
        "fault",
        "clients",
        "lasted",
        "recovery time",
        "acknowledged",
    ];
    let mut table = Table::new(&columns).align_right(2..);
    table.key_columns = 2;
    for recovery in recoveries.iter().take(rows_max) {
        let clients = match recovery.fault {
            Fault::CutOff(sites) => format!("in {}", and_list(sites)),
            Fault::Down | Fault::Destroyed => "all".to_owned(),
        };
        let lasted = recovery.writes.map(|writes| after_ms(writes.fault_ms));
        let acked = recovery
            .writes
            .map(|writes| share(writes.acked, writes.attempted));
        table.push(row![
            recovery.fault_name(),
            clients,
            lasted.as_deref().unwrap_or(NOT_MEASURED),
            recovery.recovery_time(),
            acked.as_deref().unwrap_or(NOT_MEASURED),
        ]);
    }
    let legend = Block::Note(text_if(!recoveries.is_empty(), SiteRecovery::LEGEND));
    Section::new("Writes during site faults", vec![table.into(), legend])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_that_were_not_measured_neither_resumed_nor_failed() {
        let writes = |acked, resumed_ms| SiteWrites {
            fault_ms: 20_000,
            attempted: 9,
            acked,
            resumed_ms,
        };
        for (writes, time) in [
            (None, "not measured"),
            (Some(writes(9, Some(9100))), "9.1 s"),
            (Some(writes(0, None)), "no recovery"),
            (Some(writes(3, None)), "no recovery on some partitions"),
        ] {
            let recovery = SiteRecovery {
                site: "west",
                fault: Fault::Down,
                writes,
            };
            assert_eq!(recovery.describe(), format!("without west: {time}"));
        }
    }
}
