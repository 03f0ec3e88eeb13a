//! Declares every test option.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use plimsoll_checkers::guarantees::{Acks, Delivery, Flush};
use plimsoll_checkers::history::member::{CommitMode, RebalanceProtocol};
use plimsoll_checkers::history::pipeline::OutputsPerInput;
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::forward::Forwards;
use plimsoll_engine::session::Placement;
use plimsoll_engine::system::Sites;
use plimsoll_kafka_client::Bootstrap;
use plimsoll_nemesis::faults::{Plane, TargetRole};
use plimsoll_systems::client_library::ClientChoice;
use plimsoll_systems::{BrokerConfig, SystemChoice};
use plimsoll_workloads::WorkloadChoice;
use plimsoll_workloads::app::{OutputId, RecordTemplate};
use plimsoll_workloads::clients::registers::ReadLevel;
use plimsoll_workloads::group::Churn;
use plimsoll_workloads::txn::{AfterAbort, TxnFaults};
use serde::{Deserialize, Serialize};
use strum::VariantNames;

use super::choices::{Format, Isolation};
use super::client_config::ClientConfig;
use super::config_names::{
    BROKER_FLUSH, BROKER_SESSION, MIN_INSYNC, REPLICA_LAG, TOPIC_FLUSH, UNCLEAN_ELECTIONS,
    ZOOKEEPER_SESSION, suggestion,
};
use super::error::{SettingError, ValueError};
use super::faults::{FaultSet, PLANES, TARGETS, parse_faults};
use super::metadata::{OptionInfo, declare_options, switch, value};
use super::mode::ModeChoice;
use super::parse::{self, boolean, number, variant};
use super::record_size::RecordSize;
use super::value::OptionValue;

