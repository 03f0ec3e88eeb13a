//! Queries a server's role with the four-letter command `srvr`.
//!
//! The command must be the first bytes on a connection. The server closes the connection after
//! responding.

use anyhow::{Result, bail};
use bytes::BytesMut;

use crate::clients::registers::{Progress, Protocol, RegisterRequest, RegisterResponse};

/// The prefix of the last line that every serving node prints.
const LAST: &str = "Node count: ";
const NOT_SERVING: &str = "not currently serving requests";
const TEXT_BYTES_MAX: usize = 64 << 10;

/// A protocol that treats every request as a role query.
pub struct SrvrCommand;

impl Protocol for SrvrCommand {
    fn encode(&mut self, _request: &RegisterRequest) -> Vec<u8> {
        b"srvr".to_vec()
    }

    fn decode(&mut self, received: &mut BytesMut) -> Result<Progress> {
        let text = String::from_utf8_lossy(received).into_owned();
        if text.len() > TEXT_BYTES_MAX {
            bail!("srvr response exceeds the size limit");
        }
        let without_leader = text.contains(NOT_SERVING);
        let last = text.split_once(LAST).map(|(_, last)| last);
        if !without_leader && !last.is_some_and(|last| last.contains('\n')) {
            return Ok(Progress::Incomplete);
        }
        received.clear();
        let value = |name: &str| text.lines().find_map(|line| line.strip_prefix(name));
        // The upper 32 bits of a zxid are the leader epoch.
        let zxid = value("Zxid: 0x").map(|hex| u64::from_str_radix(hex.trim(), 16));
        Ok(Progress::Response(RegisterResponse::Role {
            is_leader: matches!(value("Mode: "), Some("leader" | "standalone")),
            epoch: zxid.and_then(Result::ok).map(|number| number >> 32),
        }))
    }
}
