//! Frame encoding and decoding for version 4 of the CQL native protocol.

use anyhow::{Context, Result, bail};
use bytes::{Buf, BufMut, BytesMut};

use super::Consistency;

const VERSION: u8 = 4;
const RESPONSE_VERSION: u8 = 0x80 | VERSION;
const HEADER_BYTES: usize = 9;
/// Size limit for a response body.
const BODY_BYTES_MAX: u32 = 4 << 20;

/// Query flag: bound values follow.
const WITH_VALUES: u8 = 0x01;
/// Query flag: omit column metadata from the result.
const WITHOUT_METADATA: u8 = 0x02;
const WITH_SERIAL_CONSISTENCY: u8 = 0x10;

/// A decoded response frame.
#[derive(Debug, PartialEq, Eq)]
pub enum Response {
    /// READY or SUPPORTED.
    Ready,
    /// A RESULT without rows.
    Done,
    /// The cells of each row. A null cell is `None`.
    Rows(Vec<Vec<Option<Vec<u8>>>>),
    Error {
        code: u32,
        message: String,
    },
}

fn frame(opcode: u8, body: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(HEADER_BYTES + body.len());
    let (flags, stream) = (0, 0);
    frame.put_slice(&[VERSION, flags]);
    frame.put_u16(stream);
    frame.put_u8(opcode);
    frame.put_u32(length(body));
    frame.put_slice(body);
    frame
}

fn length(bytes: &[u8]) -> u32 {
    u32::try_from(bytes.len()).unwrap_or(u32::MAX)
}

/// Encodes STARTUP, the first request on a connection.
pub fn startup() -> Vec<u8> {
    frame(0x01, b"\0\x01\0\x0bCQL_VERSION\0\x053.0.0")
}

/// Encodes OPTIONS, which serves as a cheap liveness probe.
pub fn options() -> Vec<u8> {
    frame(0x05, b"")
}

/// Encodes QUERY with one value per `?` placeholder.
pub fn query(statement: &str, values: &[&str], consistency: Consistency) -> Vec<u8> {
    let mut body = Vec::new();
    body.put_u32(length(statement.as_bytes()));
    body.put_slice(statement.as_bytes());
    body.put_u16(consistency.code());
    body.put_u8(WITH_VALUES | WITHOUT_METADATA | WITH_SERIAL_CONSISTENCY);
    body.put_u16(u16::try_from(values.len()).unwrap_or(u16::MAX));
    for value in values {
        body.put_u32(length(value.as_bytes()));
        body.put_slice(value.as_bytes());
    }
    body.put_u16(Consistency::Serial.code());
    frame(0x07, &body)
}

/// Removes one response from `received`. Returns `None` if it is incomplete.
pub fn response(received: &mut BytesMut) -> Result<Option<Response>> {
    if received
        .first()
        .is_some_and(|version| *version != RESPONSE_VERSION)
    {
        bail!("not a CQL protocol version 4 response");
    }
    let Some(mut header) = received.get(4..HEADER_BYTES) else {
        return Ok(None);
    };
    let (opcode, length) = (header.get_u8(), header.get_u32());
    if length > BODY_BYTES_MAX {
        bail!("frame of {length} bytes exceeds the size limit");
    }
    let end = HEADER_BYTES + usize::try_from(length).unwrap_or(usize::MAX);
    if received.len() < end {
        return Ok(None);
    }
    let mut frame = received.split_to(end);
    frame.advance(HEADER_BYTES);
    let malformed = || format!("malformed response with opcode {opcode}");
    let response = match opcode {
        0x00 => error(&mut frame),
        0x02 | 0x06 => Some(Response::Ready),
        0x03 => bail!("the server requires authentication, which is not supported"),
        0x08 => result(&mut frame),
        _ => None,
    };
    response.with_context(malformed).map(Some)
}

fn error(body: &mut BytesMut) -> Option<Response> {
    let code = body.try_get_u32().ok()?;
    let length = usize::from(body.try_get_u16().ok()?);
    let message = String::from_utf8_lossy(body.get(..length)?).into_owned();
    Some(Response::Error { code, message })
}

fn result(body: &mut BytesMut) -> Option<Response> {
    const ROWS: u32 = 2;
    const NO_METADATA: u32 = 0x04;
    if body.try_get_u32().ok()? != ROWS {
        return Some(Response::Done);
    }
    let (flags, columns) = (body.try_get_u32().ok()?, body.try_get_u32().ok()?);
    let rows = body.try_get_u32().ok()?;
    // No query of this client returns a larger result.
    if flags & NO_METADATA == 0 || columns > 16 || rows > 16 {
        return None;
    }
    let row = |_| (0..columns).map(|_| cell(body)).collect();
    let rows: Option<Vec<_>> = (0..rows).map(row).collect();
    rows.map(Response::Rows)
}

/// Reads a cell. Returns `None` if it is truncated and `Some(None)` if it is null.
fn cell(body: &mut BytesMut) -> Option<Option<Vec<u8>>> {
    let length = body.try_get_i32().ok()?;
    let Ok(length) = usize::try_from(length) else {
        return Some(None);
    };
    (length <= body.len()).then(|| Some(body.split_to(length).to_vec()))
}
