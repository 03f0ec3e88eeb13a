//! Checks that no cause is added without a test.

use std::collections::BTreeSet;
use std::path::Path;

use plimsoll_checkers::CauseKind;

/// Appends the tests below `path` to `tests`: files with that word in their path, and inline modules.
fn read_tests(path: &Path, is_test: bool, tests: &mut String) {
    let is_test = is_test
        || path
            .file_stem()
            .unwrap()
            .to_string_lossy()
            .ends_with("tests");
    if path.is_dir() {
        for entry in std::fs::read_dir(path).unwrap() {
            read_tests(&entry.unwrap().path(), is_test, tests);
        }
    } else if path
        .extension()
        .is_some_and(|end| end == "rs" || end == "json")
    {
        let text = std::fs::read_to_string(path).unwrap();
        let inline = text
            .split_once("\nmod tests {")
            .map_or("", |(_, tests)| tests);
        tests.push_str(if is_test { &text } else { inline });
    }
}

/// A name does not prove that a check produces the cause, but its absence proves that no test expects it.
#[test]
fn every_cause_is_named_in_a_test_of_the_checkers() {
    let mut tests = String::new();
    read_tests(Path::new(env!("CARGO_MANIFEST_DIR")), false, &mut tests);
    let words = tests.split(|letter: char| !letter.is_alphanumeric() && letter != '-');
    let words = BTreeSet::from_iter(words);
    let is_named = |kind: &CauseKind| {
        words.contains(kind.name()) || words.contains(format!("{kind:?}").as_str())
    };
    let untested = Vec::from_iter(CauseKind::ROWS.iter().filter(|kind| !is_named(kind)));
    assert!(untested.is_empty(), "no test expects {untested:?}");
}
