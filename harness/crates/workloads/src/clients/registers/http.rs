//! HTTP/1.1 encoding and decoding for JSON APIs on persistent connections.

use bytes::{Buf, BytesMut};

const HEADERS_MAX: usize = 64;
/// Size limit for a response body.
const BODY_BYTES_MAX: usize = 4 << 20;
const TRAILERS_BYTES_MAX: usize = 16 << 10;

/// A complete response.
#[derive(Debug, PartialEq, Eq)]
pub struct HttpResponse {
    pub status: u16,
    pub body: Vec<u8>,
}

impl HttpResponse {
    pub fn json(&self) -> Result<serde_json::Value, String> {
        let excerpt = || {
            String::from_utf8_lossy(&self.body)
                .chars()
                .take(80)
                .collect::<String>()
        };
        serde_json::from_slice(&self.body)
            .map_err(|_| format!("status {} without a JSON body: {}", self.status, excerpt()))
    }
}

/// Encodes a request. `path` must already be percent-encoded.
pub fn request(method: &str, path: &str, body: Option<&serde_json::Value>) -> Vec<u8> {
    request_with("", method, path, body)
}

/// Encodes a request with extra `headers`, each terminated by CRLF.
pub fn request_with(
    headers: &str,
    method: &str,
    path: &str,
    body: Option<&serde_json::Value>,
) -> Vec<u8> {
    let body = body.map(ToString::to_string).unwrap_or_default();
    let length = body.len();
    format!(
        "{method} {path} HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\n\
         content-length: {length}\r\n{headers}\r\n{body}"
    )
    .into_bytes()
}

/// How a response body is delimited.
enum Framing {
    Length(usize),
    Chunked,
}

/// Removes one response from `received`. Returns `None` if it is incomplete.
pub fn response(received: &mut BytesMut) -> Result<Option<HttpResponse>, String> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Response::new(&mut headers);
    let parsed = head
        .parse(received)
        .map_err(|e| format!("invalid HTTP response: {e}"))?;
    let httparse::Status::Complete(start) = parsed else {
        return Ok(None);
    };
    let status = head.code.unwrap_or(0);
    let framing = framing(head.headers)?;
    let found = match framing {
        Framing::Length(length) => {
            let whole = received.get(start..start + length);
            whole.map(|body| (body.to_vec(), start + length))
        }
        Framing::Chunked => {
            let rest = received.get(start..).unwrap_or_default();
            chunked(rest)?.map(|(body, used)| (body, start + used))
        }
    };
    Ok(found.map(|(body, used)| {
        received.advance(used);
        HttpResponse { status, body }
    }))
}

fn framing(headers: &[httparse::Header<'_>]) -> Result<Framing, String> {
    let value = |name: &str| {
        let header = headers
            .iter()
            .find(|header| header.name.eq_ignore_ascii_case(name));
        header.and_then(|header| std::str::from_utf8(header.value).ok())
    };
    if value("transfer-encoding").is_some_and(|it| it.eq_ignore_ascii_case("chunked")) {
        return Ok(Framing::Chunked);
    }
    let length = value("content-length").map_or(Ok(0), |length| length.trim().parse::<usize>());
    match length {
        Ok(length) if length <= BODY_BYTES_MAX => Ok(Framing::Length(length)),
        _ => Err("content-length is invalid or too large".to_owned()),
    }
}

/// Returns a chunked body and its encoded length, or `None` if it is incomplete.
fn chunked(mut bytes: &[u8]) -> Result<Option<(Vec<u8>, usize)>, String> {
    let whole = bytes.len();
    let mut body = Vec::new();
    loop {
        let parsed =
            httparse::parse_chunk_size(bytes).map_err(|_| "invalid chunk size".to_owned())?;
        let httparse::Status::Complete((line, size)) = parsed else {
            return Ok(None);
        };
        let size = usize::try_from(size).unwrap_or(usize::MAX);
        if body.len().saturating_add(size) > BODY_BYTES_MAX {
            return Err("chunked body exceeds the size limit".to_owned());
        }
        if size == 0 {
            let end = end_of_trailers(bytes.get(line..).unwrap_or_default())?;
            return Ok(end.map(|end| (body, whole - bytes.len() + line + end)));
        }
        // Each chunk ends with CRLF.
        let Some(chunk) = bytes.get(line..line + size + 2) else {
            return Ok(None);
        };
        body.extend_from_slice(&chunk[..size]);
        bytes = &bytes[line + size + 2..];
    }
}

/// Returns the length of the trailer section, including the final empty line.
fn end_of_trailers(rest: &[u8]) -> Result<Option<usize>, String> {
    if rest.starts_with(b"\r\n") {
        return Ok(Some(2));
    }
    let end = rest.windows(4).position(|four| four == b"\r\n\r\n");
    match end {
        None if rest.len() > TRAILERS_BYTES_MAX => Err("trailers exceed the size limit".to_owned()),
        end => Ok(end.map(|at| at + 4)),
    }
}

/// Percent-encodes a path segment.
pub fn percent_encode(segment: &str) -> String {
    let mut path = String::with_capacity(segment.len());
    for byte in segment.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' => {
                path.push(char::from(byte));
            }
            other => path.push_str(&format!("%{other:02X}")),
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> HttpResponse {
        let mut received = BytesMut::from(text);
        let response = response(&mut received).expect("HTTP").expect("complete");
        assert_eq!(&received[..], b"next");
        response
    }

    #[test]
    fn decodes_fixed_length_and_chunked_bodies() {
        let by_length = parse("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}next");
        let in_chunks = parse(
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\nnext",
        );
        let with_trailer = parse(
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\nA: b\r\n\r\nnext",
        );
        assert_eq!(by_length, in_chunks);
        assert_eq!(by_length, with_trailer);
        assert_eq!(by_length.json(), Ok(serde_json::json!({})));
    }

    #[test]
    fn waits_for_partial_responses_and_rejects_malformed_ones() {
        let text =
            "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\nA: b\r\n\r\n";
        for end in 0..text.len() {
            let mut received = BytesMut::from(&text[..end]);
            assert_eq!(response(&mut received), Ok(None), "{end}");
        }
        for malformed in [
            "what?\r\n\r\n",
            "HTTP/1.1 200 OK\r\ncontent-length: 99999999999\r\n\r\n",
        ] {
            assert!(
                response(&mut BytesMut::from(malformed)).is_err(),
                "{malformed}"
            );
        }
    }

    #[test]
    fn percent_encodes_path_segments() {
        assert_eq!(percent_encode("k-7"), "k-7");
        assert_eq!(percent_encode("a/b c"), "a%2Fb%20c");
    }
}
