//! Tests of timestamp, flush and retention settings on a replica.

use super::*;
use crate::record::batch::{self, BatchHeader};

fn with_config(change: impl FnOnce(&mut LogConfig)) -> Fixture {
    let mut fixture = Fixture::new(1);
    change(&mut fixture.config.log);
    fixture.publish();
    fixture
}

/// Builds an idempotent producer's first batch.
fn first_batch() -> Bytes {
    let builder = BatchBuilder {
        timestamp: 5,
        producer_id: 4,
        producer_epoch: 0,
        base_sequence: 0,
    };
    builder.build(&[b"value"])
}

fn appended(fx: &[ReplicaEffect]) -> Option<BatchHeader> {
    fx.iter().find_map(|effect| match effect {
        ReplicaEffect::Append { bytes, .. } => batch::validate(bytes).ok(),
        _ => None,
    })
}

fn reported_time(fx: &[ReplicaEffect]) -> Option<i64> {
    fx.iter().find_map(|effect| match effect {
        ReplicaEffect::Produced { outcome, .. } => Some(outcome.log_append_time_ms),
        _ => None,
    })
}

#[test]
fn log_append_time_is_stored_and_returned_for_duplicates() {
    let mut fixture = with_config(|log| log.log_append_time = true);
    for (ticket, now_ms) in [(1, 2_000), (2, 3_000)] {
        fixture.now_ms = now_ms;
        let batch = first_batch();
        let fx = fixture.step(|replica, ctx, fx| replica.produce(ctx, ticket, 0, &batch, fx));
        assert_eq!(reported_time(&fx), Some(2_000));
        let header = appended(&fx);
        assert_eq!(header.is_some(), ticket == 1);
        assert!(
            header
                .is_none_or(|header| { header.has_append_time() && header.max_timestamp == 2_000 })
        );
    }
    let mut fixture = with_config(|_| {});
    let batch = first_batch();
    let fx = fixture.step(|replica, ctx, fx| replica.produce(ctx, 1, 0, &batch, fx));
    assert_eq!(reported_time(&fx), Some(-1));
    assert_eq!(appended(&fx).map(|header| header.max_timestamp), Some(5));
}

#[test]
fn flush_messages_syncs_every_nth_record() {
    let mut fixture = with_config(|log| log.flush_messages = 3);
    let synced = |fx: Vec<ReplicaEffect>| {
        fx.iter()
            .any(|effect| matches!(effect, ReplicaEffect::Append { sync: true, .. }))
    };
    let synced: Vec<bool> = (1..=6).map(|n| synced(fixture.produce(n, 1))).collect();
    assert_eq!(synced, [false, false, true, false, false, true]);
}

/// Completes the follower's in-flight fetch with an empty response.
fn complete_fetch(fixture: &mut Fixture, error: ErrorCode, log_start: i64) -> Vec<ReplicaEffect> {
    let attempt = fixture.replica.fetch_attempt;
    let response = FetchedPartition {
        tp: TopicPartition::new("log", 0),
        topic_id: 0,
        error,
        high_watermark: -1,
        log_start,
        records: Bytes::new(),
        diverging: None,
    };
    fixture.step(|replica, ctx, fx| replica.on_fetched(ctx, attempt, Some(response), fx))
}

#[test]
fn follower_behind_leader_log_start_resets_log() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    fixture.produce(1, 1);
    fixture.written();
    fixture.elect(2);
    let fx = complete_fetch(&mut fixture, ErrorCode::OFFSET_OUT_OF_RANGE, 40);
    assert!(fx.contains(&ReplicaEffect::Restart(40)), "{fx:?}");
    let replica = &fixture.replica;
    assert_eq!((replica.log_start(), replica.log_end()), (40, 40));
    let fx = fixture.step(|replica, ctx, fx| replica.on_truncated(ctx, None, true, fx));
    let fetches = |effect: &ReplicaEffect| matches!(effect, ReplicaEffect::Fetch { query, .. } if query.fetch_offset == 40);
    assert!(fx.iter().any(fetches), "{fx:?}");
}

#[test]
fn fetch_with_deleted_last_epoch_is_out_of_range() {
    let mut fixture = Fixture::new(1);
    fixture.publish();
    for epoch in 1..=3 {
        fixture.elect(1);
        fixture.produce(epoch, 1);
        fixture.written();
    }
    let status = |fixture: &mut Fixture, last_fetched_epoch| {
        let query = FetchPartition {
            fetch_offset: 2,
            last_fetched_epoch,
            ..fetch_query()
        };
        let follower = Follower {
            node: 2,
            broker_epoch: 102,
        };
        let mut status = None;
        fixture.step(|replica, ctx, _| {
            status = Some(replica.fetch_status(ctx, &query, Some(follower), false));
        });
        status
    };
    assert!(matches!(
        status(&mut fixture, 1),
        Some(FetchStatus::Diverging(1, 1))
    ));
    fixture.step(|replica, _, fx| replica.on_cleaned(2, fx));
    let rejected = FetchStatus::Rejected(ErrorCode::OFFSET_OUT_OF_RANGE);
    assert_eq!(status(&mut fixture, 1), Some(rejected));
    assert!(matches!(
        status(&mut fixture, 3),
        Some(FetchStatus::Ready(_))
    ));
}

#[test]
fn incomplete_log_is_reset_on_follower_but_not_on_leader() {
    let lacking = || RecoveredLog {
        end: 5,
        lacks_records: true,
        ..RecoveredLog::default()
    };
    for (leader, restarts) in [(1, false), (2, true)] {
        let mut fixture = Fixture::new(1);
        let tp = TopicPartition::new("log", 0);
        fixture.replica = Replica::new(tp, fixture.config, lacking());
        let fx = fixture.elect(leader);
        assert_eq!(fx.contains(&ReplicaEffect::Restart(0)), restarts, "{fx:?}");
    }
}
