//! The broker's command-line options, and their validation.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

use super::BrokerError;
use super::access::AccessPolicy;
use super::broker_config;
use super::limits::{MEMORY_BYTES, MEMORY_BYTES_MIN};
use crate::core::bugs::{Bug, Bugs};
use crate::core::config::{GROUP_LOG_BYTES, NodeConfig, Timers, TopicDefaults};
use crate::core::ids::{Addr, NodeId};

/// Run one node of the built-in Kafka-compatible broker.
#[derive(Args, Clone, Debug, Default)]
pub struct BrokerArgs {
    /// ID of this node
    #[arg(long, value_parser = clap::value_parser!(NodeId).range(0..))]
    pub node_id: NodeId,
    /// Listen address for clients
    #[arg(long, value_name = "HOST:PORT")]
    pub listen: String,
    /// Address advertised to clients [default: the --listen address]
    #[arg(long, value_name = "HOST:PORT")]
    pub advertise: Option<String>,
    /// Listen address for replication [default: loopback, client port + 1]
    #[arg(long, value_name = "HOST:PORT")]
    pub replication_listen: Option<String>,
    /// Listen address for controller traffic [default: loopback, client port + 2]
    #[arg(long, value_name = "HOST:PORT")]
    pub controller_listen: Option<String>,
    /// Listen address for the admin HTTP API, which is read-only unless PLIMSOLL_ADMIN_TOKEN holds
    /// a bearer token [default: loopback, client port + 3]
    #[arg(long, value_name = "HOST:PORT")]
    pub admin_listen: Option<String>,
    /// Memory limit of the process, such as 512MB or 2GB [default: 512MB]
    #[arg(long, value_name = "SIZE")]
    pub memory_limit: Option<String>,
    /// Node IDs and controller addresses of the controller quorum's voters
    #[arg(long, value_name = "ID@HOST:PORT,...")]
    pub controllers: String,
    /// Roles of this node [default: broker, plus controller if listed in --controllers]
    #[arg(long, value_name = "ROLE,...", value_delimiter = ',')]
    pub roles: Vec<Role>,
    /// Directory for logs and metadata
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Remove a follower from the ISR after it lags for this long [default: 2s]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub replica_lag_time_max: Option<Duration>,
    /// Remove a follower from the ISR if it lags by more than N messages, as Kafka did before 0.9
    /// [default: off]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i64).range(1..))]
    pub replica_lag_max_messages: Option<i64>,
    /// Fence a broker after this long without a heartbeat [default: 1500ms]
    #[arg(long = "broker-session-timeout", value_name = "TIME", value_parser = parse_time)]
    pub session_timeout: Option<Duration>,
    /// Time that an empty consumer group waits for further members [default: 0s]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub initial_rebalance_delay: Option<Duration>,
    /// Default fsync policy for topics [default: never]
    #[arg(long)]
    pub flush: Option<Flush>,
    /// Default min.insync.replicas for topics [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub min_insync: Option<i32>,
    /// Default unclean.leader.election.enable for topics [default: false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true", require_equals = true)]
    pub unclean_elections: Option<bool>,
    /// Enable eligible leader replicas (KIP-966); must match on all nodes [default: false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true", require_equals = true)]
    pub elr: Option<bool>,
    /// Set auto.create.topics.enable, default.replication.factor, group.min.session.timeout.ms or
    /// num.partitions; must match on all nodes
    #[arg(long, value_name = "NAME=VALUE,...")]
    pub broker_config: Option<String>,
    /// Append a line of JSON to this file for each feature that a client asks for and the broker
    /// lacks
    #[arg(long, value_name = "FILE")]
    pub missing_features: Option<PathBuf>,
    /// Accept data loss in these damaged partitions and continue with the remaining records
    #[arg(long, value_name = "TOPIC-N,...|all", value_delimiter = ',')]
    pub accept_loss: Vec<String>,
    /// Enable known bugs. `plimsoll list bugs` describes them
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    pub bug: Vec<Bug>,
}

/// A role of a node, like Kafka's `process.roles` (KIP-631).
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Role {
    /// Hosts partition replicas.
    Broker,
    /// Votes in the controller quorum.
    Controller,
}

