//! Socket operations with deadlines, shared by all protocols.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{Instant, timeout_at};

use super::error::{TransportError, harness_error, is_local_exhaustion, lost, not_sent};

/// The connect timeout. It is short so that a dropped SYN does not use the whole request timeout.
pub const CONNECT_MAX: Duration = Duration::from_millis(1000);

/// A socket, or a tunnel to one.
pub trait Io: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Io for T {}

/// Connects a newly opened socket.
///
/// # Errors
/// A harness failure if the socket could not be opened, and a definite one if the peer is unreachable.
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

/// Writes a request.
///
/// # Errors
/// If the connection fails or `deadline` passes. That is definite only if the socket accepted no byte.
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
