//! Socket operations with deadlines, shared by all protocols.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{Instant, timeout_at};

use super::error::{TransportError, harness_error, is_local_exhaustion, lost, not_sent};

/// Size limit for a Kafka response.
const FRAME_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The connect timeout. It is short so that a dropped SYN does not use the whole request timeout.
pub const CONNECT_MAX: Duration = Duration::from_millis(1000);

/// Connects a newly opened socket. Failure to open it is a harness failure.
pub async fn connect(
    socket: io::Result<TcpSocket>,
    addr: SocketAddr,
    deadline: Instant,
) -> Result<TcpStream, TransportError> {
    let deadline = deadline.min(Instant::now() + CONNECT_MAX);
    let socket = socket.map_err(|e| harness_error("open a socket", &e))?;
    let reason = match timeout_at(deadline, socket.connect(addr)).await {
        Ok(Ok(stream)) => {
            // A failure here only adds latency.
            let _ = stream.set_nodelay(true);
            return Ok(stream);
        }
        Ok(Err(e)) if is_local_exhaustion(&e) => return Err(harness_error("connect a socket", &e)),
        Ok(Err(e)) => format!("not connected: {e}"),
        Err(_) => "connect timed out".to_owned(),
    };
    Err(not_sent(reason))
}

/// Returns whether an idle connection is still open and has no unsolicited bytes.
pub fn is_reusable(stream: &TcpStream) -> bool {
    stream
        .try_read(&mut [0; 1])
        .is_err_and(|e| e.kind() == io::ErrorKind::WouldBlock)
}

/// Writes a request. An error is definite only if the socket accepted none of its bytes.
pub async fn write(
    stream: &mut TcpStream,
    mut bytes: &[u8],
    deadline: Instant,
) -> Result<(), TransportError> {
    let mut begun = false;
    while !bytes.is_empty() {
        let reason = match timeout_at(deadline, stream.write(bytes)).await {
            Ok(Ok(0)) => "the socket accepted no bytes".to_owned(),
            Ok(Ok(count)) => {
                begun = true;
                bytes = bytes.get(count..).unwrap_or_default();
                continue;
            }
            Ok(Err(e)) if is_local_exhaustion(&e) => {
                return Err(harness_error("write a request", &e));
            }
            Ok(Err(e)) => format!("connection lost: {e}"),
            Err(_) => "timed out writing the request".to_owned(),
        };
        return Err(if begun {
            lost(reason)
        } else {
            not_sent(reason)
        });
    }
    Ok(())
}

#[derive(Debug, thiserror::Error)]
#[error("invalid frame length {0}")]
struct InvalidLength(i32);

/// Returns whether [`read_frame`] failed because of the length that the peer announced.
pub fn is_invalid_length(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|e| e.is::<InvalidLength>())
}

/// Returns whether [`read_frame`] failed because the peer sent a TLS alert or handshake record.
pub fn is_tls_record(error: &io::Error) -> bool {
    let length = error.get_ref().and_then(|inner| inner.downcast_ref());
    length.is_some_and(|InvalidLength(length)| matches!(length.to_be_bytes(), [21 | 22, 3, ..]))
}

/// Reads a length-prefixed Kafka frame into `frame`.
pub async fn read_frame(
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
