//! Configures a client library, and adopts the defaults that it reports.

use std::collections::BTreeMap;

use anyhow::Context;
use plimsoll_clusters::{Effective, ResolvedSystem};
use plimsoll_console::secret;
use plimsoll_engine::session::{ClientId, ClientPlan, Role, Side};
use plimsoll_engine::usage::{caused_by, unsupported};
use plimsoll_nemesis::lab::pinned_netns;
use plimsoll_nemesis::schedule::script::starts_clients;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{
    Acks, Key, MAX_IN_FLIGHT, Options, producer_config, report_limit, security_settings,
};
use plimsoll_systems::client_library::AdapterProgram;
use plimsoll_workloads::clients::library::{Feature, Hello, PROTOCOL, Ready};
use plimsoll_workloads::group::{Churn, GroupConfig};
use plimsoll_workloads::transport::{LibraryPlan, PinnedProducer};

use crate::context::Run;

/// The subdirectory of a run that holds the logs of its producers.
pub const PRODUCER_LOG_DIR: &str = "clients";
/// A placeholder for `bootstrap.servers`, which libraries require.
const NO_BROKER: &str = "127.0.0.1:1";
/// The options that stand for a setting of the library.
const SETTINGS: [(Key, &str); 6] = [
    (Key::Idempotent, "enable.idempotence"),
    (Key::Acks, "acks"),
    (Key::Retries, "retries"),
    (Key::Rebalance, "group.protocol"),
    (Key::Rebalance, "partition.assignment.strategy"),
    (Key::StaticMembership, "group.instance.id"),
];

/// Checks the options against a bundled library, and records the defaults that it reports.
pub fn adopt(effective: &mut Effective<'_>, system: &ResolvedSystem) -> anyhow::Result<()> {
    let options = &effective.options;
    let workload = options.workload.properties();
    match options.client.bundled().and(system.library.as_ref()) {
        Some(program) if workload.only_produces() => adopt_defaults(effective, program),
        Some(program) if workload.runs_consumer && !workload.runs_producer => {
            check_consumer(options, program)
        }
        _ => Ok(()),
    }
}

/// Asks the bundled library of `options` what its consumer supports, after installing it if necessary.
///
/// Returns `None` for any other client, and after an error, which a run with these options reports.
pub fn consumer_features(options: &Options) -> Option<Ready> {
    options.client.bundled()?;
    let system = ResolvedSystem::find(options, None).ok()?;
    describe_consumer(options, system.library.as_ref()?).ok()
}

fn describe_consumer(options: &Options, program: &AdapterProgram) -> anyhow::Result<Ready> {
    // The response does not depend on the group's name, and is cached for all runs with these settings.
    let group = GroupConfig {
        id: "plimsoll".to_owned(),
        ..group_config(options)
    };
    let mut consumer = group.consumer_defaults("app-1");
    consumer.extend(group.overrides.clone());
    consumer.insert("bootstrap.servers".to_owned(), NO_BROKER.to_string());
    let hello = Hello {
        plimsoll_producer: PROTOCOL,
        consumer,
        ..Hello::default()
    };
    describe(program, &hello, options)
}

fn check_consumer(options: &Options, program: &AdapterProgram) -> anyhow::Result<()> {
    let ready = describe_consumer(options, program)?;
    for feature in group_config(options).features() {
        let option = match feature {
            Feature::AsyncCommit => Key::Commit,
            Feature::Cooperative | Feature::ConsumerProtocol => Key::Rebalance,
            Feature::StaticMembership => Key::StaticMembership,
            _ => Key::Client,
        };
        let support = ready.require(&[feature]);
        support.map_err(|reason| caused_by([option.name()], unsupported(reason.to_string())))?;
    }
    Ok(())
}

/// Runs the handshake. A failure is due to the option whose setting the library names, or else to the library.
fn describe(program: &AdapterProgram, hello: &Hello, options: &Options) -> anyhow::Result<Ready> {
    let given = &options.client_config;
    program.describe(hello, &given.secrets()).map_err(|error| {
        let message = error.to_string();
        let settings = given.settings();
        let own = settings
            .keys()
            .map(|name| (Key::ClientConfig, name.as_str()));
        let culprit = match own.chain(SETTINGS).find(|(_, name)| message.contains(name)) {
            Some((key @ Key::ClientConfig, name)) => format!("{}={name}", key.name()),
            Some((key, _)) => key.name().to_owned(),
            None => Key::Client.name().to_owned(),
        };
        caused_by([culprit.as_str()], error)
    })
}

