//! Parses an output that is text, with one line per result.

use plimsoll_checkers::clients::SINK;
use plimsoll_report::secret::hide_known;

use crate::pipeline::shell::MAX_QUOTED_CHARS;
use crate::pipeline::visibility::{PartitionLog, outputs};
use crate::pipeline::{PipelineContext, Record};

/// Returns `text` as one partition, whose offsets count the lines that are not blank.
pub(super) fn read(cx: &PipelineContext, text: &str) -> PartitionLog {
    let ids = |line: &str| cx.subject.line_ids(line);
    parse(text, &ids, &|id| cx.config.format.key(id))
}

/// A line gets the `key` of its input, so that a table with one row per key is recognized.
fn parse(
    text: &str,
    ids: &dyn Fn(&str) -> Vec<i64>,
    key: &dyn Fn(i64) -> Option<String>,
) -> PartitionLog {
    let mut log = PartitionLog::default();
    let summary = &mut log.summary;
    summary.key = SINK.to_owned();
    for (number, line) in (0..).zip(text.lines().filter(|line| !line.trim().is_empty())) {
        let pairs = Vec::from_iter(ids(line).into_iter().map(|id| (number, id)));
        if let Some((_, id)) = pairs.first() {
            let record = Record {
                key: key(*id).map(String::into_bytes),
                value: Some(line.into()),
                ..Record::default()
            };
            log.contents.extend(outputs(&pairs, &record));
            log.visible.extend(pairs);
        } else {
            summary.unrecognized += 1;
            let quoted = || hide_known(line).chars().take(MAX_QUOTED_CHARS).collect();
            summary.sample.get_or_insert_with(quoted);
        }
        (summary.hw, summary.lso) = (number + 1, number + 1);
    }
    log
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::pipeline::Output;

    use super::*;

    fn number(line: &str) -> Vec<i64> {
        Vec::from_iter(line.parse().ok())
    }

    #[test]
    fn offsets_count_headings_but_not_blank_lines() {
        let log = parse("id\n\n9\n2\n", &number, &|_| None);
        assert_eq!(log.visible, [(1, 9), (2, 2)]);
        assert_eq!((log.summary.unrecognized, log.summary.hw), (1, 3));
    }

    #[test]
    fn a_line_gets_the_key_of_its_input() {
        let log = parse("9\n", &number, &|id| Some(format!("k{id}")));
        assert_eq!(log.contents[0].fields[Output::KEY], "k9");
    }
}
