//! The records that a producer process has not reported yet.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use plimsoll_engine::ClientError;
use plimsoll_engine::session::{ClientId, Event};
use plimsoll_engine::system::excerpt;
use plimsoll_kafka_client::messages::{Produce, Response};
use plimsoll_nemesis::schedule::script::ClientsAction;
use serde::Serialize;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::clients::library::{NewRecord, ProducerMessage, SendLine, parse_line};

type Reply = oneshot::Sender<Result<Response, ClientError>>;

/// A request for a producer process.
pub(in crate::transport) enum Order {
    /// A send whose delivery report goes to the session.
    Client(ClientId, Produce),
    /// A send whose delivery report goes to the caller, which decides how long to wait. The channel
    /// closes if the producer is gone.
    Direct(NewRecord, Reply),
    /// The caller learns when the library has started or closed.
    Control(ClientsAction, Reply),
}

/// A line for a producer process.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum RequestLine {
    Send(SendLine),
    Call { id: u64, op: &'static str },
}

/// Sends that await a delivery report, by ID.
#[derive(Debug, Default)]
pub(super) struct OpenSends {
    sends: BTreeMap<u64, (ClientId, Instant)>,
    direct: BTreeMap<u64, Reply>,
    last_id: u64,
    cancel_after_ms: Option<u64>,
    /// The reported error after which the producer cannot send.
    pub fatal_error: Option<String>,
    close_id: Option<u64>,
    /// The response to the close and its recipient, until [`Self::complete_close`].
    close_response: Option<(Reply, Result<Response, ClientError>)>,
}

impl OpenSends {
    pub fn new(cancel_after_ms: Option<u64>) -> Self {
        Self {
            cancel_after_ms,
            ..Self::default()
        }
    }

    /// Returns the line that carries out `order`, if it needs one.
    pub fn add(&mut self, order: Order) -> Option<RequestLine> {
        self.last_id += 1;
        let id = self.last_id;
        let mut record = match order {
            Order::Client(client, produce) => {
                self.sends.insert(id, (client, Instant::now()));
                NewRecord::new(produce.format, produce.partition, produce.value)
            }
            Order::Direct(record, reply) => {
                self.direct.insert(id, reply);
                record
            }
            // Orders are taken only after the handshake, in which the library is created.
            Order::Control(ClientsAction::Start, reply) => {
                let _ = reply.send(Ok(Response::Written));
                return None;
            }
            Order::Control(ClientsAction::Close, reply) => {
                self.direct.insert(id, reply);
                self.close_id = Some(id);
                return Some(RequestLine::Call { id, op: "close" });
            }
        };
        record.cancel_after_ms = self.cancel_after_ms;
        Some(RequestLine::Send(SendLine { id, record }))
    }

    /// Returns whether the process has responded to a close, after which it exits.
    pub fn is_closed(&self) -> bool {
        self.close_response.is_some()
    }

    /// Passes on the response to the close, if there is one. The run may end as soon as it has that.
    pub fn complete_close(&mut self) {
        if let Some((reply, result)) = self.close_response.take() {
            let _ = reply.send(result);
        }
    }

    /// Converts a delivery report into a session event, or passes it on. Any other line is a protocol error.
    pub fn on_line(&mut self, line: &str, one_attempt: bool) -> Result<Option<Event>> {
        let message = parse_line(line, one_attempt).map_err(|reason| {
            anyhow!(
                "printed an invalid delivery report: {} ({reason})",
                excerpt(line)
            )
        })?;
        match message {
            ProducerMessage::Ready { .. } => bail!("printed a second ready line"),
            ProducerMessage::DeliveryReport {
                id,
                result,
                fatal_error,
            } => {
                self.fatal_error = fatal_error;
                match self.sends.remove(&id) {
                    Some((client, _)) => Ok(Some(Event::reply(client, result))),
                    None => {
                        let unknown = || format!("reported record {id}, which is not open");
                        let reply = self.direct.remove(&id).with_context(unknown)?;
                        if self.close_id == Some(id) {
                            self.close_response = Some((reply, result));
                        } else {
                            let _ = reply.send(result);
                        }
                        Ok(None)
                    }
                }
            }
        }
    }

