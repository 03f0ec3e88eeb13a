//! Reads the length-prefixed frames of the Kafka protocol.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt};

/// Size limit for a response.
const FRAME_BYTES_MAX: usize = 64 * 1024 * 1024;

#[derive(Debug, thiserror::Error)]
#[error("invalid frame length {0}")]
struct InvalidLength(i32);

/// Returns whether [`read_frame`] failed because of the length that the peer announced.
pub(crate) fn is_invalid_length(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|e| e.is::<InvalidLength>())
}

/// Returns whether [`read_frame`] failed because the peer sent a TLS alert or handshake record.
pub(crate) fn is_tls_record(error: &io::Error) -> bool {
    let length = error.get_ref().and_then(|inner| inner.downcast_ref());
    length.is_some_and(|InvalidLength(length)| matches!(length.to_be_bytes(), [21 | 22, 3, ..]))
}

/// Reads a length-prefixed Kafka frame into `frame`.
pub(crate) async fn read_frame(
    stream: &mut (impl AsyncRead + Unpin),
    frame: &mut Vec<u8>,
) -> io::Result<()> {
    let announced = stream.read_i32().await?;
    let length = usize::try_from(announced)
        .ok()
        .filter(|length| *length <= FRAME_BYTES_MAX);
    let invalid = || io::Error::new(io::ErrorKind::InvalidData, InvalidLength(announced));
    let length = length.ok_or_else(invalid)?;
    frame.clear();
    // Allocate as bytes arrive instead of trusting the announced length.
    let got = stream
        .take(u64::try_from(length).unwrap_or(0))
        .read_to_end(frame)
        .await?;
    if got < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(())
}
