//! A cluster that the harness did not start. However a run ends, its faults are healed and its topic
//! is deleted. It changes nothing else.

mod commands;
mod faults;

use std::sync::mpsc::{Receiver, channel};

use anyhow::{Context, bail};
use plimsoll_checkers::history::events::WatchEvent;
use plimsoll_checkers::other_topics::{describe_poll, restart_warnings};
use plimsoll_console::numbers::counted;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::session::{Placement, UNTIL_STOPPED_MS};
use plimsoll_engine::system::NodeSet;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_kafka_client::RemoteCluster;
use plimsoll_kafka_client::monitor::{TopicMonitor, probe_topic};
use plimsoll_spec::Capabilities;
use plimsoll_spec::options::{
    FaultSet, Format, Key, Options, Overrides, Setting, security_settings,
};
use plimsoll_systems::SystemChoice;

pub use self::commands::GUARD_COMMAND;
use self::faults::Faults;
pub use self::faults::{guard_heals, heal};
use crate::cluster::{Cluster, Execution, OpenRequest, Opened};
use crate::command_config::connect;
use crate::descriptors;
use crate::effective::{Effective, random_seed};
use crate::info::ClusterInfo;
use crate::live::LiveNodes;

/// The options that an existing cluster accepts. A new option is refused until it is known to be safe
/// on a cluster that has other users.
#[rustfmt::skip]
pub const WATCH_OPTIONS: &[Key] = &[
    Key::BootstrapServer, Key::CommandConfig, Key::KeepTopic, Key::FaultCommands, Key::DryRun,
    Key::MayStop,
    Key::Acks, Key::MinInsync, Key::ReplicationFactor, Key::Partitions, Key::Topic, Key::Flush,
    Key::UncleanElections, Key::ReplicaLagTimeMax, Key::BrokerSessionTimeout, Key::TopicConfig,
    Key::AllowUnknownConfig, Key::Rate, Key::Concurrency, Key::Client, Key::KafkaHome, Key::Retries,
    Key::Idempotent, Key::ClientConfig, Key::RecordSize, Key::Keys, Key::Faults,
    Key::FaultInterval, Key::FaultTarget, Key::TimeLimit, Key::SettleLimit, Key::Seed, Key::Strict,
    Key::StopOnViolation, Key::Out, Key::Format, Key::DefaultTimers,
];

/// The most lines that one poll prints. A lost disk can have thousands of topics.
const WARNINGS_MAX: usize = 20;

/// How long the deletion of the probe topic may delay the report. It outlasts an election of controllers.
const DELETE_LIMIT: std::time::Duration = std::time::Duration::from_secs(10);
/// The same if the controllers have no majority. A broker passes the request on if they return soon.
const DELETE_LIMIT_WITHOUT_QUORUM: std::time::Duration = std::time::Duration::from_secs(1);

struct Existing {
    live: LiveNodes,
    info: ClusterInfo,
    remote: RemoteCluster,
    faults: Option<Faults>,
    /// The topic that the run has asked the cluster to create.
    topic: Option<OwnTopic>,
    other_topics: Option<TopicMonitor>,
}

struct OwnTopic {
    name: String,
    was_created: bool,
    is_kept: bool,
    delete_limit: std::time::Duration,
}

pub fn capabilities(options: &Options) -> Capabilities {
    let mut cluster = Capabilities::new("an existing cluster");
    (cluster.is_discovered, cluster.is_shared) = (true, true);
    cluster.defaults = Overrides::from_iter([
        Setting::System(SystemChoice::EXISTING),
        Setting::Faults(FaultSet::default()),
        Setting::ClientPlacement(Placement::Everywhere),
        Setting::Rate(50.0),
        Setting::Concurrency(12),
        Setting::TimeLimit(Duration {
            ms: UNTIL_STOPPED_MS,
        }),
        Setting::FaultInterval(Duration { ms: 60_000 }),
    ]);
    let mut others = Key::ALL.to_vec();
    others.retain(|key| !WATCH_OPTIONS.contains(key));
    cluster.refuse_options(
        &others,
        "plimsoll does not control its nodes; remove the option",
    );
    cluster.refuse_options(
        &[Key::Faults],
        "only the file of --fault-commands selects faults; remove --faults",
    );
    if options.fault_commands.is_none() {
        cluster.refuse_options(
            &[Key::DryRun, Key::FaultInterval, Key::FaultTarget],
            "it requires --fault-commands",
        );
    }
    cluster
}

