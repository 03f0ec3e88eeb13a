//! Declares every test option. The names are stable, because scripts and stored runs use them.

use std::path::PathBuf;
use std::str::FromStr;

use plimsoll_checkers::history::member::{CommitMode, RebalanceProtocol};
use plimsoll_checkers::pipeline::Delivery;
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::forward::Forwards;
use plimsoll_engine::session::Placement;
use plimsoll_engine::usage::UsageError;
use plimsoll_systems::client_library::ClientChoice;
use plimsoll_systems::{BrokerConfig, SystemChoice};
use plimsoll_workloads::WorkloadChoice;
use plimsoll_workloads::app::{OutputId, RecordTemplate};
use plimsoll_workloads::clients::Compression;
use plimsoll_workloads::clients::registers::Reads;
use plimsoll_workloads::group::Churn;
use plimsoll_workloads::transport::Bootstrap;
use plimsoll_workloads::txn::{AfterAbort, TxnFaults};

use super::choices::{Acks, FabricChoice, Firewall, FlushPolicy, Format, NodeEnvironment};
use super::client_config::ClientConfig;
use super::config_names::suggestion;
use super::faults::{FaultPlane, FaultSet, Target, parse_faults};
use super::mode::ModeChoice;
use super::parse::{self, boolean, number};
use super::spec::{OptionSpec, declare_options, flag, value};

