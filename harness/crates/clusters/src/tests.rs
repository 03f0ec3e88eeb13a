//! Tests of how options resolve against each kind of cluster.

use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_engine::system::{Layout, NodeSpec, Sites};
use plimsoll_engine::usage::{NotApplicable, Unsupported, UsageError};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Key, Options};
use plimsoll_spec::scenario::{BUILT_IN, INCIDENTS};

fn parse(line: &str) -> anyhow::Result<RunSpec> {
    crate::resolve(&line.parse()?)
}

#[track_caller]
fn assert_refused(prefix: &str, cases: &[(&str, &str)]) {
    for (line, hint) in cases {
        let error = parse(&format!("{prefix} {line}")).expect_err(line);
        assert!(
            error.is::<UsageError>() && error.to_string().contains(hint),
            "{line}: {error}"
        );
    }
}

#[test]
fn the_user_overrides_the_scenario_which_overrides_the_system() {
    let line = "nodes=4 scenario=degraded-leader-network system=kafka-zookeeper";
    assert_eq!(parse(line).unwrap().options().session_timeout.ms, 18_000);
    let spec = parse(&format!("{line} default-timers=false")).unwrap();
    let options = spec.options();
    assert_eq!(
        (
            options.nodes,
            options.partitions,
            options.session_timeout.ms
        ),
        (4, 1, 6000)
    );
    assert!(spec.is_set(Key::Partitions) && !spec.given().contains(Key::Partitions));
    let spec = parse("scenario=isr-expand-missing-records").unwrap();
    assert_eq!(spec.options().session_timeout.ms, 3000);
}

#[test]
fn a_spec_crosses_a_process_boundary_unchanged() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "acks=1\nlinger.ms=7\nbasic.auth.user.info=hunter2").unwrap();
    let client = format!(
        "client=java acks=all allow-unknown-config client-config={}",
        file.path().display()
    );
    let scenarios = BUILT_IN
        .iter()
        .chain(INCIDENTS)
        .map(|(name, _)| format!("scenario={name}"));
    let mut lines = Vec::from_iter(scenarios.filter(|line| parse(line).is_ok()));
    assert!(lines.len() > 35, "{lines:?}");
    lines.extend([
        &client,
        "app=cat ordered app-forward=5432,1:db:2 output-id=regex:(a+) faults=kill,rescale",
        "system=redis:fsync=always faults=delay=100ms/20ms,packet rate=0.5",
        "workload=set mode=quorum:W=1,sloppy simulate triggered-faults seed=18446744073709551615",
        "system=kafka:3.9.2 workload=group commit=async faults=hold-request=Produce/EndTxn",
        "bootstrap-server=[::1]:1,a:2 topic-config=cleanup.policy=[compact,delete] record-size=1KiB",
        "system=compose:x.yml faults=none",
        "sites=east=n1+n2+c1,west=n3+c2,third=c3",
    ].map(str::to_owned));
    for line in lines {
        let spec = parse(&line).expect(&line);
        let text = serde_json::to_string(&spec).unwrap();
        let read: RunSpec = serde_json::from_str(&text).expect(&line);
        assert_eq!(
            format!("{:?}", read.options()),
            format!("{:?}", spec.options())
        );
        assert_eq!(
            format!("{:?}", read.scenario()),
            format!("{:?}", spec.scenario())
        );
        assert!(!text.contains("hunter2"));
    }
}

#[test]
fn a_list_of_sites_implies_the_nodes_over_a_scenario_and_a_system() {
    for other in ["simulate", "scenario=rack-outage", "system=kafka-zookeeper"] {
        let spec = parse(&format!("sites=east=n1+n2,west=n3+n4,third=c1 {other}")).expect(other);
        assert_eq!((spec.options().nodes, spec.options().controllers), (4, 1));
    }
    assert_refused(
        "sites=east=n1+n2,west=n3+n4",
        &[
            ("nodes=3", "--nodes 3 contradicts `sites`, which names 4"),
            ("controllers=3", "remove --controllers"),
            ("system=kafka-zookeeper", "no ZooKeeper server"),
            ("system=compose:x.yml", "`sites` does not apply"),
        ],
    );
}

