//! The fuzz targets, grouped by binary.

mod admin;
mod batches;
mod clients;
mod disk;
mod files;
mod framed;
mod histories;
mod kafka_requests;
mod kafka_responses;
mod peers;
mod proxy;
mod stores;

use std::sync::LazyLock;

use plimsoll_broker::server::fuzzing::Ports;

use crate::Target;

/// The broker's four ports, its files, and responses from its peers.
pub const BROKER: &[Target] = &[
    clients::REQUESTS,
    clients::PORT,
    clients::REGISTERS,
    batches::RECORDS,
    batches::COMPRESSED,
    peers::REPLICATION,
    peers::CONTROLLERS,
    peers::RESPONSES,
    peers::MESSAGES,
    admin::PORT,
    disk::QUORUM_LOG,
    disk::SEGMENT,
];

/// Responses from systems under test, and the requests and responses that pass the proxy.
pub const RESPONSES: &[Target] = &[
    kafka_responses::RESPONSES,
    proxy::REQUESTS,
    proxy::RESPONSES,
    stores::BUILTIN,
    stores::ETCD,
    stores::REDIS,
    stores::ZOOKEEPER,
    stores::CASSANDRA,
    stores::POSTGRESQL,
];

/// Configuration files, result files and subprocess output.
pub const FILES: &[Target] = &[
    files::SYSTEM,
    files::SCENARIO,
    files::SUITE,
    files::RESULT_FILES,
    files::PROCESSES,
];

/// Histories in each format.
pub const HISTORIES: &[Target] = &[
    histories::JSON_LINES,
    histories::JSON_OBJECTS,
    histories::EDN,
    histories::TEXT,
    histories::ETCD,
];

/// Returns every target.
pub fn all() -> impl Iterator<Item = &'static Target> {
    [BROKER, RESPONSES, FILES, HISTORIES].into_iter().flatten()
}

/// The node that serves all port targets.
static NODE: LazyLock<Ports> = LazyLock::new(|| Ports::open().expect("a runtime"));
