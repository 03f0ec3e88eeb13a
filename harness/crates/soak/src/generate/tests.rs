//! Generated scenarios are valid, respect the user's options, and learn from their results.

use std::collections::BTreeSet;

use plimsoll_clusters::resolve;
use plimsoll_nemesis::faults::{ErrorCode, RequestAction};
use plimsoll_run::Situation;
use plimsoll_spec::options::{Key, Setting};
use rand::SeedableRng;

use super::builder::{Kinds, StepTemplate};
use super::failure::{A, Failure};
use super::*;
use crate::combination::request_fault;
use crate::soak_run::SoakRun;
use crate::soak_run::tests::Ending;

/// Returns a generator that has not asked its library what it supports.
fn generator(given: &str, library: Option<Ready>, shard: Shard) -> Generator {
    let subject = Subject::new(&given.parse().unwrap()).unwrap();
    Generator::for_library(subject, library, shard)
}

fn plans(given: &str, state: &SearchState) -> Vec<Plan> {
    shard_plans(given, state, Shard::WHOLE)
}

fn shard_plans(given: &str, state: &SearchState, shard: Shard) -> Vec<Plan> {
    draw_plans(given, state, shard, 40)
}

/// Returns enough plans that rare choices are among them.
fn many_plans(given: &str) -> Vec<Plan> {
    draw_plans(given, &SearchState::default(), Shard::WHOLE, 150)
}

fn draw_plans(given: &str, state: &SearchState, shard: Shard, count: usize) -> Vec<Plan> {
    let mut generator = generator(given, None, shard);
    let (mut state, mut rng) = (state.clone(), ChaCha8Rng::seed_from_u64(1));
    let plan = |_| {
        let plan = generator.long_plan(&state, &mut rng).expect(given);
        state.count_run(&plan.profile, []);
        plan
    };
    (0..count).map(plan).collect()
}

fn profiles(plans: &[Plan]) -> String {
    Vec::from_iter(BTreeSet::from_iter(
        plans.iter().map(|plan| plan.profile.as_str()),
    ))
    .join(",")
}

fn record(ending: Ending, plan: &Plan, situations: &[Situation]) -> SoakRun {
    SoakRun {
        summary: ending.summary(),
        needs: plan.needs(),
        plan: Some(plan.clone()),
        situations: situations.iter().copied().collect(),
        ..SoakRun::default()
    }
}

#[test]
fn every_scenario_is_valid_for_its_system() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (given, expected) in [
        (
            "simulate",
            "blackout,disk,fsync,gray failure,power,replication,unclean elections",
        ),
        (
            "system=builtin",
            "blackout,disk,fsync,gray failure,power,producer,replication,unclean elections",
        ),
        ("client=franz-go", "group,producer,replication,transactions"),
        (
            "client=franz-go system=builtin",
            "group,producer,replication",
        ),
        (
            "system=kafka",
            "blackout,compaction,damaged files,damaged transactions,disk,dynamic quorum,fsync,gray failure,group,log directories,maintenance,power,producer,replication,tiered storage,transactions,unclean elections",
        ),
        (
            "system=kafka workload=txn client=sarama",
            "replication,transactions",
        ),
        (
            "system=compose:a.yml",
            "blackout,compaction,damaged files,damaged transactions,disk,gray failure,group,power,producer,replication,transactions",
        ),
        (
            "system=nats",
            "blackout,disk,fsync,gray failure,power,replication",
        ),
        (
            "system=cassandra",
            "blackout,disk,gray failure,power,replication",
        ),
        (
            "system=etcd",
            "blackout,disk,gray failure,power,replication",
        ),
        ("app=true app-forward=5432", "application,replication"),
        (
            "nodes=1 replication-factor=1",
            "blackout,disk,fsync,gray failure,power,producer,replication",
        ),
    ] {
        let mut state = SearchState::default();
        for (plan, situation) in plans(given, &state).iter().zip(Situation::ALL) {
            state.learn(&record(Ending::Valid, plan, &[*situation]));
        }
        let plans = plans(given, &state);
        assert_eq!(profiles(&plans), expected, "{given}");
        let options = given
            .parse::<Overrides>()
            .unwrap()
            .with(Setting::Scenario(file.path().into()));
        for plan in plans {
            assert!(!plan.is_tiny);
            std::fs::write(&file, plan.to_toml()).unwrap();
            resolve(&options)
                .unwrap_or_else(|error| panic!("{given}: {error}\n{}", plan.to_toml()));
        }
    }
}

