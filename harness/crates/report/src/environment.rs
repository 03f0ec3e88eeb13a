//! Describes the machine of a run, so that a reader can interpret its timings.

use std::fs;

use procfs_core::{FromRead, LoadAverage, Meminfo};

/// Returns names and values that describe this build and machine. Unavailable values are omitted.
pub fn host() -> Vec<(String, String)> {
    let profile = if cfg!(debug_assertions) {
        "debug build"
    } else {
        "release build"
    };
    let cpus = std::thread::available_parallelism().map(|cpus| match cpus.get() {
        1 => "1 core".to_owned(),
        cpus => format!("{cpus} cores"),
    });
    let kernel = first_line("/proc/sys/kernel/osrelease").map(|release| format!("Linux {release}"));
    let facts = [
        (
            "plimsoll",
            Some(format!("{}, {profile}", env!("CARGO_PKG_VERSION"))),
        ),
        ("kernel", kernel),
        ("processors", cpus.ok()),
        ("memory", memory()),
        ("load", load()),
        (
            "clock",
            Some("monotonic, shared by all nodes and clients".to_owned()),
        ),
    ];
    let known = facts.into_iter();
    known
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect()
}

/// Returns the description of a simulated run, which does not depend on the machine.
pub fn simulated() -> Vec<(String, String)> {
    let facts = [
        ("plimsoll", env!("CARGO_PKG_VERSION")),
        ("clock", "virtual, one for all nodes and clients"),
    ];
    let facts = facts.map(|(name, value)| (name.to_owned(), value.to_owned()));
    facts.into()
}

fn first_line(path: &str) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    text.lines().next().map(str::to_owned)
}

fn memory() -> Option<String> {
    let bytes = Meminfo::from_file("/proc/meminfo").ok()?.mem_total;
    Some(format!("{:.1} GiB", bytes as f64 / f64::from(1 << 30)))
}

fn load() -> Option<String> {
    let LoadAverage {
        one, five, fifteen, ..
    } = LoadAverage::from_file("/proc/loadavg").ok()?;
    Some(format!("{one:.2} {five:.2} {fifteen:.2} (1, 5, 15 min)"))
}
