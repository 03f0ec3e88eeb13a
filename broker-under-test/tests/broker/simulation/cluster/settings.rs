//! Tests that every broker setting reported by DescribeConfigs has an observable effect.

use plimsoll_broker::core::messages::admin::AdminRequest;
use plimsoll_broker::core::messages::client::{MetadataRequest, TopicRef};
use plimsoll_broker::core::messages::configs::{BROKER, DescribeConfigsRequest, Resource};

use super::*;

/// Duration over which outputs are counted, in virtual milliseconds.
const COUNTED_MS: u64 = 4_000;

/// Starts a cluster with these settings and creates the topic.
fn cluster(settings: Settings) -> Cluster {
    let plan = RunSetup {
        flush_every_batch: false,
        min_insync_replicas: 1,
        mode: "isr",
        retention_bytes: Some(1 << 40),
        compacts: false,
        settings,
        bugs: Bugs::default(),
    };
    let mut cluster = Cluster::new(11, plan);
    cluster.set_up().unwrap();
    cluster
}

fn with_timers(change: impl FnOnce(&mut Timers)) -> Cluster {
    let mut settings = Settings::default();
    // Use long timeouts, so that only the setting under test causes fencing or ISR changes.
    settings.timers.session_timeout_ms = 60_000;
    settings.timers.replica_lag_time_max_ms = 60_000;
    change(&mut settings.timers);
    cluster(settings)
}

fn with_defaults(change: impl FnOnce(&mut TopicDefaults)) -> Cluster {
    let mut settings = Settings::default();
    change(&mut settings.topic_defaults);
    cluster(settings)
}

impl Cluster {
    fn describe_broker(&mut self) -> Vec<(&'static str, String)> {
        let resource = Resource {
            kind: BROKER,
            name: "1".to_owned(),
        };
        let request = DescribeConfigsRequest {
            resources: vec![(resource, None)],
            include_synonyms: false,
            include_documentation: false,
        };
        match self.call(1, ClientRequest::DescribeConfigs(request)) {
            ClientResponse::DescribeConfigs(mut response) => response.remove(0).configs,
            other => panic!("{other:?}"),
        }
        .into_iter()
        .map(|config| (config.name, config.value))
        .collect()
    }

    /// Counts the outputs of one kind over `COUNTED_MS`.
    fn count(&mut self, what: &'static str) -> u64 {
        self.stats.borrow_mut().counts.clear();
        self.run_until(self.now() + COUNTED_MS, |_| false).unwrap();
        self.stats.borrow().counts.get(what).copied().unwrap_or(0)
    }

    /// Returns the number of virtual milliseconds until `holds` is true.
    fn time_until(&mut self, holds: impl Fn(&Self) -> bool) -> u64 {
        let started = self.now();
        assert!(self.run_until(self.now() + 50_000, holds).unwrap());
        self.now() - started
    }

    fn kill(&mut self, node: NodeId) {
        self.sim.kill(node, Loss::Process);
    }

    /// Creates a topic with default settings. If `replicas` is not empty, it is the assignment.
    fn create_plain(&mut self, name: &str, replicas: &[NodeId]) {
        let request = CreateTopicsRequest {
            topics: vec![NewTopic {
                name: name.to_owned(),
                partitions: -1,
                replication_factor: -1,
                assignments: match replicas {
                    [] => Vec::new(),
                    nodes => vec![(0, nodes.to_vec())],
                },
                configs: Vec::new(),
            }],
            validate_only: false,
            timeout_ms: 5_000,
        };
        self.request(1, Requester::Creator, ClientRequest::CreateTopics(request));
        let tp = TopicPartition::new(name, 0);
        self.time_until(|cluster| cluster.leader_of(&tp).is_some());
    }

    fn isr_len(&self, tp: &TopicPartition) -> usize {
        let leader = self.leader_of(tp).and_then(|leader| self.sim.node(leader));
        leader.map_or(0, |node| node.replicas()[tp].state().isr.len())
    }

