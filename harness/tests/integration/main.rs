//! Integration tests of the `plimsoll` binary, in one test binary to save link time.
//!
//! The default tests need only Linux with user namespaces. A test that is slow or needs other
//! software is `#[ignore]`d with the reason, and fails if it is run without its prerequisites.
//! `.ci/run` runs the ignored tests too, except those whose name starts with `nightly_`. Those whose
//! name starts with `job_on_kafka_` run a job of the README on Apache Kafka, one at a time.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

// Support code.
mod binary;
mod figures;
mod fixtures;
mod prerequisites;
mod sandbox;
mod wait;

// Tests.
mod app;
mod audit;
mod broker;
mod broker_crash;
mod browser;
mod cli;
mod clients;
mod compare;
mod config_file;
mod containers;
mod doc_samples;
mod downtime;
mod existing;
mod group;
mod index;
mod instances;
mod kafka;
mod lab;
mod loss_causes;
mod machine_faults;
mod maintenance;
mod mirror;
mod nats;
mod programs;
mod public_api;
mod run_results;
mod same_result;
mod search;
mod security;
mod settings_file;
mod shards;
mod simulation;
mod site_incidents;
mod sites;
mod summaries;
mod third_party_brokers;
mod timers;
mod topologies;
mod track_record;
mod txn;
mod up;
