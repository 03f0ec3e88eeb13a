//! Forwards the messages of one connection.

use std::collections::VecDeque;
use std::io;
use std::sync::Mutex;
use std::time::Instant;

use bytes::Bytes;
use kafka_protocol::messages::MetadataResponse;
use plimsoll_engine::mutex::lock;
use plimsoll_nemesis::faults::Api;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::frame::{FrameReader, decode, write_frame};
use super::recorder::OpenRequest;
use super::rejection::RejectedWrite;
use super::request::Request;
use super::rewrite::Endpoints;
use super::tap::{Interruption, Tap};
use super::tracer::{ConnectionTracer, OpenCalls};

/// Limit on tracked requests. Requests with acks=0 get no response, so the oldest are evicted.
const PENDING_MAX: usize = 1 << 16;

/// Forwards messages, replaces broker addresses with `endpoints`, and applies the faults of `tap`.
///
/// Ends when either side closes. Waiting for both would pile up sockets to a paused broker.
pub async fn relay(
    mut client: TcpStream,
    broker: impl AsyncRead + AsyncWrite,
    endpoints: &Endpoints,
    tap: Option<&Tap>,
) -> io::Result<()> {
    let (from_client, to_client) = client.split();
    let (from_broker, mut to_broker) = tokio::io::split(broker);
    let mut from_broker = FrameReader::new(from_broker);
    let connection = Connection {
        endpoints,
        tap,
        tracer: tap.and_then(|it| it.tracer.connect(&it.route)),
        pending: Mutex::default(),
    };
    let interruption = tokio::select! {
        end = connection.copy_requests(FrameReader::new(from_client), &mut to_broker) => end?,
        end = connection.copy_responses(&mut from_broker, to_client) => end?,
    };
    // The client's later requests are discarded, so none can overtake a held request.
    drop(connection);
    client.set_zero_linger()?;
    drop(client);
    if let Interruption::Hold(held) = interruption {
        held.deliver(from_broker, to_broker).await;
    }
    Ok(())
}

struct Connection<'a> {
    endpoints: &'a Endpoints,
    tap: Option<&'a Tap>,
    tracer: Option<ConnectionTracer>,
    pending: Mutex<VecDeque<Pending>>,
}

struct Pending {
    request: Request,
    rejection: Option<RejectedWrite>,
    /// The request, if it is a read that a fault may yet reject.
    read: Option<Bytes>,
    recorded: Option<OpenRequest>,
    traced: Option<OpenCalls>,
}

impl Connection<'_> {
    async fn copy_requests(
        &self,
        mut from: FrameReader<impl AsyncRead + Unpin>,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<Interruption> {
        loop {
            let frame = from.read().await?;
            let mut request = Request::parse(&frame)?;
            let record = |tap: &Tap| {
                tap.recorder
                    .as_ref()?
                    .record(&tap.route.broker, &request, &frame)
            };
            let recorded = self.tap.and_then(record);
            let mut traced = self.tracer.as_ref().map(|it| it.open(&request, &frame));
            if let Some(tap) = self.active_tap()
                && let Some(mut interruption) = tap.on_request(&mut request, &frame).await
            {
                if let Interruption::Hold(held) = &mut interruption {
                    traced.iter_mut().for_each(OpenCalls::forwarded);
                    held.entries = traced.and_then(OpenCalls::into_entries);
                }
                return Ok(interruption);
            }
            let is_read = request.fault_api().is_some_and(Api::is_read);
            let tap = self.active_tap();
            let rejection = tap
                .filter(|_| !is_read)
                .and_then(|tap| tap.reject_write(&request, &frame, traced.as_ref()));
            if rejection.as_ref().is_none_or(RejectedWrite::is_partial) {
                traced.iter_mut().for_each(OpenCalls::forwarded);
            }
            let frame = rejection.as_ref().map_or(frame, |it| it.substitute.clone());
            self.remember(Pending {
                request,
                rejection,
                read: (is_read && tap.is_some()).then(|| frame.clone()),
                recorded,
                traced,
            });
            write_frame(&mut to, &frame).await?;
        }
    }

    async fn copy_responses(
        &self,
        from: &mut FrameReader<impl AsyncRead + Unpin>,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<Interruption> {
        loop {
            let idle_since = Instant::now();
            match self.transform(from.read().await?, idle_since).await {
                Some(frame) => write_frame(&mut to, &frame).await?,
                None => return Ok(Interruption::Reset),
            }
        }
    }

    /// Returns the response for the client, or `None` to reset the connection instead. The previous
    /// response was passed on at `idle_since`.
    async fn transform(&self, frame: Bytes, idle_since: Instant) -> Option<Bytes> {
        let mut requests = std::iter::from_fn(|| lock(&self.pending).pop_front());
        // A malformed response is passed on, so that the client reports what the broker sent.
        let Some(pending) = requests.find(|it| it.request.has_response(&frame)) else {
            return Some(frame);
        };
        let (request, rejection) = (&pending.request, pending.rejection.as_ref());
        let frame = match rejection {
            Some(rejection) => rejection.response(request, &frame)?,
            None => frame,
        };
        let frame = self.endpoints.rewrite(request, &frame).unwrap_or(frame);
        if let Some(tap) = self.tap
            && request.is(Api::Metadata)
            && let Some(metadata) = decode::<MetadataResponse>(&frame, request.version)
        {
            if let Some(tracer) = &self.tracer {
                tracer.topic_names.learn(&metadata);
            }
            tap.leaders.observe(metadata);
        }
        let mut traced = self.tracer.as_ref().zip(pending.traced);
        let was_forwarded = rejection.is_none_or(RejectedWrite::is_partial);
        if let Some((tracer, open)) = traced.as_mut().filter(|_| was_forwarded) {
            tracer.applied(open, request, &frame);
        }
        let mut response = frame;
        if let Some(tap) = self.active_tap() {
            let queued = idle_since.saturating_duration_since(request.received);
            tap.transit(request, queued).await?;
            let falsify = |read: Bytes| tap.falsify_read(request, &read, &response);
            response = match pending.read.and_then(falsify) {
                Some(falsified) => falsified,
                None if rejection.is_some() => response,
                None => tap.on_response(request, response).await?,
            };
        }
        if let Some(recorded) = pending.recorded {
            recorded.complete(request, &response);
        }
        if let Some((tracer, open)) = traced {
            tracer.replied(open, request, &response);
        }
        Some(response)
    }

    fn active_tap(&self) -> Option<&Tap> {
        self.tap.filter(|tap| !tap.rules.lock().is_empty())
    }

    fn remember(&self, request: Pending) {
        let mut pending = lock(&self.pending);
        if pending.len() == PENDING_MAX {
            pending.pop_front();
        }
        pending.push_back(request);
    }
}
