//! The options of `plimsoll test`. Their names are fixed: scripts rely on them.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;

use super::acks::Acks;
use super::broker_config::BrokerConfig;
use super::client::ClientChoice;
use super::client_config::ClientConfig;
use super::duration::{Duration, parse_duration};
use super::fabric::FabricChoice;
use super::faults::{CutWith, FaultPlane, FaultSet, Target, parse_faults};
use super::flush::FlushPolicy;
use super::format::Format;
use super::mode::ModeChoice;
use super::place::Where;
use super::placement::Placement;
use super::reads::Reads;
use super::records::{Compression, parse_record_size};
use super::system::SystemChoice;
use super::workload::WorkloadChoice;

const SYSTEM: &str = "What is tested";
const SETTINGS: &str = "Its settings";
const CLIENTS: &str = "Clients";
const FAULTS: &str = "Faults";
const RUN: &str = "The run";

/// One run of one cluster under one workload.
#[derive(Clone, Debug, Args)]
#[command(args_override_self = true)]
pub struct TestArgs {
    /// What is tested: builtin, kafka, kafka:VERSION, kafka-zookeeper:VERSION, compose:FILE.yml, or a
    /// description's FILE.toml; with registers also etcd, redis, zookeeper, cassandra, postgresql
    #[arg(long, default_value = "builtin", value_parser = SystemChoice::parse, help_heading = SYSTEM)]
    pub system: SystemChoice,
    /// Brokers
    #[arg(long, default_value_t = 3, value_name = "N", help_heading = SYSTEM,
          value_parser = clap::value_parser!(u16).range(1..=50))]
    pub nodes: u16,
    /// Separate controllers; with 0 the brokers are controllers too
    #[arg(long, default_value_t = 0, value_name = "N", help_heading = SYSTEM,
          value_parser = clap::value_parser!(u16).range(0..=9))]
    pub controllers: u16,
    /// Where nodes run
    #[arg(long = "where", value_enum, default_value = "lab", help_heading = SYSTEM)]
    pub place: Where,
    /// What carries packets between the nodes of the lab
    #[arg(long, value_enum, default_value = "auto", help_heading = SYSTEM)]
    pub fabric: FabricChoice,
    /// An unpacked Kafka distribution, instead of one that Maven fetches
    #[arg(long, value_name = "DIR", help_heading = SYSTEM)]
    pub kafka_home: Option<PathBuf>,
    /// Switch on known bugs of the built-in broker; `plimsoll zoo` lists them
    #[arg(long, value_name = "NAME,...", value_parser = parse_bug, help_heading = SYSTEM)]
    pub bug: Option<String>,

    /// When a send is acknowledged
    #[arg(long, value_enum, default_value = "all", allow_negative_numbers = true, help_heading = SETTINGS)]
    pub acks: Acks,
    /// min.insync.replicas [default: the cluster's own; 2 in a cluster that plimsoll configures]
    #[arg(long, value_name = "N", help_heading = SETTINGS, value_parser = clap::value_parser!(u16).range(1..))]
    pub min_insync: Option<u16>,
    /// Replicas of each partition
    #[arg(long, default_value_t = 3, value_name = "N", help_heading = SETTINGS,
          value_parser = clap::value_parser!(u16).range(1..))]
    pub replication_factor: u16,
    /// How the built-in broker replicates: isr, primary-sync, primary-async, raft (raft:lease) or quorum
    /// (quorum:W=2,R=2, also with sloppy or last-write-wins); quorum is for registers only
    #[arg(long, default_value = "isr", value_parser = ModeChoice::parse, value_name = "MODE",
          help_heading = SETTINGS)]
    pub mode: ModeChoice,
    /// Partitions of the topic
    #[arg(long, default_value_t = 4, value_name = "N", help_heading = SETTINGS,
          value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub partitions: u16,
    /// Name of the topic, which must not exist yet
    #[arg(long, default_value = "log", value_parser = parse_topic, value_name = "NAME", help_heading = SETTINGS)]
    pub topic: String,
    /// unclean.leader.election.enable
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, help_heading = SETTINGS,
          default_value_t = false, default_missing_value = "true", action = clap::ArgAction::Set)]
    pub unclean_elections: bool,
    /// When a broker syncs its log to disk: when the system sees fit, or before each batch is acknowledged
    #[arg(long, value_enum, default_value = "never", help_heading = SETTINGS)]
    pub flush: FlushPolicy,
    /// replica.lag.time.max.ms of a cluster that plimsoll configures; other clusters report their own
    #[arg(long, default_value = "2s", value_parser = parse_duration, value_name = "TIME", help_heading = SETTINGS)]
    pub replica_lag_time_max: Duration,
    /// replica.lag.max.messages, as before Kafka 0.9; the built-in broker only [default: off]
    #[arg(long, value_name = "N", help_heading = SETTINGS, value_parser = clap::value_parser!(u32).range(1..))]
    pub replica_lag_max_messages: Option<u32>,
    /// broker.session.timeout.ms of a cluster that plimsoll configures; other clusters report their own
    #[arg(long, default_value = "1500ms", value_parser = parse_duration, value_name = "TIME", help_heading = SETTINGS)]
    pub session_timeout: Duration,
    /// More settings of the broker's own: NAME=VALUE,... (a list of values in brackets)
    #[arg(long, value_name = "PAIRS", default_value = "", hide_default_value = true, help_heading = SETTINGS,
          value_parser = BrokerConfig::parse)]
    pub broker_config: BrokerConfig,
    /// Topic settings, such as retention.ms=4000,cleanup.policy=[compact,delete]
    #[arg(long, value_name = "PAIRS", default_value = "", hide_default_value = true, help_heading = SETTINGS,
          value_parser = BrokerConfig::parse)]
    pub topic_config: BrokerConfig,
    /// Accept broker, topic and client library settings that are not recognized, such as those of plugins
    #[arg(long, help_heading = SETTINGS)]
    pub allow_unknown_config: bool,
    /// Eligible leader replicas, KIP-966 [default: off; Kafka: as that version has it]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, help_heading = SETTINGS,
          default_missing_value = "true")]
    pub elr: Option<bool>,

    /// What clients do: log (producers append, consumers read), register (read, write, compare-and-set of
    /// keys), set or counter
    #[arg(long, default_value = "log", value_parser = WorkloadChoice::parse, help_heading = CLIENTS)]
    pub workload: WorkloadChoice,
    /// What reads of registers, sets and counters ask for
    #[arg(long, value_enum, default_value = "newest", help_heading = CLIENTS)]
    pub reads: Reads,
    /// Operations a second
    #[arg(long, default_value = "500", value_name = "OPS", value_parser = parse_rate, help_heading = CLIENTS)]
    pub rate: f64,
    /// Number of clients, each with at most one operation in flight
    #[arg(long, default_value_t = 24, value_name = "N", help_heading = CLIENTS,
          value_parser = clap::value_parser!(u16).range(2..=2000))]
    pub concurrency: u16,
    /// Where clients live: never cut off, each on the side of one node, or some of each
    #[arg(long, value_enum, default_value = "mixed", help_heading = CLIENTS)]
    pub clients: Placement,
    /// Who sends the records: raw (one request an operation), java, java:VERSION, exec:COMMAND, or
    /// librdkafka in a build with that feature
    #[arg(long, default_value = "raw", value_parser = ClientChoice::parse, help_heading = CLIENTS)]
    pub client: ClientChoice,
    /// How often a send is tried again [default: 0; a client library: as often as it does by itself]
    #[arg(long, value_name = "N", help_heading = CLIENTS, value_parser = clap::value_parser!(u32).range(0..=1000))]
    pub retries: Option<u32>,
    /// Send with producer ids and sequence numbers
    #[arg(long, help_heading = CLIENTS)]
    pub idempotent: bool,
    /// Producer settings: NAME=VALUE,... or a .properties file
    #[arg(long, value_name = "PAIRS|FILE", default_value = "", hide_default_value = true, help_heading = CLIENTS,
          value_parser = ClientConfig::parse)]
    pub client_config: ClientConfig,
    /// Size of each record's value, such as 500 or 16KiB [default: only the record's number]
    #[arg(long, value_name = "BYTES", value_parser = parse_record_size, help_heading = CLIENTS)]
    pub record_size: Option<u32>,
    /// Number of distinct record keys; 0 sends null keys [default: 0; on a compacted topic: 100]
    #[arg(long, value_name = "N", help_heading = CLIENTS)]
    pub keys: Option<u32>,
    /// The producer's compression.type
    #[arg(long, value_enum, default_value = "none", help_heading = CLIENTS)]
    pub compression: Compression,

    /// Kinds of faults, separated by commas: kill, pause, partition; for links that stay up delay, loss,
    /// reorder, duplicate, corrupt, bandwidth, flapping, also with a strength (delay=100ms/20ms, loss=5%);
    /// packet for all of these seven; all; none. With --simulate also power, wipe, io-error, disk-full,
    /// slow-disk, bit-flip, clock-drift, clock-jump; machine for all of these eight
    #[arg(long, default_value = "kill,pause,partition", value_parser = parse_faults, help_heading = FAULTS)]
    pub faults: FaultSet,
    /// Mean time from one fault to the next; the default grows to the failover time
    #[arg(long, default_value = "5s", value_parser = parse_duration, value_name = "TIME", help_heading = FAULTS)]
    pub fault_interval: Duration,
    /// Whom faults are aimed at
    #[arg(long, value_enum, default_value = "random", help_heading = FAULTS)]
    pub fault_target: Target,
    /// Which traffic faults of links concern
    #[arg(long, value_enum, default_value = "all", help_heading = FAULTS)]
    pub fault_plane: FaultPlane,
    /// With --simulate: strike just after appends, ISR changes, elections and truncations, and while another
    /// fault is on
    #[arg(long, help_heading = FAULTS)]
    pub aimed: bool,
    /// Nodes that are killed at some time and never return
    #[arg(long, default_value_t = 0, value_name = "N", help_heading = FAULTS,
          value_parser = clap::value_parser!(u16).range(0..=10))]
    pub lost_nodes: u16,
    /// What drops the packets of a partition [default: the fabric]
    #[arg(long, value_enum, help_heading = FAULTS)]
    pub cut_with: Option<CutWith>,
    /// Faults at set times, instead of random ones
    #[arg(long, value_name = "FILE.toml", help_heading = FAULTS)]
    pub scenario: Option<PathBuf>,

    /// How long clients and faults run; the default grows to 12 failover times
    #[arg(long, default_value = "30s", value_parser = parse_duration, value_name = "TIME", help_heading = RUN)]
    pub time_limit: Duration,
    /// How long the cluster may take to settle afterwards [default: 30s; Kafka: 90s; more with long timers]
    #[arg(long, value_parser = parse_duration, value_name = "TIME", help_heading = RUN)]
    pub settle_limit: Option<Duration>,
    /// Seed of everything random [default: a random one, which is printed]
    #[arg(long, value_name = "N", help_heading = RUN)]
    pub seed: Option<u64>,
    /// Run the built-in broker in virtual time: seconds instead of minutes, and the same each time
    #[arg(long, help_heading = RUN)]
    pub simulate: bool,
    /// Count every loss as a violation
    #[arg(long, help_heading = RUN)]
    pub strict: bool,
    /// Judge during the run, and end it at the first violation
    #[arg(long, help_heading = RUN)]
    pub stop_at_violation: bool,
    /// Where runs are kept
    #[arg(long, default_value = "results", value_name = "DIR", help_heading = RUN)]
    pub out: PathBuf,
    /// What goes to stdout
    #[arg(long, value_enum, default_value = "human", help_heading = RUN)]
    pub format: Format,
}

