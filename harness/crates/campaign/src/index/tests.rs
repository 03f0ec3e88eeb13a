//! Tests how the index follows the contents of its directory.

use serde_json::json;

use super::*;

const NAME: &str = "20260102T030405Z-log-7";

fn write_run(out: &Path, name: &str, verdict: Option<serde_json::Value>) -> anyhow::Result<()> {
    let dir = out.join(name);
    fs::create_dir_all(&dir)?;
    let test = json!({ "started_utc": "2026-01-02T03:04:05Z", "seed": 7,
        "options": ["system=kafka", "acks=1", "out=x"] });
    replace(&dir.join("test.json"), test.to_string().as_bytes())?;
    if let Some(verdict) = verdict {
        replace(&dir.join("verdict.json"), verdict.to_string().as_bytes())?;
    }
    Ok(())
}

fn valid() -> Option<serde_json::Value> {
    Some(json!({ "valid": true, "acked": 5, "lost_acked": 0 }))
}

fn set_modified(path: &Path, seconds: u64) -> std::io::Result<()> {
    File::open(path)?.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))
}

#[test]
fn each_kind_of_verdict_has_its_own_outcome() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    let unknown = |reason| Some(json!({ "valid": "unknown", "reason": reason }));
    for (verdict, outcome, summary) in [
        (None, Outcome::Incomplete, "Still running"),
        (valid(), Outcome::Valid, "5 acknowledged, 0 lost"),
        (
            Some(json!({ "valid": true, "acked": 5, "lost_acked": 2 })),
            Outcome::LossPermitted,
            "2 lost",
        ),
        (
            Some(json!({ "valid": false, "violations": ["g1a"] })),
            Outcome::Invalid,
            "not measured",
        ),
        (unknown("no final read"), Outcome::Unknown, "no final read"),
        (
            unknown("the harness failed: disk full"),
            Outcome::Unknown,
            "disk full",
        ),
        (
            Some(
                json!({ "valid": "unknown", "reason": "disk full", "harness_failure": "disk full" }),
            ),
            Outcome::HarnessFailure,
            "disk full",
        ),
        (Some(json!("garbage")), Outcome::Unknown, "Cannot be read"),
    ] {
        write_run(out.path(), NAME, verdict)?;
        let entries = update(out.path())?;
        assert_eq!(entries[0].outcome, outcome);
        assert!(entries[0].summary.contains(summary), "{entries:?}");
        assert_eq!(entries[0].started, "2026-01-02T03:04:05Z");
    }
    Ok(())
}

#[test]
fn only_new_and_changed_results_are_read() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    let (out, old) = (out.path(), out.path().join("old"));
    write_run(out, "old", valid())?;
    set_modified(&old, 1)?;
    let first = update(out)?.remove(0);
    assert_eq!(
        (&*first.system, &*first.settings),
        ("kafka", "--acks 1 --seed 7")
    );
    // Writing in place leaves the directory's timestamp alone.
    fs::write(old.join("verdict.json"), r#"{"valid": false}"#)?;
    write_run(out, "recent", valid())?;
    let entries = update(out)?;
    assert_eq!((entries.len(), &entries[0]), (2, &first));
    assert_eq!(rebuild(out)?[0].outcome, Outcome::Invalid);
    write_run(out, "old", valid())?;
    set_modified(&old, 2)?;
    assert_eq!(update(out)?[0].outcome, Outcome::Valid);
    Ok(())
}

#[test]
fn a_deleted_run_is_dropped_and_a_deleted_soak_stays_in_the_trend() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    let entry = |name: &str, trend| Entry {
        name: name.into(),
        link: Some(name.into()),
        trend,
        ..Entry::default()
    };
    let before = [
        entry("run", None),
        entry("soak", Some(index::TrendPoint::default())),
    ];
    fs::write(out.path().join(FILE), index::render(&before))?;
    assert_eq!(
        update(out.path())?,
        [Entry {
            link: None,
            ..before[1].clone()
        }]
    );
    Ok(())
}

#[test]
fn concurrent_writers_lose_no_entry() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    let out = out.path();
    // A writer that was killed leaves this behind.
    fs::write(out.join(".index.html.new"), "<html")?;
    std::thread::scope(|scope| {
        for writer in 0..8 {
            scope.spawn(move || {
                for run in 0..5 {
                    write_run(out, &format!("{writer}-{run}"), valid()).expect("a run");
                    update(out).expect("an update");
                }
            });
        }
    });
    let entries = read_index(&out.join(FILE))?;
    assert_eq!(
        entries
            .values()
            .filter(|entry| entry.outcome == Outcome::Valid)
            .count(),
        40
    );
    Ok(())
}

#[test]
fn a_directory_without_results_and_another_page_are_left_alone() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    assert!(update(out.path())?.is_empty());
    assert_eq!(fs::read_dir(out.path())?.count(), 0);
    write_run(out.path(), NAME, valid())?;
    fs::write(out.path().join(FILE), "my site")?;
    assert!(update(out.path()).is_err_and(|error| error.to_string().contains("not written by")));
    assert_eq!(fs::read_to_string(out.path().join(FILE))?, "my site");
    Ok(())
}