#[test]
fn only_two_sites_with_several_brokers_each_default_to_four_replicas() {
    for (line, factor) in [
        ("sites=east=n1+n2,west=n3+n4+n5,third=c1", 4),
        ("sites=east=n1+n2,west=n3+n4 replication-factor=2", 2),
        ("sites=east=n1+n2+n3,west=n4", 3),
        ("sites=east=n1+n2,west=n3+n4,north=n5+n6", 3),
        ("sites=2 nodes=4", 3),
    ] {
        let spec = parse(line).expect(line);
        assert_eq!(spec.options().replication_factor, factor, "{line}");
    }
}

#[test]
fn a_simulated_round_trip_must_fit_the_brokers_timers() {
    assert_refused(
        "simulate sites=3",
        &[
            ("site-latency=250ms", "`broker-session-timeout`"),
            (
                "site-latency=300ms broker-session-timeout=12s",
                "below 300ms",
            ),
        ],
    );
    for line in [
        "sites=3 site-latency=240ms",
        "sites=3 site-latency=250ms broker-session-timeout=3s",
        "sites=east=n1+n2+n3,west=mirror workload=mirror site-latency=1s",
    ] {
        parse(&format!("simulate {line}")).expect(line);
    }
}

#[test]
fn a_mirror_is_far_from_the_primary_and_close_to_the_backup() {
    let layout = |name: &str| Layout {
        nodes: vec![NodeSpec::new(name.to_owned(), 1)],
    };
    let links = crate::site_latency::links_to_backup(&layout("n1"), &layout("b1"));
    let links = Vec::from_iter(links.iter().map(|(from, to)| format!("{from}>{to}")));
    assert_eq!(links, ["n1>b1", "b1>n1", "n1>app-1", "app-1>n1"]);
}

#[test]
fn a_site_latency_is_refused_where_it_would_have_no_effect() {
    assert_refused(
        "site-latency=20ms",
        &[
            ("simulate", "`site-latency` requires sites"),
            ("sites=2 isolation=none", "it requires the lab"),
            ("bootstrap-server=a:1", "does not control its nodes"),
        ],
    );
    let spec = parse("site-latency=20ms sites=2 controllers=1").unwrap();
    let mut layout = spec.faults().layout(spec.options());
    layout.nodes[3].rack = None;
    let error = plimsoll_spec::check_nodes(spec.options(), None, Some(&layout)).unwrap_err();
    assert!(error.to_string().contains("the rack of c1 is unknown"));
    assert!(parse("site-latency=20 sites=2").is_err());
}

#[test]
fn client_rack_is_refused_by_the_built_in_broker_and_accepted_by_kafka() {
    let rack = "sites=3 client-config=client.rack=r2";
    for other in ["", "simulate", "client=java", "workload=group"] {
        assert_refused(rack, &[(other, "never sends a consumer to a follower")]);
    }
    for other in ["", "client=java", "workload=group"] {
        let spec = parse(&format!("{rack} system=kafka {other}")).expect(other);
        assert_eq!(spec.options().client_config.rack(), Some("r2"));
    }
}

#[test]
fn a_rack_outage_needs_the_rack_of_every_node_unless_none_has_one() {
    let no_racks = parse("fault-target=rack").unwrap_err();
    assert!(no_racks.is::<NotApplicable>());
    let spec = parse("scenario=rack-outage sites=3 controllers=1").unwrap();
    let mut layout = spec.faults().layout(spec.options());
    layout.nodes[3].rack = None;
    let error = plimsoll_spec::check_nodes(spec.options(), spec.scenario(), Some(&layout));
    let error = error.unwrap_err();
    assert!(error.is::<Unsupported>() && !error.is::<NotApplicable>());
    assert!(error.to_string().contains("the rack of c1 is unknown"));
}