#[test]
fn request_faults_leave_clients_able_to_recover() {
    let (mut is_fenced, mut is_stale) = (false, false);
    let plans = many_plans("system=kafka client=java");
    for part in plans.iter().flat_map(|plan| &plan.parts) {
        for fault in part.steps.iter().filter_map(request_fault) {
            fault.validate().unwrap();
            is_stale |= fault.action == RequestAction::StaleMetadata;
            if fault.error == Some(ErrorCode::FencedLeaderEpoch) {
                // It gives every partition the newer epoch that a client may wait for.
                assert!(part.label.ends_with("outage"), "{}", part.label);
                is_fenced = true;
                continue;
            }
            for api in &fault.apis {
                let fatal = api.errors().fatal;
                assert!(
                    fault
                        .error_for(*api)
                        .is_none_or(|error| !fatal.contains(&error))
                );
                assert!(!api.is_read() || fault.action != RequestAction::DropResponse);
            }
        }
    }
    assert!(is_fenced && is_stale);
}

#[test]
fn a_broker_is_not_asked_to_shut_down_while_a_link_is_impaired() {
    let (state, mut rng) = (SearchState::default(), ChaCha8Rng::seed_from_u64(1));
    let mut subject = Subject::new(&"system=kafka".parse().unwrap()).unwrap();
    let stage = subject.stage(&Overrides::default(), Kinds::default());
    let stage = stage.unwrap();
    let mut shuts_down = |template: StepTemplate| {
        let part = Builder::new(&stage, &state, &mut rng).build(template, false);
        part.needs.iter().any(|need| need == "shutdown")
    };
    assert!(shuts_down(|b| _ = b.inject(Failure::Shutdown, A)));
    assert!(!shuts_down(|b| {
        b.inject(Failure::Of("delay".parse().unwrap()), A);
        b.inject(Failure::Shutdown, A);
    }));
}

#[test]
fn followers_are_killed_before_the_last_replica_fails_unless_it_loses_power() {
    let kills_a_follower = |own: Failure| {
        let (state, mut rng) = (SearchState::default(), ChaCha8Rng::seed_from_u64(1));
        let mut subject = Subject::new(&"system=kafka".parse().unwrap()).unwrap();
        let kinds = Kinds {
            own: vec![own],
            // After a pause, a shutdown would be replaced with a kill.
            ordinary: vec![Failure::KILL, Failure::Shutdown],
        };
        let stage = subject.stage(&Overrides::default(), kinds).unwrap();
        (0..50).any(|_| {
            let part = Builder::new(&stage, &state, &mut rng).build(nodes::last_replica, false);
            part.needs.iter().any(|need| need == "kill")
        })
    };
    assert!(kills_a_follower(Failure::PAUSE));
    assert!(!kills_a_follower(Failure::POWER));
}

#[test]
fn settings_of_the_user_and_of_a_compose_file_are_not_varied() {
    for (given, fixed) in [
        (
            "system=kafka acks=all rate=7",
            &[Key::Acks, Key::Rate, Key::MinInsync, Key::UncleanElections][..],
        ),
        (
            "system=kafka nodes=3",
            &[Key::Nodes, Key::Controllers, Key::ReplicationFactor],
        ),
        (
            "system=kafka default-timers",
            &[Key::ReplicaLagTimeMax, Key::ClientConfig],
        ),
        (
            "system=compose:a.yml",
            &[
                Key::BrokerConfig,
                Key::MinInsync,
                Key::UncleanElections,
                Key::Flush,
            ],
        ),
    ] {
        for plan in plans(given, &SearchState::default()) {
            assert_eq!(plan.settings.first_of(fixed), None, "{given}");
        }
    }
}

