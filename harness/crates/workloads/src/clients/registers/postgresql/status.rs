//! Queries a PostgreSQL server's replication status for failover decisions.

use anyhow::{Result, anyhow, bail};
use bytes::BytesMut;

use super::wire::{self, Message};

const STATUS_QUERY: &str = "SELECT pg_is_in_recovery(), \
    CASE WHEN pg_is_in_recovery() \
        THEN (SELECT received_tli FROM pg_stat_wal_receiver WHERE status = 'streaming') \
        ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint END, \
    CASE WHEN pg_is_in_recovery() \
        THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) \
        ELSE pg_current_wal_lsn() END - '0/0'::pg_lsn";

/// The replication status of a PostgreSQL server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicationStatus {
    /// Whether the server is in recovery.
    pub is_standby: bool,
    /// The timeline that the server writes or receives, or `None` for a standby that is not
    /// streaming. Each promotion starts a new timeline.
    pub timeline: Option<u64>,
    /// The end of the server's WAL, in bytes since LSN 0/0.
    pub position: u64,
}

impl ReplicationStatus {
    /// Returns the startup message for a new connection.
    pub fn startup() -> Vec<u8> {
        wire::startup()
    }

    /// Returns the encoded status query.
    pub fn query() -> Vec<u8> {
        wire::query(STATUS_QUERY)
    }

    /// Removes one response from `received`. Returns `None` if it is incomplete, and `Some(None)`
    /// for the response to the startup message.
    ///
    /// # Errors
    /// If the response is malformed or the server reports an error.
    pub fn decode(received: &mut BytesMut) -> Result<Option<Option<ReplicationStatus>>> {
        let (mut rest, mut status) = (received.clone(), None);
        while let Some(message) = wire::message(&mut rest)? {
            match message {
                Message::Ready => {
                    *received = rest;
                    return Ok(Some(status));
                }
                Message::Row(row) => status = Some(ReplicationStatus::read(&row)?),
                Message::Error(error) => bail!(error.message),
                Message::Other => {}
            }
        }
        Ok(None)
    }

    fn read(row: &[Option<String>]) -> Result<ReplicationStatus> {
        let column = |at: usize| row.get(at).and_then(Option::as_deref);
        // A standby has no position until it starts to replay WAL.
        let position = column(2).unwrap_or("0").parse();
        Ok(ReplicationStatus {
            is_standby: column(0) == Some("t"),
            timeline: column(1).and_then(|text| text.parse().ok()),
            position: position.map_err(|_| anyhow!("WAL position is not a number"))?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_the_status_once_the_response_is_complete() {
        let response = b"D\0\0\0\x17\0\x03\0\0\0\x01t\0\0\0\x012\0\0\0\x03170Z\0\0\0\x05I";
        for end in 0..response.len() {
            let mut received = BytesMut::from(&response[..end]);
            assert_eq!(
                ReplicationStatus::decode(&mut received).unwrap(),
                None,
                "{end}"
            );
        }
        let status = ReplicationStatus {
            is_standby: true,
            timeline: Some(2),
            position: 170,
        };
        let mut received = BytesMut::from(&response[..]);
        assert_eq!(
            ReplicationStatus::decode(&mut received).unwrap(),
            Some(Some(status))
        );
        assert!(received.is_empty());
    }
}
