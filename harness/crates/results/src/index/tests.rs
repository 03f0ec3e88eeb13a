//! Tests how the index follows the contents of its directory.

use plimsoll_report::{Effect, RunSummary};
use serde_json::json;

use super::*;
use plimsoll_driver::index_entry::StoredHeadline;

const NAME: &str = "20260102T030405Z-log-7";

fn write_run(out: &Path, name: &str, summary: Option<serde_json::Value>) -> anyhow::Result<()> {
    let dir = out.join(name);
    fs::create_dir_all(&dir)?;
    let test = json!({ "started_utc": "2026-01-02T03:04:05Z", "seed": 7,
        "options": ["system=kafka", "acks=1", "out=x"] });
    replace(&dir.join("test.json"), test.to_string().as_bytes())?;
    if let Some(summary) = summary {
        replace(&dir.join(RunSummary::FILE), summary.to_string().as_bytes())?;
    }
    Ok(())
}

fn valid() -> Option<serde_json::Value> {
    Some(json!({ "result": "passed", "valid": true, "acked": 5, "lost_acked": 0 }))
}

fn set_modified(path: &Path, seconds: u64) -> std::io::Result<()> {
    File::open(path)?.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))
}

#[test]
fn each_kind_of_verdict_has_its_own_outcome() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    let without_result =
        |result, reason| Some(json!({ "result": result, "valid": "unknown", "reason": reason }));
    for (verdict, outcome, summary) in [
        (None, Outcome::Incomplete, "Still running"),
        (valid(), Outcome::Passed, "5 acknowledged, 0 lost"),
        (
            Some(json!({
                "result": "loss-permitted", "valid": true, "lost_acked": 2,
                "write_downtime": {"kind": "measured", "ms": 1500}
            })),
            Outcome::Permitted(Effect::Loss),
            "2 lost, write downtime: 1.5 s",
        ),
        (
            Some(json!({
                "result": "loss-permitted", "valid": true,
                "unacknowledged": 5, "missing_unacknowledged": 2
            })),
            Outcome::Permitted(Effect::Loss),
            "5 sent with acks=0, 2 missing",
        ),
        (
            Some(
                json!({ "result": "anomaly-forbidden", "valid": false, "violations": {"g1a": 1} }),
            ),
            Outcome::Forbidden(Effect::Anomaly),
            "not measured",
        ),
        (
            without_result("inconclusive", "no final read"),
            Outcome::Inconclusive,
            "no final read",
        ),
        (
            without_result("inconclusive", "the harness failed: disk full"),
            Outcome::Inconclusive,
            "disk full",
        ),
        (
            without_result("harness-failed", "disk full"),
            Outcome::HarnessFailed,
            "disk full",
        ),
        (
            Some(json!("garbage")),
            Outcome::Inconclusive,
            "Cannot be read",
        ),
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
fn an_unfinished_campaign_is_incomplete_unless_it_has_a_violation() -> anyhow::Result<()> {
    for (result, is_finished, outcome) in [
        ("loss-permitted", true, Outcome::Permitted(Effect::Loss)),
        ("loss-permitted", false, Outcome::Incomplete),
        ("passed", false, Outcome::Incomplete),
        ("loss-forbidden", false, Outcome::Forbidden(Effect::Loss)),
    ] {
        let stored = serde_json::from_value(json!({ "result": result, "headline": "Text." }))?;
        assert_eq!(
            StoredHeadline::describe(Some(stored), is_finished),
            (outcome, "Text.".to_owned())
        );
    }
    assert_eq!(StoredHeadline::describe(None, true).0, Outcome::Incomplete);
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
    let lost = r#"{"result": "loss-forbidden", "valid": false}"#;
    fs::write(old.join(RunSummary::FILE), lost)?;
    write_run(out, "recent", valid())?;
    let entries = update(out)?;
    assert_eq!((entries.len(), &entries[0]), (2, &first));
    assert_eq!(rebuild(out)?[0].outcome, Outcome::Forbidden(Effect::Loss));
    write_run(out, "old", valid())?;
    set_modified(&old, 2)?;
    assert_eq!(update(out)?[0].outcome, Outcome::Passed);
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
            .filter(|entry| entry.outcome == Outcome::Passed)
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