#[test]
fn a_profile_starts_with_the_usual_settings_and_then_varies_them() {
    let plans = plans("client=java", &SearchState::default());
    let groups = plans.iter().filter(|plan| plan.profile == "group");
    let commits = Vec::from_iter(groups.map(|plan| plan.settings.get(Key::Commit).unwrap().text()));
    assert_eq!(commits[0], "auto");
    assert!(commits.iter().any(|mode| mode != "auto"), "{commits:?}");
    let first = plans.iter().find(|plan| plan.profile == "group").unwrap();
    let unusual = [Key::Rebalance, Key::StaticMembership];
    assert_eq!(first.settings.first_of(&unusual), None);
}

#[test]
fn the_runs_of_a_library_draw_every_variation_with_the_steps_that_it_needs() {
    let (mut state, mut all) = (SearchState::default(), Vec::new());
    let mut generator = generator("client=franz-go", None, Shard::WHOLE);
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    for _ in 0..150 {
        let plan = generator.long_plan(&state, &mut rng).unwrap();
        state.count_run(&plan.profile, plan.needs());
        let text = plan.to_toml();
        let expires = text.contains("expiration.ms") || text.contains("offsets.retention");
        assert_eq!(text.contains("idle = "), expires, "{text}");
        assert_eq!(text.contains("kafka:3"), text.contains("\"upgrade\""));
        assert!(
            can_be_drawn(&mut generator.subject, &plan.settings),
            "{text}"
        );
        all.push(text);
    }
    let drawn = "max.in.flight up-to- compression.type= client.rack retention.ms expiration.ms";
    for word in drawn.split(' ') {
        let count = all.iter().filter(|text| text.contains(word)).count();
        assert!((1..100).contains(&count), "{word}: {count}");
    }
}

#[test]
fn some_runs_of_the_newest_kafka_mix_versions() {
    let mut plans = many_plans("system=kafka");
    plans.retain(|plan| plan.parts.iter().any(|part| part.label == "upgrade"));
    let profiles = profiles(&plans);
    assert!(!profiles.is_empty());
    assert!(
        !profiles.contains("power") && !profiles.contains("transactions"),
        "{profiles}"
    );
}

#[test]
fn a_version_of_kafka_gets_only_the_features_that_it_has() {
    let features = ["log.roll.ms", "metadata.log.", "rebalance=consumer"];
    for (version, count) in [("2.8.2", 1), ("3.7.2", 2), ("4.0.1", 3)] {
        let plans = many_plans(&format!("system=kafka:{version}"));
        let needs = Vec::from_iter(plans.iter().flat_map(Plan::needs));
        let is_drawn = |feature: &&str| needs.iter().any(|need| need.contains(*feature));
        let drawn = Vec::from_iter(features.into_iter().filter(is_drawn));
        assert_eq!(drawn, features[..count], "{version}");
    }
}

#[test]
fn coordinators_move_without_a_restart() {
    let plans = many_plans("system=kafka workload=txn nodes=3");
    let parts = plans.iter().flat_map(|plan| &plan.parts);
    let handovers = parts.filter(|part| part.label.starts_with("handovers"));
    let needs = BTreeSet::from_iter(handovers.flat_map(|part| &part.needs).map(String::as_str));
    assert_eq!(Vec::from_iter(needs), ["pause", "plane"]);
}

#[test]
fn no_run_starts_on_an_older_kafka_than_the_user_named() {
    let given = format!("system=kafka:{}", plimsoll_systems::DEFAULT_VERSION);
    let mut parts = many_plans(&given).into_iter().flat_map(|plan| plan.parts);
    assert!(parts.all(|part| part.label != "upgrade"));
}

#[test]
fn a_slow_profile_gets_fewer_runs_only_if_the_subject_is_a_library() {
    let count = |given, wall_ms| {
        let mut state = SearchState::default();
        for (profile, wall_ms) in [("replication", 1000), ("producer", wall_ms)] {
            state.learn(&SoakRun {
                configuration: profile.to_owned(),
                summary: Ending::Valid.summary(),
                wall_ms,
                ..SoakRun::default()
            });
        }
        let plans = plans(given, &state);
        plans
            .iter()
            .filter(|plan| plan.profile == "producer")
            .count()
    };
    assert!(count("client=sarama", 10_000) < count("client=sarama", 1000));
    assert_eq!(
        count("system=builtin", 10_000),
        count("system=builtin", 1000)
    );
}

