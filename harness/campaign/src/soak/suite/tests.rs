//! Tests for suite parsing and its error messages.

use plimsoll_spec::options::Key;

use super::*;

fn parse_error(text: &str) -> String {
    Suite::parse("mine.toml", text, &Default::default())
        .expect_err("an invalid suite")
        .to_string()
}

#[test]
fn the_built_in_suite_has_real_and_simulated_cells_and_canaries() {
    let suite = Suite::parse(BUILT_IN_NAME, BUILT_IN, &Default::default()).expect("valid input");
    assert!(suite.cells.len() > 20, "{}", suite.cells.len());
    let mut bugs: Vec<&str> = suite.canaries.iter().map(|c| c.bug.as_str()).collect();
    bugs.sort_unstable();
    bugs.dedup();
    assert!(bugs.len() >= 10, "{bugs:?}");
    assert_eq!(bugs.len(), suite.canaries.len(), "bugs must be unique");
    let simulated = |overrides: &Overrides| overrides.contains(Key::Simulate);
    let (cells, canaries) = (&suite.cells, &suite.canaries);
    for is_simulated in [true, false] {
        assert!(
            cells
                .iter()
                .any(|cell| simulated(&cell.overrides) == is_simulated)
        );
        assert!(
            canaries
                .iter()
                .any(|canary| simulated(&canary.overrides) == is_simulated)
        );
    }
}

#[test]
fn lists_expand_into_named_cells() {
    let text = "[test]\ntime-limit='9s'\n[[run]]\nname='a'\nweight=3\n[run.test]\nacks=['1','all']\n\
                faults=['kill','pause']\nidempotent=false\n";
    let suite = Suite::parse("mine.toml", text, &Default::default()).expect("valid input");
    let names: Vec<&str> = suite.cells.iter().map(|c| c.name.as_str()).collect();
    assert_eq!(
        names,
        [
            "a [acks=1 faults=kill]",
            "a [acks=1 faults=pause]",
            "a [acks=all faults=kill]",
            "a [acks=all faults=pause]"
        ]
    );
    let last = suite.cells.last().expect("four");
    assert_eq!(last.weight, 3);
    assert_eq!(
        last.overrides.flags().trim(),
        "--acks all --faults pause --idempotent=false --time-limit 9s"
    );
}

#[test]
fn given_options_replace_those_of_the_suite_without_misnaming_cells() {
    let text = "[test]\nrate=9\n[[run]]\nname='a'\ntest.acks=['1','all']\n";
    let suite = Suite::parse("mine.toml", text, &"acks=0".parse().unwrap()).expect("valid input");
    let cells = suite
        .cells
        .iter()
        .map(|it| it.name.clone() + &it.overrides.flags());
    assert_eq!(Vec::from_iter(cells), ["a --rate 9 --acks 0"]);
}

#[test]
fn scenario_options_override_suite_defaults() {
    let text = "[test]\ntime-limit='9s'\nrate=100\n[[run]]\nname='a'\n[run.test]\n\
                scenario=['rolling-restart']\n";
    let suite = Suite::parse("mine.toml", text, &Default::default()).expect("valid input");
    assert_eq!(
        suite.cells[0].overrides.flags(),
        " --scenario rolling-restart --rate 100"
    );
}

#[test]
fn an_unknown_key_is_an_error_with_file_and_line() {
    let error = parse_error("title='t'\n[[run]]\nname='a'\nwieght=3\n");
    assert!(
        error.contains("mine.toml") && error.contains("line 4"),
        "{error}"
    );
    assert!(error.contains("wieght"), "{error}");
}

#[test]
fn a_bad_value_is_an_error_with_file_line_and_field() {
    for (text, line, field, reason) in [
        (
            "[[run]]\nname='a'\n[run.test]\nacks='some'\n",
            4,
            "test.acks",
            "some",
        ),
        (
            "[[run]]\nname='a'\n[run.test]\nackz='all'\n",
            4,
            "test.ackz",
            "did you mean acks?",
        ),
        (
            "[[run]]\nname='a'\n[run.test]\nseed=3\n",
            4,
            "test.seed",
            "the soak sets",
        ),
        (
            "[[run]]\nname='a'\n[run.test]\nacks=[]\n",
            4,
            "test.acks",
            "empty",
        ),
        (
            "[[run]]\nname='a'\n[run.test]\nmin-insync=4\n",
            2,
            "\"a\"",
            "--min-insync 4",
        ),
        ("[[run]]\nname='a'\nweight=0\n", 3, "weight", "1 to"),
        (
            "[[run]]\nname='a'\n[[run]]\nname='a'\n",
            4,
            "name",
            "duplicate",
        ),
        (
            "[canaries]\nevery='soon'\n[[run]]\nname='a'\n",
            2,
            "every",
            "number",
        ),
        (
            "[[run]]\nname='a'\n[[canary]]\nbug='none'\nexpect='x'\n",
            4,
            "bug",
            "known bugs",
        ),
        (
            "[[run]]\nname='a'\n[[canary]]\nbug='ignores-deposition'\nexpect='loss'\n",
            5,
            "expect",
            "lost-write",
        ),
    ] {
        let error = parse_error(text);
        let source = format!("suite mine.toml, line {line}: ");
        assert!(error.starts_with(&source), "{text}: {error}");
        assert!(
            error.contains(field) && error.contains(reason),
            "{text}: {error}"
        );
    }
    assert!(parse_error("title='t'\n").contains("[[run]]"));
}

#[test]
fn rejects_too_many_cells_before_expanding_them() {
    let hundred = (2..102).collect::<Vec<u32>>();
    let list = |option: &str| format!("{option}={hundred:?}\n");
    let run_options: String = [
        "concurrency",
        "partitions",
        "rate",
        "retries",
        "settle-limit",
    ]
    .map(list)
    .concat();
    let error = parse_error(&format!("[[run]]\nname='a'\n[run.test]\n{run_options}"));
    assert!(
        error.starts_with("suite mine.toml, line 5: ") && error.contains("10000 cells or more"),
        "{error}"
    );
    // Each list is within the limit, but their product is not.
    let (suite_list, run_list) = (list("rate"), list("concurrency"));
    let error = parse_error(&format!(
        "[test]\n{suite_list}[[run]]\nname='a'\n[run.test]\n{run_list}"
    ));
    assert!(
        error.starts_with("suite mine.toml, line 2: ") && error.contains("cells or more"),
        "{error}"
    );
}

#[test]
fn the_clients_suite_has_six_cells_per_library() {
    let suite = Suite::parse(
        "clients.toml",
        include_str!("../../../../suites/clients.toml"),
        &Default::default(),
    );
    assert_eq!(suite.expect("valid").cells.len(), 30);
}

#[test]
fn the_kafka_traffic_suite_has_twenty_cells() {
    let text = include_str!("../../../../suites/kafka-traffic.toml");
    assert_eq!(
        Suite::parse("kafka-traffic.toml", text, &Default::default())
            .expect("valid")
            .cells
            .len(),
        20
    );
}
