//! Accepts the findings of a soak, so that they do not fail later ones.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use plimsoll_console::text::join;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::shell_quote;

use super::findings::{FindingGroup, FindingGroups, read_accepted, write_accepted};
use super::manifest::SoakManifest;
use super::record::Record;
use plimsoll_driver::{Manifest, entries, read_log};

/// Accepts the findings with these `names` of the soak in `path`, or else all new ones that were repeated or
/// explained. They go to `accepted`, or else to the directory from which that soak read its accepted findings.
///
/// # Errors
/// If `path` has no soak, a name is not one of its findings, or a file cannot be written.
pub fn accept(path: &Path, names: &[String], accepted: Option<PathBuf>) -> anyhow::Result<Exit> {
    ensure!(SoakManifest::exists(path), not_a_soak(path));
    let manifest = SoakManifest::read(path)?;
    if !manifest.header().finished {
        say!("The soak has not ended, so some of its findings may not be shrunk yet.");
    }
    let mut findings = FindingGroups::default();
    for record in read_log::<SoakManifest>(path)? {
        match record {
            Record::Run(run) => findings.add_run(&run),
            Record::Triage(line) => findings.add_triage(&line),
            Record::Canary(_) | Record::Batch(_) => {}
        }
    }
    let dir = accepted.unwrap_or_else(|| manifest.accepted_dir());
    let earlier = read_accepted(&dir)?;
    let mut chosen = choose(&findings, names)?;
    chosen.retain(|finding| {
        let identity = finding.accepted_identity();
        !finding.is_accepted() && !earlier.values().any(|other| *other == identity)
    });
    if names.is_empty() {
        leave_out_doubtful(&mut chosen, path);
    }
    if chosen.is_empty() {
        say!("There is no new finding to accept.");
        return Ok(Exit::Valid);
    }
    for finding in chosen {
        let file = write_accepted(finding, &manifest, &dir)?;
        say!("Accepted: {}", finding.title());
        say!("  {}", finding.recognition());
        say!("  {}", file.display());
    }
    say!("Commit {}, so that later soaks find it.", dir.display());
    Ok(Exit::Valid)
}

/// Removes the findings that are already known, and those that were neither repeated nor explained.
/// It prints how to accept each of the latter by name.
fn leave_out_doubtful(findings: &mut Vec<&FindingGroup>, soak: &Path) {
    findings.retain(|finding| !finding.is_known());
    for finding in findings.extract_if(.., |finding| !finding.is_established()) {
        say!(
            "Left out, because it was neither repeated nor explained: {}",
            finding.title()
        );
        let program = &Invocation::current().program;
        let soak = shell_quote(&soak.to_string_lossy());
        say!(
            "  To accept it anyway: {program} accept {soak} {}",
            finding.name
        );
    }
}

/// Names the newest soak beside `path`, because `latest` moves on when a finding's scenario is repeated.
fn not_a_soak(path: &Path) -> UsageError {
    let siblings = path.parent().into_iter().flat_map(entries);
    // The names of results begin with their time.
    let newest = siblings.filter(|dir| SoakManifest::exists(dir)).max();
    let example = newest.map_or_else(String::new, |dir| format!(", such as {}", dir.display()));
    UsageError(format!(
        "no soak in {}; the first argument must be a directory created by `plimsoll soak`{example}",
        path.display()
    ))
}

fn choose<'a>(
    findings: &'a FindingGroups,
    names: &[String],
) -> Result<Vec<&'a FindingGroup>, UsageError> {
    let mut chosen = findings.by_severity();
    let is_unknown = |name: &&String| chosen.iter().all(|finding| finding.name != **name);
    if let Some(name) = names.iter().find(is_unknown) {
        let all = join(chosen.iter().map(|finding| &finding.name), ", ");
        let all = if all.is_empty() { "none" } else { &all };
        return Err(UsageError(format!(
            "the soak has no finding {name}; it has {all}"
        )));
    }
    chosen.retain(|finding| names.is_empty() || names.contains(&finding.name));
    Ok(chosen)
}
