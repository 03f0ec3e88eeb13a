//! Decodes the response of a faulty broker with `kafka-protocol`, in bounded memory.

use bytes::{Bytes, TryGetError};
use kafka_protocol::messages::ResponseHeader;
use kafka_protocol::protocol::{Decodable, HeaderVersion};
use plimsoll_broker::kafka::Untrusted;

use super::reader::Malformed;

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
