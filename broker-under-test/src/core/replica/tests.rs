//! Tests that step a single replica.

use bytes::Bytes;

use super::*;
use crate::core::bugs::Bug;
use crate::core::messages::fetch::{FetchedPartition, Follower};
use crate::core::metadata::{Broker, Elr, LogConfig};
use crate::record::batch::{BatchBuilder, stamp};

mod damaged;
mod lag_in_messages;
mod topic_settings;

const ME: NodeId = 1;

struct Fixture {
    replica: Replica,
    image: Image,
    timers: Timers,
    lag_max_messages: Option<i64>,
    bugs: Bugs,
    contacts: FollowerContacts,
    now_ms: u64,
    partition: Partition,
    config: TopicConfig,
}

impl Fixture {
    fn new(min_insync_replicas: i32) -> Self {
        let mut image = Image::default();
        for node in 1..=3 {
            let broker = Broker {
                epoch: 100 + u64::try_from(node).unwrap(),
                incarnation: 1,
                client_addr: "c:1".into(),
                replication_addr: "r:1".into(),
                fenced: false,
                stopping: false,
            };
            image.brokers.insert(node, broker);
        }
        let config = TopicConfig {
            min_insync_replicas,
            unclean_leader_election: false,
            flush_every_batch: false,
            log: LogConfig::default(),
            replication: Replication::default(),
        };
        Self {
            replica: Replica::new(
                TopicPartition::new("log", 0),
                config,
                RecoveredLog::default(),
            ),
            image,
            timers: Timers::default(),
            lag_max_messages: None,
            bugs: Bugs::default(),
            contacts: FollowerContacts::new(),
            now_ms: 1_000,
            partition: Partition {
                replicas: vec![1, 2, 3],
                isr: vec![1, 2, 3],
                leader: ME,
                leader_epoch: 0,
                partition_epoch: 0,
                elr: Elr::default(),
            },
            config,
        }
    }

    fn step(
        &mut self,
        step: impl FnOnce(&mut Replica, &Context<'_>, &mut Vec<ReplicaEffect>),
    ) -> Vec<ReplicaEffect> {
        let ctx = Context {
            now: Now {
                mono_ms: self.now_ms,
                wall_ms: i64::try_from(self.now_ms).unwrap(),
            },
            node: ME,
            broker_epoch: 101,
            lease_until_ms: u64::MAX,
            timers: &self.timers,
            lag_max_messages: self.lag_max_messages,
            bugs: &self.bugs,
            image: &self.image,
            contacts: &self.contacts,
        };
        let mut fx = Vec::new();
        step(&mut self.replica, &ctx, &mut fx);
        fx
    }

    fn publish(&mut self) -> Vec<ReplicaEffect> {
        let (config, partition) = (self.config, self.partition.clone());
        self.step(|replica, ctx, fx| replica.on_metadata(ctx, config, &partition, fx))
    }

    /// Simulates the election of `leader`.
    fn elect(&mut self, leader: NodeId) -> Vec<ReplicaEffect> {
        self.partition.leader = leader;
        self.partition.leader_epoch += 1;
        self.partition.partition_epoch += 1;
        self.publish()
    }

    fn produce(&mut self, ticket: Ticket, acks: i16) -> Vec<ReplicaEffect> {
        let batch = BatchBuilder::plain(0).build(&[b"value"]);
        self.step(|replica, ctx, fx| replica.produce(ctx, ticket, acks, &batch, fx))
    }

    fn written(&mut self) -> Vec<ReplicaEffect> {
        self.step(|replica, ctx, fx| replica.on_appended(ctx, fx))
    }

    fn follower_has(&mut self, node: NodeId, offset: i64) -> Vec<ReplicaEffect> {
        let follower = Follower {
            node,
            broker_epoch: 100 + u64::try_from(node).unwrap(),
        };
        self.step(|replica, ctx, fx| replica.on_follower_fetch(ctx, follower, offset, fx))
    }

    fn tick_after(&mut self, ms: u64) -> Vec<ReplicaEffect> {
        self.now_ms += ms;
        self.step(|replica, ctx, fx| replica.tick(ctx, fx))
    }

    fn alter_response(&mut self, error: ErrorCode) -> Vec<ReplicaEffect> {
        let base_epochs = (
            self.replica.partition.leader_epoch,
            self.replica.partition.partition_epoch,
        );
        self.step(|replica, ctx, fx| {
            replica.on_alter_result(ctx, base_epochs, error, -1, Vec::new(), fx)
        })
    }
}

fn outcome_of(ticket: Ticket, fx: &[ReplicaEffect]) -> Option<(ErrorCode, i64)> {
    fx.iter().find_map(|effect| match effect {
        ReplicaEffect::Produced {
            ticket: actual,
            outcome,
        } if *actual == ticket => Some((outcome.error, outcome.base_offset)),
        _ => None,
    })
}

fn proposed_isr(fx: &[ReplicaEffect]) -> Option<Vec<NodeId>> {
    fx.iter().find_map(|effect| match effect {
        ReplicaEffect::AlterPartition { isr, .. } => {
            Some(isr.iter().map(|(node, _)| *node).collect())
        }
        _ => None,
    })
}

#[test]
fn acks_all_waits_for_entire_isr() {
    let mut fixture = Fixture::new(2);
    fixture.publish();
    fixture.produce(7, -1);
    assert_eq!(outcome_of(7, &fixture.written()), None);
    assert_eq!(outcome_of(7, &fixture.follower_has(2, 1)), None);
    assert_eq!(
        outcome_of(7, &fixture.follower_has(3, 1)),
        Some((ErrorCode::NONE, 0))
    );
}

#[test]
fn acks_1_waits_for_local_write_and_acks_0_does_not() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    assert_eq!(
        outcome_of(1, &fixture.produce(1, 0)),
        Some((ErrorCode::NONE, 0))
    );
    fixture.written();
    assert_eq!(outcome_of(2, &fixture.produce(2, 1)), None);
    assert_eq!(
        outcome_of(2, &fixture.written()),
        Some((ErrorCode::NONE, 1))
    );
}