declare_options! {
    "Cluster" {
        /// System under test, such as builtin, kafka or compose:FILE.yml. Also accepts
        /// kafka:VERSION, kafka-zookeeper:VERSION, nats, nats:VERSION, a system description
        /// FILE.toml, or a bundled key-value store such as etcd, redis, zookeeper, cassandra or postgresql
        system: SystemChoice = "builtin" => "system", SystemChoice::parse, value("SYSTEM").common();
        /// Number of nodes. Dedicated controllers are not counted
        nodes: u16 = "3" => "nodes", number::<u16>(1..=50), value("N").common().generic();
        /// Number of dedicated controllers. With 0, the brokers are also controllers
        controllers: u16 = "0" => "controllers", number::<u16>(0..=9), value("N");
        /// Spread the nodes over this many racks, named r1, r2 and so on. Sets broker.rack
        racks: Option<u16> => "racks", number::<u16>(1..=50), value("N").generic();
        /// Run nodes in rootless namespaces (lab) or as plain processes (local). Local nodes
        /// support no network faults
        environment: NodeEnvironment = "lab"
            => "where", NodeEnvironment::from_str,
            value("ENV").one_of(NodeEnvironment::NAMES).generic();
        /// Lab network: a kernel bridge or a user-space switch. The switch needs no external
        /// program or kernel module
        fabric: FabricChoice = "auto"
            => "fabric", FabricChoice::from_str, value("KIND").one_of(FabricChoice::NAMES).generic();
        /// Use this unpacked Kafka distribution instead of downloading one with Maven
        kafka_home: Option<PathBuf> => "kafka-home", parse::path, value("DIR");
        /// Kafka version that a scenario's upgrade steps install. Defaults to that of --system kafka
        upgrade_to: Option<String> => "upgrade-to", parse::kafka_version, value("VERSION");
        /// Compose files to apply on top of the one in --system, as with `docker compose -f`
        compose_override: Option<String> => "compose-override", parse::command, value("FILE,...");
        /// Enable known bugs in the built-in broker. `plimsoll zoo` lists them
        bug: Option<String> => "bug", parse::bugs, value("NAME,...");
    }
    "Existing cluster" {
        /// Watch this running cluster instead of starting one. The run writes to a new topic at 50
        /// operations per second, injects nothing, and lasts until Ctrl-C. The topic has a partition
        /// per broker, and the cluster's default settings
        bootstrap_server: Option<Bootstrap>
            => "bootstrap-server", Bootstrap::parse, value("HOST:PORT,...").common();
        /// Client properties with the TLS and SASL settings for --bootstrap-server, as in Kafka's tools
        command_config: Option<PathBuf> => "command-config", parse::path, value("FILE");
        /// Keep the run's topic instead of deleting it
        keep_topic: bool => "keep-topic", boolean, flag();
        /// Inject faults into the existing cluster by running the commands in this TOML file
        fault_commands: Option<PathBuf> => "fault-commands", parse::path, value("FILE");
        /// Check --fault-commands against the cluster and print the commands, but change nothing
        dry_run: bool => "dry-run", boolean, flag();
    }
    "Replication" {
        /// The producer's acks setting
        acks: Acks = "all"
            => "acks", Acks::parse_with_alias, value("ACKS").one_of(Acks::NAMES).common();
        /// The topic's min.insync.replicas. Defaults to the cluster's setting, or to 2 in a cluster
        /// that plimsoll configures
        min_insync: Option<u16> => "min-insync", number(1..=u16::MAX), value("N").common();
        /// Number of replicas per partition
        replication_factor: u16 = "3"
            => "replication-factor", number(1..=u16::MAX), value("N").common();
        /// Replication mode of the built-in broker: isr, primary-sync, primary-async, raft,
        /// raft:lease or quorum. Quorum mode requires a key-value workload and takes parameters, as
        /// in quorum:W=2,R=2,sloppy,last-write-wins
        mode: ModeChoice = "isr" => "mode", ModeChoice::parse, value("MODE");
        /// Number of topic partitions
        partitions: u16 = "4" => "partitions", number::<u16>(1..=1000), value("N");
        /// Default to the brokers' default.replication.factor and num.partitions
        cluster_defaults: bool => "cluster-defaults", boolean, flag();
        /// Name of the topic, which must not exist yet
        topic: String = "log" => "topic", parse::topic, value("NAME");
        /// Allow out-of-sync replicas to become leader. Sets unclean.leader.election.enable
        unclean_elections: bool => "unclean-elections", boolean, flag().common();
        /// Sync each batch to disk before acknowledging it, or leave syncing to the OS
        flush: FlushPolicy = "never"
            => "flush", FlushPolicy::from_str, value("POLICY").one_of(FlushPolicy::NAMES);
        /// replica.lag.time.max.ms for a cluster that plimsoll configures
        replica_lag_time_max: Duration = "2s"
            => "replica-lag-time-max", parse_duration, value("TIME");
        /// replica.lag.max.messages, which Kafka removed in 0.9. Built-in broker only
        replica_lag_max_messages: Option<u32>
            => "replica-lag-max-messages", number(1..=u32::MAX), value("N");
        /// broker.session.timeout.ms for a cluster that plimsoll configures
        session_timeout: Duration = "1500ms" => "session-timeout", parse_duration, value("TIME").generic();
        /// Additional broker settings, as `NAME=VALUE,NAME=[A,B]`
        broker_config: BrokerConfig => "broker-config", BrokerConfig::parse, value("PAIRS");
        /// Topic settings, such as `retention.ms=4000,cleanup.policy=[compact,delete]`
        topic_config: BrokerConfig => "topic-config", BrokerConfig::parse, value("PAIRS");
        /// Accept unrecognized broker, topic and client settings, such as those of plugins
        allow_unknown_config: bool => "allow-unknown-config", boolean, flag();
        /// Enable eligible leader replicas (KIP-966). For Kafka, the default depends on the version
        elr: Option<bool> => "elr", boolean, flag();
    }
    "Workload" {
        /// Workload: log, app, group, txn, register, set or counter. They test a replicated log,
        /// your application, consumer groups, transactions, and (the last three) a key-value store
        workload: WorkloadChoice = "log"
            => "workload", WorkloadChoice::parse, value("NAME").common();
        /// Topic that the app, group and txn workloads feed. Defaults to `input`
        input: Option<String> => "input", parse::topic, value("TOPIC");
        /// Topic that the application or the transactions write. Defaults to `output`
        output: Option<String> => "output", parse::topic, value("TOPIC");
        /// Consistency of key-value reads. Local reads may be stale
        reads: Reads = "newest" => "reads", Reads::from_str, value("LEVEL").one_of(Reads::NAMES);
        /// Operations per second. For app, group and txn: input records per second, by default 200
        rate: f64 = "500" => "rate", number::<f64>(0.1..=1e6), value("OPS").common().generic();
        /// Number of clients, each with at most one operation in flight
        concurrency: u16 = "24" => "concurrency", number::<u16>(2..=2000), value("N").generic();
        /// Client placement. During a network partition, clients reach all nodes (everywhere), stay
        /// on one node's side (pinned), or are split between the two (mixed)
        clients: Placement = "mixed"
            => "clients", Placement::from_str, value("PLACEMENT").one_of(Placement::NAMES).generic();
        /// Client: raw, java, confluent-kafka, franz-go, sarama, kafkajs or exec:COMMAND. A library
        /// takes an optional :VERSION and uses its own defaults for acks, idempotence and retries
        client: ClientChoice = "raw" => "client", ClientChoice::parse, value("CLIENT");
        /// Maximum retries per record. Defaults to 0, or to the client library's default
        retries: Option<u32> => "retries", number::<u32>(0..=1000), value("N");
        /// Enable the idempotent producer (KIP-98). On NATS, records get a Nats-Msg-Id
        idempotent: bool => "idempotent", boolean, flag();
        /// Producer and consumer settings, as NAME=VALUE pairs or a .properties file
        client_config: ClientConfig => "client-config", ClientConfig::parse, value("PAIRS|FILE");
        /// Size of each record value, such as 500 or 16KiB. By default it holds only a number
        record_size: Option<u32> => "record-size", parse::record_size, value("BYTES");
        /// Number of distinct record keys. Defaults to 0 (null keys), or 100 on a compacted topic
        /// and for an application. With --ordered, the default is two per partition
        keys: Option<u32> => "keys", number(0..=u32::MAX), value("N");
        /// The producer's compression.type
        compression: Compression = "none"
            => "compression", Compression::from_str, value("CODEC").one_of(Compression::NAMES);
    }
    "Application" {
        /// Shell command that starts the application. The brokers' addresses are in
        /// KAFKA_BOOTSTRAP_SERVERS and replace {bootstrap}
        app: Option<String> => "app", parse::command, value("COMMAND").common();
        /// Delivery guarantee that the application must keep
        expect: Delivery = "at-least-once"
            => "expect", Delivery::from_str, value("DELIVERY").one_of(Delivery::NAMES).common();
        /// Also require the outputs of each key to be in input order
        ordered: bool => "ordered", boolean, flag();
        /// Value of each input record. A unique number replaces {id}, as in {"order":{id}}
        record_template: RecordTemplate = "{id}"
            => "record-template", RecordTemplate::from_str, value("TEXT");
        /// Where an output has its id: value, key, header:NAME, json:POINTER or regex:PATTERN
        output_id: OutputId = "value" => "output-id", OutputId::from_str, value("SOURCE");
        /// Shell command that prints one line per output, for a sink other than a topic
        output_command: Option<String> => "output-command", parse::command, value("COMMAND");
    }
    "Instances" {
        /// Number of application instances or group members
        app_instances: u16 = "2" => "app-instances", number::<u16>(1..=50), value("N");
        /// Host ports that the application and --output-command can reach on localhost, such as
        /// 5432. PORT:HOST:PORT forwards to another host or port
        app_forward: Forwards => "app-forward", Forwards::parse, value("PORT,...");
        /// Test this service of the compose file as the application, instead of --app
        app_service: Option<String> => "app-service", parse::topic, value("NAME");
    }
    "Consumer group" {
        /// When members commit: before or after processing, after it without waiting (async), or
        /// with enable.auto.commit
        commit: CommitMode = "after"
            => "commit", parse::variant::<CommitMode>, value("WHEN").one_of(&["before", "after", "async", "auto"]);
        /// Rebalance protocol: eager, cooperative (KIP-429) or consumer (KIP-848, requires Kafka 4)
        rebalance: RebalanceProtocol = "eager" => "rebalance", parse::variant::<RebalanceProtocol>,
            value("PROTOCOL").one_of(&["eager", "cooperative", "consumer"]);
        /// Give each member a group.instance.id (KIP-345)
        static_membership: bool => "static-membership", boolean, flag();
        /// Whether members also leave, rejoin and stall, about once per fault interval. In a
        /// scenario it defaults to none
        churn: Churn = "all" => "churn", Churn::from_str, value("KIND").one_of(Churn::NAMES);
    }
    "Transactions" {
        /// Whether members also abort transactions, let them time out, and get fenced by a second
        /// producer
        txn_faults: TxnFaults = "all" => "txn-faults", TxnFaults::from_str, value("KIND").one_of(TxnFaults::NAMES);
        /// Whether a member that aborted seeks to the committed offsets, restarts with a new
        /// transactional.id, or keeps polling (unsafe with most libraries)
        after_abort: AfterAbort = "rewind" => "after-abort", AfterAbort::from_str, value("ACTION").one_of(AfterAbort::NAMES);
    }
    "Faults" {
        /// Faults to inject, or none. The group `all` has kill, pause, partition and the `packet`
        /// group: delay, loss, reorder, duplicate, corrupt, bandwidth and flapping. Packet faults
        /// accept a strength, as in delay=100ms/20ms,loss=5%. The `storage` group has power, wipe,
        /// io-error, disk-full, slow-disk and bit-flip, `clock` has clock-drift and clock-jump, and
        /// `machine` has both. Compose clusters add recreate. The app, group and txn workloads add rescale.
        /// The `request` group has drop-response, error-response, hold-request and
        /// reset-connection. These and kill-client accept APIs, as in hold-request=Produce/EndTxn
        faults: FaultSet = "kill,pause,partition"
            => "faults", parse_faults, value("KIND,...").common().generic();
        /// Mean time between faults. The default is raised to the failover time if that is longer
        fault_interval: Duration = "5s"
            => "fault-interval", parse_duration, value("TIME").generic();
        /// Nodes that faults target. With the app, group and txn workloads, random includes the
        /// instances and app selects only them
        fault_target: Target = "random" => "fault-target", Target::from_str,
            value("ROLE").one_of(Target::NAMES).common().generic();
        /// Traffic that network faults affect
        fault_plane: FaultPlane = "all"
            => "fault-plane", FaultPlane::from_str, value("PLANE").one_of(FaultPlane::NAMES);
        /// Age at which unsynced writes reach the disk, and so survive a power loss. The default is
        /// that of Linux
        writeback_age: Duration = "30s" => "writeback-age", parse_duration, value("TIME").generic();
        /// Let a random part of the unsynced writes survive a power loss
        torn_writes: bool => "torn-writes", boolean, flag().generic();
        /// Trigger faults right after appends, ISR changes, elections and truncations, and let them
        /// overlap. Requires --simulate
        aimed: bool => "aimed", boolean, flag();
        /// Number of nodes to kill permanently during the run
        lost_nodes: u16 = "0" => "lost-nodes", number::<u16>(0..=10), value("N");
        /// Firewall for network partitions. By default the fabric determines the method
        firewall: Option<Firewall>
            => "cut-with", Firewall::from_str, value("TOOL").one_of(Firewall::NAMES).generic();
        /// Run a bundled scenario or a TOML file instead of random faults
        scenario: Option<PathBuf> => "scenario", parse::path, value("NAME|FILE").generic();
    }
    "Run" {
        /// Duration of the workload. The default is 60s for app, group and txn, and is raised to 12
        /// failover times if that is longer
        time_limit: Duration = "30s"
            => "time-limit", parse_duration, value("TIME").common().generic();
        /// Time allowed for recovery after the faults are healed. Defaults to 30s (90s for Kafka),
        /// or more if the cluster has long timeouts. For app, group and txn it defaults to 90s, and
        /// also limits how long the clients may make no progress
        settle_limit: Option<Duration> => "settle-limit", parse_duration, value("TIME").generic();
        /// Seed for the workload and faults. By default a random seed is chosen and printed
        seed: Option<u64> => "seed", number(0..=u64::MAX), value("N").common().generic();
        /// Simulate the built-in broker in virtual time. A seed then reproduces the run exactly
        simulate: bool => "simulate", boolean, flag().common();
        /// Treat every lost acknowledged record as a violation, even if the settings permit it
        strict: bool => "strict", boolean, flag();
        /// Check the history during the run and stop at the first violation
        stop_at_violation: bool => "stop-at-violation", boolean, flag();
        /// Directory for results
        out: PathBuf = "results" => "out", parse::path, value("DIR").common().generic();
        /// Output format. The human summary goes to stderr and JSON goes to stdout
        format: Format = "human"
            => "format", Format::from_str, value("FORMAT").one_of(Format::NAMES).common().generic();
    }
}

