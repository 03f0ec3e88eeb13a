//! Derives the session settings, broker settings, guarantees and history header from the options.

use std::borrow::Cow;
use std::collections::BTreeMap;

use plimsoll_broker::core::metadata::Mode;
use plimsoll_checkers::exercised;
use plimsoll_checkers::guarantees::{Acks, FaultClasses, Flush, Guarantees, Replication, Settings};
use plimsoll_checkers::history::{Header, TopicInfo};
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::real::ClientNetwork;
use plimsoll_engine::session::{ClientPlan, Role, Side, plan_clients};
use plimsoll_engine::session::{Driver, key};
use plimsoll_engine::session::{SessionSettings, UNTIL_STOPPED_MS};
use plimsoll_engine::system::{Instance, Instances, Layout};
use plimsoll_nemesis::lab::{Lab, UNPINNED_NETNS, pinned_netns};
use plimsoll_nemesis::schedule::Schedule;
use plimsoll_systems::{ClusterSettings, Proxy};
use plimsoll_workloads::WorkloadChoice;
use plimsoll_workloads::clients::NewTopic;
use plimsoll_workloads::clients::library::{Hello, PROTOCOL};
use plimsoll_workloads::transport::{LibraryPlan, RemoteCluster, Security};
use serde_json::{Map, json};

use super::effective::EffectiveConfig;
use super::extensions::Extensions;
use super::report_settings;
use super::system::ResolvedSystem;
use crate::settings::{self, FlushPolicy, Options, producer_config, report_limit};
use crate::test_config::TestConfig;

/// The resolved parameters of one run.
pub struct Plan<'a> {
    /// The options. The preflight step updates them with the cluster's effective values.
    pub config: Cow<'a, TestConfig>,
    pub extensions: Extensions,
    pub effective: EffectiveConfig,
    /// The proxy for request faults, once it has started.
    pub proxy: Option<Proxy>,
    /// The cluster of `--bootstrap-server`.
    pub remote: Option<RemoteCluster>,
    pub system: ResolvedSystem,
    pub seed: u64,
    pub layout: Layout,
    /// The client instances, which the workload starts.
    pub instances: Instances,
    pub started_utc: String,
    pub dir: RunDir,
    /// The kind of network, as displayed in reports.
    pub network: &'static str,
}

