//! Multiplexes channels over the helper container's standard input and output.
//!
//! A frame is a channel id, a length (both big-endian `u32`) and a payload. The first frame with a
//! new id opens that channel, and an empty frame closes it. Only the harness opens channels.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex};

use plimsoll_engine::mutex::lock;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::sync::mpsc::{self, Receiver, Sender, UnboundedReceiver, UnboundedSender};

const FRAME_BYTES_MAX: u32 = 16 << 20;
const CHUNK_BYTES: usize = 32 << 10;
/// A channel that falls this many frames behind is closed. Waiting for it would let one paused
/// broker stall the connections to all others.
const BACKLOG_MAX: usize = 8192;

type Frame = (u32, Vec<u8>);

#[derive(Default)]
struct Table {
    open: HashMap<u32, Sender<Vec<u8>>>,
    last_id: u32,
    disconnected: bool,
}

/// One end of the stream.
#[derive(Clone)]
pub struct Mux {
    table: Arc<Mutex<Table>>,
    outgoing: UnboundedSender<Frame>,
}

/// An ordered, bidirectional message channel. Dropping it closes the other end.
pub struct Channel {
    id: u32,
    mux: Mux,
    incoming: Receiver<Vec<u8>>,
}

impl Mux {
    /// Spawns the reader and the writer. The receiver yields the channels that the other end opens,
    /// and ends with the stream.
    pub fn start(
        input: impl AsyncRead + Unpin + Send + 'static,
        output: impl AsyncWrite + Unpin + Send + 'static,
    ) -> (Mux, UnboundedReceiver<Channel>) {
        let (outgoing, frames) = mpsc::unbounded_channel();
        let (accept, accepted) = mpsc::unbounded_channel();
        let mux = Mux {
            table: Arc::default(),
            outgoing,
        };
        let reader = mux.clone();
        tokio::spawn(async move {
            tokio::select! {
                _ = reader.read_frames(input, accept) => {}
                _ = write_frames(output, frames) => {}
            }
            let mut table = lock(&reader.table);
            table.disconnected = true;
            table.open.clear();
        });
        (mux, accepted)
    }

    /// Opens a channel by sending its first message.
    pub fn open(&self, message: Vec<u8>) -> Channel {
        // The lock is held while sending, so that ids reach the other end in ascending order.
        let mut table = lock(&self.table);
        let id = table.last_id + 1;
        let channel = self.register(&mut table, id);
        channel.send(message);
        channel
    }

    fn register(&self, table: &mut Table, id: u32) -> Channel {
        let (sender, incoming) = mpsc::channel(BACKLOG_MAX);
        table.last_id = id;
        if !table.disconnected {
            table.open.insert(id, sender);
        }
        Channel {
            id,
            mux: self.clone(),
            incoming,
        }
    }

    async fn read_frames(
        &self,
        input: impl AsyncRead + Unpin,
        accept: UnboundedSender<Channel>,
    ) -> io::Result<()> {
        let mut input = BufReader::with_capacity(CHUNK_BYTES, input);
        loop {
            let (id, length) = (input.read_u32().await?, input.read_u32().await?);
            if length > FRAME_BYTES_MAX {
                return Err(io::ErrorKind::InvalidData.into());
            }
            let mut payload = vec![0; length as usize];
            input.read_exact(&mut payload).await?;
            if let Some(opened) = self.deliver(id, payload) {
                accept
                    .send(opened)
                    .map_err(|_| io::ErrorKind::InvalidData)?;
            }
        }
    }

    /// Returns the channel if this frame opened it.
    fn deliver(&self, id: u32, payload: Vec<u8>) -> Option<Channel> {
        let mut table = lock(&self.table);
        let opened = (id > table.last_id).then(|| self.register(&mut table, id));
        let receiver = table.open.get(&id).filter(|_| !payload.is_empty());
        if receiver.is_none_or(|receiver| receiver.try_send(payload).is_err()) {
            table.open.remove(&id);
        }
        opened
    }
}

async fn write_frames(
    mut output: impl AsyncWrite + Unpin,
    mut frames: UnboundedReceiver<Frame>,
) -> io::Result<()> {
    let (mut batch, mut bytes) = (Vec::new(), Vec::new());
    while frames.recv_many(&mut batch, 64).await > 0 {
        bytes.clear();
        for (id, payload) in batch.drain(..) {
            let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
            bytes.extend_from_slice(&id.to_be_bytes());
            bytes.extend_from_slice(&length.to_be_bytes());
            bytes.extend_from_slice(&payload);
        }
        output.write_all(&bytes).await?;
        output.flush().await?;
    }
    Ok(())
}

impl Channel {
    /// Queues a message. A broken stream shows in [`Channel::receive`].
    pub fn send(&self, message: Vec<u8>) {
        let _ = self.mux.outgoing.send((self.id, message));
    }

    /// Returns the next message, or `None` once the channel is closed.
    pub async fn receive(&mut self) -> Option<Vec<u8>> {
        self.incoming.recv().await
    }

    /// Copies bytes in both directions until either side closes.
    pub async fn relay(mut self, stream: impl AsyncRead + AsyncWrite) {
        let (mut reader, mut writer) = tokio::io::split(stream);
        let outbound = async {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(length @ 1..) = reader.read(&mut buffer).await {
                let _ = self.mux.outgoing.send((self.id, buffer[..length].to_vec()));
            }
        };
        let inbound = async {
            while let Some(bytes) = self.incoming.recv().await
                && writer.write_all(&bytes).await.is_ok()
            {}
        };
        tokio::select! { () = outbound => {}, () = inbound => {} }
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        lock(&self.mux.table).open.remove(&self.id);
        self.send(Vec::new());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_stalled_channel_is_closed_without_gaps_and_does_not_block_others() {
        let (near, far) = tokio::io::duplex(1024);
        let (near, far) = (tokio::io::split(near), tokio::io::split(far));
        let (client, _) = Mux::start(near.0, near.1);
        let (_server, mut accepted) = Mux::start(far.0, far.1);
        let message = |n: usize| n.to_be_bytes().to_vec();
        let flooded = client.open(message(0));
        (1..BACKLOG_MAX + 5).for_each(|n| flooded.send(message(n)));
        let mut other = client.open(b"ping".to_vec());

        let mut stalled = accepted.recv().await.expect("the first channel");
        accepted
            .recv()
            .await
            .expect("the second")
            .send(b"pong".to_vec());
        assert_eq!(other.receive().await, Some(b"pong".to_vec()));
        assert_eq!(other.receive().await, None);
        for n in 0..BACKLOG_MAX {
            assert_eq!(stalled.receive().await, Some(message(n)));
        }
        assert_eq!(stalled.receive().await, None);
    }
}
