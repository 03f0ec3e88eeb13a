//! Entry points for fuzzing the parsers of campaign files. Results are discarded.

use crate::{Record, StoredCorpus, Suite};
use plimsoll_driver::parse_log;

/// Parses a config file with a suite.
pub fn parse_suite(bytes: &[u8]) {
    drop(Suite::parse("suite", &String::from_utf8_lossy(bytes)));
}

/// Parses the contents of `runs.jsonl`.
pub fn parse_soak_log(bytes: &[u8]) {
    drop(parse_log::<Record>(bytes));
}

/// Parses the contents of `corpus.json`.
pub fn parse_corpus(bytes: &[u8]) {
    drop(serde_json::from_slice::<StoredCorpus>(bytes));
}
