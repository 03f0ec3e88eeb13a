//! Tabulates the writes during faults on whole sites, for a run and for an audit.

use plimsoll_checkers::{SiteMeasures, SiteWrites};

use crate::document::{Cell, Section, Table};
use crate::numbers::{NOT_MEASURED, after_ms, share};
use crate::row;
use crate::text::and_list;

/// Builds a section with at most `rows_max` rows. It is empty if no fault hit a site.
pub fn site_section<'a>(
    measures: impl IntoIterator<Item = &'a SiteMeasures>,
    rows_max: usize,
) -> Section {
    let mut table =
        Table::new(&["fault", "clients", "writes resume", "acknowledged"]).align_right(3..);
    table.key_columns = 2;
    for it in measures {
        for side in &it.sides {
            let fault = format!("{} cut off", side.cut_site);
            let clients = format!("in {}", and_list(&side.sites));
            table.push(cells(fault, clients, side.writes, "not during the cut"));
        }
        for site in &it.destroyed_sites {
            let (fault, clients) = (format!("{} destroyed", site.site), "all".to_owned());
            table.push(cells(fault, clients, site.writes, "not until replaced"));
        }
    }
    table.rows.truncate(rows_max);
    Section::new("Writes during site faults", vec![table.into()])
}

/// `never` describes writes that did not resume on every partition.
fn cells(fault: String, clients: String, writes: Option<SiteWrites>, never: &str) -> Vec<Cell> {
    let Some(writes) = writes else {
        return row![fault, clients, NOT_MEASURED, NOT_MEASURED];
    };
    let resumed = match writes.resumed_ms {
        Some(ms) => format!("after {}", after_ms(ms)),
        None => format!("{never} ({})", after_ms(writes.fault_ms)),
    };
    row![
        fault,
        clients,
        resumed,
        share(writes.acked, writes.attempted)
    ]
}
