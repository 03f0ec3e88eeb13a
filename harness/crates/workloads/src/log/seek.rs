//! Moves a read whose offset is out of range: forward to the log start offset after retention, and
//! back to the leader's high watermark after a truncation.
//!
//! The extra requests belong to the same poll, so neither is a read outage. Moving back skips
//! nothing, and the history keeps what the consumer read before. Only a poll of the leader moves
//! back, because a follower may just be behind, and a final read must not miss a truncation.

use std::ops::ControlFlow::{self, Break, Continue};

use plimsoll_checkers::history::error_code::{self, OFFSET_OUT_OF_RANGE};
use plimsoll_kafka_client::messages::records::Isolation;
use plimsoll_kafka_client::messages::{Fetch, Fetched, Request, Response};

use super::Reply;

/// Retention can overtake a read again between two requests.
const SEEKS_MAX: u8 = 3;

/// The requests of one poll.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeekingFetch {
    pub fetch: Fetch,
    /// The number of moves to the log start offset.
    seeks: u8,
    rewind: Rewind,
}

/// Whether a poll may still move back, which it does at most once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rewind {
    Forbidden,
    Allowed,
    AwaitingEnd,
}

impl SeekingFetch {
    pub fn new(fetch: Fetch) -> Self {
        let rewind = if fetch.any_replica || fetch.exact_replica || fetch.offset == 0 {
            Rewind::Forbidden
        } else {
            Rewind::Allowed
        };
        Self {
            fetch,
            seeks: 0,
            rewind,
        }
    }

    /// Returns the next request to the same node, or the result of the poll.
    pub fn step(&mut self, reply: Reply) -> ControlFlow<Reply, Request> {
        match reply {
            Ok(Response::Fetched {
                code: OFFSET_OUT_OF_RANGE,
                fetched,
            }) => {
                // Kafka leaves the log start offset out of this error. Offset 0 is never beyond
                // the log end, so a broker that rejects it cannot start there.
                match (fetched.log_start, self.fetch.offset) {
                    (..0, _) | (0, 0) => Continue(Request::LogStart(self.fetch.partition)),
                    (log_start, _) => self.seek(log_start),
                }
            }
            Ok(Response::Offsets(offsets)) => {
                let offset = offsets.first().map_or(-1, |(_, offset)| *offset);
                match self.rewind {
                    Rewind::AwaitingEnd => self.move_back(offset),
                    _ => self.seek(offset),
                }
            }
            Ok(Response::Fetched { code, mut fetched }) if self.seeks > 0 => {
                fetched.log_start = fetched.log_start.max(self.fetch.offset);
                Break(Ok(Response::Fetched { code, fetched }))
            }
            other => Break(other),
        }
    }

    fn seek(&mut self, log_start: i64) -> ControlFlow<Reply, Request> {
        if log_start <= self.fetch.offset && self.rewind == Rewind::Allowed {
            self.rewind = Rewind::AwaitingEnd;
            let partitions = vec![self.fetch.partition];
            return Continue(Request::ConsumerEnds(
                partitions,
                Isolation::ReadUncommitted,
            ));
        }
        if log_start <= self.fetch.offset || self.seeks == SEEKS_MAX {
            return out_of_range();
        }
        self.seeks += 1;
        self.fetch.offset = log_start;
        Continue(Request::Fetch(self.fetch.clone()))
    }

    fn move_back(&mut self, end: i64) -> ControlFlow<Reply, Request> {
        if !(0..self.fetch.offset).contains(&end) {
            return out_of_range();
        }
        // If `seeks` were not 0, the new offset would be reported as the log start offset, and lost
        // records below it would appear to have expired.
        self.seeks = 0;
        self.rewind = Rewind::Forbidden;
        self.fetch.offset = end;
        Continue(Request::Fetch(self.fetch.clone()))
    }
}

fn out_of_range() -> ControlFlow<Reply, Request> {
    Break(Ok(Response::Fetched {
        code: OFFSET_OUT_OF_RANGE,
        fetched: Fetched::default(),
    }))
}

/// Returns the records of a completed poll, or its error.
pub fn into_fetched(reply: Reply) -> Result<Fetched, String> {
    match reply {
        Ok(Response::Fetched { code: 0, fetched }) => Ok(fetched),
        Ok(Response::Fetched { code, .. }) => Err(error_code::name(code)),
        Ok(_) => Err("unexpected response type".to_owned()),
        Err(error) => Err(error.message().to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fetch(offset: i64) -> Fetch {
        Fetch {
            partition: 2,
            offset,
            leader_epoch: 0,
            any_replica: false,
            exact_replica: false,
            rack: None,
            max_wait_ms: 0,
            max_bytes: 1,
        }
    }

    /// Polls a replica whose log has the offsets `start..end`, and that rejects `bad_offset` too.
    /// Returns the offset that was read and the reported log start offset.
    fn poll(fetch: Fetch, (start, end): (i64, i64), bad_offset: i64) -> Option<(i64, i64)> {
        let mut read = SeekingFetch::new(fetch.clone());
        let mut request = Request::Fetch(fetch);
        loop {
            let response = match request {
                Request::LogStart(partition) => Response::Offsets(vec![(partition, start)]),
                Request::Fetch(Fetch { offset, .. }) => {
                    let is_valid = (start..=end).contains(&offset) && offset != bad_offset;
                    Response::Fetched {
                        code: if is_valid { 0 } else { OFFSET_OUT_OF_RANGE },
                        fetched: Fetched {
                            log_start: if is_valid { start } else { -1 },
                            ..Fetched::default()
                        },
                    }
                }
                _ => Response::Offsets(vec![(2, end)]),
            };
            match read.step(Ok(response)) {
                Continue(next) => request = next,
                Break(reply) => {
                    return Some((read.fetch.offset, into_fetched(reply).ok()?.log_start));
                }
            }
        }
    }

    #[test]
    fn moves_to_the_nearer_end_of_the_log_and_reports_its_true_start() {
        assert_eq!(poll(fetch(10), (40, 70), -1), Some((40, 40)));
        assert_eq!(poll(fetch(90), (40, 70), -1), Some((70, 40)));
        assert_eq!(poll(fetch(90), (0, 0), -1), Some((0, 0)));
    }

    #[test]
    fn a_rejected_offset_within_the_log_stays_an_error() {
        assert_eq!(poll(fetch(50), (40, 70), 50), None);
        assert_eq!(poll(fetch(90), (40, 70), 70), None);
    }

    #[test]
    fn reads_of_a_chosen_replica_and_final_reads_never_move_back() {
        for (any_replica, exact_replica) in [(true, false), (false, true)] {
            let read = Fetch {
                any_replica,
                exact_replica,
                ..fetch(90)
            };
            assert_eq!(poll(read, (40, 70), -1), None);
        }
    }
}
