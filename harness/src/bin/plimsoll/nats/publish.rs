//! Publishes a record and classifies the result.
//!
//! A publish is `fail` only if it cannot have reached a stream. An error from a stream is `info`,
//! because a leader can report one for a message that it has already proposed to its followers.

use async_nats::{HeaderMap, RequestErrorKind};
use plimsoll::ClientError;

use super::api;
use plimsoll::log::{Produce, Response};

pub async fn publish(
    nats: &async_nats::Client,
    subject: String,
    produce: &Produce,
) -> Result<Response, ClientError> {
    let payload = produce.format.payload(produce.value);
    let mut request = async_nats::Request::new().payload(payload.into());
    if produce.sequence.is_some() {
        let mut headers = HeaderMap::new();
        headers.insert("Nats-Msg-Id", produce.value.to_string());
        request = request.headers(headers);
    }
    match nats.send_request(subject, request).await {
        Ok(response) => classify_response(&response.payload),
        Err(error) => Err(classify_error(error.kind())),
    }
}

fn classify_error(kind: RequestErrorKind) -> ClientError {
    match kind {
        // A server reports no responders only if it neither delivered nor forwarded the message.
        RequestErrorKind::NoResponders
        | RequestErrorKind::InvalidSubject
        | RequestErrorKind::MaxPayloadExceeded => ClientError::Failed(kind.to_string()),
        _ => ClientError::Indeterminate(kind.to_string()),
    }
}

fn classify_response(payload: &[u8]) -> Result<Response, ClientError> {
    match api::parse(payload)?["seq"].as_i64() {
        Some(sequence @ 1..) => Ok(Response::Produced {
            code: 0,
            offset: sequence - 1,
        }),
        // NATS 2.10 responds with sequence 0 to a duplicate of a message that is not committed yet.
        _ => Err(ClientError::Indeterminate(
            "the acknowledgment has no sequence".to_owned(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::Outcome;

    use super::*;

    #[test]
    fn only_an_undelivered_publish_fails() {
        for (kind, outcome) in [
            (RequestErrorKind::NoResponders, Outcome::Fail),
            (RequestErrorKind::InvalidSubject, Outcome::Fail),
            (RequestErrorKind::MaxPayloadExceeded, Outcome::Fail),
            (RequestErrorKind::TimedOut, Outcome::Info),
            (RequestErrorKind::Other, Outcome::Info),
        ] {
            assert_eq!(classify_error(kind).outcome(), outcome, "{kind}");
        }
    }

    #[test]
    fn an_acknowledgment_or_its_duplicate_has_an_offset() {
        for ack in [r#"{"seq":8}"#, r#"{"seq":8,"duplicate":true}"#] {
            let expected = Response::Produced { code: 0, offset: 7 };
            assert_eq!(classify_response(ack.as_bytes()), Ok(expected));
        }
    }

    #[test]
    fn every_other_response_is_indeterminate() {
        for response in [
            r#"{"error":{"code":503,"err_code":10023,"description":"insufficient resources"},"seq":3}"#,
            r#"{"error":{"code":503,"description":"raft: not leader"},"seq":0}"#,
            r#"{"seq":0,"duplicate":true}"#,
            "{}",
            "",
        ] {
            let result = classify_response(response.as_bytes());
            let is_indeterminate = matches!(result, Err(ClientError::Indeterminate(_)));
            assert!(is_indeterminate, "{response}: {result:?}");
        }
    }
}