#[test]
fn an_incident_gets_the_sites_and_the_workload_that_it_needs() {
    for (line, sites, workload) in [
        ("scenario=broker-crash", 0, "log"),
        ("scenario=rack-outage", 3, "log"),
        ("scenario=link-cut system=kafka", 3, "log"),
        ("scenario=site-destroyed nodes=4 sites=2", 2, "log"),
        ("scenario=rack-outage system=compose:x.yml", 0, "log"),
        ("scenario=coordinator-loss", 0, "group"),
        ("scenario=coordinator-loss app=cat", 0, "app"),
    ] {
        let spec = parse(line).expect(line);
        let options = spec.options();
        let site_count = options.sites.as_ref().map_or(0, Sites::site_count);
        assert_eq!(
            (site_count, options.workload.name()),
            (sites, workload),
            "{line}"
        );
    }
}

#[test]
fn a_broker_crash_holds_back_replication_only_where_that_applies() {
    for (options, holds) in [
        ("acks=1", true),
        ("acks=all", true),
        ("system=compose:x.yml", true),
        ("replication-factor=1", false),
        ("workload=set", false),
        ("isolation=none", false),
    ] {
        let spec = parse(&format!("scenario=broker-crash {options}")).expect(options);
        let has_hold = spec.faults().any(|kind| kind.affects_links());
        assert_eq!(has_hold, holds, "{options}");
    }
}

#[test]
fn an_optional_fault_is_left_out_if_the_cluster_turns_out_not_to_support_it() {
    let effective_faults = |incident: &str| {
        let spec = parse(&format!("scenario={incident}")).unwrap();
        let mut cluster = crate::capabilities(spec.options());
        cluster.refuse_faults(
            |kind| kind.affects_links(),
            "its traffic bypasses the harness",
        );
        crate::Effective::new(&spec, 1, &cluster, false).map(|effective| effective.faults())
    };
    let faults = effective_faults("broker-crash").unwrap();
    assert!(!faults.is_empty() && !faults.any(|kind| kind.affects_links()));
    assert!(effective_faults("isolated-leader").is_err());
}

#[test]
fn an_incident_that_lacks_something_says_what_to_add() {
    assert_refused(
        "",
        &[
            ("scenario=coordinator-loss simulate", "remove --simulate"),
            ("scenario=coordinator-loss workload=log", "--workload app"),
            ("scenario=recreated-containers", "Compose project"),
            ("scenario=retention-gap", "Compose project"),
            ("scenario=zombie", "--app"),
        ],
    );
}

#[test]
fn only_a_request_that_the_cluster_cannot_serve_is_unsupported() {
    for (line, is_unsupported) in [
        ("fault-target=rack", true),
        ("simulate workload=group", true),
        ("system=compose:x.yml faults=clock-jump", true),
        ("acks=1 idempotent", false),
        ("scenario=nowhere.toml", false),
    ] {
        assert_eq!(
            parse(line).unwrap_err().is::<Unsupported>(),
            is_unsupported,
            "{line}"
        );
    }
}

#[test]
fn an_application_or_a_store_implies_its_workload() {
    for (line, workload) in [
        ("app=cat", "app"),
        ("system=etcd", "register"),
        ("system=etcd workload=set", "set"),
    ] {
        assert_eq!(parse(line).unwrap().options().workload.name(), workload);
    }
}

#[test]
fn default_timers_are_kafkas_unless_one_is_given() {
    for (line, expected) in [
        ("system=kafka", (9000, 30_000)),
        (
            "system=kafka-zookeeper replica-lag-time-max=5s",
            (18_000, 5000),
        ),
        (
            "system=kafka broker-config=broker.session.timeout.ms=4000",
            (4000, 30_000),
        ),
        ("system=builtin", (1500, 2000)),
    ] {
        let spec = parse(&format!("default-timers {line}")).unwrap();
        let options = spec.options();
        assert_eq!(
            (options.session_timeout.ms, options.replica_lag_time_max.ms),
            expected,
            "{line}"
        );
    }
}

#[test]
fn limits_outlast_the_timeouts_of_a_library() {
    let seconds = |line| parse(line).unwrap().timeout().as_secs();
    let short = seconds("client=java");
    assert_eq!(seconds("client=java default-timers"), short + 60);
    assert_eq!(
        seconds("client=java client-config=request.timeout.ms=11500"),
        short + 10
    );
    let too_short = [(
        "client-config=delivery.timeout.ms=5000",
        "at least linger.ms",
    )];
    assert_refused("client=java default-timers", &too_short);
}

