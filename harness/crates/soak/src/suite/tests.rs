//! Tests for suites and their error messages.

use super::*;

const RUN: &str = "[[soak.run]]\nname='a'\n";

fn parse_error(text: &str) -> String {
    Suite::parse("mine.toml", text).expect_err(text).to_string()
}

fn configurations(suite: &Suite) -> Vec<String> {
    let describe = |configuration: &WeightedConfiguration| {
        configuration.name.clone() + &configuration.overrides.flags()
    };
    suite.configurations.iter().map(describe).collect()
}

#[test]
fn the_nightly_suite_has_real_and_simulated_configurations_and_canaries() {
    let suite = Suite::parse("nightly", include_str!("../../../../suites/nightly.toml")).unwrap();
    assert_eq!(suite.configurations.len(), 41);
    let mut bugs: Vec<&str> = suite.canaries.iter().map(|c| c.bug.as_str()).collect();
    bugs.sort_unstable();
    bugs.dedup();
    assert!(bugs.len() >= 10, "{bugs:?}");
    assert_eq!(bugs.len(), suite.canaries.len(), "bugs must be unique");
    for is_simulated in [true, false] {
        let matches = |options: &Overrides| options.contains(Key::Simulate) == is_simulated;
        assert!(
            suite
                .configurations
                .iter()
                .any(|configuration| matches(&configuration.overrides))
        );
        assert!(
            suite
                .canaries
                .iter()
                .any(|canary| matches(&canary.overrides))
        );
    }
}

#[test]
fn the_other_suites_of_the_repository_are_valid() {
    for (name, count) in [
        ("clients", 30),
        ("kafka-traffic", 20),
        ("machine-kafka", 6),
        ("machine-nats", 6),
    ] {
        let file = format!("{}/../../suites/{name}.toml", env!("CARGO_MANIFEST_DIR"));
        let suite = Suite::parse(name, &std::fs::read_to_string(file).unwrap()).unwrap();
        assert_eq!(suite.configurations.len(), count, "{name}");
    }
}

#[test]
fn arrays_expand_into_named_configurations() {
    let text = format!("[soak]\nrate=[8,9]\n{RUN}weight=3\nfaults=[['kill'],['kill','pause']]\n");
    let suite = Suite::parse("mine.toml", &text).unwrap();
    assert_eq!(
        configurations(&suite),
        [
            "a [faults=kill rate=8] --rate 8 --faults kill",
            "a [faults=kill rate=9] --rate 9 --faults kill",
            "a [faults=kill,pause rate=8] --rate 8 --faults kill,pause",
            "a [faults=kill,pause rate=9] --rate 9 --faults kill,pause",
        ]
    );
    assert!(
        suite
            .configurations
            .iter()
            .all(|configuration| configuration.weight == 3)
    );
}

#[test]
fn given_options_replace_those_of_a_run_but_not_those_of_a_canary() {
    let text = format!(
        "{RUN}acks=[1,'all']\nrate=8\n[[soak.canary]]\nbug='read-above-hw'\nanomalies='lost-write'"
    );
    let table = Table::parse("mine.toml", &text).unwrap().take_table("soak");
    let defaults = Matrix::from(&"rate=9 nodes=5".parse().unwrap());
    let suite = Suite::new(table.unwrap(), &defaults, &"acks=0".parse().unwrap()).unwrap();
    assert_eq!(configurations(&suite), ["a --nodes 5 --rate 8 --acks 0"]);
    assert_eq!(suite.canaries[0].overrides.flags(), " --bug read-above-hw");
}

#[test]
fn an_incident_runs_on_the_sites_of_the_suite() {
    let text = format!("[soak]\nsites=2\n{RUN}scenario='rack-outage'");
    let suite = Suite::parse("mine.toml", &text).unwrap();
    assert_eq!(
        configurations(&suite),
        ["a --set sites=2 --scenario rack-outage"]
    );
}

#[test]
fn the_scenario_of_a_run_overrides_the_defaults() {
    let text = format!("[soak]\ntime-limit='9s'\nrate=100\n{RUN}scenario='rolling-restart'");
    let suite = Suite::parse("mine.toml", &text).unwrap();
    assert_eq!(
        configurations(&suite),
        ["a --rate 100 --scenario rolling-restart"]
    );
}

#[test]
fn an_error_has_the_file_the_line_and_the_reason() {
    let hundred = Vec::from_iter(2..102);
    let canary = |keys: &str| format!("[[soak.canary]]\n{keys}");
    for (rest, line, reason) in [
        ("wieght=3".to_owned(), 3, "`wieght` (did you mean weight?)"),
        ("ackz='all'".to_owned(), 3, "did you mean acks?"),
        ("acks='some'".to_owned(), 3, "'some' for `acks`"),
        ("seed=3".to_owned(), 3, "the soak sets `seed`"),
        ("min-insync=4".to_owned(), 1, "run \"a\": --min-insync 4"),
        ("weight=0".to_owned(), 3, "`weight` must be a number from 1"),
        (RUN.to_owned(), 3, "duplicate name"),
        ("[[soak.run]]".to_owned(), 3, "needs a `name`"),
        (
            format!("rate={hundred:?}\nretries={hundred:?}"),
            1,
            "more than 2000 configurations",
        ),
        (canary("bug='none'\nanomalies='x'"), 4, "plimsoll list bugs"),
        (canary("bug='read-above-hw'"), 3, "`anomalies`"),
        (canary("expect='lost-write'"), 3, "`anomalies`"),
        (
            canary("bug='read-above-hw'\nanomalies='loss'"),
            3,
            "lost-write",
        ),
    ] {
        let error = parse_error(&format!("{RUN}{rest}"));
        let position = format!("mine.toml, line {line}: ");
        assert!(
            error.starts_with(&position) && error.contains(reason),
            "{rest}: {error}"
        );
    }
    assert!(parse_error("[soak]\ntitle='t'\n").contains("[[soak.run]]"));
}
