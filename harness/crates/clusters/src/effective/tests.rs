//! Tests of how reported settings replace or contradict the options.

use super::*;

const KRAFT_DEFAULTS: &str = "process.roles=broker,controller broker.session.timeout.ms=9000 \
    zookeeper.session.timeout.ms=18000 replica.lag.time.max.ms=30000 \
    controller.quorum.fetch.timeout.ms=2000 min.insync.replicas=1";

fn entries(pairs: &str) -> Vec<ConfigEntry> {
    let entry = |pair: &str| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let recognized = !value.is_empty();
        ConfigEntry {
            name: name.to_owned(),
            value: recognized.then(|| value.to_owned()),
            recognized,
            source: plimsoll_kafka_client::messages::ConfigSource::Broker,
        }
    };
    pairs.split_whitespace().map(entry).collect()
}

fn adopted(options: &str, brokers: &str, controllers: &str) -> anyhow::Result<Effective<'static>> {
    let given = format!("system=kafka {options}").parse().unwrap();
    let spec = Box::leak(Box::new(crate::resolve(&given)?));
    let mut effective =
        Effective::new(spec, 1, &crate::capabilities(spec.options()), false).unwrap();
    (effective.brokers, effective.controllers) = (entries(brokers), entries(controllers));
    effective.check_config(Key::BrokerConfig)?;
    effective.adopt_timers(false)?;
    effective.inherit_topic_defaults();
    Ok(effective)
}

fn session_timeout(options: &str, brokers: &str, controllers: &str) -> String {
    let effective = adopted(options, brokers, controllers).unwrap();
    effective.display(Key::BrokerSessionTimeout, effective.options.session_timeout)
}

#[test]
fn default_timers_lengthen_the_run_unless_a_limit_is_given() {
    let limit = |options| {
        adopted(options, KRAFT_DEFAULTS, "")
            .unwrap()
            .options
            .time_limit
            .ms
    };
    assert_eq!(limit(""), 132_000);
    assert_eq!(limit("fault-plane=replication"), 360_000);
    assert_eq!(limit("time-limit=20"), 20_000);
    assert_eq!(limit("faults=none"), 30_000);
}

#[test]
fn the_session_timeout_of_members_is_the_longest_that_a_broker_reports() {
    let timeout = |reported: &str| {
        let effective = adopted("", &format!("{KRAFT_DEFAULTS} {reported}"), "").unwrap();
        effective.consumer_session_timeout_ms()
    };
    let both = "group.consumer.session.timeout.ms=45000 group.consumer.session.timeout.ms=6000";
    assert_eq!(timeout(both), Some(45_000));
    assert_eq!(timeout(""), None);
}

#[test]
fn the_session_timeout_comes_from_the_nodes_that_enforce_it() {
    assert_eq!(session_timeout("", KRAFT_DEFAULTS, ""), "9s");
    let zookeeper = KRAFT_DEFAULTS.replace("process.roles=", "zookeeper.connect=");
    assert_eq!(session_timeout("", &zookeeper, ""), "18s");
    let brokers = KRAFT_DEFAULTS.replace(",controller", "");
    assert_eq!(
        session_timeout("", &brokers, "broker.session.timeout.ms=20000"),
        "20s"
    );
    assert_eq!(session_timeout("", &brokers, ""), "9s (assumed)");
}

#[test]
fn a_single_replica_keeps_the_short_timers_only_if_brokers_have_no_sessions() {
    let assumed = |brokers| session_timeout("replication-factor=1", brokers, "");
    let brokers = KRAFT_DEFAULTS.replace(",controller", "");
    assert_eq!(assumed(&brokers), "9s (assumed)");
    assert_ne!(assumed(""), "9s (assumed)");
}

#[test]
fn an_unreadable_timer_is_marked_as_assumed() {
    assert_eq!(session_timeout("", "", ""), "9s (assumed)");
    assert_eq!(
        session_timeout("broker-session-timeout=4s", "", ""),
        "4s (assumed)"
    );
}

#[test]
fn the_topic_inherits_the_cluster_defaults_unless_an_option_overrides_them() {
    let brokers = format!("{KRAFT_DEFAULTS} unclean.leader.election.enable=true");
    let settings = |options| {
        let options = adopted(options, &brokers, "").unwrap().options;
        (options.min_insync(), options.unclean_elections)
    };
    assert_eq!(settings(""), (1, true));
    assert_eq!(settings("min-insync=3 unclean-elections=false"), (3, false));
    assert_eq!(settings("topic-config=min.insync.replicas=2"), (2, true));
}

#[test]
fn the_defaults_that_the_topic_does_not_have_are_named() {
    let brokers = format!("{KRAFT_DEFAULTS} default.replication.factor=1");
    let overridden = |options| {
        adopted(options, &brokers, "")
            .unwrap()
            .overridden_defaults()
    };
    assert_eq!(overridden(""), ["default.replication.factor=1"]);
    assert_eq!(
        overridden("min-insync=2"),
        ["default.replication.factor=1", "min.insync.replicas=1"]
    );
    assert!(overridden("replication-factor=1").is_empty());
}

#[test]
fn a_default_minimum_isr_above_the_replication_factor_is_adopted() {
    let effective = adopted("replication-factor=1", "min.insync.replicas=2", "").unwrap();
    assert_eq!(effective.options.min_insync(), 2);
}

