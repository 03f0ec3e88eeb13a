//! Test options: their declarations, values and files.
//!
//! [`Options`] has a typed value for every option. A [`Key`] identifies an option, a [`Setting`] is
//! one option with its value, and [`Overrides`] are the settings from one source, such as the
//! command line or a scenario file.

mod choices;
pub(crate) mod client_config;
mod client_options;
pub mod config_names;
mod declarations;
mod derived;
mod equivalents;
mod error;
mod faults;
mod file;
mod input_files;
mod matrix;
mod metadata;
mod mode;
mod overrides;
mod parse;
mod producer;
mod raw_client;
mod record_size;
mod secrets;
mod timers;
mod value;

pub use choices::{Format, Isolation};
pub use client_config::ClientConfig;
pub use client_config::names::{MAX_IN_FLIGHT, is_consumer_only, is_producer_only};
pub use declarations::{Key, Options, Setting, equivalent_option};
pub use derived::TIME_LIMIT_FACTOR;
pub use error::{SettingError, ValueError};
pub use faults::FaultSet;
pub(crate) use faults::fault_names;
pub use file::{CONFIG_FILE, Entry, Table};
pub use matrix::Matrix;
pub use metadata::OptionInfo;
pub use mode::{ModeChoice, ModeError, ModeProperties};
pub use overrides::{Overrides, PER_RUN_OPTIONS};
pub use plimsoll_checkers::guarantees::{Acks, Flush};
pub use plimsoll_checkers::shell_quote;
pub use producer::{producer_config, report_limit, security_settings};
pub use raw_client::{JAVA_RETRIES, METADATA_MAX_AGE, REQUEST_TIMEOUT};
pub use record_size::RecordSize;
pub use timers::{
    GROUP_SETTLE_LIMIT_MS, KAFKA_OPTION_TIMERS, KAFKA_OTHER_TIMERS, KAFKA_REPLICA_LAG_MS,
    KAFKA_SESSION_MS,
};
