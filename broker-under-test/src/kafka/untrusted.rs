//! A buffer from which `kafka-protocol` can decode the message of a faulty peer in bounded memory.

use std::ops::Range;

use bytes::{Buf, Bytes};
use kafka_protocol::protocol::buf::{ByteBuf, NotEnoughBytesError};

/// Far more topics or partitions than any message has.
const ARRAY_LENGTH_MAX: usize = 1 << 20;

/// A message that is being decoded, and whose array lengths may be false.
///
/// The decoder reserves an array at once if the bytes that remain could hold one byte per element. An
/// element takes hundreds of bytes in memory, so a large frame could still ask for more than the machine
/// has, which aborts the process. This buffer therefore never admits to more than 2^20
/// remaining bytes, although a longer field can still be taken from it.
pub struct Untrusted {
    rest: Bytes,
    fields_left: usize,
}

impl Untrusted {
    /// Starts to read `frame`.
    pub fn new(frame: &Bytes) -> Self {
        Self::with_field_limit(frame, usize::MAX)
    }

    /// Starts to read `frame`, which appears to end after about `fields_max` numbers and lengths. That
    /// bounds the memory of all its arrays together.
    pub fn with_field_limit(frame: &Bytes, fields_max: usize) -> Self {
        Self {
            rest: frame.clone(),
            fields_left: fields_max,
        }
    }

    /// Returns the true number of bytes that remain.
    pub fn unread_bytes(&self) -> usize {
        self.rest.len()
    }
}

impl Buf for Untrusted {
    fn remaining(&self) -> usize {
        self.rest.len().min(ARRAY_LENGTH_MAX).min(self.fields_left)
    }

    fn chunk(&self) -> &[u8] {
        &self.rest[..self.remaining()]
    }

    fn advance(&mut self, count: usize) {
        self.rest.advance(count);
        self.fields_left = self.fields_left.saturating_sub(1);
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
    use kafka_protocol::protocol::{Decodable, Encodable};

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

    #[test]
    fn the_field_limit_covers_all_arrays_together() {
        let topic = FetchableTopicResponse::default().with_partitions(vec![Default::default(); 10]);
        let response = FetchResponse::default().with_responses(vec![topic; 10]);
        let mut frame = bytes::BytesMut::new();
        response.encode(&mut frame, 4).unwrap();
        let frame = frame.freeze();
        let decode = |fields_max| {
            FetchResponse::decode(&mut Untrusted::with_field_limit(&frame, fields_max), 4)
        };
        assert!(decode(100).is_err());
        assert!(decode(1000).is_ok());
    }
}
