//! How to reach a listener of a container.

use std::net::SocketAddrV4;

use plimsoll_kafka_client::Security;

/// A listening socket in a container, and how to open a connection to it.
#[derive(Clone, Debug)]
pub struct Route {
    pub socket: SocketAddrV4,
    /// The name that the listener's certificate must have.
    pub host: String,
    pub security: Security,
}
