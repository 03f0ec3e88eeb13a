//! Maintains `index.html` in a results directory.
//!
//! An update reconciles the page with the directory: it reads only the results that are new or have
//! changed, and drops those that are gone. It therefore also repairs whatever a killed process left
//! out. Writers take turns, and the page is replaced atomically.
//!
//! To list another kind of campaign, add its manifest to `READERS` and call [`update_or_warn`] when
//! the campaign ends.

mod run;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::{self, DirEntry, File, TryLockError};
use std::io::ErrorKind;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, bail};
use plimsoll_console::text::join;
use plimsoll_engine::run_dir::replace;
use plimsoll_report::Outcome;
pub use plimsoll_report::index::FILE;
use plimsoll_report::index::{self, Entry};

use plimsoll_audit::AuditManifest;
use plimsoll_cap::CapManifest;
use plimsoll_compare::CompareManifest;
use plimsoll_driver::index_entry::campaign_entry;

const LOCK_FILE: &str = ".index.lock";
/// Bounds the wait for a writer that is stopped while it holds the lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(30);
/// Timestamps are coarse, so a result this recent could change again without a new timestamp.
const RECENT: Duration = Duration::from_secs(2);

/// Describes the result at a path, or returns `None` if it is of another kind. The entry's link is
/// relative to that path.
type Reader = fn(&Path) -> anyhow::Result<Option<Entry>>;

const READERS: [(&str, Reader); 5] = [
    ("test", run::entry),
    ("audit", campaign_entry::<AuditManifest>),
    ("soak", plimsoll_soak::index_entry),
    ("compare", campaign_entry::<CompareManifest>),
    ("cap", campaign_entry::<CapManifest>),
];

/// Updates the index of `out`, if that directory exists. A failure is only a warning.
pub fn update_or_warn(out: &Path) {
    if index::is_disabled() || !out.is_dir() {
        return;
    }
    if let Err(error) = update(out) {
        say!("plimsoll: warning: the results index was not updated: {error:#}");
    }
}

/// Updates the index that lists `dir`, if there is one. The parent of a directory that the user
/// chose is not necessarily a results directory.
pub fn update_parent_or_warn(dir: &Path) {
    let dir = dir.canonicalize().unwrap_or_default();
    if let Some(out) = dir.parent().filter(|out| index::exists_in(out)) {
        update_or_warn(out);
    }
}

/// Updates the index of `out` and returns its entries. A directory without results gets no index.
///
/// # Errors
/// If I/O fails, or `index.html` exists and is not an index.
pub fn update(out: &Path) -> anyhow::Result<Vec<Entry>> {
    reconcile(out, true)
}

/// Like [`update`], but reads every result again.
///
/// # Errors
/// The same as [`update`].
pub fn rebuild(out: &Path) -> anyhow::Result<Vec<Entry>> {
    reconcile(out, false)
}

fn reconcile(out: &Path, reuses_entries: bool) -> anyhow::Result<Vec<Entry>> {
    let file = out.join(FILE);
    if !file.exists() && list(out)?.all(|(name, _)| read_entry(out, name).is_none()) {
        return Ok(Vec::new());
    }
    let _lock = lock(out)?;
    let mut known = read_index(&file)?;
    let mut entries = Vec::with_capacity(known.len() + 1);
    for (name, item) in list(out)? {
        let modified_ns = settled_modification_ns(&item);
        let is_current = |entry: &Entry| modified_ns.is_some() && entry.modified_ns == modified_ns;
        let kept = known
            .remove(&name)
            .filter(|entry| reuses_entries && is_current(entry));
        let entry = kept.or_else(|| read_entry(out, name));
        entries.extend(entry.map(|entry| Entry {
            modified_ns,
            ..entry
        }));
    }
    // Keep the entries of deleted soaks, so that the trend survives on CI systems that do not keep
    // result directories.
    let deleted_soaks = known.into_values().filter(|entry| entry.trend.is_some());
    entries.extend(deleted_soaks.map(|entry| Entry {
        link: None,
        modified_ns: None,
        ..entry
    }));
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    replace(&file, index::render(&entries).as_bytes())?;
    Ok(entries)
}