impl TestArgs {
    pub fn min_insync(&self) -> u16 {
        self.min_insync
            .unwrap_or_else(|| self.replication_factor.min(2))
    }
}

/// Operations a second.
fn parse_rate(text: &str) -> Result<f64, String> {
    let rate: f64 = text
        .parse()
        .map_err(|_| "a number of operations a second".to_owned())?;
    if rate.is_finite() && (0.1..=1_000_000.0).contains(&rate) {
        return Ok(rate);
    }
    Err("between 0.1 and 1000000 operations a second".to_owned())
}

/// A topic's name, as Kafka allows it; short enough for a folder's name with a partition's number.
fn parse_topic(text: &str) -> Result<String, String> {
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let fits = (1..=200).contains(&text.len()) && text.chars().all(plain);
    match fits && text != "." && text != ".." {
        true => Ok(text.to_owned()),
        false => Err("1 to 200 letters, digits, '.', '_' and '-'".to_owned()),
    }
}

/// One bug, or several with commas: some show only together.
fn parse_bug(text: &str) -> Result<String, String> {
    let bugs = text
        .split(',')
        .map(plimsoll_broker::core::bugs::Bug::from_str);
    let names: Result<Vec<_>, _> = bugs.map(|bug| bug.map(|bug| bug.name())).collect();
    names.map(|names| names.join(","))
}
