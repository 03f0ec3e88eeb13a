//! Sends and delivery reports, as the log workload uses them.
//!
//! A failed delivery is definite only if the producer marks it `certain`, or if there was a single
//! attempt and its error code proves that nothing was appended.

use anyhow::{Result, bail};
use plimsoll_engine::ClientError;
use plimsoll_engine::system::excerpt;
use plimsoll_kafka_client::messages::Response;
use serde::{Deserialize, Serialize};

use super::{ErrorKind, NewRecord};

/// A request to send one record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SendLine {
    /// An ID that the delivery report must echo.
    pub id: u64,
    /// The record.
    #[serde(flatten)]
    pub record: NewRecord,
}

/// A message from a producer process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProducerMessage {
    /// The producer accepts records.
    Ready {
        /// The optional fields of [`SendLine`] that it honors.
        supports: Vec<String>,
    },
    /// The delivery report of one record.
    DeliveryReport {
        /// The ID from the [`SendLine`].
        id: u64,
        /// The result of the send.
        result: Result<Response, ClientError>,
        /// The error, if the producer cannot send after it.
        fatal_error: Option<String>,
    },
}

#[derive(Deserialize)]
struct Line {
    ready: Option<String>,
    #[serde(default)]
    supports: Vec<String>,
    id: Option<u64>,
    ok: Option<Delivered>,
    error: Option<String>,
    /// The Kafka error code, if a broker returned the error.
    code: Option<i16>,
    /// Whether the library is certain that nothing was appended.
    #[serde(default)]
    certain: bool,
    #[serde(default)]
    kind: ErrorKind,
}

#[derive(Deserialize)]
struct Delivered {
    offset: Option<i64>,
}

/// Parses a line of producer output.
///
/// Set `one_attempt` if the library does not retry. Otherwise error codes are ignored, because an
/// earlier attempt may have succeeded.
///
/// # Errors
/// If the line is not JSON or is neither a ready message nor a delivery report.
pub fn parse_line(line: &str, one_attempt: bool) -> Result<ProducerMessage> {
    let read: Line = serde_json::from_str(line)?;
    if read.ready.is_some() {
        let supports = read.supports;
        return Ok(ProducerMessage::Ready { supports });
    }
    let code = if one_attempt { read.code } else { None };
    let fatal_error = if read.kind == ErrorKind::Fatal {
        read.error.as_deref().map(excerpt)
    } else {
        None
    };
    let (id, result) = match (read.id, read.ok, read.error) {
        (Some(id), Some(Delivered { offset }), None) => (id, Ok(delivered(offset))),
        (Some(id), None, Some(error)) => (id, failed(error, code, read.certain)),
        _ => {
            bail!("expected \"ready\", or \"id\" with either \"ok\" or \"error\"");
        }
    };
    Ok(ProducerMessage::DeliveryReport {
        id,
        result,
        fatal_error,
    })
}

/// Converts a successful delivery. It may lack an offset with `acks=0` or after deduplication.
fn delivered(offset: Option<i64>) -> Response {
    match offset.filter(|offset| *offset >= 0) {
        Some(offset) => Response::Produced { code: 0, offset },
        None => Response::Written,
    }
}

fn failed(error: String, code: Option<i16>, certain: bool) -> Result<Response, ClientError> {
    // The message is stored in the history, which has a line length limit.
    let error = excerpt(&error);
    if certain {
        return Err(ClientError::Failed(error));
    }
    match code {
        Some(code) if code > 0 => Ok(Response::Produced { code, offset: -1 }),
        _ => Err(ClientError::Indeterminate(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(line: &str, one_attempt: bool) -> Result<Response, ClientError> {
        match parse_line(line, one_attempt).expect(line) {
            ProducerMessage::DeliveryReport { id: 7, result, .. } => result,
            other => panic!("{line}: {other:?}"),
        }
    }

    #[test]
    fn delivery_succeeds_with_or_without_an_offset() {
        let with = Response::Produced {
            code: 0,
            offset: 42,
        };
        assert_eq!(result(r#"{"id":7,"ok":{"offset":42}}"#, false), Ok(with));
        for without in [
            r#"{"id":7,"ok":{}}"#,
            r#"{"id":7,"ok":{"offset":-1}}"#,
            r#"{"id":7,"ok":{"offset":null}}"#,
        ] {
            assert_eq!(result(without, false), Ok(Response::Written), "{without}");
        }
    }

    #[test]
    fn error_is_definite_only_if_marked_certain() {
        let lost = result(r#"{"id":7,"error":"TIMED_OUT"}"#, true);
        assert_eq!(lost, Err(ClientError::Indeterminate("TIMED_OUT".into())));
        let refused = result(r#"{"id":7,"error":"BUFFER_FULL","certain":true}"#, false);
        assert_eq!(refused, Err(ClientError::Failed("BUFFER_FULL".into())));
    }

    #[test]
    fn error_code_is_used_only_without_retries() {
        let line = r#"{"id":7,"error":"NOT_ENOUGH_REPLICAS","code":19,"certain":false}"#;
        let once = Response::Produced {
            code: 19,
            offset: -1,
        };
        assert_eq!(result(line, true), Ok(once));
        let lost = Err(ClientError::Indeterminate("NOT_ENOUGH_REPLICAS".into()));
        assert_eq!(result(line, false), lost);
        // Neither UNKNOWN_SERVER_ERROR (-1) nor an error with code 0 proves anything.
        for code in [-1, 0] {
            let line = format!(r#"{{"id":7,"error":"E","code":{code}}}"#);
            assert_eq!(
                result(&line, true),
                Err(ClientError::Indeterminate("E".into()))
            );
        }
    }

    #[test]
    fn rejects_incomplete_and_contradictory_lines() {
        for line in [
            "{}",
            r#"{"id":7}"#,
            r#"{"ok":{"offset":1}}"#,
            r#"{"id":7,"ok":{"offset":1},"error":"E"}"#,
            r#"{"id":-7,"error":"E"}"#,
            "SLF4J: no logger",
        ] {
            assert!(parse_line(line, false).is_err(), "{line}");
        }
        let ready = parse_line(r#"{"ready":"mine 1.0"}"#, false);
        assert_eq!(
            ready.unwrap(),
            ProducerMessage::Ready {
                supports: Vec::new()
            }
        );
    }
}
