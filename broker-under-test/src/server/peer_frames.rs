//! Framing of the peer protocol: a magic number, the body length, the call ID and a postcard body.

use bytes::{Buf, BufMut};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt};

use crate::core::ids::CallId;

/// Maximum size of a frame body.
pub(crate) const FRAME_BYTES_MAX: usize = 32 << 20;
/// Starts every frame, so that other protocols are rejected immediately.
const MAGIC: u32 = 0x504c_4d31;
const HEADER_BYTES: usize = 4 + 4 + 8;

/// Appends one frame. Returns `false` and leaves `frames` unchanged if the message is too large.
pub fn append<T: Serialize>(frames: &mut Vec<u8>, call: CallId, message: &T) -> bool {
    let begin = frames.len();
    frames.put_u32(MAGIC);
    frames.put_u32(0);
    frames.put_u64(call);
    let encoded = postcard::to_io(message, &mut *frames).is_ok();
    let body = frames.len() - begin - HEADER_BYTES;
    if encoded
        && body <= FRAME_BYTES_MAX
        && let Ok(length) = u32::try_from(body)
    {
        frames[begin + 4..begin + 8].copy_from_slice(&length.to_be_bytes());
        return true;
    }
    frames.truncate(begin);
    false
}

/// The header of a frame.
#[derive(Clone, Copy, Debug)]
pub struct FrameHeader {
    call: CallId,
    /// Size of the body in bytes.
    pub length: usize,
}

/// Reads one frame. Returns `None` at the end of the stream.
///
/// # Errors
/// Fails on an I/O error or a malformed frame.
pub async fn read<T: DeserializeOwned>(
    from: &mut (impl AsyncRead + Unpin),
) -> std::io::Result<Option<(CallId, T)>> {
    let Some(header) = read_header(from).await? else {
        return Ok(None);
    };
    // Pages become resident only as data arrives.
    let mut body = Vec::with_capacity(header.length);
    from.take(header.length as u64)
        .read_to_end(&mut body)
        .await?;
    if body.len() < header.length {
        return Ok(None);
    }
    decode(header, &body).map(Some)
}

/// Reads a frame header. Returns `None` at the end of the stream.
///
/// # Errors
/// Fails on an I/O error, a wrong magic number or an excessive length.
pub(crate) async fn read_header(
    from: &mut (impl AsyncRead + Unpin),
) -> std::io::Result<Option<FrameHeader>> {
    let mut header = [0; HEADER_BYTES];
    match from.read_exact(&mut header).await {
        Ok(_) => {}
        Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => return Ok(None),
        Err(error) => return Err(error),
    }
    let mut fields = &header[..];
    let (magic, length, call) = (
        fields.get_u32(),
        fields.get_u32() as usize,
        fields.get_u64(),
    );
    if magic != MAGIC || length > FRAME_BYTES_MAX {
        return Err(invalid_data(format!(
            "invalid peer frame (magic {magic:08x}, length {length})"
        )));
    }
    Ok(Some(FrameHeader { call, length }))
}

/// Decodes a frame body.
///
/// # Errors
/// Fails if the body is malformed.
pub fn decode<T: DeserializeOwned>(
    header: FrameHeader,
    body: &[u8],
) -> std::io::Result<(CallId, T)> {
    let message = postcard::from_bytes(body)
        .map_err(|error| invalid_data(format!("invalid peer message: {error}")))?;
    Ok((header.call, message))
}

fn invalid_data(message: String) -> std::io::Error {
    std::io::Error::new(std::io::ErrorKind::InvalidData, message)
}