/// The fsync policy for appended batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Flush {
    /// Leave flushing to the operating system.
    Never,
    /// Sync each batch before it is acknowledged or counted as replicated.
    Batch,
}

/// The validated configuration of a broker process.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Configuration of the core.
    pub node: NodeConfig,
    /// Client listener.
    pub listen: String,
    /// Replication listener.
    pub replication_listen: String,
    /// Controller listener.
    pub controller_listen: String,
    /// Admin listener.
    pub admin_listen: String,
    /// Access policy of the admin API.
    pub(super) admin_access: AccessPolicy,
    /// Memory limit of the process in bytes.
    pub memory_limit: u64,
    /// Directory for logs and metadata.
    pub data_dir: PathBuf,
    /// Names of the logs for which the operator accepts data loss.
    pub accept_loss: Vec<String>,
    /// The file that lists the features that clients ask for in vain.
    pub missing_features: Option<PathBuf>,
}

impl BrokerArgs {
    /// Applies the defaults and validates the result.
    ///
    /// # Errors
    /// [`BrokerError::Usage`] if an option is malformed or conflicts with another. The
    /// message names the option.
    pub fn resolve(self) -> Result<Settings, BrokerError> {
        let (node_id, listen) = (self.node_id, self.listen.clone());
        let (host, port) = split_addr("--listen", &listen)?;
        let advertised = match &self.advertise {
            Some(addr) => advertisable("--advertise", addr, "--advertise")?,
            None => advertisable("--listen", &listen, "--advertise")?,
        };
        // Internal listeners default to loopback even if the client listener is public.
        let host = if is_loopback(&host) {
            host
        } else {
            "127.0.0.1".to_owned()
        };
        let listen_addr = |given: &Option<String>, flag: &'static str, offset: u16| match given {
            Some(addr) => split_addr(flag, addr).map(|_| addr.clone()),
            None => port
                .checked_add(offset)
                .map(|port| format!("{host}:{port}"))
                .ok_or_else(|| {
                    usage(format!(
                        "{flag} is required because the default port, {port} + {offset}, is too \
                         large"
                    ))
                }),
        };
        let replication_listen = listen_addr(&self.replication_listen, "--replication-listen", 1)?;
        let controller_listen = listen_addr(&self.controller_listen, "--controller-listen", 2)?;
        let admin_listen = listen_addr(&self.admin_listen, "--admin-listen", 3)?;
        let advertised_addr = advertisable(
            "--replication-listen",
            &replication_listen,
            "--replication-listen",
        )?;
        check_ports_differ([
            ("--listen", &listen),
            ("--replication-listen", &replication_listen),
            ("--controller-listen", &controller_listen),
            ("--admin-listen", &admin_listen),
        ])?;
        let controllers = parse_controllers(&self.controllers)?;
        check_own_controller_entry(node_id, &controller_listen, &controllers)?;
        for (flag, addr) in [
            ("--replication-listen", &replication_listen),
            ("--controller-listen", &controller_listen),
        ] {
            check_reachable(flag, addr, &listen, &controllers)?;
        }
        let is_broker = check_roles(&self.roles, node_id, &controllers)?;
        let memory_limit = match &self.memory_limit {
            Some(size) => parse_memory(size)?,
            None => MEMORY_BYTES,
        };
        let mut node = NodeConfig {
            node_id,
            controllers,
            is_broker,
            client_addr: advertised,
            replication_addr: advertised_addr,
            incarnation: started_us(),
            seed: RandomState::new().hash_one(std::process::id()),
            timers: self.timers()?,
            replica_lag_max_messages: self.replica_lag_max_messages,
            topic_defaults: self.topic_defaults(),
            group_log_bytes: GROUP_LOG_BYTES,
            register_bytes: usize::try_from(memory_limit / 16).unwrap_or(usize::MAX),
            elr: self.elr.unwrap_or(false),
            bugs: Bugs::new(self.bug),
        };
        broker_config::apply_all(self.broker_config.as_deref().unwrap_or_default(), &mut node)
            .map_err(|reason| usage(format!("--broker-config: {reason}")))?;
        Ok(Settings {
            node,
            admin_access: AccessPolicy {
                host: split_addr("--admin-listen", &admin_listen)?.0,
                token: token_from_env(),
            },
            memory_limit,
            listen,
            replication_listen,
            controller_listen,
            admin_listen,
            data_dir: self.data_dir,
            accept_loss: self.accept_loss,
            missing_features: self.missing_features,
        })
    }

    fn timers(&self) -> Result<Timers, BrokerError> {
        let mut timers = Timers::default();
        if let Some(time) = self.replica_lag_time_max {
            timers.replica_lag_time_max_ms = millis("--replica-lag-time-max", time)?;
        }
        if let Some(time) = self.session_timeout {
            timers.session_timeout_ms = millis("--broker-session-timeout", time)?;
        }
        if let Some(time) = self
            .initial_rebalance_delay
            .filter(|delay| !delay.is_zero())
        {
            timers.initial_rebalance_delay_ms = millis("--initial-rebalance-delay", time)?;
        }
        timers.heartbeat_interval_ms = (timers.session_timeout_ms / 5).max(1);
        // Keep long polls well below the lag limit, so that an idle follower stays in the ISR.
        timers.fetch_wait_max_ms = timers
            .fetch_wait_max_ms
            .min(timers.replica_lag_time_max_ms / 4)
            .max(1);
        Ok(timers)
    }

    fn topic_defaults(&self) -> TopicDefaults {
        let defaults = TopicDefaults::default();
        TopicDefaults {
            min_insync_replicas: self.min_insync.unwrap_or(defaults.min_insync_replicas),
            unclean_leader_election: self
                .unclean_elections
                .unwrap_or(defaults.unclean_leader_election),
            flush_every_batch: self.flush == Some(Flush::Batch),
            ..defaults
        }
    }
}