#[test]
fn deposed_leader_fails_acks_all_but_completes_acks_1() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.produce(1, -1);
    fixture.produce(2, 1);
    let fx = fixture.elect(2);
    assert_eq!(
        outcome_of(1, &fx),
        Some((ErrorCode::NOT_LEADER_OR_FOLLOWER, -1))
    );
    assert_eq!(outcome_of(2, &fx), None);
    fixture.written();
    assert_eq!(
        outcome_of(2, &fixture.written()),
        Some((ErrorCode::NONE, 1))
    );
}

#[test]
fn acks_all_is_rejected_before_append_below_min_isr() {
    let mut fixture = Fixture::new(2);
    fixture.partition.isr = vec![1];
    fixture.publish();
    let fx = fixture.produce(1, -1);
    assert_eq!(
        outcome_of(1, &fx),
        Some((ErrorCode::NOT_ENOUGH_REPLICAS, -1))
    );
    assert!(
        !fx.iter()
            .any(|effect| matches!(effect, ReplicaEffect::Append { .. }))
    );
}

#[test]
fn the_high_watermark_is_frozen_while_the_isr_is_below_the_minimum() {
    let mut fixture = Fixture::new(2);
    fixture.partition.isr = vec![1];
    fixture.publish();
    fixture.produce(1, 1);
    fixture.written();
    fixture.follower_has(2, 1);
    assert_eq!(fixture.replica.high_watermark(), 0);
}

#[test]
fn isr_shrink_applies_only_after_confirmation() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.follower_has(3, 0);
    fixture.produce(1, -1);
    fixture.written();
    let mut shrunk = None;
    for _ in 0..6 {
        fixture.follower_has(3, 1);
        shrunk = shrunk.or(proposed_isr(&fixture.tick_after(500)));
    }
    assert_eq!(shrunk, Some(vec![1, 3]));
    assert_eq!(fixture.replica.high_watermark(), 0);
    fixture.partition.isr = vec![1, 3];
    fixture.partition.partition_epoch += 1;
    assert_eq!(
        outcome_of(1, &fixture.publish()),
        Some((ErrorCode::NONE, 0))
    );
}