    /// Ends every send as indeterminate, and returns the events for the session.
    pub fn abandon(&mut self, reason: &str) -> Vec<Event> {
        let unknown = || Err::<Response, _>(ClientError::Indeterminate(reason.to_owned()));
        self.complete_close();
        self.direct.clear();
        let sends = std::mem::take(&mut self.sends).into_values();
        sends
            .map(|(client, _)| Event::reply(client, unknown()))
            .collect()
    }

    /// Returns an error if the oldest send has been open for longer than `limit`.
    pub fn check(&self, now: Instant, limit: Duration) -> Result<()> {
        match self.sends.first_key_value() {
            Some((id, (_, sent))) if now > *sent + limit => {
                bail!("did not report record {id} within {} s", limit.as_secs())
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_kafka_client::messages::RecordFormat;

    use super::*;

    const REPORT_MAX: Duration = Duration::from_secs(30);

    fn send(client: ClientId, value: i64) -> Order {
        let produce = Produce {
            partition: 0,
            value,
            acks: -1,
            timeout_ms: 1500,
            sequence: None,
            format: RecordFormat::default(),
        };
        Order::Client(client, produce)
    }

    #[test]
    fn routes_each_report_to_its_client_once() {
        let mut open = OpenSends::default();
        for (order, id) in [(send(4, 17), 1), (send(9, 18), 2)] {
            assert!(matches!(open.add(order), Some(RequestLine::Send(line)) if line.id == id));
        }
        let line = r#"{"id":2,"ok":{"offset":5}}"#;
        let message = open.on_line(line, false);
        assert!(matches!(message, Ok(Some(Event::Reply { client: 9, .. }))));
        let again = open.on_line(line, false).expect_err("no longer open");
        assert!(again.to_string().contains("not open"), "{again}");
    }

    #[test]
    fn an_abandoned_send_is_indeterminate_once() {
        let mut open = OpenSends::default();
        open.add(send(4, 17));
        let events = open.abandon("crashed");
        assert!(matches!(
            events[..],
            [Event::Reply {
                client: 4,
                result: Err(ClientError::Indeterminate(_))
            }]
        ));
        assert!(open.abandon("crashed").is_empty());
    }

    #[test]
    fn only_an_error_of_kind_fatal_ends_the_producer() {
        for (kind, expected) in [("fatal", Some("E")), ("other", None)] {
            let mut open = OpenSends::default();
            open.add(send(4, 17));
            let line = format!(r#"{{"id":1,"error":"E","kind":"{kind}"}}"#);
            assert!(matches!(open.on_line(&line, false), Ok(Some(_))));
            assert_eq!(open.fatal_error.as_deref(), expected);
        }
    }

    #[test]
    fn the_producer_is_closed_once_it_has_responded_to_the_close() {
        let mut open = OpenSends::default();
        let (reply, mut result) = oneshot::channel();
        let line = open.add(Order::Control(ClientsAction::Close, reply));
        let text = serde_json::to_string(&line).unwrap();
        assert_eq!(text, r#"{"id":1,"op":"close"}"#);
        assert!(!open.is_closed());
        open.on_line(r#"{"id":1,"ok":{}}"#, false).unwrap();
        assert!(open.is_closed());
        assert!(result.try_recv().is_err(), "the process may still crash");
        open.complete_close();
        assert!(matches!(result.try_recv(), Ok(Ok(_))));
    }

    #[test]
    fn detects_an_overdue_report() {
        let mut open = OpenSends::default();
        open.add(send(4, 17));
        assert!(open.check(Instant::now(), REPORT_MAX).is_ok());
        let later = Instant::now() + REPORT_MAX + Duration::from_secs(1);
        let silent = open.check(later, REPORT_MAX).expect_err("long overdue");
        assert!(silent.to_string().contains("record 1"), "{silent}");
    }
}
