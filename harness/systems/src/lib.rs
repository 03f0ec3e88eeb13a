//! Starts or attaches to the bundled systems: TOML descriptions, Apache Kafka, compose clusters
//! and existing clusters.

#[macro_use]
extern crate plimsoll_report;

mod broker_config;
mod bundled;
mod cache;
mod choice;
pub mod client_library;
mod compose;
mod dependencies;
mod description;
pub mod external;
mod failover_manager;
mod go_module;
mod java;
mod kafka;
mod kafka_version;
mod maven;
mod mutex;
mod preparation;
pub mod properties;
mod proxy;
#[cfg(test)]
mod server_tests;
mod toml_system;

pub use broker_config::BrokerConfig;
pub use cache::cache_dir;
pub use choice::SystemChoice;
pub use compose::{
    AppService, Cluster as ComposeCluster, ClusterOptions, parse_docker_inspect, serve_guard,
    serve_helper,
};
pub use dependencies::{Dependencies, ProgramSource};
pub use description::{Description, Protocol, State, Template};
pub use go_module::GoModule;
pub use kafka::{Kafka, Maintenance, MaintenanceTool};
pub use kafka_version::{DEFAULT_VERSION, check_version, has_kraft, has_zookeeper};
pub use proxy::Proxy;
pub use toml_system::{ClusterSettings, TomlSystem, admin_token};
