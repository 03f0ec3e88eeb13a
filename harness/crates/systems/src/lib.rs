//! The bundled systems: TOML descriptions, Apache Kafka, client libraries and their downloads.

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

pub use broker_config::BrokerConfig;
pub use bundled::{KafkaDefaults, SystemProperties};
pub use choice::SystemChoice;

pub use dependencies::Dependencies;
pub use description::{Description, Protocol, State, Template};
pub use go_module::GoModule;
pub use kafka::{Kafka, Maintenance, MaintenanceTool, kafka_tools};
pub use kafka_version::{
    DEFAULT_VERSION, MinorVersion, PREVIOUS_VERSION, check_version, has_kraft, has_zookeeper,
    last_release, minor_version,
};
pub use prefetch::fill_cache;
pub use program_source::{ProgramSource, can_start};

pub use settings_file::STRIMZI_API;
pub use toml_system::{ClusterSettings, TomlSystem, admin_token};
