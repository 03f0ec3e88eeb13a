//! Reads one replica of a partition up to an end offset.
//!
//! The reader never stops short in silence, because its callers report the records that it does not
//! return as lost. It does not retry either: a caller must then find the leader and the end again.

use std::time::Duration;

use plimsoll_checkers::history::error_code;
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::{Client, ClientError};

use crate::client::KafkaClient;
use crate::connection::Connection;
use crate::messages::records::LogSlice;
use crate::messages::{Fetch, Request, Response};

/// Why a replica could not be read to the end.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// A fetch got no response.
    #[error("{}", .0.message())]
    NoResponse(ClientError),
    /// The broker responded with this error code.
    #[error("{}", error_code::name(*.0))]
    Rejected(i16),
    /// The response was not one to a fetch.
    #[error("unexpected response type")]
    Unexpected,
    /// The high watermark hides some of the records. A follower may only be lagging.
    #[error("its high watermark is {high_watermark}, below {end}")]
    Behind {
        /// The replica's high watermark.
        high_watermark: i64,
        /// The end of the read.
        end: i64,
    },
    /// The replica has no more records, although its high watermark is higher.
    #[error("its records end at {offset}, below {end}")]
    Incomplete {
        /// The offset after its last record.
        offset: i64,
        /// The end of the read.
        end: i64,
    },
}

/// A read of one replica, with `read_uncommitted`.
pub struct ReplicaReader<'a> {
    client: &'a KafkaClient,
    connection: Connection,
    timeout: Duration,
    /// The next request.
    fetch: Fetch,
    /// The offset after the last record to read. It may be raised during the read.
    pub end: i64,
}

impl<'a> ReplicaReader<'a> {
    /// Prepares to read the replica on `node`, from the offset of `first` to `end`. `timeout` applies to
    /// each fetch.
    pub fn new(
        client: &'a KafkaClient,
        node: NodeIndex,
        first: Fetch,
        end: i64,
        timeout: Duration,
    ) -> Self {
        Self {
            client,
            connection: client.connection(node),
            timeout,
            fetch: Fetch {
                exact_replica: true,
                ..first
            },
            end,
        }
    }

    /// Returns the next entries, or `None` at the end. The last slice can go beyond the end.
    ///
    /// # Errors
    /// If the replica does not respond, or does not have every offset below the end.
    pub async fn next_slice(&mut self) -> Result<Option<LogSlice>, ReadError> {
        if self.fetch.offset >= self.end {
            return Ok(None);
        }
        self.fetch_slice().await.map(Some)
    }

    /// Like [`Self::next_slice`], but also fetches at the end, which shows the replica's watermarks.
    ///
    /// # Errors
    /// As for [`Self::next_slice`].
    pub async fn fetch_slice(&mut self) -> Result<LogSlice, ReadError> {
        let request = Request::FetchLog(self.fetch.clone());
        // Boxing keeps this large future from increasing the size of every caller's future.
        let response = Box::pin(
            self.client
                .invoke(&mut self.connection, request, self.timeout),
        );
        let Response::Log(slice) = response.await.map_err(ReadError::NoResponse)? else {
            return Err(ReadError::Unexpected);
        };
        check_progress(&slice, self.fetch.offset, self.end)?;
        self.fetch.offset = slice.next_offset;
        Ok(slice)
    }
}

/// Checks that the response to a fetch at `offset` leads toward `end`.
fn check_progress(slice: &LogSlice, offset: i64, end: i64) -> Result<(), ReadError> {
    if slice.code != 0 {
        return Err(ReadError::Rejected(slice.code));
    }
    let high_watermark = slice.high_watermark;
    if high_watermark < end {
        return Err(ReadError::Behind {
            high_watermark,
            end,
        });
    }
    if offset < end && slice.next_offset <= offset {
        return Err(ReadError::Incomplete { offset, end });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slice(next_offset: i64, high_watermark: i64) -> LogSlice {
        LogSlice {
            next_offset,
            high_watermark,
            ..LogSlice::default()
        }
    }

    #[test]
    fn a_read_goes_on_while_it_advances_and_may_fetch_at_its_end() {
        assert_eq!(check_progress(&slice(5, 10), 0, 10), Ok(()));
        assert_eq!(check_progress(&slice(10, 10), 10, 10), Ok(()));
    }

    #[test]
    fn a_replica_that_withholds_records_is_an_error_and_not_a_shorter_log() {
        let error = |slice| check_progress(&slice, 5, 10).unwrap_err().to_string();
        assert_eq!(error(slice(8, 8)), "its high watermark is 8, below 10");
        assert_eq!(error(slice(5, 10)), "its records end at 5, below 10");
        let code = error_code::OFFSET_OUT_OF_RANGE;
        assert_eq!(
            error(LogSlice {
                code,
                ..slice(5, 10)
            }),
            "OFFSET_OUT_OF_RANGE"
        );
    }
}