/// Converts the value of a timer's flag to milliseconds.
fn millis(flag: &str, time: Duration) -> Result<u64, BrokerError> {
    match u64::try_from(time.as_millis()) {
        Ok(millis @ 1..=86_400_000) => Ok(millis),
        _ => Err(usage(format!("{flag} must be between 1ms and 1day"))),
    }
}

fn check_roles(
    roles: &[Role],
    node_id: NodeId,
    controllers: &BTreeMap<NodeId, Addr>,
) -> Result<bool, BrokerError> {
    let listed = controllers.contains_key(&node_id);
    if roles.contains(&Role::Controller) && !listed {
        return Err(usage(format!(
            "--roles includes controller, but --controllers does not list node {node_id}"
        )));
    }
    if !roles.is_empty() && !roles.contains(&Role::Controller) && listed {
        return Err(usage(format!(
            "--controllers lists node {node_id}, but --roles does not include controller"
        )));
    }
    Ok(roles.is_empty() || roles.contains(&Role::Broker))
}

/// Checks that `--controllers` agrees with this node's ID and controller address. Otherwise peers
/// would fail to reach this node or mistake it for another.
fn check_own_controller_entry(
    node_id: NodeId,
    listen: &str,
    controllers: &BTreeMap<NodeId, Addr>,
) -> Result<(), BrokerError> {
    let (host, port) = split_addr("--controllers", listen)?;
    for (id, addr) in controllers {
        let (listed_host, listed_port) = split_addr("--controllers", addr)?;
        let is_own = *id == node_id;
        if is_own && listed_port != port {
            return Err(usage(format!(
                "--controllers lists this node ({node_id}) at {addr}, but its controller listener \
                 is {listen}; set --controller-listen or correct the list"
            )));
        }
        if !is_own && listed_port == port && is_same_host(&listed_host, &host) {
            return Err(usage(format!(
                "--controllers lists {addr} as node {id}, but that is this node's controller \
                 listener and --node-id is {node_id}"
            )));
        }
    }
    Ok(())
}

/// Compares hosts without DNS lookups, treating `localhost` and `127.0.0.1` as equal.
fn is_same_host(host_a: &str, other: &str) -> bool {
    const LOCAL: [&str; 2] = ["localhost", "127.0.0.1"];
    host_a == other || [host_a, other].iter().all(|host| LOCAL.contains(host))
}