impl Plan<'_> {
    /// Begins a run on nodes that have been discovered rather than started.
    pub(super) fn attached(
        config: TestConfig,
        system: ResolvedSystem,
        layout: Layout,
        network: &'static str,
        extensions: &mut Extensions,
    ) -> anyhow::Result<Plan<'static>> {
        let (seed, dir, started_utc) = extensions.begin_run(&config.options)?;
        Ok(Plan {
            extensions: std::mem::take(extensions),
            config: Cow::Owned(config),
            effective: EffectiveConfig::default(),
            instances: Instances::default(),
            proxy: None,
            remote: None,
            system,
            seed,
            layout,
            started_utc,
            dir,
            network,
        })
    }

    pub(super) fn options(&self) -> &Options {
        &self.config.options
    }

    /// Returns the maximum number of retries per record.
    pub(super) fn retries(&self) -> u32 {
        let options = self.options();
        options
            .client
            .retries(self.system.producer_limits.retries.or(options.retries))
    }

    /// Returns the settings that the nodes are started with.
    pub fn broker_settings(&self) -> ClusterSettings {
        let options = self.options();
        ClusterSettings {
            replica_lag_time_max_ms: options.replica_lag_time_max.ms,
            replica_lag_max_messages: options.replica_lag_max_messages,
            session_timeout_ms: options.session_timeout.ms,
            flush: options.flush.name().to_owned(),
            flush_messages: flush_messages(options.flush).to_owned(),
            unclean_elections: options.unclean_elections,
            min_insync: options.min_insync(),
            replication_factor: options.replication_factor,
            broker_config: options.broker_config.lines(),
            elr: self.system.elr,
            bug: options.bug.clone(),
            seed: self.seed,
            version: self.system.version.clone(),
        }
    }

    /// Returns the settings that every workload shares.
    pub(super) fn session_settings(&self) -> SessionSettings {
        let options = self.options();
        SessionSettings {
            seed: self.seed,
            topic: options.topic.clone(),
            partitions: if options.workload.uses_topics() {
                i32::from(options.partitions)
            } else {
                1
            },
            nodes: self.layout.node_infos(),
            clients: self.clients(),
            rate: options.rate,
            time_limit_ms: options.time_limit.ms,
            setup_limit_ms: self.system.description.start_limit.ms,
            settle_limit_ms: self.settle_limit_ms(),
        }
    }

    pub(super) fn clients(&self) -> Vec<ClientPlan> {
        let options = self.options();
        let mut clients = plan_clients(
            usize::from(options.concurrency),
            options.clients,
            usize::from(options.nodes),
        );
        // A custom workload has no producers and consumers.
        if matches!(options.workload, WorkloadChoice::Custom(_)) {
            for (client, number) in clients.iter_mut().zip(1..) {
                client.name = format!("client-{number}");
            }
        }
        clients
    }

    /// Returns the topic to create. `--topic-config` overrides the derived settings.
    pub(super) fn topic(&self) -> NewTopic {
        let options = self.options();
        let inherited = self
            .effective
            .default_flush_interval()
            .map(|messages| messages.to_string());
        let matches_option = |messages: &&str| {
            !self.config.is_set("flush") || FlushPolicy::from_interval(messages) == options.flush
        };
        let flush = inherited
            .as_deref()
            .filter(matches_option)
            .unwrap_or(flush_messages(options.flush));
        let unclean = options.unclean_elections.to_string();
        let configs = [
            (
                "min-insync",
                "min.insync.replicas",
                options.min_insync().to_string(),
            ),
            (
                "unclean-elections",
                "unclean.leader.election.enable",
                unclean,
            ),
            ("flush", "flush.messages", flush.to_owned()),
        ];
        // On an existing cluster, the topic follows the defaults like any other.
        let is_pinned = |option| self.remote.is_none() || self.config.is_set(option);
        let given = options.topic_config.clone().pairs();
        NewTopic {
            name: options.topic.clone(),
            partitions: i32::from(options.partitions),
            replication_factor: i16::try_from(options.replication_factor).unwrap_or(i16::MAX),
            configs: configs
                .into_iter()
                .filter(|(option, ..)| is_pinned(option))
                .map(|(_, name, value)| (name.to_owned(), value))
                .chain(options.mode.topic_settings())
                .filter(|(name, _)| given.iter().all(|(other, _)| other != name))
                .chain(given.iter().cloned())
                .collect(),
        }
    }

    /// Returns the scenario's fault schedule, or a random one.
    pub fn schedule(&self) -> Schedule {
        if let Some(scenario) = &self.config.scenario {
            return scenario.schedule(
                self.configured_timers(),
                self.system.description.start_limit.ms,
            );
        }
        self.random_schedule()
    }

    /// Returns the guarantees of a log with these settings under the planned faults.
    pub fn guarantees(&self) -> Guarantees {
        let options = self.options();
        let settings = Settings {
            acks: match options.acks {
                settings::Acks::None => Acks::None,
                settings::Acks::Leader => Acks::Leader,
                settings::Acks::All => Acks::All,
            },
            min_insync: options.min_insync(),
            replication_factor: options.replication_factor,
            unclean_elections: options.unclean_elections,
            flush: match options.flush {
                FlushPolicy::Never => Flush::Never,
                FlushPolicy::Batch => Flush::Batch,
            },
            elr: self.system.elr,
            idempotent: options.idempotent,
            retries: self.retries(),
            max_in_flight: self
                .system
                .producer_limits
                .max_in_flight
                .or(options.client_config.max_in_flight()),
            mode: match options.mode.mode {
                Mode::PrimarySync => Replication::PrimarySync,
                Mode::PrimaryAsync => Replication::PrimaryAsync,
                Mode::Raft => Replication::Raft,
                Mode::Isr | Mode::Quorum => Replication::Isr,
            },
        };
        let destroys_data = |synced| self.config.has_fault(|kind| kind.loses_records(synced));
        let disk = destroys_data(options.flush == FlushPolicy::Batch);
        // The client settings of a pipeline belong to its subject, not to the feeder.
        let settings = match options.workload.is_pipeline() {
            true => Settings {
                acks: Acks::All,
                idempotent: false,
                retries: 0,
                ..settings
            },
            false => settings,
        };
        let classes = FaultClasses {
            process: self.config.has_fault(|_| true)
                || options.lost_nodes > 0
                || self.remote.is_some(),
            disk,
            only_unsynced: disk && !destroys_data(true),
        };
        Guarantees::resolve(&settings, classes, options.strict)
    }

    /// Builds the history's header. `system` is the system's name and version.
    pub fn header(&self, session: &dyn Driver, system: &str) -> Header {
        let clients = self.clients();
        let options = self.options();
        let info = || TopicInfo {
            // The final read of an existing cluster covers the replicas that can be read.
            replication_factor: match self.remote {
                Some(_) => 0,
                None => options.replication_factor,
            },
            cleanup: self.cleanup(),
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
                Side::With(node) => self
                    .layout
                    .nodes
                    .get(node)
                    .map_or_else(String::new, |n| n.name.clone()),
            };
            let mut fields = json!({ "role": role, "place": location });
            // Producers in the same network namespace share one instance of the client library.
            if client.role == Role::Producer && self.system.library.is_some() {
                fields["producer"] = json!(location);
            }
            (client.name.clone(), fields)
        });
        let mut extra = Map::new();
        extra.insert("nodes".to_owned(), json!(self.layout.names()));
        if options.workload.has_instances() {
            extra.insert(
                "instances".to_owned(),
                self.instances.iter().map(Instance::name).collect(),
            );
        }
        extra.insert("settings".to_owned(), json!(self.settings()));
        let changed = json!(self.settings_changed());
        extra.insert("settings_changed".to_owned(), changed);
        let environment = match options.simulate {
            true => plimsoll_report::environment::simulated(),
            false => plimsoll_report::environment::host(),
        };
        extra.insert("environment".to_owned(), json!(environment));
        match &self.config.scenario {
            None => extra.insert("fault_kinds".to_owned(), json!(options.faults.kinds)),
            Some(scenario) => extra.insert(
                "scenario".to_owned(),
                json!({ "name": scenario.name, "title": scenario.title, "expect": scenario.expect,
                    "expect_loss": scenario.expect_loss, "faults": scenario.faults.len(),
                    "steps": scenario.steps.len() }),
            ),
        };
        if let Some(goal) = self.fault_goal() {
            extra.insert(exercised::HEADER_FIELD.to_owned(), json!(goal));
        }
        if self.config.scenario.as_ref().is_some_and(|it| it.minimized) {
            extra.insert("minimized".to_owned(), json!(true));
        }
        extra.insert("replay".to_owned(), json!(self.replay()));
        // A timestamp would make simulated histories differ between runs of the same seed.
        if !options.simulate {
            extra.insert("started_utc".to_owned(), json!(self.started_utc));
        }
        if options.time_limit.ms != UNTIL_STOPPED_MS {
            extra.insert("time_limit_ms".to_owned(), json!(options.time_limit.ms));
        }
        if let Some(remote) = &self.remote {
            extra.insert("external".to_owned(), super::external::describe(remote));
        }
        let mut header = Header {
            plimsoll: 1,
            guarantees: self.guarantees(),
            topics: topics.collect(),
            clients: clients.collect::<BTreeMap<_, _>>(),
            system: system.to_owned(),
            seed: self.seed,
            extra,
        };
        session.describe(&mut header);
        header
    }

    /// Returns the network namespaces of the session's clients.
    pub(super) fn client_network(
        &self,
        session: &dyn Driver,
        lab: Option<&Lab>,
    ) -> anyhow::Result<ClientNetwork> {
        let Some(lab) = lab else {
            return Ok(ClientNetwork::default());
        };
        let netns = |side| match side {
            Side::Everywhere => lab.netns(UNPINNED_NETNS).cloned(),
            Side::With(index) => {
                let node = self.layout.nodes.get(index).map_or("", |node| &node.name);
                lab.netns(&pinned_netns(node)).cloned()
            }
        };
        Ok(ClientNetwork {
            clients: session
                .client_sides()
                .into_iter()
                .map(netns)
                .collect::<Result<_, _>>()?,
            unpinned: Some(netns(Side::Everywhere)?),
        })
    }

    /// Returns the TLS and SASL settings. Only an existing cluster has any.
    pub(super) fn security(&self) -> Security {
        let remote = self.remote.as_ref();
        remote.map(|it| it.context().security).unwrap_or_default()
    }

    pub(super) fn library_plan(&self, clients: &[ClientPlan]) -> Option<LibraryPlan> {
        let library = self.system.library.as_ref()?;
        let options = self.options();
        let brokers = match &self.remote {
            Some(remote) => super::external::bootstrap_servers(remote),
            None => self
                .client_brokers()
                .iter()
                .map(ToString::to_string)
                .collect(),
        };
        let workers = clients.iter().enumerate();
        let producers = workers.filter(|(_, client)| client.role == Role::Producer);
        let mut config = producer_config(options, &brokers);
        let security = self.security();
        // A library that cannot use these settings was refused before the run began.
        config.extend(
            super::external::library_settings(&options.client, &security).unwrap_or_default(),
        );
        let mut secrets = security.secrets();
        secrets.extend(options.client_config.secrets());
        Some(LibraryPlan {
            command: library.command.clone(),
            hello: Hello {
                plimsoll_producer: PROTOCOL,
                topic: options.topic.clone(),
                config,
                ..Hello::default()
            },
            format: self.record_format(),
            report_limit: report_limit(options),
            cancel_after_ms: options.client_config.cancel_after_ms(),
            secrets,
            one_attempt: self.retries() == 0,
            logs: self.dir.path().join("clients"),
            clients: producers.map(|(client, _)| client).collect(),
        })
    }

    /// Returns the settings for the report, in display order.
    pub fn settings(&self) -> Vec<(String, String)> {
        let scenario = self.config.scenario.as_ref();
        let current =
            report_settings::rows(self.options(), scenario, &self.system, &self.effective);
        let extra = [
            ("network", self.network.to_owned()),
            ("seed", self.seed.to_string()),
        ];
        let extra = extra.map(|(name, value)| (name.to_owned(), value));
        current
            .into_iter()
            .chain(self.machine_settings())
            .chain(extra)
            .collect()
    }

    /// Returns the names of the settings that differ from their defaults.
    pub fn settings_changed(&self) -> Vec<String> {
        let defaults = report_settings::rows(
            &Options::default(),
            None,
            &self.system,
            &EffectiveConfig::default(),
        );
        let scenario = self.config.scenario.as_ref();
        let current =
            report_settings::rows(self.options(), scenario, &self.system, &self.effective);
        // The fault interval is irrelevant without random faults.
        let is_relevant = |pair: &(String, String)| pair.0 != "fault interval" || pair.1 != "none";
        let changed = current.into_iter().filter(|pair| !defaults.contains(pair));
        changed
            .filter(is_relevant)
            .chain(self.machine_settings())
            .map(|(name, _)| name)
            .collect()
    }

    /// Returns the command that repeats this run with the same seed.
    pub fn replay(&self) -> String {
        self.extensions
            .replay_command(&self.config.overrides, self.seed)
    }

    /// Returns the contents of `test.json`.
    pub fn test_json(&self) -> serde_json::Value {
        json!({
            "plimsoll": env!("CARGO_PKG_VERSION"),
            "started_utc": self.started_utc,
            "seed": self.seed,
            "replay": self.replay(),
            "resolved": super::ResolvedPlan::new(self),
            "words": self.config.overrides,
            "settings": self.settings().into_iter().collect::<BTreeMap<_, _>>(),
            "scenario": self.config.scenario.as_ref().map(|s| json!({
                "name": s.name, "title": s.title, "expect": s.expect, "faults": s.faults })),
            "nodes": self.layout.nodes.iter().map(|node| json!({
                "name": node.name, "id": node.id, "addr": node.addr.to_string(),
                "broker": node.is_broker, "controller": node.is_controller,
            })).collect::<Vec<_>>(),
        })
    }
}

/// Returns the value of Kafka's `flush.messages` for `policy`.
fn flush_messages(policy: FlushPolicy) -> &'static str {
    match policy {
        FlushPolicy::Batch => "1",
        FlushPolicy::Never => "9223372036854775807",
    }
}
