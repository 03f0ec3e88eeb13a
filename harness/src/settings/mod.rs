//! What is configured: the options of `plimsoll test` and the values that they
//! may have, as people write them. Whoever runs or reports a test reads them
//! from here; nothing here knows how a test is run.

mod acks;
mod broker_config;
mod client;
mod client_config;
mod command;
pub mod config_names;
mod conflicts;
mod duration;
mod fabric;
mod faults;
mod flush;
mod format;
mod kafka_version;
mod mode;
mod place;
mod placement;
mod reads;
mod records;
mod shard;
mod system;
mod test_args;
mod workload;

pub use acks::Acks;
pub use broker_config::BrokerConfig;
pub use client::ClientChoice;
pub use client_config::REQUEST_TIMEOUT_MS;
pub use command::{given, option_text, option_word, take_out, test_command, usage, was_given};
pub use conflicts::NOTHING_TO_COUNT;
pub use duration::{Duration, parse_duration};
pub use fabric::FabricChoice;
pub use faults::CutWith;
pub use flush::FlushPolicy;
pub use format::Format;
pub use kafka_version::{Minor, check_version, has_kraft, has_zookeeper};
pub use mode::ModeChoice;
pub use place::Where;
pub use placement::Placement;
pub use reads::Reads;
pub use records::Compression;
pub use shard::Shard;
pub use system::SystemChoice;
pub use test_args::TestArgs;
pub use workload::ObjectKind;
