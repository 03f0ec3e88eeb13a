//! Reports the features that clients ask for and the broker lacks, each of them once.
//!
//! A line is written before the request is refused, so that a later crash cannot hide it.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::kafka::MissingFeature;

/// Clients choose the names of settings, so their number needs a limit.
const FEATURES_MAX: usize = 64;

/// The features that this process has reported.
#[derive(Debug, Default)]
pub(crate) struct FeatureLog {
    /// Gets one line of JSON per feature. The first one creates it, and removing it starts the log over.
    file: Option<PathBuf>,
    reported: Mutex<BTreeSet<MissingFeature>>,
}

impl FeatureLog {
    /// Creates a log that warns, and also appends to `file` if there is one.
    pub(crate) fn new(file: Option<PathBuf>) -> Self {
        let reported = Mutex::default();
        Self { file, reported }
    }

    /// Reports that `client` asked for `feature`, unless that feature was reported before.
    pub(crate) fn report(&self, feature: &MissingFeature, client: SocketAddr) {
        let mut reported = self.reported.lock().unwrap_or_else(PoisonError::into_inner);
        if self.file.as_ref().is_some_and(|file| !file.exists()) {
            reported.clear();
        }
        if reported.len() == FEATURES_MAX || !reported.insert(feature.clone()) {
            return;
        }
        tracing::warn!(
            "client {client} asked for {}, which the built-in broker lacks; use --system kafka",
            feature.name
        );
        if let Some(file) = &self.file
            && let Err(error) = append(file, feature)
        {
            tracing::error!("cannot write {}: {error}", file.display());
        }
    }
}

fn append(path: &Path, feature: &MissingFeature) -> io::Result<()> {
    let line = serde_json::to_string(feature)? + "\n";
    let mut file = File::options().create(true).append(true).open(path)?;
    file.write_all(line.as_bytes())
}
