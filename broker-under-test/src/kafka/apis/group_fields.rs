//! Fields that several consumer group requests share.

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use crate::core::messages::consumer_groups::MemberIdentity;
use crate::kafka::body::text;

pub(super) fn identity(id: &StrBytes, instance_id: Option<&StrBytes>) -> MemberIdentity {
    MemberIdentity {
        id: text(id),
        instance_id: instance_id.map(text),
    }
}

/// Copies a subscription or an assignment, because the group outlives the request buffer and its
/// memory reservation.
pub(super) fn named_bytes(name: &StrBytes, bytes: &Bytes) -> (String, Bytes) {
    (text(name), Bytes::copy_from_slice(bytes))
}
