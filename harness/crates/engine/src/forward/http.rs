//! Recognizes the start of an HTTP/1 request, and responds to it with an error.
//!
//! A relay must pass every other protocol unchanged, so it cannot hand its connections to an HTTP library.
//! It needs no parser either, because a server may respond before it has read a request, and then close.

use std::io;
use std::time::Duration;

use hyper::StatusCode;
use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Successive faults return these in turn. Some clients retry only 5xx, and others only 429 and 503. One fault
/// keeps its status, because a client may treat the first response to a request differently from later ones.
const STATUSES: [StatusCode; 3] = [
    StatusCode::INTERNAL_SERVER_ERROR,
    StatusCode::SERVICE_UNAVAILABLE,
    StatusCode::TOO_MANY_REQUESTS,
];
/// How long a client may take to finish a request that already has its response.
const LINGER: Duration = Duration::from_secs(5);

/// Returns whether `bytes` begin with a line such as `POST /hook HTTP/1.1`.
pub(super) fn starts_request(bytes: &[u8]) -> bool {
    let line = bytes.split(|byte| *byte == b'\r').next().unwrap_or(bytes);
    let mut words = line.split(|byte| *byte == b' ');
    match (words.next(), words.next(), words.next(), words.next()) {
        (Some(method @ [_, ..]), Some([_, ..]), Some(b"HTTP/1.0" | b"HTTP/1.1"), None) => {
            method.iter().all(u8::is_ascii_uppercase)
        }
        _ => false,
    }
}

/// Returns the status of a fault that follows `earlier` others on the same dependency.
pub(super) fn status(earlier: usize) -> StatusCode {
    STATUSES[earlier % STATUSES.len()]
}

/// Sends `status` and ends the connection.
pub(super) async fn respond(client: &mut TcpStream, status: StatusCode) -> io::Result<()> {
    let response = format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    client.write_all(response.as_bytes()).await?;
    // Closing a socket with unread data resets it, and the client would then not see the response.
    let _ = timeout(LINGER, copy(client, &mut sink())).await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_line_of_http_1_starts_a_request() {
        for (bytes, expected) in [
            (&b"POST /hook HTTP/1.1\r\nHost: a\r\n\r\n{}"[..], true),
            (b"GET / HTTP/1.0\r\n", true),
            (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", false),
            (b"\x16\x03\x01\x02\x00", false),
            (b"GET key\r\n", false),
            (b"log GET / HTTP/1.1\r\n", false),
            (b"", false),
        ] {
            assert_eq!(starts_request(bytes), expected, "{}", bytes.escape_ascii());
        }
    }
}
