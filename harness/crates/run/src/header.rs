//! Describes a run in its history's header, in `test.json` and in `plimsoll.toml`.

use std::collections::BTreeMap;

use anyhow::Context;
use plimsoll_checkers::history::{Cleanup, ClientInfo, Header, ScenarioSummary, Setup, TopicInfo};
use plimsoll_engine::session::{ClientPlan, Driver, Role, Side, UNTIL_STOPPED_MS, key};
use plimsoll_engine::system::Instance;
use plimsoll_nemesis::lab::UNPINNED_NETNS;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{CONFIG_FILE, Key, PER_RUN_OPTIONS, Setting};
use plimsoll_spec::scenario::Scenario;
use serde_json::json;

use crate::client_limits::client_limits;
use crate::context::Run;
use crate::guarantees::guarantees;
use crate::report_settings::{applies, settings, settings_changed};
use crate::resolved::ResolvedRun;
use crate::script::fault_goal;
use crate::workloads::{changed_timers, clients};

/// Builds the history's header.
pub fn header(run: Run<'_>, session: &dyn Driver) -> Header {
    let options = run.options;
    let cluster = run.cluster;
    let scenario = run.effective.scenario.as_ref();
    let is_simulated = cluster.capabilities.has_virtual_time;
    let description = &cluster.system.description;
    let behavior = options.client_behavior(description);
    // The checker of a key-value store expects a replica on each of these nodes.
    let layout = cluster.layout_with_backup();
    let nodes = layout.nodes.iter();
    let nodes = nodes.filter(|node| node.is_broker || options.workload.data_type().is_none());
    let instances = match options.instance_count() {
        Some(_) => Vec::from_iter(cluster.instances.iter().map(Instance::name)),
        None => Vec::new(),
    };
    let fault_kinds = match scenario {
        Some(_) => &[][..],
        None => &options.faults.kinds,
    };
    let mut header = Header {
        guarantees: guarantees(run),
        topics: topics(run),
        clients: clients(run)
            .iter()
            .map(|client| (client.name.clone(), client_info(run, client)))
            .collect(),
        nodes: nodes.map(|node| node.name.clone()).collect(),
        instances: instances.into_iter().map(str::to_owned).collect(),
        client_limits: client_limits(run),
        setup: Some(setup(run)),
        external: cluster.identity(),
        isr_report_lag_ms: run.effective.isr_report_lag_ms(),
        time_limit_ms: Some(options.time_limit.ms).filter(|ms| *ms != UNTIL_STOPPED_MS),
        fault_kinds: fault_kinds
            .iter()
            .map(|kind| kind.name().to_owned())
            .collect(),
        fault_goal: fault_goal(run),
        scenario: scenario.map(scenario_summary),
        minimized: scenario.is_some_and(|scenario| scenario.minimized),
        settings: settings(run),
        settings_changed: settings_changed(run),
        changed_timers: changed_timers(run).0,
        producer_metadata_age: options.producer_metadata_age(description),
        consumer_metadata_age_ms: behavior.is_like_java.then_some(behavior.metadata_age_ms),
        environment: if is_simulated {
            plimsoll_report::environment::simulated()
        } else {
            plimsoll_report::environment::host()
        },
        replay: Some(run.record.replay.clone()),
        // A timestamp would make simulated histories differ between runs of the same seed.
        started_utc: (!is_simulated).then(|| run.record.started_utc.clone()),
        ..Header::new(&cluster.title, run.effective.seed)
    };
    session.describe(&mut header);
    header
}

/// Describes how the cluster and the clients of `run` are set up.
pub fn setup(run: Run<'_>) -> Setup {
    let system = &run.cluster.system;
    let capabilities = &run.cluster.capabilities;
    let nodes = run.cluster.layout.nodes.iter();
    let racks = nodes.filter_map(|node| Some((node.name.clone(), node.rack.clone()?)));
    Setup {
        is_built_in_broker: run.cluster.is_built_in_broker(),
        is_simulated: capabilities.has_virtual_time,
        uses_fuse: capabilities.uses_fuse(&run.effective.faults()),
        uses_client_library: applies(run, Key::Client).then_some(system.library.is_some()),
        bug: run.options.bug.clone(),
        racks: racks.collect(),
    }
}

