//! Reads, writes and edits length-prefixed Kafka messages.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::messages::ResponseHeader;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion};
use plimsoll_broker::kafka::Untrusted;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Above Kafka's default `socket.request.max.bytes` of 100 MiB.
const FRAME_BYTES_MAX: usize = 128 << 20;
const LENGTH_BYTES: usize = 4;
/// Enough to read most messages with one system call.
const READ_BYTES_MIN: usize = 32 << 10;

/// Splits a stream into messages.
pub struct FrameReader<R> {
    stream: R,
    buffer: BytesMut,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// Starts at the beginning of a message.
    pub fn new(stream: R) -> Self {
        Self {
            stream,
            buffer: BytesMut::new(),
        }
    }

    /// Reads one message and strips its length. Canceling the call loses no data.
    ///
    /// # Errors
    /// If the stream fails or ends, or the length is invalid.
    pub async fn read(&mut self) -> io::Result<Bytes> {
        loop {
            let length = self
                .buffer
                .first_chunk()
                .map_or(0, |bytes| u32::from_be_bytes(*bytes)) as usize;
            if length > FRAME_BYTES_MAX {
                return Err(io::Error::other("not the Kafka protocol"));
            }
            let missing = (LENGTH_BYTES + length).saturating_sub(self.buffer.len());
            if missing == 0 {
                self.buffer.advance(LENGTH_BYTES);
                return Ok(self.buffer.split_to(length).freeze());
            }
            self.buffer.reserve(missing.max(READ_BYTES_MIN));
            if self.stream.read_buf(&mut self.buffer).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}

/// Writes one message, preceded by its length.
///
/// # Errors
/// If the stream fails.
pub async fn write_frame(to: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    let length = u32::try_from(frame.len())
        .map_err(io::Error::other)?
        .to_be_bytes();
    to.write_all_buf(&mut Buf::chain(&length[..], frame))
        .await?;
    // A TLS stream keeps what the socket had no room for.
    to.flush().await
}

/// Returns the body of a response, unless it cannot be decoded.
pub(crate) fn decode<R: Decodable + HeaderVersion>(frame: &Bytes, version: i16) -> Option<R> {
    let mut body = Untrusted::new(frame);
    ResponseHeader::decode(&mut body, R::header_version(version)).ok()?;
    R::decode(&mut body, version).ok()
}

/// Returns the response with this `correlation` id and `body`, unless `version` cannot express it.
pub(crate) fn encode<R: Encodable + HeaderVersion>(
    correlation: i32,
    version: i16,
    body: &R,
) -> Option<Bytes> {
    let mut frame = BytesMut::new();
    let header = ResponseHeader::default().with_correlation_id(correlation);
    header.encode(&mut frame, R::header_version(version)).ok()?;
    body.encode(&mut frame, version).ok()?;
    Some(frame.freeze())
}

/// Returns a response after `change`, or `None` if it cannot be decoded or `change` returns false.
pub(crate) fn edit<R: Decodable + Encodable + HeaderVersion>(
    frame: &Bytes,
    version: i16,
    change: impl FnOnce(&mut R) -> bool,
) -> Option<Bytes> {
    let mut body = Untrusted::new(frame);
    ResponseHeader::decode(&mut body, R::header_version(version)).ok()?;
    edit_body(frame, body, version, change)
}

/// Returns the message in `frame` after `change`. `body` is what follows its header.
pub(crate) fn edit_body<M: Decodable + Encodable>(
    frame: &Bytes,
    mut body: Untrusted,
    version: i16,
    change: impl FnOnce(&mut M) -> bool,
) -> Option<Bytes> {
    let header = &frame[..frame.len() - body.unread_bytes()];
    let mut message = M::decode(&mut body, version).ok()?;
    if body.has_remaining() || !change(&mut message) {
        return None;
    }
    let mut edited = BytesMut::from(header);
    message.encode(&mut edited, version).ok()?;
    Some(edited.freeze())
}
