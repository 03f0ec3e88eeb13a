//! Tests the data and layout of the timeline's lanes.

use serde_json::json;

use super::lane::TimeAxis;
use super::log_curves::{Curve, collect, downsample};
use super::node_states::{NodeState, track};
use super::{faults, labels, logs, lost};
use crate::events::RunEvents;
use crate::tests::script::Script;

/// Returns the successive states of the first node.
fn states(script: Script) -> Vec<NodeState> {
    let history = script.history();
    let events = RunEvents::new(&history);
    track(&events, true)[0]
        .1
        .changes
        .iter()
        .map(|(_, state)| *state)
        .collect()
}

#[test]
fn targets_of_stopping_faults_are_down() {
    use NodeState::{Down, Leader, Paused, Unobserved};
    let during = |fault| states(Script::two_acks().fault(fault, "n1", 1000, 2000));
    for fault in ["kill", "shutdown", "power", "wipe"] {
        assert_eq!(during(fault), [Leader(1), Down, Leader(1)], "{fault}");
    }
    assert_eq!(during("pause"), [Leader(1), Paused, Leader(1)]);
    assert_eq!(during("slow-disk"), [Leader(1)]);
    let custom = json!({"id": 1, "phase": "installed", "targets": ["n1"],
        "description": {"label": "eviction", "effect": "crash"}});
    let script = Script::new().nemesis(1, "evict", custom).nemesis(
        2,
        "evict",
        json!({"id": 1, "phase": "healed"}),
    );
    assert_eq!(states(script), [Down, Unobserved]);
}

#[test]
fn roles_follow_the_newest_epoch() {
    use NodeState::{InSync, Leader, OutOfSync, StaleLeader, Up};
    let script = Script::two_acks()
        .nemesis(1, "observe", json!({"node": "n1", "up": true}))
        .observe(3000, 1, 2, 2, 1, &[2])
        .fail_over();
    assert_eq!(
        states(script),
        [Up, Leader(1), StaleLeader(1), OutOfSync, InSync]
    );
}

#[test]
fn stale_leader_has_a_log_end_but_no_high_watermark() {
    let view = |node: u8, leader: u8, epoch: u8, end: i64| {
        let role = if node == leader { "leader" } else { "follower" };
        json!({"node": format!("n{node}"), "up": true, "partitions": [{"key": "log-0", "role": role,
            "leader": leader, "leader_epoch": epoch, "leo": end, "hw": end, "isr": []}]})
    };
    let history = Script::new()
        .nemesis(100, "observe", view(1, 1, 0, 5))
        .nemesis(1000, "observe", view(2, 2, 1, 5))
        .nemesis(1500, "observe", view(1, 1, 0, 9))
        .nemesis(2000, "observe", view(2, 2, 1, 6))
        .nemesis(3000, "observe", json!({"node": "n1", "up": false}))
        .nemesis(4000, "observe", view(1, 2, 1, 6))
        .history();
    let events = RunEvents::new(&history);
    let curves = &collect(&events)["log-0"];
    let offsets = |curve: &Curve| Vec::from_iter(curve.iter().map(|point| point.1.unwrap_or(-1)));
    assert_eq!(offsets(&curves.high_watermark), [5, 5, 6, 6]);
    assert_eq!(offsets(&curves.log_ends["n1"]), [5, 9, -1, 6, 6]);
    assert!(
        curves
            .leaders
            .iter()
            .map(|(leader, _)| *leader)
            .eq(["n1", "n2"])
    );
    assert!(matches!(curves.truncations[..], [(state, 9, 6)] if state.node == "n1"));
    assert_eq!(curves.max_offset(), 9);
}

#[test]
fn unknown_log_ends_are_not_drawn() {
    let history = Script::new().observe(100, 1, 1, 0, -1, &[]).history();
    assert!(collect(&RunEvents::new(&history)).is_empty());
}

