//! Reads an output that is not a topic, such as a database table, with a shell command.

use plimsoll_checkers::history::Value;
use plimsoll_checkers::history::pipeline::{FINAL_READER, Observation, Output, PartitionRead};
use plimsoll_checkers::pipeline::SINK;
use plimsoll_engine::tasks::TaskContext;
use plimsoll_report::secret::hide_known;

use super::shell::MAX_QUOTED_CHARS;
use crate::pipeline::{self, Record};

/// Keeps each line of the history far below its size limit.
const LINES_PER_POLL: usize = 2_000;

/// The parsed output of the command. Blank lines are ignored.
#[derive(Debug, Default)]
pub(super) struct SinkContents {
    /// The ids of each recognized line, paired with its number. Lines count from 0, as offsets do.
    pub lines: Vec<Vec<(i64, i64)>>,
    pub result: PartitionRead,
    pub outputs: Vec<Output>,
}

impl SinkContents {
    /// A line gets the `key` of its input, so that a table with one row per key is recognized.
    pub fn parse(
        text: &str,
        extract: &dyn Fn(&str) -> Vec<i64>,
        key: &dyn Fn(i64) -> Option<String>,
    ) -> Self {
        let Self {
            mut lines,
            mut result,
            mut outputs,
        } = Self::default();
        result.key = SINK.to_owned();
        for (number, line) in (0..).zip(text.lines().filter(|line| !line.trim().is_empty())) {
            let ids = extract(line);
            if ids.is_empty() {
                result.unrecognized += 1;
                result.sample.get_or_insert_with(|| {
                    hide_known(line).chars().take(MAX_QUOTED_CHARS).collect()
                });
            } else {
                let pairs = Vec::from_iter(ids.into_iter().map(|id| (number, id)));
                outputs.extend(pipeline::outputs(
                    &pairs,
                    &Record {
                        key: key(pairs[0].1).map(String::into_bytes),
                        value: Some(line.into()),
                        ..Record::default()
                    },
                ));
                lines.push(pairs);
            }
            (result.hw, result.lso) = (number + 1, number + 1);
        }
        Self {
            lines,
            result,
            outputs,
        }
    }

    pub fn has_id_above(&self, limit: i64) -> bool {
        self.lines.iter().flatten().any(|&(_, id)| id > limit)
    }

    /// Records the contents as the final read of one partition.
    pub fn record(&self, tasks: &TaskContext) {
        let mut reader = tasks.process(FINAL_READER);
        for lines in self.lines.chunks(LINES_PER_POLL) {
            let records = [(SINK.to_owned(), lines.concat())];
            reader
                .invoke("poll", Value::Poll(None))
                .ok(Value::Poll(Some(records.into_iter().collect())));
        }
        tasks.record(self.result.to_op());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_ids_from_an_earlier_run() {
        let contents = SinkContents::parse(
            "id\n9\n2\n",
            &|line| Vec::from_iter(line.parse().ok()),
            &|_| None,
        );
        assert!(contents.has_id_above(8));
        assert!(!contents.has_id_above(9));
    }

    #[test]
    fn a_line_gets_the_key_of_its_input() {
        let extract = |line: &str| Vec::from_iter(line.parse().ok());
        let contents = SinkContents::parse("9\n", &extract, &|id| Some(format!("k{id}")));
        assert_eq!(contents.outputs[0].fields[Output::KEY], "k9");
    }
}