pub fn open(request: OpenRequest<'_>) -> anyhow::Result<Opened> {
    let options = request.spec.options();
    let bootstrap = options.bootstrap_server.as_ref();
    let bootstrap = bootstrap.context(usage_error(
        "name the cluster with --bootstrap-server HOST:PORT",
    ))?;
    if options.fault_commands.is_some() && request.spec.is_set(Key::Faults) {
        bail!(usage_error(
            "--faults none contradicts --fault-commands; remove --faults"
        ));
    }
    // Earlier faults are healed first, because they may keep the cluster from responding.
    let faults = Faults::prepare(options)?;
    let remote = connect(bootstrap, options.command_config.as_deref())?;
    let title = title(&remote);
    say!(
        "found {title} with {}",
        counted(remote.brokers().len() as u64, "broker")
    );
    if let Some(faults) = &faults {
        faults.check(&remote, options)?;
        if options.dry_run {
            return Ok(Opened::Finished(Exit::Valid));
        }
    }
    security_settings(&options.client, &remote.context().security)?;
    let info = ClusterInfo {
        title,
        remote: Some(remote.clone()),
        ..ClusterInfo::new(
            request.system,
            remote.layout(),
            "external",
            capabilities(options),
        )
    };
    Ok(Opened::Cluster(Box::new(Existing {
        live: LiveNodes::default(),
        info,
        remote,
        faults,
        topic: None,
        other_topics: None,
    })))
}

impl Cluster for Existing {
    fn info(&self) -> &ClusterInfo {
        &self.info
    }

    fn adapt(&self, effective: &mut Effective<'_>) -> anyhow::Result<()> {
        let (spec, options) = (effective.spec, &mut effective.options);
        let brokers = u16::try_from(self.remote.brokers().len())?;
        options.nodes = brokers;
        if spec.is_set(Key::ReplicationFactor) && options.replication_factor > brokers {
            let brokers = counted(brokers.into(), "broker");
            bail!(UsageError(format!(
                "the cluster has {brokers}; lower --replication-factor"
            )));
        }
        // Each broker then leads a partition, so that no restart goes unobserved.
        if !spec.is_set(Key::Partitions) {
            options.partitions = brokers;
        }
        if let Some(reason) = descriptors::too_few(options) {
            bail!(reason);
        }
        if !spec.is_set(Key::Topic) {
            // Runs with the same seed need different topics.
            options.topic = probe_topic(random_seed());
        }
        options.faults.kinds = self.faults.iter().flat_map(Faults::kinds).collect();
        let topic = &options.topic;
        if self.remote.describe()?.topics.contains_key(topic) {
            bail!(UsageError(format!(
                "the cluster already has a topic {topic}, and plimsoll writes only to a topic that it creates; choose another `topic`"
            )));
        }
        Ok(())
    }

    fn start(&mut self, effective: &mut Effective<'_>, _: &RunDir) -> anyhow::Result<()> {
        if let Some(faults) = &self.faults {
            let bootstrap = self.info.direct_bootstrap_servers();
            self.live.nemeses =
                vec![faults.nemesis(&self.remote, bootstrap, &effective.options)?];
        }
        self.live.start(&NodeSet::external())?;
        let prepared = self.live.prepare(&mut self.info, effective, None);
        let was_created = effective.topic_created;
        self.topic = Some(OwnTopic {
            name: effective.options.topic.clone(),
            was_created,
            delete_limit: DELETE_LIMIT,
            // Someone else may have created a topic with a chosen name. Only a random name is certainly ours.
            is_kept: effective.spec.is_set(Key::Topic)
                || was_created && effective.options.keep_topic,
        });
        prepared?;
        // The operator starts the maintenance at the announcement, so the first offsets are read before it.
        let may_stop = effective
            .options
            .may_stop
            .iter()
            .flat_map(|list| list.split(','));
        let may_stop = may_stop.map(str::to_owned).collect();
        let monitor = TopicMonitor::new(&self.remote, &effective.options.topic, may_stop)
            .context("starting to follow the other topics")?;
        for warning in restart_warnings(&monitor.followed()) {
            say!("plimsoll: {warning}");
        }
        self.other_topics = Some(monitor);
        announce(effective);
        Ok(())
    }