declare_options! {
    "Cluster" {
        /// System to test, such as builtin, kafka, or the directory or file of a Compose project. The built-in broker speaks Kafka's
        /// protocol, but it is not Kafka. `plimsoll list systems` shows all systems
        System system: SystemChoice = "builtin" => "system", parse::system, value("SYSTEM").common();
        /// Number of brokers or other nodes. Dedicated controllers are not counted
        Nodes nodes: u16 = "3" => "nodes", number::<u16>(1..=50), value("N").common().generic();
        /// Number of dedicated controllers. With 0, the brokers are also controllers
        Controllers controllers: u16 = "0" => "controllers", number::<u16>(0..=9), value("N");
        /// The sites (racks or data centers) that the nodes are in, which set broker.rack. A number spreads
        /// the nodes over that many sites, named r1, r2 and so on. A list such as
        /// east=n1+n2+c1,west=n3+n4+c2,third=c3 places each broker (n) and controller (c), and implies
        /// --nodes and --controllers. If two listed sites have several brokers each, --replication-factor
        /// defaults to 4. With --simulate, west=mirror is a site with a backup cluster and a mirror
        Sites sites: Sites => "sites", Sites::from_str, value("N|SITE=NODES,...").word_or_pairs().generic().tuning();
        /// One-way delay between nodes of different sites, such as 20ms. Clients are not delayed
        SiteLatency site_latency: Duration = "0s" => "site-latency", parse::site_latency, value("TIME").generic().tuning();
        /// Number of log directories of each Kafka broker, each on a disk of its own
        LogDirs log_dirs: u16 = "1" => "log-dirs", number::<u16>(1..=8), value("N").tuning();
        /// Give Kafka a remote tier (KIP-405), to which the topic's segments move within seconds
        TieredStorage tiered_storage: bool = "false" => "tiered-storage", boolean, switch().tuning();
        /// Give Kafka a quorum whose controllers can be added and removed (KIP-853)
        DynamicQuorum dynamic_quorum: bool = "false" => "dynamic-quorum", boolean, switch().tuning();
        /// How nodes are kept apart. With namespaces, each has a network of its own, which does not require
        /// root. With none, they are plain processes, and network faults are not possible
        Isolation isolation: Isolation = "namespaces"
            => "isolation", Isolation::from_str,
            value("KIND").one_of(Isolation::VARIANTS).generic().tuning();
        /// Use this unpacked Kafka distribution instead of downloading one with Maven
        KafkaHome kafka_home: PathBuf => "kafka-home", parse::path, value("DIR").tuning();
        /// Kafka version that a scenario's upgrade steps install. It defaults to the version of --system
        /// kafka
        UpgradeTo upgrade_to: String => "upgrade-to", parse::kafka_version, value("VERSION").tuning();
        /// Compose files to apply on top of the one in --system, as with `docker compose -f`
        ComposeOverride compose_override: String => "compose-override", parse::files, value("FILE,...").list();
        /// Inject the faults into the running containers of the Compose project, instead of a disposable copy.
        /// They hit all of its topics and clients
        InPlace in_place: bool = "false" => "in-place", boolean, switch().tuning();
        /// Enable known bugs in the built-in broker. `plimsoll list bugs` describes them
        Bug bug: String => "bug", parse::bugs, value("NAME,...").list();
    }
    "Existing cluster" {
        /// Brokers of the running cluster
        BootstrapServer bootstrap_server: Bootstrap
            => "bootstrap-server", Bootstrap::parse, value("HOST:PORT,...").list().common();
        /// File of client properties with the cluster's TLS and SASL settings, as in Kafka's own tools
        CommandConfig command_config: PathBuf => "command-config", parse::path, value("FILE");
        /// What may stop during the watch without preventing a pass, as in topic:orders,group:billing,broker:3.
        /// It can also be controller:ID or controllers. A name that ends with * is a prefix
        MayStop may_stop: String => "may-stop", parse::activities, value("KIND:NAME,...").list();
        /// Keep the run's topic instead of deleting it
        KeepTopic keep_topic: bool = "false" => "keep-topic", boolean, switch();
        /// Inject faults into the existing cluster by running the commands in this TOML file
        FaultCommands fault_commands: PathBuf => "fault-commands", parse::path, value("FILE");
        /// Check --fault-commands against the cluster and print the commands, but change nothing
        DryRun dry_run: bool = "false" => "dry-run", boolean, switch();
    }
    "Replication" {
        /// When a record is acknowledged: never (0), once the leader has it (1), or once every
        /// in-sync replica has it (all)
        Acks acks: Acks = "all"
            => "acks", Acks::parse_with_alias, value("ACKS").one_of(Acks::VARIANTS).common();
        /// The topic's min.insync.replicas. With fewer in-sync replicas, the leader refuses acks=all
        /// writes. Defaults to the cluster's setting, or to 2 in a cluster that plimsoll configures
        MinInsync min_insync: u16 => "min-insync", number(1..=u16::MAX), value("N").common();
        /// Number of replicas per partition
        ReplicationFactor replication_factor: u16 = "3"
            => "replication-factor", number(1..=u16::MAX), value("N").common();
        /// Replication mode of the built-in broker: isr, primary-sync, primary-async, raft, raft:lease or
        /// quorum. The mode isr replicates as Kafka does. The mode quorum requires a key-value workload and
        /// takes parameters, as in quorum:W=2,R=2,sloppy,last-write-wins
        Mode mode: ModeChoice = "isr" => "mode", ModeChoice::parse, value("MODE");
        /// Number of partitions of the topic
        Partitions partitions: u16 = "4" => "partitions", number::<u16>(1..=1000), value("N");
        /// Default to the brokers' default.replication.factor and num.partitions
        ClusterDefaults cluster_defaults: bool = "false" => "cluster-defaults", boolean, switch().tuning();
        /// The topic of a Compose project whose size and settings to test, or none. It defaults to the least
        /// protected of those that the project creates
        LikeTopic like_topic: String => "like-topic", parse::topic, value("TOPIC").tuning();
        /// Name of the topic, which must not exist yet
        Topic topic: String = "log" => "topic", parse::topic, value("NAME").tuning();
        /// Allow out-of-sync replicas to become leader. Sets unclean.leader.election.enable
        UncleanElections unclean_elections: bool = "false" => "unclean-elections", boolean, switch().common();
        /// When brokers sync records to disk. With batch, they sync each batch before they acknowledge it,
        /// as with flush.messages=1. With never, they leave it to the operating system
        Flush flush: Flush = "never"
            => "flush", Flush::from_str, value("POLICY").one_of(Flush::VARIANTS);
        /// Predict production: Kafka and the client library keep their default timers, and the raw client
        /// behaves as Kafka's Java clients do. Otherwise the timers are short, which fits more faults into
        /// a run. It is on in an audit, a comparison of incidents and a scenario. The built-in broker
        /// keeps its short timers
        DefaultTimers default_timers: bool = "false" => "default-timers", boolean, switch().tuning();
        /// replica.lag.time.max.ms for a cluster that plimsoll configures
        ReplicaLagTimeMax replica_lag_time_max: Duration = "2s"
            => "replica-lag-time-max", parse_duration, value("TIME").tuning();
        /// replica.lag.max.messages, which Kafka removed in 0.9. Built-in broker only
        ReplicaLagMaxMessages replica_lag_max_messages: u32
            => "replica-lag-max-messages", number(1..=u32::MAX), value("N").tuning();
        /// broker.session.timeout.ms for a cluster that plimsoll configures. For other systems, the
        /// time that they take to detect a failed node
        BrokerSessionTimeout session_timeout: Duration = "1500ms"
            => "broker-session-timeout", parse_duration, value("TIME").generic().tuning();
        /// Further broker settings, as `NAME=VALUE,NAME=VALUE`. A value that has commas goes in brackets,
        /// as in `NAME=[A,B]`
        BrokerConfig broker_config: BrokerConfig = "" => "broker-config", BrokerConfig::parse, value("PAIRS").list();
        /// Topic settings, such as `retention.ms=4000,cleanup.policy=[compact,delete]`
        TopicConfig topic_config: BrokerConfig = "" => "topic-config", BrokerConfig::parse, value("PAIRS").list();
        /// Accept unrecognized broker, topic and client settings, such as those of plugins
        AllowUnknownConfig allow_unknown_config: bool = "false"
            => "allow-unknown-config", boolean, switch().tuning();
        /// Enable eligible leader replicas (KIP-966). For Kafka, the default depends on the version
        Elr elr: bool => "elr", boolean, switch();
    }
    "Workload" {
        /// What the clients do: log, app, group, txn, mirror, register, set or counter. The log workload
        /// writes records and reads them back. The app workload tests your application, group tests
        /// consumer groups, txn tests transactions, and mirror tests a mirror between two clusters. The
        /// last three test a key-value store. The default is app with --app, mirror if the compose file or
        /// `sites` has a mirror, and register on a key-value store
        Workload workload: WorkloadChoice = "log"
            => "workload", WorkloadChoice::parse, value("NAME").common();
        /// Topic to which the app, group and txn workloads write their input records. It defaults to
        /// `input`. For an application, it can also be several topics, or a URL that takes POST requests,
        /// such as `http://localhost:8080/orders`
        Input input: String => "input", parse::input, value("TOPIC,...|URL").list();
        /// Topic to which the application or the transactions write. It defaults to `output`
        Output output: String => "output", parse::output, value("TOPIC");
        /// Which value a key-value read asks for. With newest, it asks for the latest one. With local, any
        /// replica may answer from its own copy, which may be stale
        Reads reads: ReadLevel = "newest"
            => "reads", ReadLevel::from_str, value("LEVEL").one_of(ReadLevel::VARIANTS).tuning();
        /// Operations per second. For the app, group and txn workloads, it is the number of input records
        /// per second. There the default is 200 instead, and less for an application that is slow or is
        /// being audited
        Rate rate: f64 = "500" => "rate", number::<f64>(0.1..=1e6), value("OPS").common().generic();
        /// Number of clients, each with at most one operation in flight
        Concurrency concurrency: u16 = "24"
            => "concurrency", number::<u16>(2..=2000), value("N").generic().tuning();
        /// Let half of the log workload's clients be consumers. Without them, only the producers run,
        /// and only the final read checks the log
        Consumers consumers: bool = "true" => "consumers", boolean, switch().tuning();
        /// Which nodes the clients can reach during a network partition. With everywhere, they reach all
        /// nodes. With pinned, each stays on the side of one node. With mixed, there are clients of both
        /// kinds
        ClientPlacement client_placement: Placement = "mixed"
            => "client-placement", Placement::from_str, value("PLACEMENT").one_of(Placement::VARIANTS).generic().tuning();
        /// Client that writes and reads, such as raw, java or franz-go. The raw client is built in, and
        /// `plimsoll list systems` shows the others. A library takes an optional :VERSION, and uses its own
        /// defaults for acks, idempotence and retries
        Client client: ClientChoice = "raw" => "client", parse::client, value("CLIENT");
        /// How often the producer may retry a record. It defaults to 0, or to the client library's default.
        /// With `default-timers`, the raw client retries until delivery.timeout.ms
        Retries retries: u32 => "retries", number(0..=u32::MAX), value("N");
        /// Enable the idempotent producer (KIP-98). With `default-timers` and acks=all, the raw client has
        /// it by default. On NATS, records get a Nats-Msg-Id
        Idempotent idempotent: bool = "false" => "idempotent", boolean, switch();
        /// Producer and consumer settings, as NAME=VALUE pairs or a .properties file
        ClientConfig client_config: ClientConfig = ""
            => "client-config", ClientConfig::parse, value("PAIRS|FILE").list();
        /// Size of each record's value, such as 500 or 16KiB. With up-to-16KiB, the sizes, keys and headers
        /// vary. By default, a value holds only a number
        RecordSize record_size: RecordSize => "record-size", RecordSize::parse, value("BYTES").tuning();
        /// Number of distinct record keys. Defaults to 0 (null keys), or 100 on a compacted topic
        /// and for an application. With --ordered, the default is two per partition
        Keys keys: u32 => "keys", number(0..=u32::MAX), value("N").tuning();
    }
    "Application" {
        /// Shell command that starts your application. It finds the brokers' addresses in the environment
        /// variable KAFKA_BOOTSTRAP_SERVERS, and they also replace {bootstrap} in the command
        App app: String => "app", parse::command, value("COMMAND").text().common();
        /// Delivery guarantee that the application must keep
        Expect expect: Delivery = "at-least-once"
            => "expect", Delivery::from_str, value("DELIVERY").one_of(Delivery::VARIANTS).common();
        /// Also require the outputs of each key to be in one partition, and in input order
        Ordered ordered: bool = "false" => "ordered", boolean, switch();
        /// Value of each input record. A unique number replaces {id}, as in {"order":{id}}, and a unique
        /// UUID replaces {uuid}
        RecordTemplate record_template: RecordTemplate = "{id}"
            => "record-template", RecordTemplate::from_str, value("TEXT").text();
        /// Take the input records from this path instead of --record-template. A file has one record per
        /// line, and a directory has one per file
        InputFile input_file: PathBuf => "input-file", parse::path, value("PATH");
        /// Encode the JSON inputs as Avro or Protobuf, with the schema that this registry has for their topic.
        /// Forward its port too
        SchemaRegistry schema_registry: String => "schema-registry", parse::http_url, value("URL").text().tuning();
        /// Subject of each input topic in `schema-registry`, instead of TOPIC-value. SUBJECT#NAME selects a
        /// Protobuf message. With none, the inputs are sent as they are
        InputSubjects input_subjects: String => "input-subjects", parse::subjects, value("SUBJECT,...").list().tuning();
        /// What the input topics can have: offset-gaps, aborted-transactions, tombstones, or none of them. An
        /// audit fails if the application cannot handle one of these. By default it tries all three, and only
        /// reports what would happen
        InputHas input_has: String => "input-has", parse::irregularities, value("KIND,...").list().tuning();
        /// Shell command that puts inputs into a source that is not a topic. It gets them on standard
        /// input, one per line
        InputCommand input_command: String => "input-command", parse::command, value("COMMAND").text();
        /// Where an output record has the id of its input: value, key, header:NAME, json:POINTER or
        /// regex:PATTERN. If the value is not an id, the control runs search for it
        OutputId output_id: OutputId = "value" => "output-id", OutputId::from_str, value("SOURCE").text();
        /// Shell command that prints the outputs in a sink that is not a topic, such as a database. It
        /// prints one per line
        OutputCommand output_command: String => "output-command", parse::command, value("COMMAND").text();
        /// Shell command that empties the application's sink and state before each run
        SetupCommand setup_command: String => "setup-command", parse::command, value("COMMAND").text();
        /// Shell command that checks a rule of your own after all input is processed. It must exit with 0
        /// if the rule holds
        CheckCommand check_command: String => "check-command", parse::command, value("COMMAND").text();
        /// Reuse the `control-runs.json` of an earlier run. By default, the application first runs twice
        /// without faults, to show what it normally writes. With none, those control runs are skipped, and
        /// each input must have one output
        ControlRuns control_runs: PathBuf => "control-runs", parse::path, value("FILE").tuning();
        /// Fields of the output that may differ from the runs without faults, such as /cache_hit
        IgnoreFields ignore_fields: String => "ignore-fields", parse::fields, value("FIELD,...").list().tuning();
        /// Topics that the application writes besides --output, and that may lose records, such as a log
        IgnoreTopics ignore_topics: String => "ignore-topics", parse::topics, value("TOPIC,...").list().tuning();
        /// Number of outputs that each input must have. With `latest`, only the last output of each key
        /// counts. By default, the control runs show the number
        OutputsPerInput outputs_per_input: OutputsPerInput => "outputs-per-input", parse::outputs_per_input, value("N").tuning();
        /// Topics in which a failed input waits for another attempt. Name those that nothing reads during
        /// the test
        RetryTopics retry_topics: String => "retry-topics", parse::topics, value("TOPIC,...").list().tuning();
        /// Topics that hold the inputs that the application has given up on. Name those that something
        /// reads during the test
        DeadLetterTopics dead_letter_topics: String => "dead-letter-topics", parse::topics, value("TOPIC,...").list().tuning();
        /// Wait for the application's first output before the faults start. Otherwise the run waits only
        /// until its group has formed
        WarmUp warm_up: bool = "true" => "warm-up", boolean, switch().tuning();
    }
    "Instances" {
        /// Number of application instances or group members
        AppInstances app_instances: u16 = "2" => "app-instances", number::<u16>(1..=50), value("N");
        /// Ports of this machine that the application and --output-command can reach on localhost, such as
        /// 5432 for a database. PORT:HOST:PORT forwards to another host or port
        AppForward app_forward: Forwards = "" => "app-forward", parse::forwards, value("PORT,...").list();
        /// Test this service of the compose file as the application, instead of --app. If the file has two
        /// clusters, this names the mirror
        AppService app_service: String => "app-service", parse::topic, value("NAME");
    }
    "Consumer group" {
        /// When the group's members commit their offsets. They can commit before processing, after it,
        /// after it without waiting for the response (async), or with enable.auto.commit (auto)
        Commit commit: CommitMode = "after"
            => "commit", CommitMode::from_str, value("WHEN").one_of(CommitMode::VARIANTS).tuning();
        /// Rebalance protocol: eager, cooperative (KIP-429) or consumer (KIP-848, requires Kafka 4)
        Rebalance rebalance: RebalanceProtocol = "eager" => "rebalance", RebalanceProtocol::from_str,
            value("PROTOCOL").one_of(RebalanceProtocol::VARIANTS).tuning();
        /// Give each member a group.instance.id (KIP-345)
        StaticMembership static_membership: bool = "false" => "static-membership", boolean, switch().tuning();
        /// How the group's members disturb the group, about once per fault interval. With leave, they leave
        /// and rejoin. With stall, they stop polling for a while. With calls, they make random calls such
        /// as pause and seek. With topics, the client library of a log workload also writes to topics that
        /// change. In a scenario, it defaults to none
        Churn churn: Churn = "all" => "churn", Churn::from_str, value("KIND").one_of(Churn::VARIANTS).tuning();
    }
    "Transactions" {
        /// How the members disturb their own transactions. They can abort them, let them time out, or get
        /// fenced by a second producer. With empty, some transactions lack records, offsets or both
        TxnFaults txn_faults: TxnFaults = "all"
            => "txn-faults", TxnFaults::from_str, value("KIND").one_of(TxnFaults::VARIANTS).tuning();
        /// What a member does after it aborts a transaction. It can seek to the committed offsets (rewind),
        /// restart with a new transactional.id, or keep polling (continue), which is unsafe with most
        /// libraries
        AfterAbort after_abort: AfterAbort = "rewind"
            => "after-abort", AfterAbort::from_str, value("ACTION").one_of(AfterAbort::VARIANTS).tuning();
        /// Also write tombstones and transactions to a compacted topic, and compare its replicas
        Compaction compaction: bool = "false" => "compaction", boolean, switch().tuning();
    }
    "Faults" {
        /// Faults to inject at random, or none. `plimsoll list faults` describes them, and the groups that
        /// select several at once. A fault on packets takes a strength, as in
        /// delay=100ms/20ms,packet-loss=5%. A fault on requests takes the APIs to hit, as in
        /// hold-request=Produce/EndTxn
        Faults faults: FaultSet = "kill,pause,partition"
            => "faults", parse_faults, value("KIND,...").list().common().generic();
        /// Further faults that the steps of `plimsoll up` may inject, such as power or clock. They must be
        /// named in advance, because they change how the nodes are started
        EnableFaults enable_faults: FaultSet => "enable-faults", parse_faults, value("KIND,...").list().common();
        /// Average time between faults. If a failover takes longer than the default, the default is raised
        /// to that time
        FaultInterval fault_interval: Duration = "5s"
            => "fault-interval", parse_duration, value("TIME").generic();
        /// Nodes that the faults hit. With the app, group and txn workloads, random also hits the instances
        /// of the application, and app hits only those
        FaultTarget fault_target: TargetRole = "random" => "fault-target", variant::<TargetRole>(TARGETS),
            value("ROLE").one_of(TARGETS).common().generic();
        /// Traffic that network faults affect
        FaultPlane fault_plane: Plane = "all"
            => "fault-plane", variant::<Plane>(PLANES), value("PLANE").one_of(PLANES).tuning();
        /// Let a random part of the unsynced writes survive a power loss
        TornWrites torn_writes: bool = "false" => "torn-writes", boolean, switch().generic().tuning();
        /// Trigger faults right after appends, ISR changes, elections and truncations, and let them
        /// overlap. Requires --simulate
        TriggeredFaults triggered_faults: bool = "false" => "triggered-faults", boolean, switch().tuning();
        /// Run this incident, bundled scenario or scenario file instead of random faults. `plimsoll list
        /// incidents` and `plimsoll list scenarios` show the names
        Scenario scenario: PathBuf => "scenario", parse::path, value("NAME|FILE").generic();
    }
    "Run" {
        /// How long the clients write and read in one run. For the app, group and txn workloads, the
        /// default is 60s. If 12 failovers take longer than the default, it is raised to that time
        TimeLimit time_limit: Duration = "30s"
            => "time-limit", parse::time_limit, value("TIME").common().generic();
        /// Time that the cluster gets to recover after the faults are healed. It defaults to 30s, to 90s
        /// for Kafka, and to more if the cluster has long timeouts. For the app, group and txn workloads it
        /// defaults to 90s, and also limits how long the clients may make no progress
        SettleLimit settle_limit: Duration
            => "settle-limit", parse_duration, value("TIME").generic().tuning();
        /// Seed for the random choices of the workload and the faults. By default, a random seed is chosen
        /// and printed
        Seed seed: u64 => "seed", number(0..=u64::MAX), value("N").common().generic();
        /// Simulate the built-in broker, which is much faster than running it. The same seed then repeats a
        /// run exactly
        Simulate simulate: bool = "false" => "simulate", boolean, switch().common();
        /// Forbid every loss of an acknowledged record, even one that the settings permit
        Strict strict: bool = "false" => "strict", boolean, switch();
        /// Stop at the first finding that the settings forbid. A single run then checks its history while
        /// it runs
        StopOnViolation stop_on_violation: bool = "false" => "stop-on-violation", boolean, switch().generic();
        /// Time after which an audit, a comparison or a soak kills one of its runs. By default, it follows
        /// from the run's time limits
        RunTimeout run_timeout: Duration => "run-timeout", parse_duration, value("TIME").generic().tuning();
        /// Directory in which each result gets a directory of its own
        Out out: PathBuf = "results" => "out", parse::path, value("DIR").common().generic();
        /// Format of the result on stdout. With full, it also has the details that are on the page
        Format format: Format = "human"
            => "format", Format::from_str, value("FORMAT").one_of(Format::VARIANTS).common().generic();
    }
}