#[test]
fn a_broker_setting_is_reported_as_the_equivalent_option() {
    let options = "broker-config=unclean.leader.election.enable=TRUE,replica.lag.time.max.ms=7000";
    let options = adopted(options, "", "").unwrap().options;
    assert!(options.unclean_elections);
    assert_eq!(options.replica_lag_time_max.ms, 7000);
}

#[test]
fn contradictions_are_usage_errors() {
    for (options, message) in [
        (
            "broker-session-timeout=2s",
            "has broker.session.timeout.ms=9000",
        ),
        (
            "min-insync=2 topic-config=min.insync.replicas=3",
            "conflicts with --min-insync=2",
        ),
        (
            "unclean-elections=false broker-config=unclean.leader.election.enable=true",
            "conflicts with --unclean-elections=false",
        ),
    ] {
        let error = adopted(options, KRAFT_DEFAULTS, "")
            .unwrap_err()
            .to_string();
        assert!(error.contains(message), "{error}");
    }
    let consistent = "broker-session-timeout=9s broker-config=broker.session.timeout.ms=9000";
    assert!(adopted(consistent, KRAFT_DEFAULTS, "").is_ok());
}

#[test]
fn an_unrecognized_setting_is_rejected_unless_allowed() {
    let brokers = format!("{KRAFT_DEFAULTS} min.insync.replica");
    let typo = "broker-config=min.insync.replica=3";
    let error = adopted(typo, &brokers, "").unwrap_err().to_string();
    assert!(
        error.contains("did you mean min.insync.replicas?"),
        "{error}"
    );
    assert!(adopted(&format!("{typo} allow-unknown-config"), &brokers, "").is_ok());
}

#[test]
fn only_reported_timers_that_differ_from_kafkas_defaults_count_as_changed() {
    let changed = |brokers: &str| {
        adopted("", brokers, "")
            .unwrap()
            .changed_kafka_timers(false)
    };
    assert_eq!(changed(KRAFT_DEFAULTS), []);
    assert_eq!(changed(""), []);
    assert_eq!(
        changed(&format!("{KRAFT_DEFAULTS} replica.socket.timeout.ms=2000")),
        [("replica.socket.timeout.ms".to_owned(), 2000)]
    );
}

#[test]
fn default_timers_restore_every_timer_of_the_bundled_descriptions() {
    use plimsoll_spec::options::{KAFKA_OPTION_TIMERS, KAFKA_OTHER_TIMERS};
    // These affect only startup, log cleanup, offloading or the values that a client may choose.
    let harmless = [
        "initial.broker.",
        "zookeeper.connection.",
        "log.",
        "remote.log.",
        "group.consumer.min.",
    ];
    let descriptions = [
        include_str!("../../../../../systems/kafka.toml"),
        include_str!("../../../../../systems/kafka-zookeeper.toml"),
    ];
    for (name, _) in descriptions
        .iter()
        .flat_map(|description| description.lines())
        .filter_map(|line| line.split_once(".ms="))
    {
        let mut known = KAFKA_OPTION_TIMERS.iter().chain(&KAFKA_OTHER_TIMERS);
        assert!(
            known.any(|(known, _)| *known == format!("{name}.ms"))
                || harmless.iter().any(|prefix| name.starts_with(prefix)),
            "{name}"
        );
    }
}

#[test]
fn the_harness_places_replicas_only_where_ignoring_racks_would_matter() {
    for (line, brokers) in [
        ("nodes=6 sites=3", 6),
        (
            "sites=east=n1+n2,west=n3+n4,third=c1 replication-factor=3",
            4,
        ),
        ("nodes=6 sites=6", 0),
        ("nodes=3 sites=2", 0),
        ("nodes=6", 0),
        ("nodes=6 sites=3 system=kafka", 0),
    ] {
        let spec = crate::resolve(&line.parse().unwrap()).unwrap();
        let cluster = crate::capabilities(spec.options());
        let effective = Effective::new(&spec, 1, &cluster, false).unwrap();
        assert_eq!(effective.topic().broker_racks.len(), brokers, "{line}");
    }
}

#[test]
fn clock_faults_shorten_a_retention_only_by_how_far_clocks_can_differ() {
    const HOUR_MS: u64 = 3_600_000;
    for (faults, retention_ms, expected_ms) in [
        ("kill", HOUR_MS, HOUR_MS),
        ("clock-jump", HOUR_MS, 0),
        ("clock-drift", 100 * HOUR_MS, 98 * HOUR_MS - 20_000),
    ] {
        let line =
            format!("faults={faults} time-limit=100s topic-config=retention.ms={retention_ms}");
        let cleanup = adopted(&line, KRAFT_DEFAULTS, "").unwrap().cleanup();
        assert_eq!(cleanup.retention_ms, Some(expected_ms), "{line}");
    }
}

#[test]
fn the_local_retention_of_a_tiered_topic_is_not_longer_than_the_whole() {
    for (retention_ms, expected_ms) in [("1000", "1000"), ("60000", "2000"), ("-1", "2000")] {
        let line = format!("tiered-storage=true topic-config=retention.ms={retention_ms}");
        let configs = adopted(&line, KRAFT_DEFAULTS, "").unwrap().topic().configs;
        let expected = ("local.retention.ms".to_owned(), expected_ms.to_owned());
        assert!(configs.contains(&expected), "{configs:?}");
    }
}
