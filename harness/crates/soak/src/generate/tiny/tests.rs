//! Tiny scenarios are valid, sweep every combination, and never blame a client for what it may do.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_clusters::resolve;
use plimsoll_nemesis::faults::{Api, ErrorCode, RequestAction};
use plimsoll_nemesis::schedule::script::{Action, ClientsAction};
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_workloads::clients::library::Ready;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;

use super::TinyGenerator;
use super::profile::TINY_PROFILES;
use super::sweep::TRIES_MAX;
use crate::combination::{ApiFault, ClientPhase, RequestFaults, request_fault};
use crate::generate::profile::Choices;
use crate::generate::search_state::SearchState;
use crate::generate::subject::Subject;
use crate::plan::Plan;
use crate::soak_run::SoakRun;
use crate::soak_run::tests::Ending;

fn subject(given: &str) -> Subject {
    Subject::new(&given.parse().unwrap()).unwrap()
}

/// Returns what the history of `plan` would show if all its faults, or none, met a request.
fn request_faults(plan: &Plan, is_met: bool) -> RequestFaults {
    let steps = plan.steps().map(|step| step.action.clone());
    let steps = Vec::from_iter(plimsoll_nemesis::schedule::script::numbered(steps));
    let took_effect = (1..=steps.len()).map(|number| (number, is_met));
    RequestFaults::new(&steps, &took_effect.collect())
}

/// Generates `count` plans, each after the last has passed.
fn plans(given: &str, count: usize, is_met: bool) -> Vec<Plan> {
    let mut subject = subject(given);
    let mut generator = TinyGenerator::new(&mut subject);
    let (mut state, mut rng) = (SearchState::default(), ChaCha8Rng::seed_from_u64(1));
    let next = |_| {
        let plan = generator.plan(&mut subject, &state, &mut rng).expect(given);
        state.learn(&SoakRun {
            summary: Ending::Valid.summary(),
            configuration: plan.profile.clone(),
            request_faults: request_faults(&plan, is_met),
            plan: Some(plan.clone()),
            situations: [plimsoll_run::Situation::ResponseLost].into(),
            ..SoakRun::default()
        });
        assert_eq!(state.corpus_size(), 0);
        plan
    };
    (0..count).map(next).collect()
}

fn is_sweep(plan: &Plan) -> bool {
    plan.parts[0].label == "sweep"
}

#[test]
fn every_scenario_is_valid_and_leaves_the_broker_alone() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (given, count) in [
        ("client=java", 300),
        ("client=confluent-kafka", 200),
        ("client=franz-go", 200),
        ("client=kafkajs acks=all", 50),
        ("client=sarama system=builtin", 50),
        ("system=kafka:3.5.2", 50),
    ] {
        let options: Overrides = given.parse().unwrap();
        let options = options.with(Setting::Scenario(file.path().into()));
        for plan in plans(given, count, true) {
            let text = plan.to_toml();
            std::fs::write(&file, &text).unwrap();
            let spec = resolve(&options).unwrap_or_else(|error| panic!("{given}: {error}\n{text}"));
            assert!(plan.is_tiny && spec.options().nodes == 1, "{text}");
            assert!(
                !spec.faults().any(|kind| !kind.affects_requests()),
                "{text}"
            );
            assert!(!plan.settings.contains(Key::BrokerConfig), "{text}");
            let has_system = plan.settings.contains(Key::System);
            assert_eq!(has_system, !given.contains("system"), "{text}");
        }
    }
}

#[test]
fn some_library_accepts_each_choice() {
    let mut missing = BTreeSet::new();
    let mut accepted = BTreeSet::new();
    for given in ["client=java", "client=confluent-kafka", "client=franz-go"] {
        let mut subject = subject(given);
        for mut state in TinyGenerator::new(&mut subject).profiles {
            let profile = state.profile;
            let of_draws = profile.draws.iter().flat_map(|draw| draw.settings);
            let lists = of_draws.chain(profile.settings);
            for text in lists.flat_map(|list| list.iter().copied()) {
                if accepted.contains(text) || state.accepted(text, &mut subject).is_some() {
                    accepted.insert(text);
                    missing.remove(text);
                } else {
                    missing.insert(text);
                }
            }
        }
    }
    assert_eq!(missing, BTreeSet::new());
}

