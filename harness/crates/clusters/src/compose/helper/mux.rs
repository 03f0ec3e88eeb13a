//! Carries many channels over the helper container's standard input and output, with yamux.
//!
//! Each channel has its own flow control, so a paused broker stalls only the connections to it.
//! Only the harness opens channels.

use std::future::poll_fn;
use std::io;
use std::task::Poll;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::sync::{mpsc, oneshot};
use tokio_util::compat::{Compat, FuturesAsyncReadCompatExt, TokioAsyncReadCompatExt};
use yamux::{Config, Connection, Mode, Stream};

/// yamux ends the whole connection at its limit, so this is more than a process has sockets.
const CHANNELS_MAX: usize = 1 << 20;

/// The harness's end of the stream. Clones share it.
#[derive(Clone)]
pub(super) struct Mux {
    requests: mpsc::UnboundedSender<oneshot::Sender<Stream>>,
}

impl Mux {
    /// Spawns a task that drives `pipes` until they close.
    pub(super) fn start(pipes: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) -> Mux {
        let (requests, receiver) = mpsc::unbounded_channel();
        tokio::spawn(open_on_request(connection(pipes, Mode::Client), receiver));
        Mux { requests }
    }

    /// Opens a channel, which the other end sees with its first message. Returns `None` if the
    /// stream has closed.
    pub(super) async fn open(&self) -> Option<Channel> {
        let (reply, stream) = oneshot::channel();
        self.requests.send(reply).ok()?;
        stream.await.ok().map(Channel::new)
    }
}

/// Passes each channel that the harness opens to `accept`, until `pipes` close.
pub(super) async fn accept_all(
    pipes: impl AsyncRead + AsyncWrite + Unpin,
    mut accept: impl FnMut(Channel),
) {
    let mut connection = connection(pipes, Mode::Server);
    while let Some(Ok(stream)) = poll_fn(|context| connection.poll_next_inbound(context)).await {
        accept(Channel::new(stream));
    }
}

fn connection<T: AsyncRead + AsyncWrite + Unpin>(pipes: T, mode: Mode) -> Connection<Compat<T>> {
    let mut config = Config::default();
    config.set_max_connection_receive_window(None);
    config.set_max_num_streams(CHANNELS_MAX);
    Connection::new(pipes.compat(), config, mode)
}

/// A connection moves data only while it is polled for inbound streams. The helper opens none, so
/// that poll is ready only when the connection has ended.
async fn open_on_request<T: AsyncRead + AsyncWrite + Unpin>(
    mut connection: Connection<Compat<T>>,
    mut requests: mpsc::UnboundedReceiver<oneshot::Sender<Stream>>,
) {
    loop {
        let reply = tokio::select! {
            Some(reply) = requests.recv() => reply,
            _ = poll_fn(|context| connection.poll_next_inbound(context)) => return,
        };
        let opened = poll_fn(|context| match connection.poll_next_inbound(context) {
            Poll::Ready(_) => Poll::Ready(None),
            Poll::Pending => connection.poll_new_outbound(context).map(Result::ok),
        });
        let Some(stream) = opened.await else { return };
        // The caller may have timed out.
        let _ = reply.send(stream);
    }
}

/// A stream of JSON lines, which may be followed by raw bytes. Dropping it closes the other end.
pub(super) struct Channel {
    stream: BufReader<Compat<Stream>>,
}

impl Channel {
    fn new(stream: Stream) -> Channel {
        let stream = BufReader::new(stream.compat());
        Channel { stream }
    }

