//! Parses an output that is text, with one line per result.

use plimsoll_checkers::clients::SINK;
use plimsoll_console::secret::hide_known;

use crate::pipeline::shell::MAX_QUOTED_CHARS;
use crate::pipeline::visibility::{PartitionLog, at_offset, outputs};
use crate::pipeline::{PipelineContext, Record};

/// Returns `text` as one partition, whose offsets count the lines that are not blank.
pub(super) fn read(cx: &PipelineContext, text: &str) -> PartitionLog {
    let ids = |line: &str| cx.subject.line_ids(line);
    let key = |id| cx.config.format.key(cx.join().key_number(id));
    parse(text, &ids, &key)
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
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    for (offset, line) in (0..).zip(lines) {
        let line_ids = ids(line);
        if let Some(first_id) = line_ids.first() {
            let record = Record {
                key: key(*first_id).map(String::into_bytes),
                value: Some(line.into()),
                ..Record::default()
            };
            log.contents.extend(outputs(&line_ids, &record));
            log.visible.extend(at_offset(offset, line_ids));
        } else {
            summary.unrecognized += 1;
            let quoted = || hide_known(line).chars().take(MAX_QUOTED_CHARS).collect();
            summary.sample.get_or_insert_with(quoted);
        }
        summary.hw = offset + 1;
    }
    summary.lso = summary.hw;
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