/// Rejects a loopback listener if any controller has a non-loopback address.
fn check_reachable(
    flag: &str,
    own: &str,
    listen: &str,
    controllers: &BTreeMap<NodeId, Addr>,
) -> Result<(), BrokerError> {
    let (host, port) = split_addr(flag, own)?;
    let remote = controllers.iter().find(|(_, addr)| {
        let host = split_addr("--controllers", addr).map(|(host, _)| host);
        host.is_ok_and(|host| !is_loopback(&host))
    });
    let Some((id, addr)) = remote else {
        return Ok(());
    };
    if !is_loopback(&host) {
        return Ok(());
    }
    let (host, _) = split_addr("--listen", listen)?;
    Err(usage(format!(
        "--controllers lists node {id} at {addr}, but {own} is reachable only from this host; set \
         a reachable address, such as {flag} {host}:{port}"
    )))
}

/// Validates an address to advertise. Wildcard addresses such as 0.0.0.0 are rejected.
fn advertisable(flag: &str, addr: &str, instead: &str) -> Result<Addr, BrokerError> {
    let (host, port) = split_addr(flag, addr)?;
    if parse_ip(&host).is_some_and(|ip| ip.is_unspecified()) {
        return Err(usage(format!(
            "{flag} {addr} is a wildcard address and cannot be advertised; set a reachable \
             address, such as {instead} NAME:{port}"
        )));
    }
    Ok(Addr::from(addr))
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || parse_ip(host).is_some_and(|ip| ip.is_loopback())
}

/// Parses `host` as an IP address. Returns `None` for a host name.
fn parse_ip(host: &str) -> Option<IpAddr> {
    let ip = host.trim_start_matches('[').trim_end_matches(']');
    ip.parse().ok()
}

/// Checks that the four listeners have distinct addresses.
fn check_ports_differ(listeners: [(&str, &str); 4]) -> Result<(), BrokerError> {
    for (n, (flag, addr)) in listeners.iter().enumerate() {
        if let Some((other, _)) = listeners[..n].iter().find(|(_, known)| known == addr) {
            return Err(usage(format!("{other} and {flag} are both {addr}")));
        }
    }
    Ok(())
}

fn parse_controllers(text: &str) -> Result<BTreeMap<NodeId, Addr>, BrokerError> {
    let mut controllers: BTreeMap<NodeId, Addr> = BTreeMap::new();
    for part in text.split(',') {
        let invalid = || usage(format!("--controllers: {part:?} is not ID@HOST:PORT"));
        let (id, addr) = part.trim().split_once('@').ok_or_else(invalid)?;
        let id: NodeId = id.parse().map_err(|_| invalid())?;
        split_addr("--controllers", addr)?;
        if let Some((other, _)) = controllers.iter().find(|(_, known)| ***known == *addr) {
            return Err(usage(format!(
                "--controllers lists {addr} twice, as node {other} and as node {id}"
            )));
        }
        if controllers.insert(id, Addr::from(addr)).is_some() {
            return Err(usage(format!("--controllers lists node {id} twice")));
        }
    }
    Ok(controllers)
}

fn split_addr(flag: &str, addr: &str) -> Result<(String, u16), BrokerError> {
    addr.rsplit_once(':')
        .filter(|(host, _)| !host.is_empty())
        .and_then(|(host, port)| {
            Some((host.to_owned(), port.parse().ok().filter(|port| *port > 0)?))
        })
        .ok_or_else(|| usage(format!("{flag}: {addr:?} is not HOST:PORT")))
}

/// Returns the Unix time in microseconds, which serves as the incarnation ID.
fn started_us() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |time| {
        u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
    })
}

/// Reads the admin token from the environment, which other users cannot see.
fn token_from_env() -> Option<String> {
    let token = std::env::var("PLIMSOLL_ADMIN_TOKEN").ok();
    token.filter(|token| !token.is_empty())
}

