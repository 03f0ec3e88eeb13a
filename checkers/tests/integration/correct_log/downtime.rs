//! Downtime is what the cluster did to an ordinary client, however sparse the requests are.

use plimsoll_checkers::history::History;
use plimsoll_checkers::stream::LogStream;
use plimsoll_checkers::{Availability, check_full, formats};
use serde_json::{Value, json};

/// Operations that complete at once. Times are in milliseconds.
#[derive(Default)]
struct Run(Vec<Value>);

impl Run {
    fn push(&mut self, ms: u64, mut op: Value) {
        op["time"] = json!(ms * 1_000_000);
        self.0.push(op);
    }

    /// Sends a record that fails, or is acknowledged at `offset`.
    fn send(&mut self, ms: u64, key: &str, offset: Option<u64>) {
        let value = self.0.len();
        let end = offset.map_or(("fail", json!(value)), |offset| {
            ("ok", json!([offset, value]))
        });
        for (kind, record) in [("invoke", json!(value)), end] {
            let sends = json!([["send", key, record]]);
            let op = json!({"process": 0, "type": kind, "f": "send", "acks": -1, "value": sends});
            self.push(ms, op);
        }
    }

    /// Polls `log-0`, and gets an error or an empty response with the high watermark `hw`.
    fn poll(&mut self, ms: u64, any_replica: bool, hw: Option<u64>) {
        let op = |kind, value, info| json!({"process": 1, "type": kind, "f": "poll", "value": [value], "reads": {"log-0": info}});
        let request = json!({"any_replica": any_replica});
        self.push(ms, op("invoke", json!(["poll"]), request));
        let end = match hw {
            Some(hw) => op(
                "ok",
                json!(["poll", {"log-0": []}]),
                json!({"from": hw, "hw": hw}),
            ),
            None => op("fail", json!(["poll"]), json!({})),
        };
        self.push(ms, end);
    }

    fn fault(&mut self, ms: u64) {
        let value = json!({"id": 1, "phase": "installed", "targets": ["n1"]});
        let op = json!({"process": "nemesis", "type": "info", "f": "pause", "value": value});
        self.push(ms, op);
    }

    /// Keeps `log-1` busy and available for ten seconds.
    fn with_traffic() -> Self {
        let mut run = Self::default();
        (0..100).for_each(|offset| run.send(offset * 100, "log-1", Some(offset)));
        run
    }

    /// Returns the availability, on which both checkers must agree.
    fn measure(mut self) -> Availability {
        self.0.sort_by_key(|op| op["time"].as_u64());
        let lines = [json!({"plimsoll": 1})].into_iter().chain(self.0);
        let text = String::from_iter(lines.map(|line| format!("{line}\n")));
        let history: History = formats::read(text.as_bytes()).unwrap();
        let mut stream = LogStream::new(history.header().cloned());
        history.ops().iter().for_each(|op| stream.push(op).unwrap());
        let availability = check_full(&history).measures.unavailable;
        assert_eq!(stream.finish().measures.unavailable, availability);
        availability
    }
}

/// Returns the write downtime if `log-0` fails at `failures_ms` and is next tried at 9 s.
fn write_downtime_ms(mut run: Run, failures_ms: &[u64]) -> u64 {
    run.send(10, "log-0", Some(0));
    for &ms in failures_ms {
        run.send(ms, "log-0", None);
    }
    run.send(9_000, "log-0", Some(1));
    run.measure().writes.worst_ms
}

#[test]
fn a_partition_is_not_down_while_the_clients_use_other_partitions() {
    assert_eq!(write_downtime_ms(Run::with_traffic(), &[1_000]), 0);
}

#[test]
fn a_partition_is_down_between_two_failures_unless_the_faults_changed() {
    let failures_ms = [1_000, 3_000, 7_000];
    assert_eq!(write_downtime_ms(Run::with_traffic(), &failures_ms), 6_000);
    let mut run = Run::with_traffic();
    run.fault(6_000);
    assert_eq!(write_downtime_ms(run, &failures_ms), 2_000);
}

#[test]
fn a_partition_stays_down_until_any_is_served() {
    let mut run = Run::default();
    run.send(5_000, "log-1", Some(0));
    assert_eq!(write_downtime_ms(run, &[1_000]), 4_000);
}

#[test]
fn only_polls_of_the_leader_count() {
    for (leader, follower, expected_ms) in [(Some(0), None, 0), (None, Some(0), 2_900)] {
        let mut run = Run::default();
        for ms in (0..3_000).step_by(100) {
            run.poll(ms, false, leader);
            run.poll(ms + 50, true, follower);
        }
        assert_eq!(run.measure().reads.worst_ms, expected_ms);
    }
}

#[test]
fn a_leader_that_withholds_an_acknowledged_record_is_down_for_reads() {
    for (is_acked, expected_ms) in [(true, 2_000), (false, 0)] {
        let mut run = Run::default();
        run.send(950, "log-0", is_acked.then_some(0));
        for ms in (0..3_000).step_by(100) {
            run.poll(ms, false, Some(0));
        }
        run.poll(3_000, false, Some(1));
        assert_eq!(run.measure().reads.worst_ms, expected_ms);
    }
}

#[test]
fn a_leader_whose_watermark_lags_but_moves_is_up() {
    let mut run = Run::default();
    for offset in 0..30 {
        run.send(offset * 100, "log-0", Some(offset));
        run.poll(offset * 100 + 50, false, Some(offset));
    }
    assert_eq!(run.measure().reads.worst_ms, 0);
}