#[test]
fn every_run_has_a_timeout_that_outlasts_its_limits() {
    let seconds = |line| parse(line).unwrap().timeout().as_secs();
    assert_eq!(
        (seconds("time-limit=9s"), seconds("run-timeout=5s")),
        (9 + 20 + 30 + 120, 5)
    );
}

#[test]
fn an_unknown_option_in_a_scenario_names_the_file_and_line() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "title='t'\n[test]\nack=1").unwrap();
    let path = file.path().display();
    assert_eq!(
        parse(&format!("scenario={path}")).unwrap_err().to_string(),
        format!("scenario {path}, line 3: unknown option `ack` (did you mean acks?)")
    );
}

#[test]
fn an_existing_cluster_gets_no_faults_and_refuses_what_needs_control() {
    let spec = parse("bootstrap-server=kafka:9092").unwrap();
    assert!(!spec.faults().any(|_| true));
    assert_eq!(spec.options().time_limit.ms, UNTIL_STOPPED_MS);
    assert_refused(
        "bootstrap-server=a:1",
        &[
            ("system=kafka", "--system does not apply"),
            ("simulate", "--simulate does not apply"),
            (
                "scenario=rolling-restart",
                "does not apply to an existing cluster",
            ),
            ("broker-config=a=b", "--broker-config does not apply"),
            ("workload=group", "--workload does not apply"),
            ("faults=kill", "remove --faults"),
            ("dry-run", "requires --fault-commands"),
        ],
    );
    assert_refused(
        "",
        &[
            ("keep-topic", "plimsoll watch"),
            ("time-limit=none", "plimsoll watch"),
        ],
    );
}

#[test]
fn an_upgrade_to_the_newest_kafka_starts_on_an_older_one() {
    for (line, version) in [
        (
            "scenario=rolling-upgrade system=kafka",
            plimsoll_systems::PREVIOUS_VERSION,
        ),
        ("scenario=rolling-upgrade system=kafka:4.4.0", "4.4.0"),
        (
            "scenario=replace-disk system=kafka",
            plimsoll_systems::DEFAULT_VERSION,
        ),
    ] {
        let spec = parse(line).unwrap();
        assert_eq!(spec.options().system.kafka_version(), version, "{line}");
    }
}

#[test]
fn a_fault_that_could_not_work_is_refused_with_the_reason() {
    assert_refused(
        "",
        &[
            ("faults=recreate", "Compose project"),
            ("fault-target=rack", "--set sites=N"),
            ("sites=4", "exceeds --nodes"),
            ("system=compose:x.yml sites=3", "`sites` does not apply"),
            ("system=compose:x.yml faults=clock-jump", "host's clock"),
            ("scenario=replace-broker system=builtin", "--system kafka"),
            ("upgrade-to=4.1.0", "upgrade step"),
            ("torn-writes", "power"),
            ("faults=power torn-writes simulate", "real processes"),
            ("workload=group faults=power fault-target=app", "instances"),
        ],
    );
}

#[test]
fn the_file_system_is_mounted_only_for_faults_that_need_it() {
    for (line, is_mounted) in [
        ("faults=power", true),
        ("faults=kill,wipe,clock", false),
        ("faults=wipe system=compose:x.yml", true),
        ("faults=power simulate", false),
        ("scenario=last-isr-loses-power", false),
        ("scenario=last-isr-loses-power system=kafka", true),
    ] {
        let spec = parse(line).expect(line);
        assert_eq!(
            crate::capabilities(spec.options()).uses_fuse(&spec.faults()),
            is_mounted,
            "{line}"
        );
    }
}

#[test]
fn nats_commits_with_a_raft_majority_and_refuses_kafka_options() {
    let line = "system=nats nodes=5 replication-factor=5 acks=all idempotent flush=batch";
    let options: Options = parse(line).unwrap().options().clone();
    assert_eq!(options.mode.to_string(), "raft");
    assert_eq!(options.min_insync(), 3);
    parse("system=nats scenario=whole-cluster-restart").expect("a scenario for any log");
    let refused = "acks=1 min-insync=1 unclean-elections broker-session-timeout=2s client=java broker-config=a=b \
        topic-config=retention.ms=1 workload=group workload=register faults=drop-response";
    assert_refused(
        "system=nats",
        &Vec::from_iter(refused.split(' ').map(|line| (line, "nats"))),
    );
}

