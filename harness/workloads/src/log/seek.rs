//! Moves a read forward to the log start offset when retention has deleted its position.
//!
//! The extra requests belong to the same poll, so a deleted segment is not a read outage. A read
//! never moves backward: a position beyond the log end means truncation, which must stay visible.

use std::ops::ControlFlow::{self, Break, Continue};

use super::Reply;
use crate::clients::{Fetch, Fetched, Request, Response, outcome};

pub const OFFSET_OUT_OF_RANGE: i16 = 1;
/// Retention can overtake a read again between two requests.
const SEEKS_MAX: u8 = 3;

/// The requests of one poll.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeekingFetch {
    pub fetch: Fetch,
    seeks: u8,
}

impl SeekingFetch {
    pub fn new(fetch: Fetch) -> Self {
        Self { fetch, seeks: 0 }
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
            Ok(Response::Offsets(starts)) => self.seek(starts.first().map_or(-1, |start| start.1)),
            Ok(Response::Fetched { code, mut fetched }) if self.seeks > 0 => {
                fetched.log_start = fetched.log_start.max(self.fetch.offset);
                Break(Ok(Response::Fetched { code, fetched }))
            }
            other => Break(other),
        }
    }

    fn seek(&mut self, log_start: i64) -> ControlFlow<Reply, Request> {
        if log_start <= self.fetch.offset || self.seeks == SEEKS_MAX {
            return Break(Ok(Response::Fetched {
                code: OFFSET_OUT_OF_RANGE,
                fetched: Fetched::default(),
            }));
        }
        self.seeks += 1;
        self.fetch.offset = log_start;
        Continue(Request::Fetch(self.fetch.clone()))
    }
}

/// Returns the records of a completed poll, or its error.
pub fn into_fetched(reply: Reply) -> Result<Fetched, String> {
    match reply {
        Ok(Response::Fetched { code: 0, fetched }) => Ok(fetched),
        Ok(Response::Fetched { code, .. }) => Err(outcome::name(code)),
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
            max_wait_ms: 0,
            max_bytes: 1,
        }
    }

    #[test]
    fn seeks_forward_to_the_log_start_but_never_backward() {
        for (position, expected) in [(10, Some(Request::Fetch(fetch(40)))), (90, None)] {
            let mut read = SeekingFetch::new(fetch(position));
            let fetched = Fetched {
                log_start: -1,
                ..Fetched::default()
            };
            let next = read.step(Ok(Response::Fetched {
                code: OFFSET_OUT_OF_RANGE,
                fetched,
            }));
            assert_eq!(next, Continue(Request::LogStart(2)));
            let next = read.step(Ok(Response::Offsets(vec![(2, 40)])));
            assert_eq!(next.continue_value(), expected);
        }
    }
}