#[test]
fn rejection_of_resent_proposal_keeps_maximal_isr() {
    let mut fixture = Fixture::new(1);
    fixture.partition.isr = vec![1];
    fixture.publish();
    assert_eq!(proposed_isr(&fixture.follower_has(2, 0)), Some(vec![1, 2]));
    fixture.alter_response(ErrorCode::NOT_CONTROLLER);
    assert_eq!(proposed_isr(&fixture.tick_after(100)), Some(vec![1, 2]));
    fixture.alter_response(ErrorCode::INELIGIBLE_REPLICA);
    // An earlier copy may still be accepted, so the current ISR is proposed to fence it.
    assert_eq!(proposed_isr(&fixture.tick_after(100)), Some(vec![1]));
    fixture.produce(1, -1);
    assert_eq!(outcome_of(1, &fixture.written()), None);
}

#[test]
fn follower_must_reach_epoch_start_to_join_isr() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.produce(1, 1);
    fixture.written();
    fixture.partition.isr = vec![1];
    fixture.elect(2);
    fixture.elect(1);
    assert_eq!(proposed_isr(&fixture.follower_has(2, 0)), None);
    assert_eq!(proposed_isr(&fixture.follower_has(2, 1)), Some(vec![1, 2]));
}

#[test]
fn follower_truncates_to_epoch_end_instead_of_high_watermark() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    for ticket in 0..3 {
        fixture.produce(ticket, 1);
        fixture.written();
    }
    let fx = fixture.elect(2);
    let attempt = fx
        .iter()
        .find_map(|effect| match effect {
            ReplicaEffect::Fetch { query, attempt, .. } => {
                assert_eq!((query.fetch_offset, query.last_fetched_epoch), (3, 0));
                Some(*attempt)
            }
            _ => None,
        })
        .unwrap();
    let response = FetchedPartition {
        tp: TopicPartition::new("log", 0),
        topic_id: 0,
        error: ErrorCode::NONE,
        high_watermark: 0,
        log_start: 0,
        records: Bytes::new(),
        diverging: Some((0, 2)),
    };
    let fx = fixture.step(|replica, ctx, fx| replica.on_fetched(ctx, attempt, Some(response), fx));
    assert!(
        fx.contains(&ReplicaEffect::Truncate {
            to: 2,
            rebuild_producers: false
        }),
        "{fx:?}"
    );
    assert_eq!(fixture.replica.log_end(), 2);
}

#[test]
fn noncontiguous_fetched_batch_is_rejected() {
    let mut fixture = Fixture::new(1);
    let fx = fixture.elect(2);
    let Some(ReplicaEffect::Fetch { attempt, .. }) = fx.last().cloned() else {
        panic!("{fx:?}")
    };
    let response = FetchedPartition {
        tp: TopicPartition::new("log", 0),
        topic_id: 0,
        error: ErrorCode::NONE,
        high_watermark: 0,
        log_start: 0,
        records: stamp(&BatchBuilder::plain(0).build(&[b"a"]), 5, 0),
        diverging: None,
    };
    let fx = fixture.step(|replica, ctx, fx| replica.on_fetched(ctx, attempt, Some(response), fx));
    assert!(
        !fx.iter()
            .any(|effect| matches!(effect, ReplicaEffect::Append { .. })),
        "{fx:?}"
    );
}

#[test]
fn stale_and_future_leader_epochs_return_different_errors() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.elect(1);
    assert_eq!(
        fixture.replica.check_epoch(0),
        ErrorCode::FENCED_LEADER_EPOCH
    );
    assert_eq!(fixture.replica.check_epoch(1), ErrorCode::NONE);
    assert_eq!(
        fixture.replica.check_epoch(2),
        ErrorCode::UNKNOWN_LEADER_EPOCH
    );
}