    fn send(&mut self, tp: &TopicPartition) -> ErrorCode {
        let leader = self.leader_of(tp).unwrap();
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 1_000,
            partitions: vec![(tp.clone(), BatchBuilder::plain(0).build(&[b"1"]))],
        };
        match self.call(leader, ClientRequest::Produce(request)) {
            ClientResponse::Produce(results) => results[0].error,
            other => panic!("{other:?}"),
        }
    }

    /// Requests metadata for a new topic. Returns its partition count and replication factor if it
    /// was created automatically.
    fn auto_create(&mut self, name: &str) -> Option<(usize, usize)> {
        let request = MetadataRequest {
            topics: Some(vec![TopicRef::Name(name.to_owned())]),
            allow_auto_create: true,
        };
        self.call(1, ClientRequest::Metadata(request));
        self.run_until(self.now() + 2_000, |_| false).unwrap();
        let topic = self.sim.node(1)?.image().topics.get(name)?;
        Some((topic.partitions.len(), topic.partitions[0].replicas.len()))
    }
}

fn tp() -> TopicPartition {
    TopicPartition::new(TOPIC, 0)
}

fn other_than(nodes: &[NodeId]) -> NodeId {
    let mut all = NODES;
    all.find(|node| !nodes.contains(node)).unwrap()
}

/// Asserts that a four times longer interval produces about a quarter as many outputs.
fn assert_period(what: &'static str, set: fn(&mut Timers, u64), period_ms: u64) {
    let often = with_timers(|timers| set(timers, period_ms)).count(what);
    let seldom = with_timers(|timers| set(timers, 4 * period_ms)).count(what);
    assert!(
        seldom > 0 && often > 3 * seldom && often < 5 * seldom + 5,
        "{what}: {often}, {seldom}"
    );
}

/// Asserts that a measured delay follows the configured timeout.
fn assert_delay(what: &str, delay: impl Fn(u64) -> u64) {
    for set_ms in [400, 2_000] {
        let measured_ms = delay(set_ms);
        let fits = (set_ms * 9 / 10..set_ms * 2 + 300).contains(&measured_ms);
        assert!(fits, "{what}: {measured_ms} ms with {set_ms} ms");
    }
}

fn fencing_delay(set_ms: u64) -> u64 {
    let mut cluster = with_timers(|timers| timers.session_timeout_ms = set_ms);
    let follower = other_than(&[cluster.stats.borrow().controller]);
    cluster.kill(follower);
    cluster.time_until(|cluster| {
        let fenced = |node: &Node| node.image().brokers[&follower].fenced;
        cluster.nodes().any(fenced)
    })
}

fn isr_shrink_delay(set_ms: u64) -> u64 {
    let mut cluster = with_timers(|timers| timers.replica_lag_time_max_ms = set_ms);
    let leader = cluster.leader_of(&tp()).unwrap();
    let follower = other_than(&[cluster.stats.borrow().controller, leader]);
    cluster.kill(follower);
    // A follower lags only if there is a record that it has not fetched.
    cluster.send_without_waiting(&tp());
    cluster.time_until(|cluster| cluster.isr_len(&tp()) == 2)
}

fn election_delay(set_ms: u64) -> u64 {
    let mut cluster = with_timers(|timers| timers.election_timeout_ms = set_ms);
    let controller = cluster.stats.borrow().controller;
    cluster.kill(controller);
    cluster.stats.borrow_mut().counts.clear();
    cluster.time_until(|cluster| cluster.stats.borrow().counts.contains_key("vote"))
}

fn isr_after_a_burst(limit: Option<i64>) -> usize {
    let mut cluster = cluster(Settings {
        lag_max_messages: limit,
        ..Settings::default()
    });
    let leader = cluster.leader_of(&tp()).unwrap();
    let follower = other_than(&[leader]);
    let hold = AdminRequest::Hold {
        tp: tp(),
        fetch_until: Some(0),
    };
    let conn = cluster.sim.attach(follower);
    cluster.sim.request(conn, 1, Request::Admin(hold));
    for _ in 0..5 {
        cluster.send_without_waiting(&tp());
    }
    // Wait for less than `replica.lag.time.max.ms`.
    cluster.run_until(cluster.now() + 300, |_| false).unwrap();
    cluster.isr_len(&tp())
}

fn leads_unclean(allowed: bool) -> bool {
    let mut cluster = with_defaults(|defaults| defaults.unclean_leader_election = allowed);
    cluster.create_plain("pair", &[1, 2]);
    let pair = TopicPartition::new("pair", 0);
    cluster.kill(2);
    cluster.time_until(|cluster| cluster.isr_len(&pair) == 1);
    assert_eq!(cluster.send(&pair), ErrorCode::NONE);
    cluster.kill(1);
    cluster.sim.start(2);
    let leads = |cluster: &Cluster| cluster.leader_of(&pair) == Some(2);
    cluster.run_until(cluster.now() + 5_000, leads).unwrap()
}

