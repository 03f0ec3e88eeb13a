//! Formats the settings of a run for its report.

use plimsoll_console::text::and_list;
use plimsoll_engine::system::{Layout, NodeSpec, Sites};
use plimsoll_nemesis::disk::DiskConfig;
use plimsoll_nemesis::faults::Plane;
use plimsoll_report::setting_labels::{
    ACKS, CLIENT, CLUSTER_DEFAULTS, LIKE_TOPIC, MIN_INSYNC, MODE, NODES, READS, REPLICATION_FACTOR,
    SITE_LATENCY,
};
use plimsoll_spec::options::{JAVA_RETRIES, Key, Options, Setting};
use plimsoll_spec::scenario::Scenario;
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::WorkloadChoice;

use crate::context::Run;

/// The label of each option that a report may list, in display order.
const ROWS: [(&str, Key); 53] = [
    (NODES, Key::Nodes),
    ("controllers", Key::Controllers),
    ("dynamic quorum", Key::DynamicQuorum),
    ("log directories", Key::LogDirs),
    ("tiered storage", Key::TieredStorage),
    (SITE_LATENCY, Key::SiteLatency),
    (MODE, Key::Mode),
    ("partitions", Key::Partitions),
    (REPLICATION_FACTOR, Key::ReplicationFactor),
    (ACKS, Key::Acks),
    (MIN_INSYNC, Key::MinInsync),
    ("unclean elections", Key::UncleanElections),
    ("flush", Key::Flush),
    ("replica.lag.time.max", Key::ReplicaLagTimeMax),
    ("replica.lag.max.messages", Key::ReplicaLagMaxMessages),
    ("session timeout", Key::BrokerSessionTimeout),
    ("broker config", Key::BrokerConfig),
    ("topic config", Key::TopicConfig),
    (CLIENT, Key::Client),
    ("retries", Key::Retries),
    ("idempotent", Key::Idempotent),
    ("client config", Key::ClientConfig),
    ("record size", Key::RecordSize),
    ("keys", Key::Keys),
    ("eligible leader replicas", Key::Elr),
    ("workload", Key::Workload),
    (READS, Key::Reads),
    ("clients", Key::ClientPlacement),
    ("concurrency", Key::Concurrency),
    ("rate", Key::Rate),
    ("faults", Key::Faults),
    ("fault interval", Key::FaultInterval),
    ("time limit", Key::TimeLimit),
    ("bug", Key::Bug),
    ("input", Key::Input),
    ("app", Key::App),
    ("expect", Key::Expect),
    ("ordered", Key::Ordered),
    ("record template", Key::RecordTemplate),
    ("schema registry", Key::SchemaRegistry),
    ("output id", Key::OutputId),
    ("input command", Key::InputCommand),
    ("output command", Key::OutputCommand),
    ("input file", Key::InputFile),
    ("setup command", Key::SetupCommand),
    ("check command", Key::CheckCommand),
    ("output", Key::Output),
    ("commit", Key::Commit),
    ("rebalance", Key::Rebalance),
    ("static membership", Key::StaticMembership),
    ("churn", Key::Churn),
    ("txn faults", Key::TxnFaults),
    ("after abort", Key::AfterAbort),
];
/// The settings that a shared cluster does not report, or does not have.
#[rustfmt::skip]
const UNKNOWN_IF_SHARED: [Key; 7] = [
    Key::Controllers, Key::Mode, Key::ReplicaLagMaxMessages, Key::BrokerConfig, Key::Reads,
    Key::ClientPlacement, Key::Bug,
];

/// Returns the label and value of each setting, in display order.
pub fn settings(run: Run<'_>) -> Vec<(String, String)> {
    let shown = ROWS
        .iter()
        .filter_map(|(label, key)| Some((*label, current(run, *key)?)));
    let last = [
        ("network", run.cluster.network.to_owned()),
        ("seed", run.effective.seed.to_string()),
    ];
    let rows = shown
        .chain(like_topic(run))
        .chain(overridden_defaults(run))
        .chain(machine_rows(run))
        .chain(last);
    rows.map(|(label, value)| (label.to_owned(), value))
        .collect()
}