/// Parses a size such as `512MB` or `2GB`. The default unit is bytes.
fn parse_memory(text: &str) -> Result<u64, BrokerError> {
    let digits = text.trim_end_matches(|letter: char| !letter.is_ascii_digit());
    let unit = match text[digits.len()..].trim().to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" | "kb" | "kib" => 1 << 10,
        "m" | "mb" | "mib" => 1 << 20,
        "g" | "gb" | "gib" => 1 << 30,
        _ => 0,
    };
    let bytes = digits.parse().ok().and_then(|n: u64| n.checked_mul(unit));
    match bytes.filter(|bytes| *bytes > 0) {
        None => Err(usage(format!(
            "--memory-limit: invalid size {text:?}; expected a value such as 512MB or 2GB"
        ))),
        Some(bytes) if bytes < MEMORY_BYTES_MIN => Err(usage(format!(
            "--memory-limit is {text}; the minimum is {}MB",
            MEMORY_BYTES_MIN >> 20
        ))),
        Some(bytes) => Ok(bytes),
    }
}

/// Parses a duration such as `2s` or `1500ms`. The default unit is seconds.
fn parse_time(text: &str) -> Result<Duration, String> {
    if let Ok(seconds) = text.parse::<f64>() {
        return Duration::try_from_secs_f64(seconds).map_err(|error| error.to_string());
    }
    humantime::parse_duration(text).map_err(|error| error.to_string())
}