impl Key {
    /// Returns the name without dashes, which is also the key in TOML files.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// Returns the options that other tools call `name`.
    pub fn synonyms(name: &str) -> &'static [Key] {
        match name {
            "duration" => &[Key::TimeLimit],
            "racks" => &[Key::Sites],
            "compression" | "compression.type" => &[Key::ClientConfig],
            "brokers" => &[Key::Nodes, Key::BootstrapServer],
            _ => &[],
        }
    }

    /// Returns the error for a `name` that is not an option, with the one that may be meant.
    pub(super) fn unknown(name: &str) -> SettingError {
        let meant = equivalent_option(name)
            .into_iter()
            .chain(Key::synonyms(name).iter().copied());
        let meant = Vec::from_iter(meant.map(Key::name)).join(" or ");
        let hint = if meant.is_empty() {
            suggestion(name, Key::ALL.iter().map(|key| key.name()))
        } else {
            format!(" (did you mean {meant}?)")
        };
        SettingError::UnknownOption {
            name: name.to_owned(),
            hint,
        }
    }
}

impl FromStr for Key {
    type Err = SettingError;

    fn from_str(name: &str) -> Result<Self, SettingError> {
        let key = Key::ALL.iter().find(|key| key.name() == name);
        key.copied().ok_or_else(|| Key::unknown(name))
    }
}