    pub(super) async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(message)?;
        line.push(b'\n');
        self.stream.write_all(&line).await
    }

    /// Returns the next message, or `None` once the channel is closed.
    pub(super) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<Option<T>> {
        let mut line = Vec::new();
        self.stream.read_until(b'\n', &mut line).await?;
        if !line.ends_with(b"\n") {
            return Ok(None);
        }
        Ok(Some(serde_json::from_slice(&line)?))
    }

    /// Copies bytes in both directions until either side closes.
    pub(super) async fn relay(self, socket: impl AsyncRead + AsyncWrite) {
        let (mut from_channel, mut to_channel) = tokio::io::split(self.stream);
        let (mut from_socket, mut to_socket) = tokio::io::split(socket);
        let outbound = async {
            if tokio::io::copy(&mut from_socket, &mut to_channel)
                .await
                .is_err_and(is_closed)
            {
                // The inbound copy ends too, once it has delivered what the other end sent.
                std::future::pending().await
            }
        };
        tokio::select! {
            () = outbound => {}
            _ = tokio::io::copy(&mut from_channel, &mut to_socket) => {}
        }
    }
}

/// Returns whether yamux refused a write because its channel is closed.
fn is_closed(error: io::Error) -> bool {
    error.kind() == io::ErrorKind::WriteZero
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::task::JoinHandle;

    use super::*;

    struct Ends {
        harness: Mux,
        helper: JoinHandle<()>,
        accepted: mpsc::UnboundedReceiver<Channel>,
    }

    impl Ends {
        fn start() -> Ends {
            let (near, far) = tokio::io::duplex(1024);
            let (accept, accepted) = mpsc::unbounded_channel();
            Ends {
                harness: Mux::start(near),
                helper: tokio::spawn(accept_all(far, move |channel| drop(accept.send(channel)))),
                accepted,
            }
        }

        /// Returns the harness's and the helper's end of a new channel.
        async fn channel(&mut self) -> (Channel, Channel) {
            let mut near = self.harness.open().await.unwrap();
            near.send(&"hello").await.unwrap();
            let mut far = self.accepted.recv().await.unwrap();
            assert_eq!(text(&mut far).await.as_deref(), Some("hello"));
            (near, far)
        }
    }

    async fn text(channel: &mut Channel) -> Option<String> {
        channel.receive().await.unwrap()
    }

    #[tokio::test]
    async fn a_stalled_channel_loses_nothing_and_does_not_block_others() {
        let mut ends = Ends::start();
        let (mut flooded, mut stalled) = ends.channel().await;
        // Several times the window of a channel.
        let flood = Vec::from_iter((0..1 << 20).map(|index: u32| (index % 251) as u8));
        let sent = flood.clone();
        let flooding = tokio::spawn(async move { flooded.stream.write_all(&sent).await });

        let (mut near, mut far) = ends.channel().await;
        far.send(&"pong").await.unwrap();
        drop(far);
        assert_eq!(text(&mut near).await.as_deref(), Some("pong"));
        assert_eq!(text(&mut near).await, None);
        assert!(!flooding.is_finished());

        let mut received = Vec::new();
        stalled.stream.read_to_end(&mut received).await.unwrap();
        assert!(received == flood, "received {} bytes", received.len());
    }

    #[tokio::test]
    async fn a_relay_delivers_the_last_bytes_of_a_closed_channel() {
        let mut ends = Ends::start();
        let (near, mut far) = ends.channel().await;
        far.stream.write_all(b"goodbye").await.unwrap();
        drop(far);
        // This round trip is behind the close, which has therefore arrived.
        let (mut other_near, mut other_far) = ends.channel().await;
        other_far.send(&"pong").await.unwrap();
        text(&mut other_near).await;

        let (mut client, socket) = tokio::io::duplex(1);
        client.write_all(b"?").await.unwrap();
        tokio::spawn(near.relay(socket));
        let mut received = String::new();
        client.read_to_string(&mut received).await.unwrap();
        assert_eq!(received, "goodbye");
    }

    #[tokio::test]
    async fn a_thousand_channels_stay_open_until_the_helper_exits() {
        let mut ends = Ends::start();
        let mut channels = Vec::new();
        for _ in 0..1000 {
            let (near, mut far) = ends.channel().await;
            far.send(&"open").await.unwrap();
            channels.push((near, far));
        }
        for (near, _) in &mut channels {
            assert_eq!(text(near).await.as_deref(), Some("open"));
        }
        ends.helper.abort();
        for (near, _) in &mut channels {
            assert_eq!(text(near).await, None);
        }
        assert!(ends.harness.open().await.is_none());
    }
}
