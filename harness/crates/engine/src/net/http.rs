//! An HTTP/1.1 client connection on a stream that the caller has opened.
//!
//! `reqwest` opens its own sockets. The callers of this module need theirs: one in another network
//! namespace, one with Kafka's TLS settings, or one whose errors show whether a request was sent.
//! No task is spawned, so dropping a connection closes its socket at once.

use std::error::Error;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Waker};

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;

use super::socket::Io;

/// The reason a request has no response.
#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    /// No byte of the request was written.
    #[error(transparent)]
    NotSent(hyper::Error),
    /// The server may have received the request.
    #[error(transparent)]
    NoResponse(hyper::Error),
    /// The body of the response is incomplete, malformed or too large.
    #[error(transparent)]
    Body(Box<dyn Error + Send + Sync>),
}

/// A persistent connection that carries one request at a time.
pub struct HttpConnection {
    sender: http1::SendRequest<Full<Bytes>>,
    driver: Driver,
}

impl HttpConnection {
    /// Takes over a connected stream. Nothing is written yet.
    ///
    /// # Errors
    /// [`HttpError::NotSent`] if the stream has already failed.
    pub async fn new(stream: Box<dyn Io>) -> Result<Self, HttpError> {
        let (sender, connection) = http1::handshake(TokioIo::new(stream))
            .await
            .map_err(HttpError::NotSent)?;
        let driver = Driver {
            connection: Some(connection),
        };
        Ok(Self { sender, driver })
    }

    /// Returns whether an idle connection is still open and has no unsolicited bytes.
    pub fn is_reusable(&mut self) -> bool {
        self.driver.poll(&mut Context::from_waker(Waker::noop()));
        self.driver.connection.is_some() && self.sender.is_ready()
    }

    /// Sends a request and waits for the status and headers of its response.
    ///
    /// # Errors
    /// If the connection fails, or the response is malformed.
    pub async fn send(&mut self, request: Request<Bytes>) -> Result<Response<Incoming>, HttpError> {
        let response = self.sender.try_send_request(request.map(Full::new));
        self.driver.run_until(response).await.map_err(|mut error| {
            // hyper hands the request back only if it has not begun to write it.
            match error.take_message() {
                Some(_) => HttpError::NotSent(error.into_error()),
                None => HttpError::NoResponse(error.into_error()),
            }
        })
    }

    /// Sends a request and reads its whole response.
    ///
    /// # Errors
    /// As for [`Self::send`], or if the body has more than `body_bytes_max` bytes.
    pub async fn fetch(
        &mut self,
        request: Request<Bytes>,
        body_bytes_max: usize,
    ) -> Result<Response<Bytes>, HttpError> {
        let (head, body) = self.send(request).await?.into_parts();
        let body = Limited::new(body, body_bytes_max).collect();
        let body = self.driver.run_until(body).await.map_err(HttpError::Body)?;
        Ok(Response::from_parts(head, body.to_bytes()))
    }
}

type Stream = TokioIo<Box<dyn Io>>;

/// The half of a connection that reads and writes the stream, but only while it is polled.
struct Driver {
    /// `None` once the connection has closed.
    connection: Option<http1::Connection<Stream, Full<Bytes>>>,
}

impl Driver {
    fn poll(&mut self, context: &mut Context<'_>) {
        // An error also reaches the request in flight, which reports it.
        if let Some(connection) = &mut self.connection
            && Pin::new(connection).poll(context).is_ready()
        {
            self.connection = None;
        }
    }

    async fn run_until<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        poll_fn(|context| {
            self.poll(context);
            work.as_mut().poll(context)
        })
        .await
    }
}
