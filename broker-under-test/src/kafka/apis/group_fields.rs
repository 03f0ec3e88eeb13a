//! Fields that several consumer group requests share.

use bytes::Bytes;

use crate::core::messages::consumer_groups::{MemberIdentity, Sender};
use crate::kafka::reader::{Reader, WireError};

pub(super) fn sender(reader: &mut Reader, has_instance_id: bool) -> Result<Sender, WireError> {
    Ok(Sender {
        group: reader.string("group_id")?,
        generation: reader.i32("generation_id")?,
        member: identity(reader, has_instance_id)?,
    })
}

pub(super) fn identity(
    reader: &mut Reader,
    has_instance_id: bool,
) -> Result<MemberIdentity, WireError> {
    Ok(MemberIdentity {
        id: reader.string("member_id")?,
        instance_id: if has_instance_id {
            reader.nullable_string("group_instance_id")?
        } else {
            None
        },
    })
}

/// Reads a subscription or an assignment. It is copied because the group outlives the request
/// buffer and its memory reservation.
pub(super) fn named_bytes(reader: &mut Reader) -> Result<(String, Bytes), WireError> {
    let name = reader.string("name")?;
    let bytes = reader.nullable_bytes("data")?.unwrap_or_default();
    reader.tags()?;
    Ok((name, Bytes::copy_from_slice(&bytes)))
}
