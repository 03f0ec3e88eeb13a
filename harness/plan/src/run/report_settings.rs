//! Formats the settings of a run for its report.

use plimsoll_nemesis::faults::Plane;
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::PipelineKind;

use super::effective::EffectiveConfig;
use super::system::ResolvedSystem;
use crate::scenario::Scenario;
use crate::settings::{self, Options};

/// The settings that apply to a custom system.
const GENERIC: &[&str] = &[
    "nodes",
    "workload",
    "clients",
    "concurrency",
    "rate",
    "faults",
    "fault interval",
    "time limit",
];

/// The settings that apply to NATS, in addition to the generic ones.
const NATS: &[&str] = &[
    "partitions",
    "replication factor",
    "flush",
    "retries",
    "idempotent",
    "record size",
    "lost nodes",
];

/// The settings that an existing cluster does not report, or does not have.
const UNKNOWN_IF_EXTERNAL: &[&str] = &[
    "controllers",
    "mode",
    "replica.lag.max.messages",
    "broker config",
    "reads",
    "clients",
    "lost nodes",
    "bug",
];

/// Returns the label and value of each setting, in display order.
pub fn rows(
    options: &Options,
    scenario: Option<&Scenario>,
    system: &ResolvedSystem,
    effective: &EffectiveConfig,
) -> Vec<(String, String)> {
    let acks = match options.acks {
        settings::Acks::None => "0",
        settings::Acks::Leader => "1",
        settings::Acks::All => "all",
    };
    let from_scenario = scenario.map(|s| format!("from scenario {}", s.name));
    let faults = from_scenario.unwrap_or_else(|| match options.faults.kinds.len() {
        0 => "none".to_owned(),
        _ => format!(
            "{} (target: {}{}){}",
            options.faults.describe(),
            options.fault_target.role(),
            match options.fault_plane.plane() {
                Plane::All => String::new(),
                plane => format!(", {} traffic only", plane.name()),
            },
            if options.aimed {
                ", triggered by cluster events"
            } else {
                ""
            }
        ),
    });
    let pairs = [
        ("nodes", options.nodes.to_string()),
        (
            "controllers",
            match options.controllers {
                0 => "combined".to_owned(),
                count => count.to_string(),
            },
        ),
        ("mode", options.mode.to_string()),
        ("partitions", options.partitions.to_string()),
        ("replication factor", options.replication_factor.to_string()),
        ("acks", acks.to_owned()),
        (
            "min.insync.replicas",
            effective.display("min-insync", options.min_insync()),
        ),
        (
            "unclean elections",
            effective.display("unclean-elections", options.unclean_elections),
        ),
        ("flush", effective.display("flush", options.flush.name())),
        (
            "replica.lag.time.max",
            effective.display("replica-lag-time-max", options.replica_lag_time_max),
        ),
        (
            "replica.lag.max.messages",
            options
                .replica_lag_max_messages
                .map_or_else(|| "off".to_owned(), |limit| limit.to_string()),
        ),
        (
            "session timeout",
            effective.display("session-timeout", options.session_timeout),
        ),
        (
            "broker config",
            effective.display("broker-config", &options.broker_config),
        ),
        (
            "topic config",
            effective.display("topic-config", &options.topic_config),
        ),
        (
            "client",
            match &system.library {
                Some(library) => library.title.clone(),
                None => options.client.to_string(),
            },
        ),
        (
            "retries",
            match options.retries {
                None if options.client.is_library() => "library default".to_owned(),
                _ => options.client.retries(options.retries).to_string(),
            },
        ),
        ("idempotent", options.idempotent.to_string()),
        ("client config", options.client_config.to_string()),
        (
            "record size",
            options
                .record_size
                .map_or("minimal".to_owned(), |size| format!("{size} bytes")),
        ),
        (
            "keys",
            options
                .keys
                .filter(|keys| *keys > 0)
                .map_or("none".to_owned(), |keys| keys.to_string()),
        ),
        ("compression", options.compression.name().to_owned()),
        (
            "eligible leader replicas",
            if system.elr { "on" } else { "off" }.to_owned(),
        ),
        ("workload", options.workload.to_string()),
        ("reads", options.reads.name().to_owned()),
        ("clients", format!("{:?}", options.clients).to_lowercase()),
        ("concurrency", options.concurrency.to_string()),
        ("rate", format!("{} ops/s", options.rate)),
        ("faults", faults),
        (
            "fault interval",
            match (scenario, options.faults.kinds.is_empty()) {
                (None, false) => options.fault_interval.to_string(),
                _ => "none".to_owned(),
            },
        ),
        ("lost nodes", options.lost_nodes.to_string()),
        ("time limit", options.describe_time_limit()),
        (
            "bug",
            options.bug.clone().unwrap_or_else(|| "none".to_owned()),
        ),
    ];
    let applies = |name: &str| match options.system {
        SystemChoice::Custom => GENERIC.contains(&name),
        SystemChoice::External => !UNKNOWN_IF_EXTERNAL.contains(&name),
        _ if system.is_nats() => GENERIC.contains(&name) || NATS.contains(&name),
        _ => true,
    };
    pairs
        .into_iter()
        .filter(|(name, _)| applies_to_workload(name, options))
        .chain(pipeline_rows(options))
        .filter(|(name, _)| applies(name))
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

fn applies_to_workload(label: &str, options: &Options) -> bool {
    let pipeline = options.workload.pipeline();
    match label {
        "acks" | "retries" | "idempotent" | "reads" | "clients" | "concurrency" => {
            pipeline.is_none()
        }
        "client" | "client config" | "record size" => pipeline != Some(PipelineKind::App),
        _ => true,
    }
}

fn pipeline_rows(options: &Options) -> Vec<(&'static str, String)> {
    if !options.workload.is_pipeline() {
        return Vec::new();
    }
    let mut rows = vec![("input", options.topic.clone())];
    if options.workload.pipeline() == Some(PipelineKind::App) {
        rows.extend(options.app.clone().map(|command| ("app", command)));
        rows.extend([
            ("expect", options.expect.to_string()),
            ("ordered", options.ordered.to_string()),
            ("record template", options.record_template.to_string()),
            ("output id", options.output_id.to_string()),
        ]);
        rows.extend(
            options
                .output_command
                .clone()
                .map(|command| ("output command", command)),
        );
    }
    rows.extend(options.output_topic().map(|topic| ("output", topic)));
    if options.workload.pipeline() == Some(PipelineKind::Group) {
        rows.extend([
            ("commit", format!("{:?}", options.commit).to_lowercase()),
            (
                "rebalance",
                format!("{:?}", options.rebalance).to_lowercase(),
            ),
            ("static membership", options.static_membership.to_string()),
            ("churn", options.churn.to_string()),
        ]);
    }
    if options.workload.pipeline() == Some(PipelineKind::Txn) {
        rows.extend([
            ("txn faults", options.txn_faults.to_string()),
            ("after abort", options.after_abort.to_string()),
        ]);
    }
    rows
}