#[test]
fn the_timeouts_of_a_draw_fit_those_of_its_profile() {
    let timeouts = |lists: &'static [Choices]| {
        let texts = lists.iter().flat_map(|list| list.iter().copied());
        texts.filter(|text| text.contains("timeout.ms"))
    };
    let mut subject = subject("client=java");
    for state in TinyGenerator::new(&mut subject).profiles {
        for of_profile in timeouts(state.profile.settings) {
            let Some(settings) = subject.vary(&state.base, of_profile) else {
                continue;
            };
            let draws = state.profile.draws.iter();
            for of_draw in draws.flat_map(|draw| timeouts(draw.settings)) {
                let is_valid_alone = subject.vary(&state.base, of_draw).is_some();
                let is_valid = subject.vary(&settings, of_draw).is_some();
                assert_eq!(is_valid, is_valid_alone, "{of_profile} with {of_draw}");
            }
        }
    }
}

#[test]
fn no_send_is_canceled_while_it_lingers() {
    for plan in plans("client=franz-go workload=log", 1000, true) {
        let config = plan.settings.options().client_config;
        if let Some(cancel_ms) = config.cancel_after_ms()
            && let Some(linger_ms) = config.settings().get("linger.ms")
        {
            let linger_ms: u64 = linger_ms.parse().unwrap();
            assert!(linger_ms < cancel_ms, "{}", plan.to_toml());
        }
    }
}

#[test]
fn the_sweep_meets_every_error_of_every_api_early_and_then_ends() {
    let plans = plans("client=java", 2500, true);
    let mut missing = BTreeSet::from_iter(Api::ALL.into_iter().flat_map(ApiFault::all));
    // It needs a leader that has changed.
    missing.retain(|fault| fault.action != RequestAction::StaleMetadata);
    let mut phases = BTreeSet::new();
    for plan in plans[..600].iter().filter(|plan| is_sweep(plan)) {
        for combination in request_faults(plan, true).met {
            missing.remove(&combination.fault);
            phases.insert(combination.phase);
        }
    }
    assert_eq!(missing, BTreeSet::new());
    assert_eq!(phases, ClientPhase::ALL.into());
    assert!(!plans[2300..].iter().any(is_sweep));
}

#[test]
fn a_combination_that_meets_no_request_gets_a_few_tries() {
    let plans = plans("client=java workload=log", 600, false);
    let mut tries = BTreeMap::new();
    for plan in plans.iter().filter(|plan| is_sweep(plan)) {
        let missed = request_faults(plan, false).missed.into_iter();
        for combination in missed.filter(|combination| combination.phase == ClientPhase::Start) {
            *tries.entry(combination).or_insert(0) += 1;
        }
    }
    assert_eq!(BTreeSet::from_iter(tries.into_values()), [TRIES_MAX].into());
}

#[test]
fn a_client_need_not_work_again_after_an_error_that_lets_it_give_up() {
    let mut errors = BTreeSet::new();
    for plan in plans("client=java", 600, true) {
        let met = request_faults(&plan, true).met;
        let Some(fatal) = met.iter().find(|met| met.fault.is_fatal()) else {
            continue;
        };
        let text = plan.to_toml();
        let is_fatal = |step| request_fault(step).is_some_and(|it| it.error == fatal.fault.error);
        let mut rest = plan.steps().skip_while(|step| !is_fatal(*step));
        let is_required =
            |action: &Action| matches!(action, Action::Wait(wait) if !wait.is_optional);
        assert!(!rest.any(|step| is_required(&step.action)), "{text}");
        // The only other fault may be the one that provokes the request.
        let count = plan.steps().filter_map(request_fault).count();
        let has_cause = fatal.phase == ClientPhase::Recovery;
        assert_eq!(count, 1 + usize::from(has_cause), "{text}");
        errors.insert((plan.profile.clone(), fatal.fault.error));
    }
    let has = |profile: &str, error| errors.contains(&(profile.to_owned(), Some(error)));
    for (error, is_for_transactions) in [
        (ErrorCode::OutOfOrderSequenceNumber, true),
        (ErrorCode::UnknownProducerId, false),
    ] {
        assert_eq!(has("tiny transactions", error), is_for_transactions);
        assert_eq!(has("tiny producer", error), !is_for_transactions);
    }
}

