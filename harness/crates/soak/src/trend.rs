//! Remembers what earlier soaks found and reached, so that a soak can say what changed.
//!
//! Each soak leaves one line in a file of the results directory, beside the corpus. That file is all that
//! a comparison needs, so the directories of earlier soaks can be deleted, and a CI job can keep it in a
//! cache. It affects a result in one way: a finding that an earlier soak has confirmed need not recur to fail
//! a later one. A line that cannot be read, or a file that cannot be written, only causes a warning.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use plimsoll_console::numbers::counted;
use plimsoll_engine::run_dir::replace;
use plimsoll_report::Outcome;
use plimsoll_spec::options::Overrides;
use serde::{Deserialize, Serialize};

use super::evidence::Identity;
use super::findings::Standing;
use super::ledger::Ledger;
use super::manifest::SoakManifest;

pub(crate) const TREND_FILE: &str = "soak-trend.jsonl";
const LOCK_FILE: &str = ".soak-trend.lock";
/// The number of soaks of one subject that the file keeps.
const NIGHTS_MAX: usize = 90;

/// What is remembered of one soak, which typically runs once a night.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Night {
    /// A checksum of what was tested. Only soaks with the same one are compared.
    subject: String,
    pub started_utc: String,
    seed: u64,
    pub result: Outcome,
    pub conclusive_runs: u64,
    pub situations_reached: u64,
    pub situations_possible: u64,
    pub findings: Vec<NightFinding>,
}

/// What is remembered of one finding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct NightFinding {
    pub name: String,
    identity: Identity,
    pub title: String,
    pub result: Outcome,
    pub is_known: bool,
    /// What later soaks recognize it by, if it was confirmed.
    confirmed_as: Option<Identity>,
    runs: u64,
}

impl Night {
    pub(crate) fn new(ledger: &Ledger, manifest: &SoakManifest, result: Outcome) -> Self {
        let findings = ledger.findings.by_severity().into_iter();
        let findings = findings.map(|finding| NightFinding {
            name: finding.name.clone(),
            identity: finding.identity.clone(),
            title: finding.title(),
            result: finding.outcome(),
            is_known: finding.is_known(),
            confirmed_as: (finding.standing() == Standing::Confirmed)
                .then(|| finding.accepted_identity()),
            runs: finding.runs,
        });
        let reached = ledger.coverage.runs.len() as u64;
        Self {
            subject: subject(manifest),
            started_utc: manifest.header.started_utc.clone(),
            seed: manifest.seed,
            result,
            conclusive_runs: ledger.total.outcomes.conclusive(),
            situations_reached: reached,
            situations_possible: reached + ledger.coverage.missing().reachable.len() as u64,
            findings: findings.collect(),
        }
    }

    /// Returns its finding that is the same bug as `other`. Their names can differ.
    pub(crate) fn finding(&self, other: &NightFinding) -> Option<&NightFinding> {
        let mut findings = self.findings.iter();
        findings.find(|finding| finding.identity.matches(&other.identity))
    }

    /// Returns whether this entry is that of the given soak. The start time and the seed stay the
    /// same when a soak is resumed, and when its shards are merged again.
    fn is_same_soak(&self, started_utc: &str, seed: u64) -> bool {
        self.started_utc == started_utc && self.seed == seed
    }
}

/// Identifies the system, the client, the other test options and the suite. The seed, the budget, the
/// number of jobs, the accepted findings and the order of the options do not matter.
fn subject(manifest: &SoakManifest) -> String {
    let sorted = |options: &Overrides| BTreeSet::from_iter(options.parts());
    let configurations = manifest.definition.configurations.iter();
    let configurations = configurations.map(|configuration| sorted(&configuration.overrides));
    let subject = serde_json::json!([
        manifest.source,
        sorted(&manifest.options),
        BTreeSet::from_iter(configurations),
    ]);
    format!("{:08x}", crc32c::crc32c(subject.to_string().as_bytes()))
}

/// How a finding of this soak relates to the earlier soaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// None of them had it.
    New,
    /// One of them had it, but the last did not.
    CameBack,
    /// The last one had it too.
    SeenAgain,
}