fn topics(run: Run<'_>) -> BTreeMap<String, TopicInfo> {
    let options = run.options;
    let info = || TopicInfo {
        // 0 means unknown, so that the final read of a shared cluster has to cover only the
        // replicas that can be read.
        replication_factor: if run.cluster.capabilities.is_shared {
            0
        } else {
            options.replication_factor
        },
        // Other logs are created without limits.
        cleanup: options.workload.properties().checks_retention.then(|| {
            if run.cluster.speaks_kafka() {
                run.effective.cleanup()
            } else {
                Cleanup::default()
            }
        }),
        ..TopicInfo::default()
    };
    let partitions = 0..i32::from(options.partitions);
    partitions
        .map(|partition| (key(&options.topic, partition), info()))
        .collect()
}

fn client_info(run: Run<'_>, client: &ClientPlan) -> ClientInfo {
    let role = match client.role {
        Role::Producer => "producer",
        Role::Consumer => "consumer",
    };
    let node = match client.side {
        Side::Everywhere => None,
        Side::With(node) => run.cluster.layout.nodes.get(node),
    };
    let location = node.map_or(UNPINNED_NETNS, |node| node.name.as_str());
    // Producers in the same network namespace share one instance of the client library.
    let has_instance = client.role == Role::Producer && run.cluster.system.library.is_some();
    ClientInfo {
        role: Some(role.to_owned()),
        location: Some(location.to_owned()),
        site: node.and_then(|node| node.rack.clone()),
        producer: has_instance.then(|| location.to_owned()),
        ..ClientInfo::default()
    }
}

fn scenario_summary(scenario: &Scenario) -> ScenarioSummary {
    // The report measures a timed scenario by its faults, and any other by its steps.
    let (faults, steps) = if scenario.is_timed() {
        (scenario.fault_kinds().len(), 0)
    } else {
        (0, scenario.steps.len())
    };
    ScenarioSummary {
        name: scenario.name.clone(),
        title: scenario.title.clone(),
        expect: scenario.expect.clone(),
        expect_loss: scenario.expect_loss,
        faults: faults as u64,
        steps: steps as u64,
    }
}

/// Writes `test.json`, and the config file that repeats the run.
pub fn write_test_files(run: Run<'_>) -> anyhow::Result<()> {
    let record = run.record;
    let given = run.spec.given();
    let seed = run.effective.seed;
    let scenario = run
        .spec
        .scenario()
        .map(|scenario| scenario.on_topic(&run.options.topic));
    let test = json!({
        "plimsoll": env!("CARGO_PKG_VERSION"),
        "started_utc": record.started_utc,
        "seed": seed,
        "replay": record.replay,
        "resolved": ResolvedRun::new(run),
        "options": given,
        "config_read_ms": run.effective.config_read.map(|time| time.as_millis()),
        "settings": BTreeMap::from_iter(settings(run)),
        "scenario": scenario.map(|s| json!({ "name": s.name, "title": s.title, "expect": s.expect })),
        "nodes": Vec::from_iter(run.cluster.layout.nodes.iter().map(|node| json!({
            "name": node.name, "id": node.id, "addr": node.addr.to_string(),
            "broker": node.is_broker, "controller": node.is_controller,
        }))),
    });
    record
        .dir
        .write_json("test.json", &test)
        .context("writing test.json")?;
    // A watch ignores most options of the top level.
    let table = if run.cluster.capabilities.is_shared {
        "[watch]\n"
    } else {
        ""
    };
    let config = format!(
        "# To repeat this run from the same working directory: {} {} --config THIS_FILE\n{table}{}",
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
