//! Tests of the anomalies that each configuration permits.

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::guarantees::{
    Acks, FaultClasses, Flush, Guarantees, Replication, Scope, Settings,
};

const KILLS: FaultClasses = FaultClasses {
    process: true,
    disk: false,
    only_unsynced: false,
    forced_election: false,
};
const DISKS: FaultClasses = FaultClasses {
    process: true,
    disk: true,
    only_unsynced: false,
    forced_election: false,
};

fn settings(acks: Acks, min_insync: u16, unclean: bool) -> Settings {
    Settings {
        acks,
        min_insync,
        replication_factor: 3,
        unclean_elections: unclean,
        flush: Flush::Never,
        elr: false,
        idempotent: false,
        retries: 0,
        max_in_flight: None,
        mode: Replication::Isr,
    }
}

fn permitted(settings: &Settings, classes: FaultClasses) -> Vec<String> {
    let guarantees = Guarantees::resolve(settings, classes, false);
    guarantees
        .permitted
        .into_iter()
        .filter(|entry| entry.scope != Scope::Subscribed)
        .map(|entry| entry.anomaly.to_string())
        .collect()
}

#[test]
fn acks_all_with_clean_elections_loses_nothing_to_kills() {
    for min_insync in [1, 2] {
        let settings = settings(Acks::All, min_insync, false);
        assert!(permitted(&settings, KILLS).is_empty());
    }
}

#[test]
fn acks_all_may_lose_acked_and_consumed_records_to_disk_faults() {
    let anomalies = permitted(&settings(Acks::All, 2, false), DISKS);
    assert!(anomalies.contains(&"lost-write".to_owned()));
    assert!(anomalies.contains(&"vanished-read".to_owned()));
}

#[test]
fn replication_scheme_overrides_requested_acks() {
    let with_mode = |acks, mode| Settings {
        mode,
        ..settings(acks, 1, true)
    };
    assert!(permitted(&with_mode(Acks::Leader, Replication::Raft), KILLS).is_empty());
    let sync = Settings {
        unclean_elections: false,
        ..with_mode(Acks::Leader, Replication::PrimarySync)
    };
    assert!(permitted(&sync, KILLS).is_empty());
    let lost = permitted(&with_mode(Acks::All, Replication::PrimaryAsync), KILLS);
    assert!(lost.contains(&"lost-write".to_owned()));
    assert!(lost.contains(&"vanished-read".to_owned()));
}

#[test]
fn acks_one_may_lose_acked_but_not_consumed_records_to_kills() {
    let settings = settings(Acks::Leader, 1, false);
    let guarantees = Guarantees::resolve(&settings, KILLS, false);
    assert!(guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some());
    assert!(
        guarantees
            .permits(Anomaly::VanishedRead, Scope::Any)
            .is_none()
    );
    assert!(
        guarantees
            .permits(Anomaly::InconsistentOffsets, Scope::Unconfirmed)
            .is_some()
    );
    assert!(
        guarantees
            .permits(Anomaly::InconsistentOffsets, Scope::Any)
            .is_none()
    );
}

#[test]
fn acks_zero_guarantees_that_consumed_records_survive_kills() {
    assert!(permitted(&settings(Acks::None, 1, false), KILLS).is_empty());
    let under_disks = permitted(&settings(Acks::None, 1, false), DISKS);
    assert!(under_disks.contains(&"vanished-read".to_owned()));
    assert!(!under_disks.contains(&"lost-write".to_owned()));
}

#[test]
fn unclean_elections_may_lose_everything_and_reuse_offsets() {
    let guarantees = Guarantees::resolve(&settings(Acks::All, 2, true), KILLS, false);
    for anomaly in ["lost-write", "vanished-read", "inconsistent-offsets"] {
        assert!(
            guarantees
                .permits(Anomaly::named(anomaly), Scope::Any)
                .is_some(),
            "{anomaly}"
        );
    }
}

#[test]
fn duplicates_are_permitted_only_for_retries_without_idempotence() {
    let mut settings = settings(Acks::All, 2, false);
    settings.retries = 3;
    assert_eq!(permitted(&settings, KILLS), ["duplicate"]);
    settings.idempotent = true;
    assert!(permitted(&settings, KILLS).is_empty());
}

#[test]
fn strict_permits_no_loss() {
    let guarantees = Guarantees::resolve(&settings(Acks::Leader, 1, true), DISKS, true);
    assert!(guarantees.permits(Anomaly::LostWrite, Scope::Any).is_none());
    assert!(
        guarantees
            .permits(Anomaly::VanishedRead, Scope::Any)
            .is_none()
    );
}

#[test]
fn acks_deserializes_from_numbers_and_strings() {
    for (text, acks) in [
        ("0", Acks::None),
        ("1", Acks::Leader),
        ("-1", Acks::All),
        ("\"all\"", Acks::All),
    ] {
        assert_eq!(serde_json::from_str::<Acks>(text).unwrap(), acks);
    }
    assert!(serde_json::from_str::<Acks>("2").is_err());
}
