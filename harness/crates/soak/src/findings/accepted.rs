//! Stores the findings that the user has accepted, one file each.
//!
//! The file is the finding's scenario, so `plimsoll scenario` runs it. Its table `[finding]` has the
//! identity, which is all that a soak reads.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_console::text::join;
use plimsoll_engine::usage::{UsageError, unreadable};
use serde::{Deserialize, Serialize};

use super::FindingGroup;
use super::groups::unused_name;
use super::page::file_name;
use crate::evidence::Identity;
use crate::manifest::SoakManifest;
use plimsoll_driver::entries;

const EXTENSION: &str = "toml";

#[derive(Serialize, Deserialize)]
struct AcceptedFile {
    finding: Identity,
}

/// Reads the findings in `dir` by their names. A directory that does not exist has none.
pub fn read_accepted(dir: &Path) -> Result<BTreeMap<String, Identity>, UsageError> {
    let mut accepted = BTreeMap::new();
    for file in
        entries(dir).filter(|file| file.extension().is_some_and(|ending| ending == EXTENSION))
    {
        let text = plimsoll_broker::small_file::read(&file)
            .map_err(|error| unreadable("the accepted finding", &file, &error))?;
        let parsed: AcceptedFile = toml::from_str(&text).map_err(|error| {
            UsageError(format!(
                "{} is not an accepted finding: {}\nRepair its table [finding], or delete the file and accept the finding again.",
                file.display(),
                error.to_string().trim_end()
            ))
        })?;
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        accepted.insert(name.into_owned(), parsed.finding);
    }
    Ok(accepted)
}

/// Writes `finding` to a new file in `dir`, and returns that file.
pub fn write_accepted(
    finding: &FindingGroup,
    manifest: &SoakManifest,
    dir: &Path,
) -> anyhow::Result<PathBuf> {
    let path = |name: &str| dir.join(file_name(name, EXTENSION));
    let file = path(&unused_name(&finding.signature.to_string(), |name| {
        path(name).exists()
    }));
    let scenario = finding.scenario(manifest);
    let how_to_repeat = match scenario {
        Some(_) => "`plimsoll scenario` with this file repeats it.".to_owned(),
        None => format!("This command showed it: {}", finding.first.replay),
    };
    let about = [
        finding.title(),
        finding.recognition(),
        "Delete this file once the bug is fixed.".to_owned(),
        how_to_repeat,
    ];
    let lines = about.iter().flat_map(|text| text.lines());
    let parts = [
        String::from_iter(lines.map(|line| format!("# {line}\n"))),
        scenario.map_or_else(String::new, |scenario| scenario.to_toml()),
        toml::to_string(&AcceptedFile {
            finding: finding.accepted_identity(),
        })?,
    ];
    std::fs::create_dir_all(dir)
        .and_then(|()| std::fs::write(&file, join(parts, "\n")))
        .with_context(|| format!("writing {}", file.display()))?;
    Ok(file)
}