impl Options {
    /// Returns the metadata of the option `name`.
    ///
    /// # Errors
    /// If there is no such option. The message suggests a similar name.
    pub fn spec(name: &str) -> Result<&'static OptionSpec, UsageError> {
        let spec = Self::SPECS.iter().find(|spec| spec.name == name);
        spec.ok_or_else(|| {
            let suggestion = suggestion(name, Self::SPECS.iter().map(|spec| spec.name));
            UsageError(format!("unknown option '--{name}'{suggestion}"))
        })
    }

    /// Parses `text` and assigns it to the option `name`. Conflicts are not checked.
    ///
    /// # Errors
    /// If the option is unknown or the value is invalid.
    pub fn set(&mut self, name: &str, text: &str) -> Result<(), UsageError> {
        self.parse_field(Self::spec(name)?.name, text)
            .map_err(|reason| {
                UsageError(format!("invalid value '{text}' for '--{name}': {reason}"))
            })
    }

    /// Returns `min.insync.replicas`, which defaults to 2 unless there is only one replica.
    pub fn min_insync(&self) -> u16 {
        self.min_insync
            .unwrap_or_else(|| self.replication_factor.min(2))
    }
}

impl OptionSpec {
    /// Checks that `text` is a valid value for this option.
    ///
    /// # Errors
    /// The reason that it is invalid, without the option's name.
    pub fn validate(&self, text: &str) -> Result<(), String> {
        Options::default().parse_field(self.name, text)
    }
}
