//! The PostgreSQL simple query protocol, on top of the `postgres-protocol` crate.

use std::io;

use anyhow::{Result, anyhow, bail, ensure};
use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::{self, DataRowBody, ErrorResponseBody, Header};
use postgres_protocol::message::frontend;

/// Size limit for a backend message.
const MESSAGE_BYTES_MAX: i32 = 4 << 20;

/// A backend message, reduced to what the client needs.
#[derive(Debug, PartialEq, Eq)]
pub enum Message {
    /// ReadyForQuery, which ends the response to a query or to the startup message.
    Ready,
    /// The columns of one row in text format. NULL is `None`.
    Row(Vec<Option<String>>),
    Error(ServerError),
    /// Parameter status, notices, row descriptions and command tags.
    Other,
}

/// The fields of an ErrorResponse.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ServerError {
    /// `ERROR` aborts the query. `FATAL` and `PANIC` close the connection.
    pub severity: String,
    /// The SQLSTATE code.
    pub code: String,
    pub message: String,
}

/// Encodes the startup message for a user with `trust` authentication.
pub fn startup() -> Vec<u8> {
    let mut bytes = BytesMut::new();
    frontend::startup_message([("user", "plimsoll"), ("database", "postgres")], &mut bytes)
        .expect("the parameters contain no NUL");
    bytes.into()
}

/// Encodes a simple query.
///
/// # Panics
/// If `sql` contains NUL. Workload keys and JSON values never do.
pub fn query(sql: &str) -> Vec<u8> {
    let mut bytes = BytesMut::new();
    frontend::query(sql, &mut bytes).expect("the query contains no NUL");
    bytes.into()
}

/// Removes one message from `received`. Returns `None` if it is incomplete.
pub fn message(received: &mut BytesMut) -> Result<Option<Message>> {
    let malformed = |error| anyhow!("malformed PostgreSQL message: {error}");
    let Some(header) = Header::parse(received).map_err(malformed)? else {
        return Ok(None);
    };
    // The parser reserves memory for the announced length, so check it first.
    let length = header.len();
    if length > MESSAGE_BYTES_MAX {
        bail!("message of {length} bytes exceeds the size limit");
    }
    // The length does not include the tag byte.
    if received.len() <= length.unsigned_abs() as usize {
        return Ok(None);
    }
    let Some(message) = backend::Message::parse(received).map_err(malformed)? else {
        return Ok(None);
    };
    let is_challenge = header.tag() == backend::AUTHENTICATION_TAG
        && !matches!(message, backend::Message::AuthenticationOk);
    ensure!(
        !is_challenge,
        "the server requires authentication, which is not supported"
    );
    Ok(Some(match message {
        backend::Message::ReadyForQuery(_) => Message::Ready,
        backend::Message::DataRow(body) => Message::Row(row(&body).map_err(malformed)?),
        backend::Message::ErrorResponse(body) => Message::Error(error(&body).map_err(malformed)?),
        _ => Message::Other,
    }))
}

fn row(body: &DataRowBody) -> io::Result<Vec<Option<String>>> {
    // `collect` would allocate for the announced column count.
    let (mut ranges, mut columns) = (body.ranges(), Vec::new());
    while let Some(range) = ranges.next()? {
        columns.push(range.map(|range| String::from_utf8_lossy(&body.buffer()[range]).into()));
    }
    Ok(columns)
}

fn error(body: &ErrorResponseBody) -> io::Result<ServerError> {
    let (mut fields, mut error) = (body.fields(), ServerError::default());
    while let Some(field) = fields.next()? {
        let value = String::from_utf8_lossy(field.value_bytes()).into_owned();
        match field.type_() {
            // Unlike `S`, this field is not localized.
            b'V' => error.severity = value,
            b'C' => error.code = value,
            b'M' => error.message = value,
            _ => {}
        }
    }
    Ok(error)
}