/// Names the option in a message: `--acks`, or `` `topic` `` for one without a flag.
impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.info().has_flag {
            write!(f, "--{}", self.name())
        } else {
            write!(f, "`{}`", self.name())
        }
    }
}

impl Setting {
    /// Parses the name and the value of an option that a user wrote.
    ///
    /// # Errors
    /// If the name is unknown or the value is invalid. The message suggests a similar name.
    pub fn parse(name: &str, text: &str) -> Result<Self, SettingError> {
        let parsed = name.parse::<Key>()?.parse(text);
        parsed.map_err(|reason| SettingError::InvalidValue {
            name: name.to_owned(),
            text: text.to_owned(),
            reason,
        })
    }
}

/// Parses `NAME=VALUE`. For a boolean, a bare name means `NAME=true`.
impl FromStr for Setting {
    type Err = SettingError;

    fn from_str(pair: &str) -> Result<Self, SettingError> {
        match pair.split_once('=') {
            Some((name, text)) => Self::parse(name, text),
            None if pair.parse::<Key>()?.info().is_boolean() => Self::parse(pair, "true"),
            None => Err(SettingError::MissingValue(pair.to_owned())),
        }
    }
}

/// Formats the setting as `NAME=VALUE`, without secrets. This is also its serialized form.
impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.key().name(), self.text())
    }
}

