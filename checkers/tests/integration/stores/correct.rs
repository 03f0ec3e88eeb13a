//! Stores that meet their guarantees produce no violations.

use plimsoll_checkers::Validity;
use plimsoll_checkers::key_value::{ReadLevel, StoreVerdict};
use plimsoll_checkers::models::Level;
use serde_json::{Value as Json, json};

use super::cluster::{Cluster, Load, Mode, run};
use super::recorder::Recorder;
use crate::rng::Rng;
use crate::sample_size::cases;

const LOAD: Load = Load {
    cas: false,
    local_reads: true,
    info_one_in: 25,
    steps: 600,
};

fn check(mode: Mode, load: Load, guarantees: Json, seed: u64) -> StoreVerdict {
    let mut recorder = Recorder::new("cas-register", "small", guarantees);
    let mut cluster = Cluster::new(mode);
    run(&mut cluster, load, &mut recorder, &mut Rng::new(seed));
    recorder.check()
}

fn summary(verdict: &StoreVerdict) -> String {
    let first = verdict.findings.iter().take(3);
    let first: Vec<&str> = first.map(|item| item.message.as_str()).collect();
    format!("{:?} {:?} {first:?}", verdict.reason(), verdict.violations)
}

#[test]
fn replicated_log_is_valid_despite_stale_local_reads() {
    let guarantees =
        json!({"level": "linearizable", "keeps_acknowledged": true, "converges": true});
    let load = Load { cas: true, ..LOAD };
    let mut stale = 0;
    for seed in 0..cases(50) {
        let verdict = check(Mode::Log, load, guarantees.clone(), seed);
        assert_eq!(
            verdict.valid(),
            Validity::Valid,
            "{seed}: {}",
            summary(&verdict)
        );
        assert_eq!(
            verdict.levels[&ReadLevel::Newest].level,
            Level::Linearizable
        );
        assert_eq!(verdict.staleness[&ReadLevel::Newest].stale, 0, "{seed}");
        stale += verdict.staleness[&ReadLevel::Local].stale;
    }
    assert!(stale > 100, "{stale}");
}

#[test]
fn async_primary_is_valid_and_its_stale_reads_are_counted() {
    let guarantees = json!({"level": "none", "keeps_acknowledged": false, "converges": true});
    let load = Load { cas: true, ..LOAD };
    let (mut stale, mut linearizable) = (0, 0);
    for seed in 0..cases(50) {
        let verdict = check(Mode::AsyncPrimary, load, guarantees.clone(), seed);
        assert_eq!(
            verdict.valid(),
            Validity::Valid,
            "{seed}: {}",
            summary(&verdict)
        );
        stale += verdict.staleness[&ReadLevel::Newest].stale;
        linearizable += u64::from(verdict.level == Level::Linearizable);
    }
    assert!(
        stale > 100 && linearizable < cases(50) / 2,
        "{stale} {linearizable}"
    );
}

#[test]
fn last_write_wins_loses_nothing_as_long_as_clocks_agree() {
    let guarantees = json!({"level": "eventual", "keeps_acknowledged": true, "converges": true});
    for seed in 0..cases(20) {
        let verdict = check(Mode::LastWriteWins, LOAD, guarantees.clone(), seed);
        assert_eq!(
            verdict.valid(),
            Validity::Valid,
            "{seed}: {}",
            summary(&verdict)
        );
    }
}

#[test]
fn siblings_are_counted_and_lose_nothing() {
    let guarantees = json!({"level": "eventual", "keeps_acknowledged": true, "converges": true});
    let mut siblings = 0;
    for seed in 0..cases(20) {
        let verdict = check(Mode::Siblings, LOAD, guarantees.clone(), seed);
        assert_eq!(
            verdict.valid(),
            Validity::Valid,
            "{seed}: {}",
            summary(&verdict)
        );
        siblings += verdict.siblings.reads;
    }
    assert!(siblings > 100, "{siblings}");
}