#[test]
fn a_refused_fault_is_not_tried_again() {
    let mut state = SearchState::default();
    let all = plans("simulate", &state);
    let plan = all.iter().find(|plan| plan.profile == "power").unwrap();
    state.learn(&SoakRun {
        culprits: vec!["power".into()],
        ..record(Ending::Refused, plan, &[])
    });
    assert_eq!(
        Vec::from_iter(state.refusals().map(|(need, _)| need)),
        ["power"]
    );
    assert_eq!(
        profiles(&plans("simulate", &state)),
        "disk,gray failure,replication,unclean elections"
    );
}

#[test]
fn one_run_ends_every_kind_that_its_error_names() {
    for (ending, culprits) in [
        (Ending::Refused, &["clock-drift", "clock-jump"][..]),
        (Ending::Unknown, &["wipe"]),
    ] {
        let mut state = SearchState::default();
        state.learn(&SoakRun {
            summary: ending.summary(),
            needs: ["kill", culprits[0]].map(String::from).into(),
            culprits: culprits.iter().map(ToString::to_string).collect(),
            ..SoakRun::default()
        });
        let refused = Vec::from_iter(state.refusals().map(|(need, _)| need));
        assert_eq!(refused, culprits);
    }
}

#[test]
fn a_store_gets_each_of_its_workloads_and_no_setting_that_it_lacks() {
    let workloads = |given| {
        let plans = plans(given, &SearchState::default());
        assert!(
            plans
                .iter()
                .all(|plan| !plan.settings.contains(Key::Controllers))
        );
        let workload = |plan: &Plan| plan.settings.get(Key::Workload).map(Setting::text);
        Vec::from_iter(plans[..3].iter().filter_map(workload))
    };
    assert_eq!(workloads("system=etcd"), ["set", "counter"]);
    assert!(workloads("system=etcd workload=register").is_empty());
}

#[test]
fn a_refused_operation_does_not_end_the_others() {
    let mut state = SearchState::default();
    state.learn(&SoakRun {
        summary: Ending::Refused.summary(),
        needs: ["reassign".to_owned()].into(),
        ..SoakRun::default()
    });
    assert!(state.is_refused("reassign"));
    let mut subject = Subject::new(&"system=kafka".parse().unwrap()).unwrap();
    let mut profiles = subject.candidates();
    profiles.retain(|candidate| {
        (candidate.profile.own_kinds)()
            .iter()
            .any(|kind| kind.is_operation())
    });
    assert!(
        !profiles.is_empty()
            && profiles
                .iter()
                .all(|candidate| candidate.profile.refusal(&state).is_none())
    );
}

#[test]
fn a_refusal_without_culprits_is_shared_whatever_its_message() {
    let refusal = SoakRun {
        summary: Ending::Refused.because("cannot inject power"),
        needs: vec!["power".into(), "rate=100".into()],
        ..SoakRun::default()
    };

    let line = serde_json::to_string(&refusal).unwrap();
    assert!(!line.contains("culprits"), "{line}");
    let mut state = SearchState::default();
    for refused in [0, 2] {
        state.learn(&serde_json::from_str(&line).unwrap());
        assert_eq!(state.refusals().count(), refused);
    }
}

#[test]
fn a_feature_that_the_library_lacks_is_never_drawn() {
    let optional = [
        "commit=async",
        "rebalance=consumer",
        "rebalance=cooperative",
        "static-membership=true",
    ];
    for (supports, expected) in [
        (
            ["group", "cooperative", "static_membership"],
            &optional[2..],
        ),
        (
            ["group", "async_commit", "consumer_protocol"],
            &optional[..2],
        ),
    ] {
        let library = Ready {
            supports: supports.map(String::from).into(),
            ..Ready::default()
        };
        let given = "client=franz-go workload=group";
        let mut generator = generator(given, Some(library), Shard::WHOLE);
        let (mut state, mut rng) = (SearchState::default(), ChaCha8Rng::seed_from_u64(1));
        let mut drawn = BTreeSet::new();
        for _ in 0..80 {
            let plan = generator.long_plan(&state, &mut rng).unwrap();
            state.count_run(&plan.profile, plan.needs());
            drawn.extend(plan.settings.parts());
        }
        let drawn = Vec::from_iter(
            optional
                .into_iter()
                .filter(|setting| drawn.contains(*setting)),
        );
        assert_eq!(drawn, expected);
    }
}

