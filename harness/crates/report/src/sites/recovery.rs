//! Says whether and when writes resumed during each fault on a whole site.

use plimsoll_checkers::{SiteMeasures, SiteWrites};

use crate::document::{Section, Table};
use crate::numbers::{NOT_MEASURED, after_ms, share};
use crate::row;
use crate::text::and_list;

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
    /// Explains the words of [`Self::describe`] and [`Self::abbreviate`].
    pub const LEGEND: &'static str =
        "\"No\" means not while the fault lasted, and \"partly\" on only some partitions.";

    /// Returns one for each site that was down or destroyed, and one for each side of a cut.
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

    /// Says when writes resumed, as in "in east: after 2.0 s" or "in west: no".
    pub fn describe(&self) -> String {
        format!("{}: {}", self.case(), self.answer("after "))
    }

    /// Says the same for a narrow column, as in "in east: 2.0 s".
    pub fn abbreviate(&self) -> String {
        format!("{}: {}", self.case(), self.answer(""))
    }

    /// Returns the time after which writes resumed, if they were seen to.
    pub fn resumed_ms(&self) -> Option<u64> {
        self.writes?.resumed_ms
    }

    fn case(&self) -> String {
        self.side()
            .unwrap_or_else(|| format!("without {}", self.site))
    }

    fn answer(&self, time_prefix: &str) -> String {
        match self.writes.map(|writes| (writes.resumed_ms, writes.acked)) {
            None => NOT_MEASURED.to_owned(),
            Some((Some(ms), _)) => format!("{time_prefix}{}", after_ms(ms)),
            Some((None, 0)) => "no".to_owned(),
            Some((None, _)) => "partly".to_owned(),
        }
    }

    /// Returns a phrase such as "in west during the cut", if writes were seen not to resume.
    pub fn outage(&self) -> Option<String> {
        self.writes.filter(|writes| writes.resumed_ms.is_none())?;
        Some(match self.fault {
            Fault::Down => format!("while {} was down", self.site),
            Fault::CutOff(_) => format!("{} during the cut", self.side()?),
            Fault::Destroyed => format!("until {} was replaced", self.site),
        })
    }

    fn side(&self) -> Option<String> {
        match self.fault {
            Fault::CutOff([only]) => Some(format!("in {only}")),
            Fault::CutOff(_) => Some(format!("outside {}", self.site)),
            Fault::Down | Fault::Destroyed => None,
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

    fn outcome(&self) -> String {
        let Some(writes) = self.writes else {
            return NOT_MEASURED.to_owned();
        };
        if let Some(ms) = writes.resumed_ms {
            return format!("after {}", after_ms(ms));
        }
        if writes.acked > 0 {
            return format!("not on every partition ({})", after_ms(writes.fault_ms));
        }
        let never = match self.fault {
            Fault::Down => "not while the site was down",
            Fault::CutOff(_) => "not during the cut",
            Fault::Destroyed => "not until replaced",
        };
        format!("{never} ({})", after_ms(writes.fault_ms))
    }
}

/// Builds a run's section with at most `rows_max` rows. It is empty if no fault hit a site.
pub(crate) fn section(measures: &SiteMeasures, rows_max: usize) -> Section {
    let mut table =
        Table::new(&["fault", "clients", "writes resume", "acknowledged"]).align_right(3..);
    table.key_columns = 2;
    for recovery in SiteRecovery::all(measures).iter().take(rows_max) {
        let clients = match recovery.fault {
            Fault::CutOff(sites) => format!("in {}", and_list(sites)),
            Fault::Down | Fault::Destroyed => "all".to_owned(),
        };
        let acked = recovery
            .writes
            .map(|writes| share(writes.acked, writes.attempted));
        let acked = acked.as_deref().unwrap_or(NOT_MEASURED);
        table.push(row![
            recovery.fault_name(),
            clients,
            recovery.outcome(),
            acked
        ]);
    }
    Section::new("Writes during site faults", vec![table.into()])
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
        for (writes, long, short, is_outage) in [
            (None, "not measured", "not measured", false),
            (Some(writes(9, Some(9100))), "after 9.1 s", "9.1 s", false),
            (
                Some(writes(0, None)),
                "not while the site was down (20.0 s)",
                "no",
                true,
            ),
            (
                Some(writes(3, None)),
                "not on every partition (20.0 s)",
                "partly",
                true,
            ),
        ] {
            let recovery = SiteRecovery {
                site: "west",
                fault: Fault::Down,
                writes,
            };
            assert_eq!(recovery.outcome(), long);
            assert_eq!(recovery.abbreviate(), format!("without west: {short}"));
            assert_eq!(recovery.outage().is_some(), is_outage);
        }
    }
}