#[test]
fn downsampling_keeps_drops() {
    let mut curve: Curve = (0..100_000).map(|at| (at, Some(at as i64))).collect();
    curve[50_001].1 = Some(7);
    let kept = downsample(&curve, 100_000);
    assert!(kept.len() < 1_600, "{}", kept.len());
    assert!(
        [50_000, 50_001, 99_999]
            .iter()
            .all(|&at| kept.contains(&curve[at]))
    );
}

#[test]
fn curve_has_slopes_drops_and_gaps() {
    let offsets = [Some(3), Some(8), Some(8), None, Some(8), Some(2)];
    let curve = (0..).step_by(1_000_000_000).zip(offsets).collect();
    assert_eq!(
        logs::curve_path(&curve, &|offset| (10 - offset) as f64 * 5.0),
        "M0 35L1000 10H2000M4000 10H5000V40"
    );
}

#[test]
fn axis_steps_are_round() {
    let steps = [0.0, 1.0, 1.5, 7.0, 201.0, 5e6].map(plimsoll_console::numbers::round_step);
    assert_eq!(steps, [1.0, 1.0, 2.0, 10.0, 500.0, 5e6]);
}

#[test]
fn loss_view_ignores_outliers_but_not_a_second_cluster() {
    let view = lost::densest_interval;
    assert_eq!(view((100..150).chain([9_000]).collect()), Some((100, 145)));
    assert_eq!(view((100..110).chain(900..910).collect()), Some((100, 907)));
    assert_eq!(view(vec![7]), Some((7, 7)));
    assert_eq!(view(Vec::new()), None);
}

#[test]
fn longer_label_replaces_the_shorter_one() {
    assert_eq!(
        labels::longest_fitting("leads 3", "3").0,
        r#"<span class="ge7">leads 3</span><span class="ge2 lt7">3</span>"#
    );
    let steps = labels::steps(&"x".repeat(labels::MAX_CHARS));
    assert!(labels::css().contains(&format!(".ge{steps}{{")));
}

/// Lays out faults that start every four seconds and last for two.
fn layout(kinds: &[&str], plot_px: f64) -> Vec<faults::Placement> {
    let add = |script: Script, (kind, at): (&&str, u64)| script.fault(kind, "n1", at, at + 2000);
    let history = kinds
        .iter()
        .zip((0..).step_by(4000))
        .fold(Script::new(), add)
        .history();
    let events = RunEvents::new(&history);
    faults::layout(
        &Vec::from_iter(&events.faults),
        TimeAxis {
            end_ns: events.end_ns,
        },
        plot_px,
    )
}

#[test]
fn twenty_faults_keep_their_labels_without_overlap() {
    for (_, plot_px) in faults::SCREENS {
        let bars = layout(&["pause"; 20], plot_px);
        for (index, bar) in bars.iter().enumerate() {
            assert!(bar.label == "pause n1" && bar.side != "off");
            assert!(bar.extent.start >= 0.0 && bar.extent.end <= plot_px);
            assert!(
                bars[..index]
                    .iter()
                    .all(|other| other.row != bar.row || other.extent.end <= bar.extent.start)
            );
        }
    }
}

#[test]
fn effects_have_separate_rows_and_the_row_count_is_bounded() {
    assert_eq!(layout(&["kill", "pause"], 850.0)[1].row, 1);
    assert!(
        layout(&["kill"; 1000], 850.0)
            .iter()
            .all(|bar| bar.row < faults::MAX_ROWS)
    );
}

#[test]
fn a_change_of_the_isr_starts_a_new_label() {
    let history = Script::two_acks().fail_over().history();
    let events = RunEvents::new(&history);
    let partitions = collect(&events);
    let leaders = partitions["log-0"].leaders.iter();
    let labels = Vec::from_iter(leaders.map(|(leader, state)| (*leader, state.isr.len())));
    assert_eq!(labels, [("n1", 2), ("n2", 1), ("n2", 2)]);
}
