//! Finds the warnings about a topic in a mirror's log, whatever its format.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::mirror::{MirrorLog, MirrorWarning};
use plimsoll_engine::system::excerpt;

/// The starts of the lines in which the JVM or a logging library talks about itself.
const NOT_LOG_LINES: [&str; 4] = ["SLF4J", "log4j:", "WARNING: ", "Picked up "];
/// The history keeps this many warnings in all, and this many with one wording.
const WARNINGS_MAX: usize = 200;
const REPEATS_MAX: usize = 10;

/// Summarizes the warnings about `topic` in `log`. `control` is the log of an earlier start without
/// a gap in the topic, so a warning that also appears there counts as routine.
pub(super) fn summarize(log: &str, control: &str, topic: &str) -> MirrorLog {
    let [log, control] = [log, control].map(console::strip_ansi_codes);
    let routine = BTreeSet::from_iter(warnings(&control, topic).map(|line| wording(line, topic)));
    let mut counts: BTreeMap<_, usize> = BTreeMap::new();
    let warnings = warnings(&log, topic).filter_map(|line| {
        let wording = wording(line, topic);
        let is_routine = routine.contains(&wording);
        let count = counts.entry(wording).or_default();
        *count += 1;
        (*count <= REPEATS_MAX).then(|| MirrorWarning {
            line: excerpt(line),
            numbers: numbers(line, topic),
            is_routine,
        })
    });
    let is_own = |line: &&str| !NOT_LOG_LINES.iter().any(|prefix| line.starts_with(prefix));
    MirrorLog {
        // Without levels, a warning looks like any other line.
        lines: log
            .lines()
            .filter(is_own)
            .filter_map(|line| level(line, topic))
            .count() as u64,
        warnings: warnings.take(WARNINGS_MAX).collect(),
    }
}

fn warnings<'a>(log: &'a str, topic: &str) -> impl Iterator<Item = &'a str> {
    log.lines()
        .filter(|line| names_topic(line, topic) && level(line, topic) == Some(Level::Warning))
}

/// Returns `line` without times, offsets and generated ids. Partitions remain, because the mirror may
/// warn at each start about one that is empty.
fn wording<'a>(line: &'a str, topic: &str) -> Vec<&'a str> {
    let is_fixed = |name: &&str| names_topic(name, topic) || !name.contains(char::is_numeric);
    names(line).filter(is_fixed).collect()
}

/// A comma may separate either two numbers or the thousands of one, so both readings are returned.
fn numbers(line: &str, topic: &str) -> Vec<i64> {
    let line = line.replace(topic, " ");
    let both = format!("{line} {}", line.replace(',', ""));
    let digits = both.split(|c: char| !c.is_ascii_digit());
    Vec::from_iter(BTreeSet::from_iter(
        digits.filter_map(|number| number.parse().ok()),
    ))
}

/// Returns the words of `line` in lower case, without those in the name of `topic`.
fn words(line: &str, topic: &str) -> Vec<String> {
    let line = line.replace(topic, "");
    let words = line.split(|c: char| !c.is_alphabetic());
    words.map(str::to_lowercase).collect()
}

/// Splits `line` at the characters that the name of a topic cannot have.
fn names(line: &str) -> impl Iterator<Item = &str> {
    let is_in_name = |c: char| c.is_alphanumeric() || matches!(c, '.' | '_' | '-');
    line.split(move |c| !is_in_name(c))
        .filter(|word| !word.is_empty())
}

/// A partition such as `orders-0` names its topic. The group `orders-group` does not, and neither do
/// other topics such as `orders2` and the copy `primary.orders`.
fn names_topic(line: &str, topic: &str) -> bool {
    names(line).any(|name| {
        let rest = name.trim_end_matches('.').strip_prefix(topic);
        rest.is_some_and(|rest| rest.is_empty() || is_partition_suffix(rest))
    })
}

fn is_partition_suffix(text: &str) -> bool {
    let number = text.strip_prefix('-');
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Info,
    /// A warning or anything more severe.
    Warning,
}

/// Mirrors log in any format. A level comes before the message, so the first such word decides. An
/// exception is on a line of its own, below its level.
fn level(line: &str, topic: &str) -> Option<Level> {
    let mut words = words(line, topic).into_iter();
    words.find_map(|word| match word.as_str() {
        "trace" | "debug" | "dbg" | "info" | "inf" => Some(Level::Info),
        "warn" | "warning" | "wrn" | "error" | "err" | "severe" | "critical" | "fatal" => {
            Some(Level::Warning)
        }
        _ => word.ends_with("exception").then_some(Level::Warning),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_warning_about_the_topic_counts() {
        for (log, lines, has_warning) in [
            ("SLF4J: No providers\nlog4j:WARN No appenders\n", 0, false),
            (
                "[1] INFO Error: position of orders-0 is out of range",
                1,
                false,
            ),
            ("[1] WARN The configuration 'x' is unknown", 1, false),
            ("[1] WARN Skipping the sync of orders-group", 1, false),
            ("[1] WARN Truncation of primary.orders-0", 1, false),
            ("[1] WARN Truncation of orders2, orders_eu", 1, false),
            ("12:00:00 skipped 9 records of orders-0", 0, false),
            ("WARN Topic 'orders' already exists", 1, true),
            ("\x1b[31mWARN\x1b[0m gap in orders-0", 1, true),
            ("[1] WARN Truncation of orders-0", 1, true),
            ("12:00 WRN gap topic=orders", 1, true),
            ("INFO: started\nWARNING: gap in orders-0", 1, true),
            ("SEVERE: There is a gap in orders.", 1, true),
            (
                "[1] WARN Failure\na.b.OffsetOutOfRangeException: orders-0",
                2,
                true,
            ),
        ] {
            let summary = summarize(log, "", "orders");
            assert_eq!(
                (summary.lines, !summary.warnings.is_empty()),
                (lines, has_warning),
                "{log}"
            );
        }
    }

    #[test]
    fn a_warning_is_routine_if_the_control_has_it_with_other_numbers() {
        let control = "09:59 WARN [task-a1] connection lost for orders-0\nWARN reset orders-1 to 7";
        let log =
            "10:00 WARN [task-2b] connection lost for orders-0\nWARN reset orders-0 to 31,204";
        let warnings = summarize(log, control, "orders").warnings;
        assert!(warnings[0].is_routine && !warnings[1].is_routine);
        assert!(warnings[1].numbers.contains(&31_204));
    }

    #[test]
    fn a_frequent_warning_does_not_hide_another() {
        let log = "WARN orders-0 is slow\n".repeat(WARNINGS_MAX) + "WARN orders-0 lacks [12,19]";
        let last = summarize(&log, "", "orders").warnings.pop().unwrap();
        assert!(last.numbers.contains(&12) && last.numbers.contains(&19));
    }
}
