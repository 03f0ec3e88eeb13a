//! The bundled systems and client libraries: where to get each, and how to start it.
//!
//! The engine tests whatever implements its `System` trait. Most systems need no Rust for that. They have a
//! [`Description`], which is a TOML file in the top-level directory `systems`. This is the start of the one
//! for Redis:
//!
//! ```toml
//! name = "Redis {version} with Sentinel"
//! speaks = "redis"
//!
//! [[guarantees]]
//! level = "eventual"
//! keeps_acknowledged = false
//!
//! [programs]
//! redis_server = { file = "redis-server", package = "redis-server", version = "--version" }
//! ```
//!
//! `speaks` selects the client, and `guarantees` tells the checker that a lost write is permitted here. The
//! rest of the file has the commands and configuration files of a node, as [`Template`]s. [`TomlSystem`] fills
//! in each node's addresses and directories. A user's own file works in the same way as a bundled one, and
//! `docs/reference/systems.md` has the format.
//!
//! | Question | Answered by |
//! |---|---|
//! | What does `--system` name? Read this first | [`SystemChoice`] |
//! | Where does Apache Kafka come from? | [`Kafka`], which downloads its jars into the cache |
//! | Where does the library of `--client` come from? | [`client_library`], which also builds its adapter |

#[macro_use]
extern crate plimsoll_console;

mod broker_config;
mod bundled;
mod cache;
mod choice;
pub mod client_library;

mod dependencies;
mod description;

mod failover_manager;
mod go_module;
mod java;
mod kafka;
mod kafka_version;
mod maven;

mod prefetch;
mod preparation;
mod program_source;
pub mod properties;

#[cfg(test)]
mod server_tests;
mod settings_file;
mod toml_system;
mod topology;

pub use broker_config::BrokerConfig;
pub use bundled::{KafkaDefaults, SystemProperties};
pub use choice::SystemChoice;

pub use dependencies::{Dependencies, has_java_and_maven};
pub use description::{Description, Protocol, State, Template};
pub use go_module::GoModule;
pub use kafka::{
    DYNAMIC_QUORUM_FROM, Kafka, LOG_DIRS_FROM, Maintenance, MaintenanceTool, TIERED_STORAGE_FROM,
    kafka_tools,
};
pub use kafka_version::{
    DEFAULT_VERSION, MinorVersion, PREVIOUS_VERSION, check_version, has_kraft, has_zookeeper,
    last_release, minor_version,
};
pub use prefetch::fill_cache;
pub use program_source::{ProgramSource, can_start};

pub use settings_file::STRIMZI_API;
pub use toml_system::{ClusterSettings, TomlSystem, admin_token};
pub use topology::Topology;
