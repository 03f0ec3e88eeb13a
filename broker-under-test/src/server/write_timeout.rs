//! A write timeout for streams, so that a peer that stops reading cannot hold memory indefinitely.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

/// Maximum time that a write may block without progress.
pub(crate) const WRITE_TIMEOUT: Duration = Duration::from_secs(15);

/// A stream wrapper whose writes fail if they block for too long.
pub(crate) struct WriteTimeout<S> {
    stream: S,
    /// The timer, set while a write is blocked.
    timer: Option<Pin<Box<Sleep>>>,
    timeout: Duration,
}

impl<S> WriteTimeout<S> {
    /// Wraps `stream` with a timeout of [`WRITE_TIMEOUT`].
    pub(crate) fn new(stream: S) -> Self {
        Self::with_timeout(stream, WRITE_TIMEOUT)
    }

    fn with_timeout(stream: S, timeout: Duration) -> Self {
        Self {
            stream,
            timer: None,
            timeout,
        }
    }

    /// Passes a poll result through, or fails if the write has been pending for too long.
    fn check_timeout<T>(
        &mut self,
        cx: &mut Context<'_>,
        written: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if written.is_ready() {
            self.timer = None;
            return written;
        }
        let timeout = self.timeout;
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(timeout)));
        ready!(timer.as_mut().poll(cx));
        timer.as_mut().reset(Instant::now() + timeout);
        let message = format!("write timed out: the peer has read nothing for {timeout:?}");
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, message)))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WriteTimeout<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.check_timeout(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, slices);
        self.check_timeout(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        self.check_timeout(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = Pin::new(&mut self.stream).poll_shutdown(cx);
        self.check_timeout(cx, closed)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WriteTimeout<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, into)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn times_out_for_a_stalled_reader_but_not_a_slow_one() {
        let (writer, mut reader) = duplex(4);
        let mut writer = WriteTimeout::with_timeout(writer, Duration::from_secs(2));
        let slow = tokio::spawn(async move {
            let mut some = [0; 4];
            for _ in 0..5 {
                tokio::time::sleep(Duration::from_millis(5)).await;
                reader.read_exact(&mut some).await.expect("written");
            }
            reader
        });
        writer.write_all(&[7; 20]).await.expect("the peer reads");
        let _unread = slow.await.expect("no panic");
        writer.write_all(&[7; 4]).await.expect("enough space");
        let rejected = writer.write_all(&[7; 4]).await.expect_err("a timeout");
        assert_eq!(rejected.kind(), io::ErrorKind::TimedOut);
    }
}