#[test]
fn one_refusal_ends_the_client_setting_that_it_names_and_no_other() {
    let needs = ["client-config=linger.ms=5", "client-config=client.rack=r2"];
    let mut state = SearchState::default();
    state.learn(&SoakRun {
        summary: Ending::Refused.summary(),
        needs: needs.map(String::from).into(),
        culprits: vec!["client-config=linger.ms".into()],
        ..SoakRun::default()
    });
    let refused = Vec::from_iter(state.refusals().map(|(need, _)| need));
    assert_eq!(refused, needs[..1]);
}

#[test]
fn a_refused_setting_ends_the_profiles_that_need_it() {
    let all = plans("system=kafka", &SearchState::default());
    for (profile, option) in [
        ("group", "client"),
        ("unclean elections", "unclean-elections"),
    ] {
        let mut state = SearchState::default();
        let plan = all.iter().find(|plan| plan.profile == profile).unwrap();
        state.learn(&SoakRun {
            culprits: vec![option.into()],
            ..record(Ending::Refused, plan, &[])
        });
        let left = profiles(&plans("system=kafka", &state));
        assert!(!left.contains(profile) && left.contains("power"), "{left}");
    }
}

#[test]
fn the_corpus_keeps_new_combinations_and_survives_in_its_file() {
    let (mut state, dir) = (SearchState::default(), tempfile::tempdir().unwrap());
    let plan = &plans("simulate", &state)[0];
    let (a, b) = (Situation::Failover, Situation::PowerLoss);
    for (situations, size) in [
        (&[a][..], 1),
        (&[b], 2),
        (&[a], 2),
        (&[a, b], 3),
        (&[a, b], 3),
    ] {
        state.learn(&record(Ending::Valid, plan, situations));
        assert_eq!(state.corpus_size(), size);
    }
    let file = dir.path().join(CORPUS_FILE);
    state.save(&file, "one").unwrap();
    for (subject, size) in [("one", 3), ("another", 0)] {
        let mut loaded = SearchState::default();
        loaded.load(&file, subject).unwrap();
        assert_eq!(loaded.corpus_size(), size);
    }
}

#[test]
fn a_profile_is_mutated_only_after_its_first_runs() {
    let mut state = SearchState::default();
    for (plan, situation) in plans("simulate", &state)[..5].iter().zip(Situation::ALL) {
        let mut parent = plan.clone();
        parent
            .parts
            .iter_mut()
            .for_each(|part| part.label = "parent".into());
        state.learn(&record(Ending::Valid, &parent, &[*situation]));
    }
    let (mut runs, mut mutations) = (SearchState::default(), 0);
    for plan in plans("simulate", &state) {
        let is_mutation = plan.parts[0].label == "parent";
        assert!(!is_mutation || runs.runs(&plan.profile) >= FRESH_RUNS);
        mutations += u32::from(is_mutation);
        runs.count_run(&plan.profile, []);
    }
    assert!(mutations > 0);
}

#[test]
fn a_corpus_cannot_add_a_command() {
    let mut subject = Subject::new(&Overrides::default()).unwrap();
    assert!(can_be_drawn(&mut subject, &"rate=100".parse().unwrap()));
    assert!(!can_be_drawn(
        &mut subject,
        &"client=exec:sh".parse().unwrap()
    ));
}

#[test]
fn later_runs_make_more_use_of_a_cluster_that_starts_slowly() {
    for (given, expected) in [("system=kafka", [3, 3, 6]), ("system=builtin", [2, 2, 2])] {
        let plans = plans(given, &SearchState::default());
        let runs = plans.iter().filter(|plan| plan.profile == "replication");
        let parts = Vec::from_iter(runs.map(|plan| plan.parts.len()));
        assert_eq!(parts[..3], expected, "{given}");
    }
}

