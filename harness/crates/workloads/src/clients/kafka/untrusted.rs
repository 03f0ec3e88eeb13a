//! Decodes messages from a faulty peer with `kafka-protocol`, in bounded memory.

use std::ops::Range;

use bytes::{Buf, Bytes, TryGetError};
use kafka_protocol::messages::ResponseHeader;
use kafka_protocol::protocol::buf::{ByteBuf, NotEnoughBytesError};
use kafka_protocol::protocol::{Decodable, HeaderVersion};

use super::reader::Malformed;

/// Far more topics or partitions than any message has.
const ARRAY_LENGTH_MAX: usize = 1 << 20;

/// Decodes a response. `frame` begins with its header.
pub(super) fn message<R: Decodable + HeaderVersion>(
    frame: &[u8],
    version: i16,
) -> Result<R, Malformed> {
    let mut rest = Untrusted::new(&Bytes::copy_from_slice(frame));
    ResponseHeader::decode(&mut rest, R::header_version(version))
        .and_then(|_| R::decode(&mut rest, version))
        .map_err(|error| match error.downcast_ref::<TryGetError>() {
            Some(short) => Malformed::truncated(short.requested, short.available),
            None => Malformed(error.to_string().trim_end().to_owned()),
        })
}

/// A message that is being decoded, and whose array lengths may be false.
///
/// The decoder reserves an array at once if the bytes that remain could hold one byte per element. An
/// element takes hundreds of bytes in memory, so a large frame could still ask for more than the machine
/// has, which aborts the process. This buffer therefore never admits to more than 2^20
/// remaining bytes, although a longer field can still be taken from it.
pub struct Untrusted {
    rest: Bytes,
}

impl Untrusted {
    /// Starts to read `frame`.
    pub fn new(frame: &Bytes) -> Self {
        Self {
            rest: frame.clone(),
        }
    }

    /// Returns the true number of bytes that remain.
    pub fn unread_bytes(&self) -> usize {
        self.rest.len()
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

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::FetchResponse;
    use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
    use kafka_protocol::protocol::Encodable;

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
        let mut frame = bytes::BytesMut::new();
        response.encode(&mut frame, 12).unwrap();
        let decoded = FetchResponse::decode(&mut Untrusted::new(&frame.freeze()), 12);
        assert!(decoded.unwrap() == response);
    }
}
