//! Tests of `plimsoll broker` processes on loopback addresses, without the harness.

mod admin_clients;
mod client_libraries;
mod cluster;
mod corruption;
mod disconnects;
mod log_cleanup;
mod malformed_requests;
mod many_partitions;
mod overload;
mod raft_catch_up;
mod register_memory;
mod script;
mod settings;
mod startup;
pub mod wire;