#[test]
fn shards_begin_with_different_profiles() {
    let first_two = |number| {
        let shard = Shard { number, count: 3 };
        shard_plans("simulate", &SearchState::default(), shard)
            .into_iter()
            .take(2)
    };
    let plans = Vec::from_iter((1..=3).flat_map(first_two));
    assert_eq!(profiles(&plans).split(',').count(), 6);
}

#[test]
fn a_stored_plan_is_the_same_scenario() {
    for given in ["system=kafka", "app=true app-forward=5432"] {
        for plan in plans(given, &SearchState::default()) {
            let read: Plan = serde_json::from_value(serde_json::json!(plan)).unwrap();
            assert_eq!(read.to_toml(), plan.to_toml());
        }
    }
}

#[test]
fn a_log_with_an_unknown_fault_can_be_read() {
    let read = |fields: &str| {
        let step: toml::Value = format!("{{ {fields} }}").parse().unwrap();
        let mut line = serde_json::json!(SoakRun::default());
        let part = serde_json::json!({"label": "a", "needs": [], "steps": [step]});
        line["plan"] = serde_json::json!({"profile": "t", "settings": [], "parts": [part]});
        serde_json::from_value::<SoakRun>(line).unwrap().plan
    };
    let step = r#"inject = "power", target = "A", optional = true"#;
    assert!(read(step).unwrap().to_toml().contains(step));
    assert_eq!(read(r#"inject = "unknown""#), None);
}

#[test]
fn a_profile_is_unsupported_only_if_it_concerns_the_subject_and_cannot_run() {
    for (given, lacks_calls) in [
        ("client=sarama", true),
        ("client=franz-go", false),
        ("client=sarama workload=log", false),
    ] {
        let profiles = generator(given, None, Shard::WHOLE).unsupported_profiles();
        let has = |name: &str| profiles.contains_key(name);
        assert_eq!(has("tiny calls"), lacks_calls, "{given}: {profiles:?}");
        assert!(!has("application") && !has("disk"), "{given}: {profiles:?}");
    }
}

#[test]
fn an_unsupported_profile_has_its_own_reason() {
    for (given, profile, reason) in [
        ("simulate acks=all", "unclean elections", "your options"),
        ("simulate acks=1", "unclean elections", "include acks"),
        ("simulate strict", "unclean elections", "include strict"),
        ("simulate", "group", "cannot run a client library"),
        (
            "simulate",
            "maintenance",
            "does not support the fault reassign",
        ),
        ("", "group", "--client"),
        (
            "client=sarama",
            "tiny calls",
            "does not support churn=calls",
        ),
        ("client=sarama nodes=3", "tiny producer", "include nodes"),
        ("client=sarama acks=1", "group", "--acks does not apply"),
        ("client=sarama acks=1", "tiny transactions", "your options"),
    ] {
        let profiles = generator(given, None, Shard::WHOLE).unsupported_profiles();
        assert!(profiles[profile].contains(reason), "{given}: {profiles:?}");
    }
}

#[test]
fn acks_all_rules_out_no_workload() {
    let profiles = generator("client=java acks=all", None, Shard::WHOLE).unsupported_profiles();
    let mut reasons = profiles.values();
    assert!(
        !reasons.any(|reason| reason.contains("workload")),
        "{profiles:?}"
    );
}

#[test]
fn only_a_library_without_a_system_starts_kafka_unasked() {
    for (given, expected) in [
        ("client=sarama", true),
        ("client=sarama system=builtin", false),
        ("client=sarama system=kafka", false),
        ("", false),
    ] {
        let options = given.parse().unwrap();
        assert_eq!(super::may_start_kafka(&options), expected, "{given}");
    }
}

#[test]
fn each_damaged_file_has_a_salt_of_its_own() {
    let plans = many_plans("system=kafka");
    let scenarios = Vec::from_iter(plans.iter().map(Plan::to_toml));
    let steps = scenarios.iter().flat_map(|scenario| scenario.lines());
    let salts = Vec::from_iter(steps.filter(|step| step.contains("file = ")).map(|step| {
        let mut keys = step.split(',');
        keys.find(|key| key.contains("salt = "))
    }));
    let distinct = BTreeSet::from_iter(&salts);
    assert!(distinct.len() > salts.len() / 2, "{salts:?}");
}
