//! A connection with or without TLS.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use plimsoll_engine::net::error::{TransportError, io_error, lost};
use plimsoll_engine::net::socket::{self, Io};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::client::TlsStream;

pub enum Stream<S = TcpStream> {
    Plain(S),
    Tls(Box<TlsStream<S>>),
}

impl Stream {
    /// Returns whether an idle connection is still open and has no unsolicited bytes.
    pub fn is_reusable(&mut self) -> bool {
        match self {
            Stream::Plain(stream) => socket::is_reusable(stream),
            // Session tickets and key updates arrive unsolicited, so the read must go through TLS.
            Stream::Tls(stream) => {
                let mut context = Context::from_waker(Waker::noop());
                let read = Pin::new(stream).poll_read(&mut context, &mut ReadBuf::new(&mut [0]));
                read.is_pending()
            }
        }
    }

    /// Writes a request. With TLS every error is indeterminate, because rustls does not say whether
    /// any of its buffer reached the socket.
    pub async fn send(&mut self, bytes: &[u8], deadline: Instant) -> Result<(), TransportError> {
        let stream = match self {
            Stream::Plain(stream) => return socket::write(stream, bytes, deadline).await,
            Stream::Tls(stream) => stream,
        };
        let write = async {
            stream.write_all(bytes).await?;
            stream.flush().await
        };
        let written = timeout_at(deadline, write).await;
        let written = written.map_err(|_| lost("timed out writing the request"))?;
        written.map_err(|e| io_error("write a request", &e))
    }
}

impl<S: Io> Stream<S> {
    fn io(self: Pin<&mut Self>) -> Pin<&mut dyn Io> {
        match self.get_mut() {
            Stream::Plain(stream) => Pin::new(stream),
            Stream::Tls(stream) => Pin::new(stream),
        }
    }
}

impl<S: Io> AsyncRead for Stream<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.io().poll_read(context, buffer)
    }
}

impl<S: Io> AsyncWrite for Stream<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.io().poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.io().poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.io().poll_shutdown(context)
    }
}