/// Returns the labels of the settings that differ from their defaults.
pub fn settings_changed(run: Run<'_>) -> Vec<String> {
    let defaults = Options::default();
    let is_changed = |key: Key| match current(run, key) {
        // The fault interval is irrelevant without random faults.
        Some(text) if key == Key::FaultInterval && text == "none" => false,
        Some(text) => value(run, &defaults, None, key) != Some(text),
        None => false,
    };
    let changed = ROWS
        .iter()
        .filter(|(_, key)| is_changed(*key))
        .map(|(label, _)| *label);
    changed
        .chain(machine_rows(run).map(|(label, _)| label))
        .map(str::to_owned)
        .collect()
}

/// Returns the label under which a report lists the option `key`.
pub fn setting_label(key: Key) -> &'static str {
    let row = ROWS.iter().find(|(_, known)| *known == key);
    row.map_or(key.name(), |(label, _)| label)
}

/// Returns whether the run's system and workload have the option `key`.
pub fn applies(run: Run<'_>, key: Key) -> bool {
    applies_to_system(run, key) && run.options.applies_to_workload(key)
}

fn applies_to_system(run: Run<'_>, key: Key) -> bool {
    if key == Key::Workload {
        true
    } else if run.options.system == SystemChoice::CUSTOM {
        key.info().is_generic
    } else if run.cluster.capabilities.is_shared {
        !UNKNOWN_IF_SHARED.contains(&key)
    } else {
        !run.cluster
            .system
            .description
            .unsupported
            .contains_key(key.name())
    }
}

fn current(run: Run<'_>, key: Key) -> Option<String> {
    if !applies(run, key) {
        return None;
    }
    let text = value(run, run.options, run.spec.scenario(), key)?;
    Some(run.effective.display(key, text))
}

/// Returns the text of an option, or `None` if the workload does not have it.
fn value(run: Run<'_>, options: &Options, scenario: Option<&Scenario>, key: Key) -> Option<String> {
    if !options.applies_to_workload(key) {
        return None;
    }
    let text = options.get(key).as_ref().map(Setting::text);
    let or = |default: &str| text.clone().unwrap_or_else(|| default.to_owned());
    Some(match key {
        Key::Controllers if options.controllers == 0 => "combined".to_owned(),
        Key::DynamicQuorum => options.dynamic_quorum.then(|| "on".to_owned())?,
        Key::LogDirs if options.log_dirs == 1 => return None,
        Key::TieredStorage => options.tiered_storage.then(|| "on".to_owned())?,
        Key::SiteLatency if !options.has_site_latency() => return None,
        Key::MinInsync => options.min_insync().to_string(),
        Key::ReplicaLagMaxMessages => or("off"),
        Key::BrokerConfig => options.broker_config.to_string(),
        Key::TopicConfig => options.topic_config.to_string(),
        Key::ClientConfig => options.client_config.to_string(),
        Key::Client => run
            .cluster
            .system
            .library
            .as_ref()
            .map(|library| library.title.clone())
            .or(text)?,
        Key::Retries if options.client.is_library() => or("library default"),
        Key::Retries if options.retries == Some(JAVA_RETRIES) => "unlimited".to_owned(),
        Key::Retries => or("0"),
        Key::RecordSize => text.map_or("minimal".to_owned(), |size| format!("{size} bytes")),
        Key::Keys | Key::Bug => text
            .filter(|value| value != "0")
            .unwrap_or_else(|| "none".to_owned()),
        Key::Elr => if run.effective.elr { "on" } else { "off" }.to_owned(),
        Key::Workload if options.workload == WorkloadChoice::Custom => run.record.name.to_owned(),
        Key::Rate => format!("{} ops/s", options.rate),
        Key::Partitions if run.options.workload.properties().clients_choose_topics => return None,
        Key::Faults | Key::FaultInterval if run.spec.takes_steps() => return None,
        Key::Faults => scenario.map_or_else(
            || faults(options),
            |scenario| format!("from scenario {}", scenario.name),
        ),
        Key::FaultInterval if scenario.is_some() || options.faults.kinds.is_empty() => {
            "none".to_owned()
        }
        Key::TimeLimit if !run.spec.shows_time_limit() => return None,
        Key::RecordTemplate if options.input_file.is_some() => return None,
        Key::Input => options.topic.clone(),
        Key::Output => options.output_topic().or(text)?,
        _ => text?,
    })
}