#[test]
fn bugs_apply_only_when_enabled() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.bugs = Bugs::new(vec![Bug::AckAllOnLocalAppend, Bug::IgnoresDeposition]);
    fixture.produce(1, -1);
    assert_eq!(
        outcome_of(1, &fixture.written()),
        Some((ErrorCode::NONE, 0))
    );
    fixture.elect(2);
    assert!(fixture.replica.is_leader());
    fixture.bugs = Bugs::default();
    fixture.elect(2);
    assert!(!fixture.replica.is_leader());
}

fn fetch_query() -> FetchPartition {
    FetchPartition {
        tp: TopicPartition::new("log", 0),
        topic_id: 0,
        current_leader_epoch: -1,
        fetch_offset: 0,
        last_fetched_epoch: -1,
        max_bytes: 1 << 20,
        high_watermark: -1,
        log_start: -1,
    }
}

fn consumer_reads_up_to(fixture: &Fixture) -> i64 {
    let query = fetch_query();
    let ctx = Context {
        now: Now {
            mono_ms: fixture.now_ms,
            wall_ms: 0,
        },
        node: ME,
        broker_epoch: 101,
        lease_until_ms: u64::MAX,
        timers: &fixture.timers,
        bugs: &fixture.bugs,
        image: &fixture.image,
        contacts: &fixture.contacts,
        lag_max_messages: fixture.lag_max_messages,
    };
    match fixture.replica.fetch_status(&ctx, &query, None, false) {
        FetchStatus::Ready(plan) | FetchStatus::Empty(plan) => plan.end,
        other => panic!("{other:?}"),
    }
}

#[test]
fn consumer_reads_above_high_watermark_only_with_bug() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.produce(1, 1);
    fixture.written();
    assert_eq!(fixture.replica.high_watermark(), 0);
    assert_eq!(consumer_reads_up_to(&fixture), 0);
    fixture.bugs = Bugs::new(vec![Bug::ReadAboveHw]);
    assert_eq!(consumer_reads_up_to(&fixture), 1);
}

/// Returns the outcome of an `acks=all` write whose followers exceed the lag time.
fn outcome_while_followers_are_silent(bugs: Vec<Bug>) -> Option<(ErrorCode, i64)> {
    let mut fixture = Fixture::new(1);
    fixture.bugs = Bugs::new(bugs);
    fixture.publish();
    fixture.produce(1, -1);
    fixture.written();
    let (mut outcome, mut proposed) = (None, None);
    for _ in 0..8 {
        let fx = fixture.tick_after(500);
        proposed = proposed.or(proposed_isr(&fx));
        outcome = outcome.or(outcome_of(1, &fx));
    }
    assert_eq!(proposed, Some(vec![1]));
    outcome
}

#[test]
fn unconfirmed_shrink_commits_only_with_bug() {
    assert_eq!(outcome_while_followers_are_silent(vec![]), None);
    assert_eq!(
        outcome_while_followers_are_silent(vec![Bug::ShrinkBeforeConfirm]),
        Some((ErrorCode::NONE, 0))
    );
}

#[test]
fn new_follower_truncates_to_high_watermark_only_with_bug() {
    for (bugs, end) in [(vec![], 2), (vec![Bug::TruncateToHw], 1)] {
        let mut fixture = Fixture::new(1);
        fixture.bugs = Bugs::new(bugs);
        fixture.publish();
        for ticket in 1..=2 {
            fixture.produce(ticket, 1);
            fixture.written();
        }
        fixture.follower_has(2, 1);
        fixture.follower_has(3, 1);
        assert_eq!(fixture.replica.high_watermark(), 1);
        fixture.elect(2);
        assert_eq!(fixture.replica.log_end(), end);
    }
}

#[test]
fn only_a_truncation_below_the_high_watermark_lowers_it() {
    for (high_watermark, is_lowered) in [(2, false), (3, true)] {
        let mut fixture = Fixture::new(1);
        fixture.publish();
        for ticket in 0..3 {
            fixture.produce(ticket, 1);
            fixture.written();
        }
        fixture.replica.hw = high_watermark;
        let fx = fixture.step(|replica, _, fx| replica.truncate(2, fx));
        assert_eq!(
            fx.contains(&ReplicaEffect::HighWatermarkLowered),
            is_lowered
        );
    }
}
