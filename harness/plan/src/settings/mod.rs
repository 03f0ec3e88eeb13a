//! Test options: their declarations, values and validation.
//!
//! [`Options`] has a typed value for every option. [`Overrides`] has the options that one source,
//! such as the command line or a scenario file, sets explicitly.

mod app;
mod choices;
mod client_config;
mod client_options;
pub(crate) mod command_config;
pub mod config_names;
mod conflicts;
mod faults;
mod group;
mod matrix;
mod mode;
mod options;
mod overrides;
mod parse;
mod pipeline;
mod producer;
mod spec;
mod txn;

pub use choices::{Acks, FabricChoice, Firewall, FlushPolicy, Format, NodeEnvironment};
pub use client_config::REQUEST_TIMEOUT_MS;
pub(crate) use client_config::names::MAX_IN_FLIGHT;
pub use client_config::names::is_consumer_only;
pub use conflicts::STRICT_REQUIRES_ACKS;
pub use matrix::Matrix;
pub use mode::ModeChoice;
pub use options::Options;
pub use overrides::{Overrides, PER_RUN_OPTIONS, option_text, shell_quote};
pub use producer::{producer_config, report_limit};
pub use spec::OptionSpec;
