//! The parameters of a CAP comparison, which are stored in `cap-plan.json`.

use plimsoll_console::text::{join, text_if};
use plimsoll_driver::{Header, Manifest, Shard};
use plimsoll_spec::options::{Key, Setting};
use serde::{Deserialize, Serialize};

use super::options::CapOptions;
use super::rows::Row;

/// The contents of `cap-plan.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CapManifest {
    #[serde(flatten)]
    pub(crate) header: Header,
    /// The system of each row. `None` is the built-in broker.
    systems: Vec<Option<String>>,
    simulate: bool,
    rtt_ms: Vec<u64>,
    seed: u64,
}

impl CapManifest {
    /// Returns the manifest of a comparison that starts now.
    pub(crate) fn new(options: &CapOptions, rows: &[Row]) -> Self {
        let system = |row: &Row| row.overrides.get(Key::System).map(Setting::text);
        Self {
            header: Header::new(Shard::WHOLE),
            systems: rows.iter().map(system).collect(),
            simulate: options.test.simulate,
            rtt_ms: options.rtt_ms.clone(),
            seed: options.seed(),
        }
    }
}

impl Manifest for CapManifest {
    const COMMAND: &str = "cap";

    fn header(&self) -> &Header {
        &self.header
    }

    fn systems(&self) -> Vec<Option<String>> {
        self.systems.clone()
    }

    fn settings(&self) -> String {
        let rtts = join(self.rtt_ms.iter().map(u64::to_string), ",");
        let settings = [
            text_if(self.simulate, "--simulate"),
            text_if(!rtts.is_empty(), format!("--rtt {rtts}")),
            format!("--seed {}", self.seed),
        ];
        join(settings, " ")
    }
}
