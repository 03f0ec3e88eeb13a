//! Assigns ids to the client locations in the header.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Header;

/// The first 255 client locations, numbered from 1. Empty unless there are several.
#[derive(Debug, Default)]
pub(crate) struct Locations {
    pub(super) names: Vec<String>,
    clients: BTreeMap<String, u8>,
}

impl Locations {
    pub(super) fn new(header: Option<&Header>) -> Self {
        let mut by_location: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
        for client in header.into_iter().flat_map(|header| header.clients.keys()) {
            if let Some(location) = header.and_then(|header| header.location_of(client)) {
                by_location.entry(location).or_default().push(client);
            }
        }
        let mut locations = Self::default();
        if by_location.len() < 2 {
            return locations;
        }
        for ((location, clients), id) in by_location.into_iter().zip(1..=u8::MAX) {
            locations.names.push(location.to_owned());
            let clients = clients.into_iter().map(|client| (client.clone(), id));
            locations.clients.extend(clients);
        }
        locations
    }

    /// Returns the id of a client's location, or 0 if it has none.
    #[inline]
    pub(crate) fn lookup(&self, client: Option<&str>) -> u8 {
        if self.clients.is_empty() {
            return 0;
        }
        client
            .and_then(|client| self.clients.get(client).copied())
            .unwrap_or(0)
    }
}
