//! Integration tests of the checkers, in one binary to save link time.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

mod causes;
mod corpus;
mod correct_log;
mod empty_histories;
mod finding_messages;
mod formats;
mod golden;
mod golden_files;
mod golden_models;
mod guarantees;
mod history_format;
mod hostile;
mod objects;
mod oracle;
mod planted_faults;
mod planted_objects;
mod purity;
mod reference_pages;
mod rng;
mod sample_size;
mod search_oracle;
mod sequential;
mod stores;
mod tested_causes;