    fn execute(
        &mut self,
        _: &Effective<'_>,
        execution: Execution<'_>,
    ) -> anyhow::Result<RunOutcome> {
        let (start, monitor) = (execution.start, self.other_topics.take());
        let monitor = monitor.context("the cluster has not been started")?;
        let (sender, observations) = channel();
        self.live.observations = Some(observations);
        let monitor = monitor.spawn(start, sender, warn)?;
        let mut outcome = self.live.execute(&self.info, None, execution)?;
        if outcome.is_complete() {
            let followed = monitor.finish()?;
            if let Some(topic) = &mut self.topic
                && followed.has_quorum == Some(false)
            {
                topic.delete_limit = DELETE_LIMIT_WITHOUT_QUORUM;
            }
        }
        for mut op in self.live.observations.iter().flat_map(Receiver::try_iter) {
            let now_ns = u64::try_from(start.elapsed().as_nanos())?;
            outcome.recorder.record(&mut op, now_ns);
        }
        Ok(outcome)
    }

    fn stop(&mut self) -> anyhow::Result<()> {
        self.live = LiveNodes::default();
        let healed = self.faults.take().map_or(Ok(()), Faults::finish);
        if let Some(topic) = self.topic.take() {
            topic.remove(&self.remote);
        }
        healed
    }
}

impl OwnTopic {
    /// Deletes the topic unless it is kept. A failure does not change the verdict.
    fn remove(self, remote: &RemoteCluster) {
        let name = &self.name;
        if self.is_kept {
            if self.was_created {
                say!("kept the topic {name}");
            }
            return;
        }
        // Try to delete the topic even if its creation was not confirmed, because only the response
        // may have been lost.
        let deleted = remote.delete_topic(name, self.delete_limit);
        if !self.was_created {
            return;
        }
        match deleted {
            Ok(()) => say!("deleted the topic {name}"),
            Err(reason) => {
                say!("plimsoll: cannot delete the topic {name} ({reason}); delete it yourself")
            }
        }
    }
}

/// Tells the user that the topic exists, and what happens next.
fn announce(effective: &Effective<'_>) {
    let options = &effective.options;
    if options.format == Format::Json {
        return;
    }
    say!(
        "Writing to the new topic {} ({}, replication factor {}). Press Ctrl-C for the report.",
        options.topic,
        counted(options.partitions.into(), "partition"),
        options.replication_factor
    );
    if options.replication_factor == 1
        && options.nodes > 1
        && !effective.spec.is_set(Key::ReplicationFactor)
    {
        say!(
            "plimsoll: the cluster's default is one replica; if your topics have more, set --replication-factor"
        );
    }
}

/// Prints what a poll has shown at once, so that the operator can stop the maintenance.
fn warn(events: &[WatchEvent]) {
    let lines = describe_poll(events);
    for line in lines.iter().take(WARNINGS_MAX) {
        say!("plimsoll: {line}");
    }
    if let omitted @ 1.. = lines.len().saturating_sub(WARNINGS_MAX) {
        let omitted = counted(omitted as u64, "more warning");
        say!("plimsoll: the same poll had {omitted}.");
    }
}

fn title(remote: &RemoteCluster) -> String {
    match remote.id() {
        Some(id) => format!("cluster {id}"),
        None => format!("the cluster at {}", remote.bootstrap()),
    }
}
