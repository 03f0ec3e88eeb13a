//! Reads the headers of older histories, which recorded their [`Setup`] only as text.
//!
//! The literals here are frozen. They are what earlier versions wrote, and must not follow today's
//! labels.

use super::Header;
use super::run::Setup;

/// Recovers the setup from the display rows of `header`. Returns `None` if they say nothing about it.
pub(super) fn setup(header: &Header) -> Option<Setup> {
    let row = |label: &str| {
        let (_, value) = header.settings.iter().find(|(it, _)| it == label)?;
        Some(value.as_str())
    };
    // The row has the form "n1 in r1, n2 in r2".
    let placements = row("racks").unwrap_or_default().split(", ");
    let racks = placements.filter_map(|it| it.split_once(" in "));
    let setup = Setup {
        is_built_in_broker: header.system.starts_with("built-in broker"),
        is_simulated: row("network") == Some("simulated"),
        uses_fuse: row("storage").is_some_and(|it| it.starts_with("FUSE")),
        uses_client_library: row("client").map(|it| it != "raw"),
        bug: row("bug").filter(|it| *it != "none").map(str::to_owned),
        racks: racks
            .map(|(node, rack)| (node.into(), rack.into()))
            .collect(),
    };
    (setup != Setup::default()).then_some(setup)
}