fn check_setting(name: &str, value: &str) {
    match name {
        "node.id" => assert_eq!(value, "1"),
        "replica.lag.max.messages" => {
            assert_eq!(
                (isr_after_a_burst(None), isr_after_a_burst(Some(2))),
                (3, 2)
            );
        }
        "replica.lag.time.max.ms" => assert_delay(name, isr_shrink_delay),
        "broker.session.timeout.ms" => assert_delay(name, fencing_delay),
        "controller.quorum.election.timeout.ms" => assert_delay(name, election_delay),
        "broker.heartbeat.interval.ms" => {
            assert_period(
                "heartbeat",
                |timers, ms| timers.heartbeat_interval_ms = ms,
                50,
            );
        }
        "replica.fetch.wait.max.ms" => {
            assert_period("alive", |timers, ms| timers.fetch_wait_max_ms = ms, 50);
        }
        "replica.high.watermark.checkpoint.interval.ms" => {
            assert_period(
                "checkpoint",
                |timers, ms| timers.checkpoint_interval_ms = ms,
                100,
            );
        }
        "log.retention.check.interval.ms" => {
            assert_period("clean", |timers, ms| timers.retention_check_ms = ms, 100);
        }
        "group.min.session.timeout.ms" => {
            let mut cluster = with_timers(|timers| timers.group_min_session_ms = 700);
            let node = cluster.find_coordinator(1);
            assert!(cluster.join(node, "g", 699).is_none());
            assert!(cluster.join(node, "g", 700).is_some());
        }
        "replica.socket.timeout.ms" => {
            let longest = |set_ms| {
                let mut cluster = with_timers(|timers| timers.request_timeout_ms = set_ms);
                cluster.count("alive");
                cluster.stats.borrow().longest_timeout_ms
                    - cluster.plan.settings.timers.fetch_wait_max_ms
            };
            assert_eq!((longest(300), longest(900)), (300, 900));
        }
        "log.flush.interval.messages" => {
            let synced = |flush_every_batch| {
                let mut cluster =
                    with_defaults(|defaults| defaults.flush_every_batch = flush_every_batch);
                cluster.create_plain("plain", &[]);
                cluster.stats.borrow_mut().counts.clear();
                assert_eq!(
                    cluster.send(&TopicPartition::new("plain", 0)),
                    ErrorCode::NONE
                );
                cluster.stats.borrow().counts.contains_key("synced append")
            };
            assert_eq!((synced(false), synced(true)), (false, true));
        }
        "min.insync.replicas" => {
            let sent = |min_insync_replicas| {
                let mut cluster =
                    with_defaults(|defaults| defaults.min_insync_replicas = min_insync_replicas);
                cluster.create_plain("plain", &[]);
                let plain = TopicPartition::new("plain", 0);
                let leader = cluster.leader_of(&plain).unwrap();
                let controller = cluster.stats.borrow().controller;
                cluster.kill(other_than(&[controller, leader]));
                cluster.time_until(|cluster| cluster.isr_len(&plain) == 2);
                cluster.send(&plain)
            };
            assert_eq!(sent(2), ErrorCode::NONE);
            assert_eq!(sent(3), ErrorCode::NOT_ENOUGH_REPLICAS);
        }
        "unclean.leader.election.enable" => {
            assert_eq!((leads_unclean(false), leads_unclean(true)), (false, true));
        }
        "num.partitions" | "default.replication.factor" => {
            let mut cluster = with_defaults(|defaults| {
                (defaults.partitions, defaults.replication_factor) = (4, 2);
            });
            assert_eq!(cluster.auto_create("new"), Some((4, 2)));
        }
        "auto.create.topics.enable" => {
            let mut cluster = with_defaults(|defaults| defaults.auto_create = false);
            assert_eq!(cluster.auto_create("new"), None);
        }
        _ => panic!("no test case for {name}"),
    }
}

#[test]
fn every_broker_setting_has_an_effect() {
    let described = cluster(Settings::default()).describe_broker();
    assert!(described.len() >= 16, "{described:?}");
    for (name, value) in described {
        println!("{name}");
        check_setting(name, &value);
    }
}