#[test]
fn the_draws_have_large_bursts_deadlines_and_runs_without_a_fault() {
    let plans = plans("client=franz-go", 1000, true);
    let texts = Vec::from_iter(plans.iter().map(Plan::to_toml));
    for words in [
        &["burst = 5000"][..],
        &["metadata.max.age.ms=300000"],
        &["cancel.after.ms", "error-response", "idempotent"],
        &["delivery.timeout.ms", "hold-request", "\"restart\""],
        &["hold-request", "[\"EndTxn\", \"Produce\"]", "\"abort\""],
        &["no faults", "\"leave\"", "\"auto\"", "\"eager\""],
        &["\"calls\"", "\"consumer\""],
        &["\"topics\""],
    ] {
        let has_all = |text: &String| words.iter().all(|word| text.contains(word));
        assert!(texts.iter().any(has_all), "{words:?}");
    }
}

#[test]
fn runs_with_calls_do_not_wait_minutes_for_their_metadata() {
    for plan in plans("client=java workload=group churn=calls", 100, true) {
        let text = plan.to_toml();
        assert!(!text.contains("metadata.max.age.ms"), "{text}");
    }
}

#[test]
fn members_sometimes_close_while_they_cannot_find_their_coordinator() {
    let closes_without_coordinator = |plan: &Plan| {
        let mut steps = plan.steps();
        let has_lost_it = steps.any(|step| {
            let fault = request_fault(step);
            fault.is_some_and(|fault| fault.apis == [Api::FindCoordinator] && fault.count.is_none())
        });
        let mut rest = steps.take_while(|step| !matches!(step.action, Action::Heal(_)));
        has_lost_it && rest.any(|step| step.action == Action::Clients(ClientsAction::Close))
    };
    let plans = plans("client=java workload=group", 200, true);
    assert!(plans.iter().any(closes_without_coordinator));
}

#[test]
fn only_a_library_or_apache_kafka_has_tiny_runs() {
    let all = TINY_PROFILES.len();
    for (given, expected) in [
        ("client=java", all),
        ("system=kafka", all),
        ("client=java nodes=1 replication-factor=1", all),
        ("system=kafka:3.8.0", all - 1),
        ("client=java system=builtin", all - 2),
        ("system=kafka workload=group rebalance=consumer", 2),
        ("client=java workload=log", 1),
        ("client=java nodes=3", 0),
        ("system=kafka client=raw", 0),
        ("system=kafka:2.8.2", 0),
        ("system=builtin", 0),
        ("simulate", 0),
        ("system=compose:a.yml client=java", 0),
        ("system=etcd", 0),
        ("system=kafka app=true", 0),
    ] {
        let generator = TinyGenerator::new(&mut subject(given));
        assert_eq!(generator.profile_names().count(), expected, "{given}");
    }
}

#[test]
fn a_protocol_that_the_library_lacks_is_reported_with_its_reason() {
    let mut subject = subject("client=sarama");
    subject.library = Some(Ready {
        supports: ["group", "cooperative"].map(String::from).into(),
        ..Ready::default()
    });
    let unsupported = TinyGenerator::new(&mut subject).unsupported;
    assert_eq!(
        Vec::from_iter(unsupported.keys()),
        ["tiny KIP-848 group", "tiny calls"]
    );
    assert!(unsupported["tiny KIP-848 group"].ends_with("does not support rebalance=consumer"));
}

#[test]
fn what_the_system_has_refused_is_not_drawn_again() {
    let mut state = SearchState::default();
    for need in ["workload=txn", "client-config=compression.type=gzip"] {
        state.learn(&SoakRun {
            summary: Ending::Refused.summary(),
            needs: vec![need.to_owned()],
            ..SoakRun::default()
        });
    }
    assert!(super::refusal("tiny transactions", &state).is_some());
    let mut subject = subject("client=java");
    let mut generator = TinyGenerator::new(&mut subject);
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    for _ in 0..100 {
        let plan = generator.plan(&mut subject, &state, &mut rng).unwrap();
        assert!(!plan.needs().iter().any(|need| state.is_refused(need)));
    }
}
