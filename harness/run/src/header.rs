//! Describes a run in its history's header, in `test.json` and in `plimsoll.toml`.

use std::collections::BTreeMap;

use anyhow::Context;
use plimsoll_checkers::exercised;
use plimsoll_checkers::history::{Cleanup, Header, TopicInfo};
use plimsoll_engine::session::{Driver, Role, Side, UNTIL_STOPPED_MS, key};
use plimsoll_engine::system::Instance;
use plimsoll_nemesis::lab::UNPINNED_NETNS;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{CONFIG_FILE, PER_RUN_OPTIONS, Setting};
use serde_json::{Map, json};

use crate::context::Run;
use crate::guarantees::guarantees;
use crate::report_settings::{settings, settings_changed};
use crate::resolved::ResolvedRun;
use crate::schedule::fault_goal;
use crate::workloads::{changed_timers, clients};

/// Builds the history's header.
pub fn header(run: Run<'_>, session: &dyn Driver) -> Header {
    let clients = clients(run);
    let options = run.options;
    let info = || TopicInfo {
        // The final read of an existing cluster covers the replicas that can be read.
        replication_factor: match run.cluster.capabilities.is_shared {
            true => 0,
            false => options.replication_factor,
        },
        // Other logs are created without limits.
        cleanup: options
            .workload
            .is_log()
            .then(|| match run.cluster.speaks_kafka() {
                true => run.effective.cleanup(),
                false => Cleanup::default(),
            }),
        ..TopicInfo::default()
    };
    let topics = (0..i32::from(options.partitions)).map(|p| (key(&options.topic, p), info()));
    let clients = clients.iter().map(|client| {
        let role = match client.role {
            Role::Producer => "producer",
            Role::Consumer => "consumer",
        };
        let location = match client.side {
            Side::Everywhere => UNPINNED_NETNS.to_owned(),
            Side::With(node) => run
                .cluster
                .layout
                .nodes
                .get(node)
                .map_or_else(String::new, |n| n.name.clone()),
        };
        let mut fields = json!({ "role": role, "location": location });
        // Producers in the same network namespace share one instance of the client library.
        if client.role == Role::Producer && run.cluster.system.library.is_some() {
            fields["producer"] = json!(location);
        }
        (client.name.clone(), fields)
    });
    let mut extra = Map::new();
    // The checker of a key-value store expects a replica on each of these nodes.
    let nodes = run
        .cluster
        .layout
        .nodes
        .iter()
        .filter(|it| it.is_broker || options.workload.data_type().is_none());
    extra.insert(
        "nodes".to_owned(),
        nodes.map(|it| it.name.as_str()).collect(),
    );
    if options.workload.is_pipeline() {
        extra.insert(
            "instances".to_owned(),
            run.cluster.instances.iter().map(Instance::name).collect(),
        );
    }
    extra.insert("settings".to_owned(), json!(settings(run)));
    let changed = json!(settings_changed(run));
    extra.insert("settings_changed".to_owned(), changed);
    extra.insert("changed_timers".to_owned(), json!(changed_timers(run)));
    let environment = match run.cluster.capabilities.has_virtual_time {
        true => plimsoll_report::environment::simulated(),
        false => plimsoll_report::environment::host(),
    };
    extra.insert("environment".to_owned(), json!(environment));
    match run.spec.scenario() {
        None => extra.insert("fault_kinds".to_owned(), json!(options.faults.kinds)),
        Some(scenario) => extra.insert(
            "scenario".to_owned(),
            json!({ "name": scenario.name, "title": scenario.title, "expect": scenario.expect,
                "expect_loss": scenario.expect_loss, "faults": scenario.faults.len(),
                "steps": scenario.steps.len() }),
        ),
    };
    if let Some(goal) = fault_goal(run) {
        extra.insert(exercised::HEADER_FIELD.to_owned(), json!(goal));
    }
    if run.spec.scenario().is_some_and(|it| it.minimized) {
        extra.insert("minimized".to_owned(), json!(true));
    }
    extra.insert("replay".to_owned(), json!(run.record.replay.clone()));
    // A timestamp would make simulated histories differ between runs of the same seed.
    if !run.cluster.capabilities.has_virtual_time {
        extra.insert("started_utc".to_owned(), json!(run.record.started_utc));
    }
    if options.time_limit.ms != UNTIL_STOPPED_MS {
        extra.insert("time_limit_ms".to_owned(), json!(options.time_limit.ms));
    }
    if let Some(ms) = run.effective.isr_report_lag_ms() {
        extra.insert("isr_report_lag_ms".to_owned(), json!(ms));
    }
    if let Some(identity) = run.cluster.identity() {
        extra.insert("external".to_owned(), identity);
    }
    let mut header = Header {
        plimsoll: 1,
        guarantees: guarantees(run),
        topics: topics.collect(),
        clients: clients.collect::<BTreeMap<_, _>>(),
        system: run.cluster.title.clone(),
        seed: run.effective.seed,
        extra,
    };
    session.describe(&mut header);
    header
}

/// Writes `test.json`, and the config file that repeats the run.
pub fn write_test_files(run: Run<'_>) -> anyhow::Result<()> {
    let (record, given, seed) = (run.record, run.spec.given(), run.effective.seed);
    let scenario = run
        .spec
        .scenario()
        .map(|it| it.on_topic(&run.options.topic));
    let test = json!({
        "plimsoll": env!("CARGO_PKG_VERSION"),
        "started_utc": record.started_utc,
        "seed": seed,
        "replay": record.replay,
        "resolved": ResolvedRun::new(run),
        "options": given,
        "config_read_ms": run.effective.config_read.map(|time| time.as_millis()),
        "settings": BTreeMap::from_iter(settings(run)),
        "scenario": scenario.map(|s| json!({ "name": s.name, "title": s.title, "expect": s.expect, "faults": s.faults })),
        "nodes": Vec::from_iter(run.cluster.layout.nodes.iter().map(|node| json!({
            "name": node.name, "id": node.id, "addr": node.addr.to_string(),
            "broker": node.is_broker, "controller": node.is_controller,
        }))),
    });
    record
        .dir
        .write_json("test.json", &test)
        .context("writing test.json")?;
    let config = format!(
        "# To repeat this run from the same working directory: {} {} --config THIS_FILE\n{}",
        Invocation::current().program,
        given.subcommand(),
        given
            .clone()
            .without(&PER_RUN_OPTIONS)
            .with(Setting::Seed(seed))
            .to_toml()
    );
    std::fs::write(record.dir.path().join(CONFIG_FILE), config)
        .with_context(|| format!("writing {CONFIG_FILE}"))
}