fn faults(options: &Options) -> String {
    if options.faults.kinds.is_empty() {
        return "none".to_owned();
    }
    let plane = match options.fault_plane {
        Plane::All => String::new(),
        plane => format!(", {} traffic only", plane.name()),
    };
    let trigger = if options.triggered_faults {
        ", triggered by cluster events"
    } else {
        ""
    };
    format!(
        "{} (target: {}{plane}){trigger}",
        options.faults.join(", "),
        options.fault_target
    )
}

/// Returns the row with the topic of a compose project that the run's topic is like, if there is one.
fn like_topic(run: Run<'_>) -> Option<(&'static str, String)> {
    Some((LIKE_TOPIC, run.effective.like_topic.as_ref()?.name.clone()))
}

/// Returns the row with the defaults of the user's cluster that the topic does not have, if there are any.
fn overridden_defaults(run: Run<'_>) -> Option<(&'static str, String)> {
    // Only a discovered cluster has defaults of its own, because any other gets them from our
    // options. They are not overridden if the user's clients create their own topics.
    if !run.cluster.capabilities.is_discovered
        || run.options.workload.properties().clients_choose_topics
    {
        return None;
    }
    let defaults = run.effective.overridden_defaults();
    (!defaults.is_empty()).then(|| (CLUSTER_DEFAULTS, and_list(&defaults)))
}

/// Returns the rows for sites, storage and an upgrade, as far as the run has them.
fn machine_rows(run: Run<'_>) -> impl Iterator<Item = (&'static str, String)> {
    let sites = Sites::of(&run.cluster.layout).map(|sites| sites.to_string());
    let torn = if run.options.torn_writes {
        ", torn writes"
    } else {
        ""
    };
    let age = DiskConfig::default().writeback_age;
    let storage = format!("FUSE, writeback after {age:?}{torn}");
    let uses_fuse = run.cluster.capabilities.uses_fuse(&run.effective.faults());
    let upgrade = run.cluster.system.upgrade.as_ref();
    let rows = [
        (setting_label(Key::Sites), sites),
        ("storage", uses_fuse.then_some(storage)),
        (
            "upgrade to",
            upgrade.map(|kafka| format!("Kafka {}", kafka.version)),
        ),
    ];
    rows.into_iter()
        .filter_map(|(label, value)| Some((label, value?)))
        .chain(backup_rows(run))
}

/// Returns the rows for the two clusters and the mirror between them, if the run has them.
fn backup_rows(run: Run<'_>) -> Vec<(&'static str, String)> {
    let Some(backup) = &run.cluster.backup else {
        return Vec::new();
    };
    let describe = |node: &NodeSpec| match run.cluster.node_services.get(&node.name) {
        Some(service) => format!("{} ({service})", node.name),
        None => node.name.clone(),
    };
    let list = |layout: &Layout| Vec::from_iter(layout.nodes.iter().map(&describe)).join(", ");
    let directions = if backup.is_two_way {
        "from the primary to the backup, and back, which is not tested"
    } else {
        "from the primary to the backup"
    };
    vec![
        ("primary", list(&run.cluster.layout)),
        ("backup", list(&backup.layout)),
        ("mirror", format!("{}, {directions}", backup.mirror)),
    ]
}