/// Guarantees must follow the library's defaults rather than those of the raw client.
fn adopt_defaults(effective: &mut Effective<'_>, program: &AdapterProgram) -> anyhow::Result<()> {
    let options = &mut effective.options;
    let ready = describe(program, &chosen_settings(effective.spec), options)?;
    let reported = |name: &str| {
        ready
            .settings
            .get(name)
            .with_context(|| format!("{} did not report {name}", ready.name))
    };
    options.acks = Acks::parse_with_alias(reported("acks")?).map_err(anyhow::Error::msg)?;
    options.idempotent = reported("enable.idempotence")?.parse()?;
    effective.library_retries = Some(reported("retries")?.parse()?);
    let max_in_flight = ready.settings.get(MAX_IN_FLIGHT);
    effective.library_max_in_flight = max_in_flight.and_then(|limit| limit.parse().ok());
    Ok(plimsoll_spec::conflict(options)?)
}

/// Returns a handshake that omits `acks` and `enable.idempotence` unless the user chose them.
fn chosen_settings(spec: &RunSpec) -> Hello {
    let options = spec.options();
    let mut settings = producer_config(options, NO_BROKER);
    for (option, name) in [(Key::Acks, "acks"), (Key::Idempotent, "enable.idempotence")] {
        let is_chosen = spec.is_set(option) || options.client_config.settings().contains_key(name);
        // Idempotence implies acks=all.
        if !is_chosen && !options.idempotent {
            settings.remove(name);
        }
    }
    Hello {
        plimsoll_producer: PROTOCOL,
        config: settings,
        ..Hello::default()
    }
}

/// Returns how the members of a run with `options` consume.
pub fn group_config(options: &Options) -> GroupConfig {
    GroupConfig {
        // The topic is new, so this group has no offsets from an earlier run.
        id: format!("plimsoll-{}", options.topic),
        commit: options.commit,
        rebalance: options.rebalance,
        static_membership: options.static_membership,
        churn: options.churn,
        churn_interval_ms: options.fault_interval.ms * u64::from(options.app_instances),
        // A stall outlasts `max.poll.interval.ms`, whose default is longer than a run.
        default_timers: options.default_timers
            && matches!(options.churn, Churn::None | Churn::Leave),
        consumer_session_timeout_ms: None,
        overrides: options.client_config.consumer_settings(),
    }
}

/// Returns how to run the client library for `clients`, or `None` for the raw client. From then on, the
/// secrets in the cluster's security settings are removed from logs and messages.
pub fn library_plan(run: Run<'_>, clients: &[ClientPlan]) -> Option<LibraryPlan> {
    let library = run.cluster.system.library.as_ref()?;
    let options = run.options;
    let workers = clients.iter().enumerate();
    let producers = workers.filter(|(_, client)| client.role == Role::Producer);
    let mut config = producer_config(options, &run.cluster.bootstrap_servers());
    let security = run.cluster.security();
    // A library that cannot use these settings was refused before the run began.
    config.extend(security_settings(&options.client, &security).unwrap_or_default());
    // Libraries log their configuration, and quote it in errors.
    for value in security.secrets() {
        secret::remember_value(&value);
    }
    Some(LibraryPlan {
        command: library.command.clone(),
        hello: Hello {
            plimsoll_producer: PROTOCOL,
            topic: options.topic.clone(),
            config,
            ..Hello::default()
        },
        format: run.effective.record_format(),
        report_limit: report_limit(options),
        cancel_after_ms: options.client_config.cancel_after_ms(),
        one_attempt: run.effective.retries() == 0,
        starts_on_demand: starts_on_demand(run),
        logs: run.record.dir.path().join(PRODUCER_LOG_DIR),
        clients: producers.map(|(client, _)| client).collect(),
        pinned: pinned_producers(run, clients),
    })
}

/// Returns whether the clients under test exist only from a step of the scenario on.
pub fn starts_on_demand(run: Run<'_>) -> bool {
    let scenario = run.effective.scenario.as_ref();
    scenario.is_some_and(|scenario| starts_clients(&scenario.steps))
}

/// Returns the process of each client that is pinned by its port instead of a network namespace.
fn pinned_producers(run: Run<'_>, clients: &[ClientPlan]) -> BTreeMap<ClientId, PinnedProducer> {
    let cluster = run.cluster;
    let pinned = |(id, client): (ClientId, &ClientPlan)| {
        let Side::With(node) = client.side else {
            return None;
        };
        let producer = PinnedProducer {
            bootstrap_servers: cluster.bootstrap_servers_at(*cluster.pinned_ports.get(node)?),
            name: pinned_netns(&cluster.layout.nodes.get(node)?.name),
        };
        Some((id, producer))
    };
    clients.iter().enumerate().filter_map(pinned).collect()
}
