//! `--command-config` and `audit --like-topic`, on Apache Kafka with TLS, SASL and ACLs.

mod cluster;
mod commands;
mod connect;
mod copy;
pub mod secrets;