/// A soak, and the comparable soaks before it.
pub(crate) struct Trend<'a> {
    /// The oldest comes first.
    pub earlier: &'a [Night],
    pub current: Night,
}

impl Trend<'_> {
    /// Returns what changed about a finding of this soak, or `None` if there is nothing to compare with.
    pub(crate) fn change(&self, name: &str) -> Option<Change> {
        let mut findings = self.current.findings.iter();
        let finding = findings.find(|finding| finding.name == name)?;
        let has_it = |night: &Night| night.finding(finding).is_some();
        Some(if has_it(self.earlier.last()?) {
            Change::SeenAgain
        } else if self.earlier.iter().any(has_it) {
            Change::CameBack
        } else {
            Change::New
        })
    }

    /// Returns the findings of this soak that changed in this way.
    pub(crate) fn findings(&self, change: Change) -> Vec<&NightFinding> {
        let findings = self.current.findings.iter();
        findings
            .filter(|finding| self.change(&finding.name) == Some(change))
            .collect()
    }

    /// Returns the findings of the last soak that this one lacks. Without a conclusive run, this soak
    /// says nothing about them.
    pub(crate) fn not_seen(&self) -> Vec<&NightFinding> {
        match self.earlier.last() {
            Some(last) if self.current.conclusive_runs > 0 => {
                let findings = last.findings.iter();
                findings
                    .filter(|finding| self.current.finding(finding).is_none())
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the last `count` soaks, which end with this one.
    pub(crate) fn latest(&self, count: usize) -> Vec<&Night> {
        let all = self.earlier.iter().chain([&self.current]);
        all.skip((self.earlier.len() + 1).saturating_sub(count))
            .collect()
    }
}

/// Returns the comparable soaks that started before the one in `soak_dir`, the oldest first. A shard has
/// none, because it would seem to have lost the findings of the other shards.
pub(crate) fn earlier(soak_dir: &Path, manifest: &SoakManifest) -> Vec<Night> {
    if !manifest.header.shard.is_whole() {
        return Vec::new();
    }
    let file = trend_file(soak_dir);
    let (mut nights, damaged) = read(&file).unwrap_or_else(|error| {
        say!("soak: warning: ignoring {}: {error}", file.display());
        (Vec::new(), 0)
    });
    if damaged > 0 {
        let lines = counted(damaged, "damaged line");
        say!("soak: warning: ignoring {lines} of {}", file.display());
    }
    let subject = subject(manifest);
    let started_utc = &manifest.header.started_utc;
    nights.retain(|night| {
        night.subject == subject
            && night.started_utc <= *started_utc
            && !night.is_same_soak(started_utc, manifest.seed)
    });
    nights
}

/// Returns the findings that comparable soaks in the directory `results` have confirmed. [`earlier`] warns of a
/// file that cannot be read.
pub(crate) fn confirmed(results: &Path, manifest: &SoakManifest) -> Vec<Identity> {
    let Ok((mut nights, _)) = read(&results.join(TREND_FILE)) else {
        return Vec::new();
    };
    let subject = subject(manifest);
    nights.retain(|night| night.subject == subject);
    let findings = nights.into_iter().flat_map(|night| night.findings);
    let identities = BTreeSet::from_iter(findings.filter_map(|finding| finding.confirmed_as));
    identities.into_iter().collect()
}

/// Remembers the soak in `soak_dir` for later ones, unless it is only a part of a soak or showed nothing.
pub(crate) fn remember(soak_dir: &Path, manifest: &SoakManifest, night: Night) {
    let header = &manifest.header;
    let is_whole = header.shard.is_whole() && header.incomplete_shards.is_empty();
    let is_empty = night.conclusive_runs == 0 && night.findings.is_empty();
    if !is_whole || is_empty {
        return;
    }
    let file = trend_file(soak_dir);
    if let Err(error) = add(&file, night) {
        say!("soak: warning: {} was not updated: {error}", file.display());
    }
}

fn trend_file(soak_dir: &Path) -> PathBuf {
    soak_dir.with_file_name(TREND_FILE)
}

/// Returns the soaks in `file` in the order of their starts, and the number of damaged lines.
fn read(file: &Path) -> anyhow::Result<(Vec<Night>, u64)> {
    if !file.exists() {
        return Ok((Vec::new(), 0));
    }
    // Opening a FIFO would block.
    anyhow::ensure!(file.is_file(), "it is not a regular file");
    let bytes = fs::read(file)?;
    let mut nights: Vec<Night> = Vec::new();
    let mut damaged = 0;
    for line in bytes.split(|byte| *byte == b'\n') {
        match serde_json::from_slice(line) {
            Ok(night) => nights.push(night),
            Err(_) => damaged += u64::from(!line.is_empty()),
        }
    }
    nights.sort_by(|a, b| a.started_utc.cmp(&b.started_utc));
    Ok((nights, damaged))
}

/// Adds `night`, or replaces what an earlier end of the same soak wrote. Several soaks can share the file.
fn add(file: &Path, night: Night) -> anyhow::Result<()> {
    let lock = File::create(file.with_file_name(LOCK_FILE))?;
    lock.lock()?;
    let (nights, _) = read(file)?;
    let (mut same_subject, others): (Vec<_>, Vec<_>) = nights
        .into_iter()
        .partition(|other| other.subject == night.subject);
    same_subject.retain(|other| !other.is_same_soak(&night.started_utc, night.seed));
    same_subject.push(night);
    let excess = same_subject.len().saturating_sub(NIGHTS_MAX);
    let mut lines = Vec::new();
    for night in others.iter().chain(&same_subject[excess..]) {
        serde_json::to_writer(&mut lines, night)?;
        lines.push(b'\n');
    }
    Ok(replace(file, &lines)?)
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::manifest::tests::manifest;
    use super::super::soak_run::SoakRun;
    use super::super::soak_run::tests::{ended, passed};
    use super::super::suite::Suite;
    use super::*;
    use crate::signature::tests::sig;
    use crate::soak_run::tests::Ending;
    use plimsoll_driver::Shard;

    /// Returns a ledger with a run that passed, and one for each list of signatures.
    pub(crate) fn ledger(runs: &[&[&str]]) -> Ledger {
        let suite = Suite::of_one_configuration("", "a", Overrides::default());
        let mut ledger = Ledger::new(&suite, Shard::WHOLE);
        ledger.add_run(&passed(0, "a"));
        for (signatures, run) in runs.iter().zip(1..) {
            ledger.add_run(&SoakRun {
                signatures: signatures.iter().copied().map(sig).collect(),
                ..ended(Ending::Invalid, run, "a")
            });
        }
        ledger
    }

    pub(crate) fn night(runs: &[&[&str]]) -> Night {
        Night::new(&ledger(runs), &manifest(), Outcome::Passed)
    }

    fn soak(year: usize, options: &str) -> SoakManifest {
        let mut manifest = manifest();
        manifest.header.started_utc = format!("{year}-01-01T00:00:00Z");
        manifest.options = options.parse().unwrap();
        manifest
    }

    fn finish(soak_dir: &Path, manifest: &SoakManifest) {
        let night = Night::new(&ledger(&[]), manifest, Outcome::Passed);
        remember(soak_dir, manifest, night);
    }

    #[test]
    fn a_finding_is_new_or_back_or_seen_again_or_not_seen() {
        let earlier = [
            night(&[&["back.log.unclassified"], &["long-gone.log.unclassified"]]),
            night(&[&["again.log.unclassified"], &["gone.log.unclassified"]]),
        ];
        let mut trend = Trend {
            earlier: &earlier,
            current: night(&[
                &["new.log.unclassified"],
                &["back.log.unclassified"],
                &["again.log.unclassified"],
            ]),
        };
        assert_eq!(
            [
                "new.log.unclassified",
                "back.log.unclassified",
                "again.log.unclassified"
            ]
            .map(|signature| trend.change(signature)),
            [Change::New, Change::CameBack, Change::SeenAgain].map(Some)
        );
        assert_eq!(trend.not_seen(), [&earlier[1].findings[1]]);
        assert_eq!(trend.latest(2), [&earlier[1], &trend.current]);

        trend.current.conclusive_runs = 0;
        assert!(trend.not_seen().is_empty());
        trend.earlier = &[];
        assert_eq!(trend.change("new.log.unclassified"), None);
    }

    #[test]
    fn a_finding_is_not_new_because_another_of_its_signatures_names_it() {
        let trend = Trend {
            earlier: &[night(&[&[
                "lost.log.unclassified",
                "vanished.log.unclassified",
            ]])],
            current: night(&[&["vanished.log.unclassified", "lost.log.unclassified"]]),
        };
        assert_eq!(
            trend.change("vanished.log.unclassified"),
            Some(Change::SeenAgain)
        );
        assert!(trend.not_seen().is_empty());
    }

    #[test]
    fn only_earlier_soaks_with_the_same_options_are_compared() {
        let out = tempfile::tempdir().unwrap();
        let dir = out.path().join("soak");
        let own = soak(2003, "system=kafka acks=1");
        for other in [
            soak(2001, "acks=1 system=kafka"),
            soak(2002, "system=kafka acks=1 client=java"),
            soak(2004, "system=kafka acks=1"),
            own.clone(),
            own.clone(),
        ] {
            finish(&dir, &other);
        }
        let nights = earlier(&dir, &own);
        assert_eq!(nights.len(), 1);
        assert!(nights[0].started_utc.starts_with("2001"));
        // The soak that ended twice, as after a resume, counts once.
        assert_eq!(earlier(&dir, &soak(2005, "system=kafka acks=1")).len(), 3);
    }

    #[test]
    fn a_confirmed_finding_is_remembered_for_comparable_soaks() {
        let out = tempfile::tempdir().unwrap();
        let first = soak(2001, "system=kafka");
        let night = Night::new(
            &ledger(&[&["lost.log.unclassified"]]),
            &first,
            Outcome::Passed,
        );
        remember(&out.path().join("soak"), &first, night);
        finish(&out.path().join("soak"), &soak(2002, "system=kafka"));
        let count = |options| confirmed(out.path(), &soak(2003, options)).len();
        assert_eq!(["system=kafka", "system=nats"].map(count), [1, 0]);
    }

    #[test]
    fn a_shard_and_an_incomplete_merge_are_not_remembered() {
        let out = tempfile::tempdir().unwrap();
        let dir = out.path().join("soak");
        let (mut shard, mut merge) = (soak(2001, ""), soak(2001, ""));
        shard.header.shard = "1/2".parse().unwrap();
        merge.header.incomplete_shards = vec!["Shard 2/2 is missing".to_owned()];
        finish(&dir, &shard);
        finish(&dir, &merge);
        assert!(earlier(&dir, &soak(2002, "")).is_empty());
        finish(&dir, &soak(2000, ""));
        assert!(earlier(&dir, &shard).is_empty());
        assert_eq!(earlier(&dir, &merge).len(), 1);
    }

    #[test]
    fn a_damaged_line_costs_only_its_own_soak() {
        let out = tempfile::tempdir().unwrap();
        let dir = out.path().join("soak");
        finish(&dir, &soak(2001, ""));
        let intact = fs::read(trend_file(&dir)).unwrap();
        fs::write(trend_file(&dir), [&b"{\"a\xff\n"[..], &intact[..]].concat()).unwrap();
        assert_eq!(earlier(&dir, &soak(2002, "")).len(), 1);
        finish(&dir, &soak(2002, ""));
        assert_eq!(read(&trend_file(&dir)).unwrap().1, 0);
    }

    #[test]
    fn the_oldest_soaks_are_forgotten() {
        let out = tempfile::tempdir().unwrap();
        let dir = out.path().join("soak");
        for year in 2000..=2000 + NIGHTS_MAX {
            finish(&dir, &soak(year, ""));
        }
        let nights = earlier(&dir, &soak(3000, ""));
        assert_eq!(nights.len(), NIGHTS_MAX);
        assert!(nights[0].started_utc.starts_with("2001"));
    }
}
