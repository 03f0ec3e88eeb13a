use std::path::Path;

use plimsoll_console::Screen;
use plimsoll_report::render;

use super::{latency, partitions};
use crate::classification::tests::{figures, losing};
use crate::figures::Behavior;
use crate::latency::{Curve, Latency};
use crate::rows::{Row, rows};
use crate::run::RowResult;

fn completed(label: &str, figures: Behavior) -> RowResult {
    RowResult {
        row: Row {
            label: label.into(),
            meaning: String::new(),
            overrides: Default::default(),
        },
        figures: Ok(figures),
        run: Some("one".into()),
        system: String::new(),
    }
}

fn failed(reason: &str) -> RowResult {
    RowResult {
        figures: Err(reason.into()),
        ..completed("zookeeper", Behavior::default())
    }
}

fn page(results: &[RowResult]) -> String {
    render::html(&partitions::document(results, Path::new("")))
}

fn curve(scheme: &str, round_trips: Option<f64>) -> Curve {
    let points = [50, 0, 10].map(|rtt_ms| {
        let ms = round_trips.map(|trips| 1.0 + trips * rtt_ms as f64);
        Latency {
            rtt_ms,
            read_ms: ms,
            write_ms: ms,
        }
    });
    Curve {
        scheme: scheme.into(),
        points: points.into(),
    }
}

#[track_caller]
fn assert_in_order(mut text: &str, parts: &[&str]) {
    for part in parts {
        text = text.split_once(part).expect(part).1;
    }
}

#[test]
fn summarizes_and_groups_schemes_by_class() {
    let lossy = Behavior {
        stale_reads: 150,
        run: losing(40),
        ..figures(1.0, 1.0)
    };
    let html = page(&[
        failed("java is not installed"),
        completed("async", lossy),
        completed("local", figures(1.0, 0.0)),
        completed("raft", figures(0.0, 0.0)),
    ]);
    assert_in_order(
        &html,
        &[
            "1 of 3 schemes stayed consistent (CP), and 1 stayed available (AP).",
            "1 scheme stayed available only for reads.",
            "<b>CP</b>",
            "<b>raft</b>",
            "<b>AP for reads</b>",
            "<b>local</b>",
            "<b>AP</b>",
            "<b>async</b>",
            "<div class=\"anomalies\">",
            "15.0 % stale",
            "8.0 % lost",
            "java is not installed",
        ],
    );
}

#[test]
fn a_terminal_gets_the_definitions_of_what_the_tables_name() {
    let run = Behavior {
        level: "monotonic-reads+read-your-writes".into(),
        ..figures(0.0, 1.0)
    };
    let mut result = completed("quorum:W=1,R=3", run);
    result.row.meaning = "There is no leader.".into();
    let document = partitions::document(&[result], Path::new(""));
    let text = render::terminal(&document, Screen::PLAIN);
    assert_in_order(
        &text,
        &[
            "- quorum: W=1, R=3: There is no leader.",
            "- AP for writes: An isolated node",
            "- monotonic-reads: No client",
            "- read-your-writes: Each client",
        ],
    );
    assert!(
        !text.contains("- CP:") && !text.contains("- eventual:"),
        "{text}"
    );
}

#[test]
fn links_only_to_existing_reports() {
    let dir = tempfile::tempdir().unwrap();
    let results = [completed("raft", figures(0.0, 0.0))];
    let html = || render::html(&partitions::document(&results, dir.path()));
    assert!(!html().contains("href="));
    std::fs::create_dir_all(dir.path().join("runs/one")).unwrap();
    std::fs::write(dir.path().join("runs/one/report.html"), "").unwrap();
    assert!(html().contains("<a href=\"runs/one/report.html\">raft</a>"));
}

#[test]
fn unmeasured_values_are_not_plotted() {
    let html = page(&[completed("idle", Behavior::default())]);
    assert_eq!(html.matches("no data</b>").count(), 8);
    assert!(html.contains("loss not measured") && !html.contains("NaN"));
    let html = render::html(&latency::document(&[curve("idle", None)]));
    assert_in_order(&html, &["No write was acknowledged.", "- / -"]);
    assert!(!html.contains("<path"));
}

#[test]
fn explains_why_no_scheme_ran() {
    let html = page(&[failed("disk full"), failed("no java")]);
    assert_in_order(
        &html,
        &[
            "CAP, 2 schemes, 2 not run",
            "No scheme could be run.",
            "disk full",
            "no java",
        ],
    );
    assert!(!html.contains("<figure"));
}

#[test]
fn escapes_untrusted_text() {
    const HOSTILE: &str = "<img src=x onerror=y>\"'\u{202e}\u{1b}[2J";
    let figures = Behavior {
        level: HOSTILE.into(),
        ..Behavior::default()
    };
    for html in [
        page(&[completed(HOSTILE, figures), failed(HOSTILE)]),
        render::html(&latency::document(&[curve(HOSTILE, Some(1.0))])),
    ] {
        assert!(html.contains("&lt;img"));
        assert!(!html.contains("<img") && !html.contains(['\u{202e}', '\u{1b}']));
    }
}

#[test]
fn latency_report_separates_synchronous_schemes_and_sorts_labels() {
    let curves = [
        curve("async", Some(0.0)),
        curve("raft", Some(1.0)),
        curve("quorum", Some(2.0)),
    ];
    assert_in_order(
        &render::html(&latency::document(&curves)),
        &[
            "of 50 ms, writes took 51 ms to 101 ms in 2 schemes and 1.0 ms in 1 scheme.",
            "> quorum<",
            "> raft<",
            "> async<",
            "<figcaption>Reads",
        ],
    );
}

#[test]
fn tables_fit_80_columns_without_splitting_words() {
    let results = Vec::from_iter(
        rows(&[], &[])
            .iter()
            .map(|row| completed(&row.label, figures(1.0, 0.0))),
    );
    let screen = Screen {
        columns: 80,
        color: false,
    };
    let text = render::terminal(&partitions::document(&results, Path::new("")), screen);
    assert!(
        text.lines().all(|line| line.chars().count() <= 80),
        "{text}"
    );
    assert_eq!(text.matches("last-write-wins").count(), 4, "{text}");
}