impl PartialEq for Setting {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key() && self.exposed_text() == other.exposed_text()
    }
}

impl Serialize for Setting {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Setting {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let parsed = String::deserialize(deserializer)?.parse();
        parsed.map_err(|reason: SettingError| {
            serde::de::Error::custom(format!("{reason}; use the plimsoll that stored it"))
        })
    }
}

impl Serialize for Options {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(Key::ALL.iter().filter_map(|key| self.get(*key)))
    }
}

impl<'de> Deserialize<'de> for Options {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::deserialize(deserializer).map(Self::from_iter)
    }
}

/// Applies settings to the declared defaults.
impl FromIterator<Setting> for Options {
    fn from_iter<I: IntoIterator<Item = Setting>>(settings: I) -> Self {
        let mut options = Self::default();
        settings
            .into_iter()
            .for_each(|setting| options.set(setting));
        options
    }
}

/// Returns the option that corresponds to a broker or topic setting.
pub fn equivalent_option(name: &str) -> Option<Key> {
    Some(match name {
        MIN_INSYNC => Key::MinInsync,
        UNCLEAN_ELECTIONS => Key::UncleanElections,
        "num.partitions" => Key::Partitions,
        "default.replication.factor" => Key::ReplicationFactor,
        BROKER_SESSION | ZOOKEEPER_SESSION => Key::BrokerSessionTimeout,
        REPLICA_LAG => Key::ReplicaLagTimeMax,
        TOPIC_FLUSH | BROKER_FLUSH => Key::Flush,
        _ => return None,
    })
}