/// Lists the candidates for entries. `latest` is a link, or a copy if a transfer followed links.
fn list(out: &Path) -> anyhow::Result<impl Iterator<Item = (String, DirEntry)>> {
    let items = fs::read_dir(out).with_context(|| format!("reading {}", out.display()))?;
    let named = items
        .flatten()
        .filter_map(|item| Some((item.file_name().into_string().ok()?, item)));
    Ok(named.filter(|(name, _)| name != "latest" && !name.starts_with('.')))
}

fn lock(out: &Path) -> anyhow::Result<File> {
    let path = out.join(LOCK_FILE);
    let context = || format!("locking {}", path.display());
    let file = File::options()
        .create(true)
        .append(true)
        .open(&path)
        .with_context(context)?;
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(error).with_context(context),
            Err(TryLockError::WouldBlock) if Instant::now() > deadline => {
                bail!("another process holds {}", path.display())
            }
            Err(TryLockError::WouldBlock) => std::thread::sleep(Duration::from_millis(10)),
        }
    }
}

fn read_index(file: &Path) -> anyhow::Result<BTreeMap<String, Entry>> {
    let page = match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(BTreeMap::new()),
        page => page.with_context(|| format!("reading {}", file.display()))?,
    };
    let entries = index::entries(&String::from_utf8_lossy(&page)).with_context(|| {
        format!(
            "{} was not written by plimsoll; move it or use another directory",
            file.display()
        )
    })?;
    Ok(entries
        .into_iter()
        .map(|entry| (entry.name.clone(), entry))
        .collect())
}

/// Returns the modification time of a result, unless it is too recent to detect further changes.
/// Results are written by creating or renaming files, which changes their directory's timestamp.
fn settled_modification_ns(item: &DirEntry) -> Option<u64> {
    let modified = item.metadata().ok()?.modified().ok()?;
    let since_epoch = modified.duration_since(SystemTime::UNIX_EPOCH).ok()?;
    let is_settled = modified.elapsed().is_ok_and(|age| age > RECENT);
    if !is_settled {
        return None;
    }
    u64::try_from(since_epoch.as_nanos()).ok()
}

/// Describes the result `name`. One that cannot be read is listed as inconclusive, with the reason.
fn read_entry(out: &Path, name: String) -> Option<Entry> {
    let path = out.join(&name);
    let (kind, mut entry) = READERS.iter().find_map(|(kind, read)| {
        let entry = read(&path).transpose()?.unwrap_or_else(|error| Entry {
            outcome: Outcome::Inconclusive,
            summary: format!("Cannot be read: {}", error.root_cause()),
            ..Entry::default()
        });
        Some((kind, entry))
    })?;
    if entry.kind.is_empty() {
        entry.kind = (*kind).to_owned();
    }
    // A result that cannot be read still has a place in the order.
    if entry.started.is_empty() {
        entry.started = start_time_in(&name).unwrap_or_default();
    }
    let report = entry.link.take().unwrap_or_default();
    entry.link = Some(join([&name, &report], "/"));
    Some(Entry { name, ..entry })
}

/// Converts the prefix of a name such as `20260102T030405Z-cap-1` to RFC 3339.
fn start_time_in(name: &str) -> Option<String> {
    let parts = [0..4, 4..6, 6..11, 11..13, 13..16].map(|range| name.get(range));
    let [year, month, day_and_hour, minute, second] = parts;
    let time = format!(
        "{}-{}-{}:{}:{}",
        year?, month?, day_and_hour?, minute?, second?
    );
    humantime::parse_rfc3339(&time).is_ok().then_some(time)
}
