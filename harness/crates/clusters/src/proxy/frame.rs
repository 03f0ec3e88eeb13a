//! Reads, writes and edits length-prefixed Kafka messages.

use std::io;
use std::ops::Range;

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::messages::ResponseHeader;
use kafka_protocol::protocol::buf::{ByteBuf, NotEnoughBytesError};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Above Kafka's default `socket.request.max.bytes` of 100 MiB.
const FRAME_BYTES_MAX: usize = 128 << 20;
const LENGTH_BYTES: usize = 4;
/// Enough to read most messages with one system call.
const READ_BYTES_MIN: usize = 32 << 10;
/// Far more topics or partitions than any message has.
const ARRAY_LENGTH_MAX: usize = 1 << 20;

/// Splits a stream into messages.
pub struct FrameReader<R> {
    stream: R,
    buffer: BytesMut,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    pub fn new(stream: R) -> Self {
        Self {
            stream,
            buffer: BytesMut::new(),
        }
    }

    /// Reads one message and strips its length. Canceling the call loses no data.
    pub async fn read(&mut self) -> io::Result<Bytes> {
        loop {
            let length = self
                .buffer
                .first_chunk()
                .map_or(0, |it| u32::from_be_bytes(*it)) as usize;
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
pub async fn write_frame(to: &mut (impl AsyncWrite + Unpin), frame: &[u8]) -> io::Result<()> {
    let length = u32::try_from(frame.len())
        .map_err(io::Error::other)?
        .to_be_bytes();
    to.write_all_buf(&mut Buf::chain(&length[..], frame))
        .await?;
    // A TLS stream keeps what the socket had no room for.
    to.flush().await
}

/// A message that is being decoded, and whose array lengths may be false.
///
/// The decoder reserves an array at once if the bytes that remain could hold one byte per element. An
/// element takes hundreds of bytes in memory, so a large frame could still ask for more than the machine
/// has, which aborts the process. This buffer therefore never admits to more than [`ARRAY_LENGTH_MAX`]
/// remaining bytes, although a longer field can still be taken from it.
pub struct Untrusted {
    rest: Bytes,
}

impl Untrusted {
    pub fn new(frame: &Bytes) -> Self {
        Self {
            rest: frame.clone(),
        }
    }
}

impl Buf for Untrusted {
    fn remaining(&self) -> usize {
        self.rest.len().min(ARRAY_LENGTH_MAX)
    }

    fn chunk(&self) -> &[u8] {
        &self.rest[..self.remaining()]
    }

    fn advance(&mut self, count: usize) {
        self.rest.advance(count);
    }
}

impl ByteBuf for Untrusted {
    fn peek_bytes(&mut self, range: Range<usize>) -> Bytes {
        self.rest.peek_bytes(range)
    }

    fn get_bytes(&mut self, size: usize) -> Bytes {
        self.rest.get_bytes(size)
    }

    fn try_get_bytes(&mut self, size: usize) -> Result<Bytes, NotEnoughBytesError> {
        self.rest.try_get_bytes(size)
    }
}

/// Returns the body of a response, unless it cannot be decoded.
pub fn decode<R: Decodable + HeaderVersion>(frame: &Bytes, version: i16) -> Option<R> {
    let mut body = Untrusted::new(frame);
    ResponseHeader::decode(&mut body, R::header_version(version)).ok()?;
    R::decode(&mut body, version).ok()
}

/// Returns the response with this `correlation` id and `body`, unless `version` cannot express it.
pub fn encode<R: Encodable + HeaderVersion>(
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
pub fn edit<R: Decodable + Encodable + HeaderVersion>(
    frame: &Bytes,
    version: i16,
    change: impl FnOnce(&mut R) -> bool,
) -> Option<Bytes> {
    let mut body = Untrusted::new(frame);
    ResponseHeader::decode(&mut body, R::header_version(version)).ok()?;
    let header = &frame[..frame.len() - body.rest.len()];
    let mut response = R::decode(&mut body, version).ok()?;
    if body.has_remaining() || !change(&mut response) {
        return None;
    }
    let mut edited = BytesMut::from(header);
    response.encode(&mut edited, version).ok()?;
    Some(edited.freeze())
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::FetchResponse;
    use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};

    use super::*;

    #[test]
    fn a_large_frame_cannot_claim_an_element_for_each_of_its_bytes() {
        let count = 2 * ARRAY_LENGTH_MAX;
        // In version 4, the topics follow the throttle time.
        let frame = [&[0; 4][..], &(count as u32).to_be_bytes(), &vec![0; count]].concat();
        let error = FetchResponse::decode(&mut Untrusted::new(&frame.into()), 4).unwrap_err();
        assert!(error.to_string().starts_with("Array length"), "{error}");
    }

    #[test]
    fn records_may_be_longer_than_any_array() {
        let records = Bytes::from(vec![7; 2 * ARRAY_LENGTH_MAX]);
        let partition = PartitionData::default().with_records(Some(records));
        let topic = FetchableTopicResponse::default().with_partitions(vec![partition; 2]);
        let response = FetchResponse::default().with_responses(vec![topic]);
        assert!(decode(&encode(1, 12, &response).unwrap(), 12) == Some(response));
    }
}
