//! Resolves options and scenarios into a test, and runs it from the first node to the report.

#[macro_use]
extern crate plimsoll_report;

pub mod descriptors;
pub mod evidence;
pub mod mirror;
pub mod run;
pub mod scenario;
pub mod settings;
pub mod test_config;