#[test]
fn pipeline_workloads_refuse_what_they_would_ignore() {
    for (line, expected) in [
        ("input=orders", "--input requires --workload app"),
        ("workload=group output=done", "--output requires"),
        ("workload=group simulate", "remove --simulate"),
        (
            "workload=group concurrency=4",
            "`concurrency` does not apply",
        ),
        ("workload=group input=a topic=b", "remove `topic`"),
        (
            "workload=group topic-config=retention.bytes=1",
            "remove retention",
        ),
        ("workload=txn", "--system kafka"),
        ("workload=txn system=kafka output=input", "different topics"),
    ] {
        let error = parse(line).expect_err(line).to_string();
        assert!(error.contains(expected), "{line}: {error}");
    }
}

#[test]
fn the_defaults_are_acks_all_and_two_in_sync() {
    let options = parse("").expect("no options are needed").options().clone();
    assert_eq!(
        (options.acks.wire(), options.min_insync(), options.nodes),
        (-1, 2, 3)
    );
    assert_eq!(
        (options.session_timeout.ms, options.replica_lag_time_max.ms),
        (1500, 2000)
    );
    assert_eq!(options.time_limit.ms, 30_000);
}

#[test]
fn user_options_override_the_scenario() {
    let name = "scenario=isr-shrink-kill-leader";
    assert_eq!(parse(name).expect("known").options().min_insync, Some(1));
    let given = parse(&format!("{name} min-insync=2")).expect("known");
    assert_eq!(
        (given.options().min_insync, given.options().partitions),
        (Some(2), 1)
    );
}

#[test]
fn unclean_elections_may_be_a_flag_or_have_a_value() {
    assert!(
        parse("unclean-elections")
            .expect("a flag")
            .options()
            .unclean_elections
    );
    assert!(
        !parse("unclean-elections=false")
            .expect("a value")
            .options()
            .unclean_elections
    );
}

#[test]
fn errors_suggest_a_fix() {
    for (line, hint) in [
        ("replication-factor=4", "larger than available brokers: 3"),
        ("min-insync=3 replication-factor=2", "lower --min-insync"),
        (
            "isolation=none faults=partition",
            "`isolation` to namespaces",
        ),
        ("acks=1 idempotent", "--acks all"),
        ("acks=0 strict", "remove --strict"),
        ("client=java idempotent retries=0", "remove --retries"),
        ("client=java settle-limit=5", "20 s or more"),
        ("client=samara", "did you mean sarama?"),
        ("client=mine", "exec:COMMAND"),
        ("time-limit=0", "--time-limit"),
        ("faults=earthquake", "plimsoll list faults"),
        ("scenario=nowhere", "plimsoll list scenarios"),
        ("system=nowhere.toml", "nowhere.toml"),
        ("system=kafka:0.10.2", "1.1 or later"),
        ("sites=4", "raise --nodes"),
        ("simulate isolation=none", "`isolation` does not apply"),
        (
            "workload=set topic-config=retention.ms=300",
            "only to --workload log",
        ),
        (
            "simulate topic-config=compression.type=zstd",
            "in --client-config instead",
        ),
        ("topic-config=retension.ms=1", "did you mean retention.ms?"),
        (
            "system=kafka broker-config=ssl.key.password=x",
            "looks like a secret",
        ),
        (
            "acks=all client=exec:x client-config=topic.request.required.acks=0",
            "--acks",
        ),
        ("topic=a/b", "letters"),
        ("system=redis:fsync=always workload=log", "key-value store"),
        ("broker-config=a=1", "use --system kafka"),
        (
            "broker-config=auto.create.topics.enable=no",
            "true or false",
        ),
        ("system=kafka broker-config=a", "not NAME=VALUE"),
        (
            "scenario=isr-expand-missing-records simulate",
            "remove --simulate",
        ),
        (
            "scenario=isr-expand-stale-watermark replication-factor=2",
            "targets follower-2",
        ),
    ] {
        let error = parse(line).expect_err(line).to_string();
        assert!(error.contains(hint), "{line}: {error}");
    }
}
