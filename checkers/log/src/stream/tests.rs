//! Tests with logs that are long enough for blocks to be closed and reread.

use plimsoll_checkers_core::history::TopicInfo;
use plimsoll_checkers_core::verdict::Level;

use super::*;

const RECORDS: i64 = 300_000;

fn header() -> Header {
    let topic = TopicInfo {
        replication_factor: 2,
        ..TopicInfo::default()
    };
    Header {
        topics: [("log-0".to_owned(), topic)].into(),
        ..Header::new("", 1)
    }
}

struct Feed {
    stream: LogStream,
    index: u64,
}

impl Feed {
    fn event(
        &mut self,
        process: u32,
        kind: EventKind,
        value: i64,
        offset: i64,
        barrier: bool,
    ) -> Event {
        self.index += 1;
        Event {
            time: self.index,
            process,
            partition: 0,
            kind,
            acks: Some(-1),
            barrier,
            any_replica: false,
            location: 0,
            producer: None,
            attempts: 1,
            value,
            offset,
        }
    }

    fn send(&mut self, value: i64, offset: i64, barrier: bool) {
        for (kind, offset) in [(EventKind::SendInvoked, -1), (EventKind::SendOk, offset)] {
            let event = self.event(1, kind, value, offset, barrier);
            self.stream.step(&event, self.index).unwrap();
        }
    }

    fn read(&mut self, process: u32, from: i64, records: &[(i64, i64)], replica: Option<i32>) {
        let begin = self.event(process, EventKind::ReadInvoked, 0, -1, false);
        self.stream.step(&begin, self.index).unwrap();
        let end = self.event(process, EventKind::ReadOk, 0, -1, false);
        let response = FetchResponse {
            from,
            hw: records[records.len() - 1].0 + 1,
            replica: replica.unwrap_or(-1),
            incarnation: 1,
            leader_epoch: -1,
            is_final: replica.is_some(),
        };
        self.stream
            .step_read(&end, self.index, &response, records)
            .unwrap();
    }
}

/// Sends and consumes a log, then reads it from two replicas. `corrupt` modifies the second
/// replica.
fn run(corrupt: impl Fn(&mut Vec<(i64, i64)>)) -> StreamResult {
    let mut stream = LogStream::new(Some(header()));
    stream.partition("log-0");
    let mut feed = Feed { stream, index: 0 };
    for from in (0..RECORDS).step_by(100) {
        let records: Vec<(i64, i64)> = (from..from + 100).map(|at| (at, at * 3)).collect();
        for &(offset, value) in &records {
            feed.send(value, offset, false);
        }
        feed.read(2, from, &records, None);
    }
    feed.send(-1, RECORDS, true);
    let mut log: Vec<(i64, i64)> = (0..RECORDS).map(|at| (at, at * 3)).collect();
    log.push((RECORDS, -1));
    assert!(matches!(feed.stream.partitions[0].open_from(), 1..));
    for replica in 1..=2 {
        let mut log = log.clone();
        if replica == 2 {
            corrupt(&mut log);
        }
        let mut from = 0;
        for records in log.chunks(700) {
            feed.read(2 + replica as u32, from, records, Some(replica));
            from = records[records.len() - 1].0 + 1;
        }
    }
    feed.stream.finish()
}

#[test]
fn missing_time_defaults_to_the_previous_line_even_after_a_regression() {
    let mut stream = LogStream::new(Some(header()));
    stream.advance(0, 1_616).unwrap();
    stream.advance(1, 2).unwrap();
    assert_eq!(stream.last(), Some((1, 2)));
}

#[test]
fn verifies_final_reads_of_closed_blocks() {
    let streamed = run(|_| {});
    assert_eq!(streamed.suspicions, []);
    assert_eq!(streamed.measures.acked, RECORDS as u64);
    assert_eq!(streamed.consistency.level, Level::Linearizable);
}

#[test]
fn detects_a_changed_record_in_a_closed_block() {
    let streamed = run(|log| log[1234].1 = 5);
    assert_eq!(
        streamed.suspicions[0].anomaly,
        Some(Anomaly::InconsistentOffsets)
    );
}

#[test]
fn detects_a_missing_record_in_a_closed_block() {
    for at in [0, 4095, 4096, 5000] {
        let streamed = run(|log| {
            log.remove(at);
        });
        assert!(!streamed.suspicions.is_empty(), "{at}");
    }
}

#[test]
fn detects_a_missing_closed_block() {
    let block = offsets::BLOCK as usize;
    let streamed = run(|log| drop(log.drain(block..2 * block)));
    assert!(!streamed.suspicions.is_empty());
}

#[test]
fn detects_reordered_records_in_a_closed_block() {
    let streamed = run(|log| log.swap(10, 11));
    assert!(!streamed.suspicions.is_empty());
}