fn usage(message: String) -> BrokerError {
    BrokerError::Usage(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args() -> BrokerArgs {
        BrokerArgs {
            node_id: 2,
            listen: "127.0.0.1:9092".to_owned(),
            controllers: "1@127.0.0.2:9094,2@127.0.0.1:9094".to_owned(),
            data_dir: PathBuf::from("data"),
            ..BrokerArgs::default()
        }
    }

    #[test]
    fn default_ports_follow_the_client_port() {
        let settings = args().resolve().unwrap();
        assert_eq!(settings.replication_listen, "127.0.0.1:9093");
        assert_eq!(settings.admin_listen, "127.0.0.1:9095");
        assert!(settings.node.is_broker && settings.node.is_controller());
    }

    #[test]
    fn explains_conflicts_with_the_controller_list() {
        let error_for = |id: NodeId, controllers: &str| {
            let args = BrokerArgs {
                node_id: id,
                controllers: controllers.to_owned(),
                ..args()
            };
            args.resolve().unwrap_err().to_string()
        };
        let other_port = error_for(2, "1@127.0.0.2:9094,2@127.0.0.1:9999");
        assert!(other_port.contains("127.0.0.1:9999") && other_port.contains("127.0.0.1:9094"));
        let other_id = error_for(3, "1@127.0.0.2:9094,2@127.0.0.1:9094");
        assert!(other_id.contains("as node 2") && other_id.contains("--node-id is 3"));
        let other_name = error_for(3, "1@127.0.0.2:9094,2@localhost:9094");
        assert!(other_name.contains("as node 2"), "{other_name}");
        let other_host = error_for(2, "1@127.0.0.1:9094,2@127.0.0.2:9094");
        assert!(other_host.contains("as node 1"), "{other_host}");
        let twice = error_for(2, "1@127.0.0.1:9094,2@127.0.0.1:9094");
        assert!(twice.contains("twice"), "{twice}");
    }

    #[test]
    fn internal_listeners_default_to_loopback() {
        let open = || BrokerArgs {
            listen: "10.0.0.2:9092".to_owned(),
            ..args()
        };
        let settings = open().resolve().unwrap();
        assert_eq!(settings.listen, "10.0.0.2:9092");
        for inner in [
            &settings.replication_listen,
            &settings.controller_listen,
            &settings.admin_listen,
        ] {
            assert!(inner.starts_with("127.0.0.1:"), "{inner}");
        }
        let spans_hosts = |replication: Option<&str>| BrokerArgs {
            controllers: "1@10.0.0.1:9094,2@10.0.0.2:9094".to_owned(),
            controller_listen: Some("10.0.0.2:9094".to_owned()),
            replication_listen: replication.map(str::to_owned),
            ..open()
        };
        let rejected = spans_hosts(None).resolve().unwrap_err().to_string();
        let hint = "--replication-listen 10.0.0.2:9093";
        assert!(rejected.contains(hint), "{rejected}");
        assert!(spans_hosts(Some("10.0.0.2:9093")).resolve().is_ok());
    }

    #[test]
    fn wildcard_addresses_are_never_advertised() {
        let resolve = |listen: &str, advertise: Option<&str>, replication: Option<&str>| {
            let args = BrokerArgs {
                listen: listen.to_owned(),
                advertise: advertise.map(str::to_owned),
                replication_listen: replication.map(str::to_owned),
                ..args()
            };
            args.resolve().map(|settings| settings.node.client_addr)
        };
        for invalid in ["0.0.0.0:9092", "[::]:9092"] {
            let rejected = resolve(invalid, None, None).unwrap_err().to_string();
            assert!(rejected.contains("--advertise NAME:9092"), "{rejected}");
            let rejected = resolve("127.0.0.1:9092", None, Some(invalid)).unwrap_err();
            assert!(rejected.to_string().contains("--replication-listen NAME"));
        }
        let advertised_addr = resolve("0.0.0.0:9092", Some("broker-1:19092"), None).unwrap();
        assert_eq!(&*advertised_addr, "broker-1:19092");
    }

    #[test]
    fn parses_memory_limit_and_enforces_the_minimum() {
        let resolve = |size: &str| {
            let args = BrokerArgs {
                memory_limit: Some(size.to_owned()),
                ..args()
            };
            args.resolve().map(|settings| settings.memory_limit)
        };
        assert_eq!(resolve("1GB").unwrap(), 1 << 30);
        assert_eq!(resolve("300 mb").unwrap(), 300 << 20);
        for invalid in ["much", "", "-1", "5TBX", "1MB", "99999999999GB"] {
            let rejected = resolve(invalid).unwrap_err().to_string();
            assert!(rejected.contains("--memory-limit"), "{rejected}");
        }
    }

    #[test]
    fn duplicate_listener_error_names_both_flags() {
        let rejected = BrokerArgs {
            admin_listen: Some("127.0.0.1:9092".to_owned()),
            ..args()
        };
        let rejected = rejected.resolve().unwrap_err().to_string();
        assert!(
            rejected.contains("--listen and --admin-listen"),
            "{rejected}"
        );
    }

    #[test]
    fn broker_config_is_applied_in_order_or_rejected() {
        let resolve = |pairs: &str| {
            let args = BrokerArgs {
                broker_config: Some(pairs.to_owned()),
                ..args()
            };
            args.resolve().map(|settings| settings.node)
        };
        assert_eq!(resolve("").unwrap().timers.group_min_session_ms, 6_000);
        let node = resolve(
            "num.partitions=2\nauto.create.topics.enable=False\nnum.partitions=5,\
             default.replication.factor=2,group.min.session.timeout.ms=10",
        )
        .unwrap();
        let topics = node.topic_defaults;
        assert_eq!((topics.partitions, topics.replication_factor), (5, 2));
        assert!(!topics.auto_create);
        assert_eq!(node.timers.group_min_session_ms, 10);
        for (pairs, hint) in [
            ("num.io.threads=2", "--system kafka"),
            ("num.partitions=0", "from 1 to"),
            ("num.partitions", "NAME=VALUE"),
        ] {
            let error = resolve(pairs).unwrap_err().to_string();
            assert!(error.contains(hint), "{error}");
        }
    }

    #[test]
    fn rejects_timers_that_are_out_of_range() {
        for seconds in [0, 86_401] {
            let args = BrokerArgs {
                session_timeout: Some(Duration::from_secs(seconds)),
                ..args()
            };
            let error = args.resolve().unwrap_err().to_string();
            assert!(error.contains("--broker-session-timeout"), "{error}");
        }
    }

    #[test]
    fn address_and_role_errors_name_the_flag() {
        let bad = BrokerArgs {
            listen: "nowhere".to_owned(),
            ..args()
        };
        assert!(bad.resolve().unwrap_err().to_string().contains("--listen"));
        let bad = BrokerArgs {
            roles: vec![Role::Broker],
            ..args()
        };
        assert!(bad.resolve().unwrap_err().to_string().contains("--roles"));
        let bad = BrokerArgs {
            controllers: "1@a:1,1@b:2".to_owned(),
            ..args()
        };
        assert!(bad.resolve().unwrap_err().to_string().contains("twice"));
    }
}
