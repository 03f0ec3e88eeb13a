//! Queries the replication status of one PostgreSQL server over a blocking connection.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::BytesMut;
use plimsoll_workloads::clients::registers::ReplicationStatus;

/// A lazily opened connection for status queries.
pub(crate) struct StatusPoller {
    addr: SocketAddr,
    /// The timeout of each connect, read and write.
    timeout: Duration,
    stream: Option<TcpStream>,
}

impl StatusPoller {
    pub(crate) fn new(addr: SocketAddr, timeout: Duration) -> StatusPoller {
        StatusPoller {
            addr,
            timeout,
            stream: None,
        }
    }

    /// Returns the server's replication status. After an error, the next call reconnects.
    pub(crate) fn poll(&mut self) -> io::Result<ReplicationStatus> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => self.connect()?,
        };
        let status = exchange(&mut stream, &ReplicationStatus::query())?;
        self.stream = Some(stream);
        status.ok_or_else(|| io::Error::other("the status query returned no row"))
    }

    fn connect(&self) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect_timeout(&self.addr, self.timeout)?;
        stream.set_read_timeout(Some(self.timeout))?;
        stream.set_write_timeout(Some(self.timeout))?;
        exchange(&mut stream, &ReplicationStatus::startup())?;
        Ok(stream)
    }
}

fn exchange(stream: &mut TcpStream, request: &[u8]) -> io::Result<Option<ReplicationStatus>> {
    stream.write_all(request)?;
    let (mut received, mut bytes) = (BytesMut::new(), [0; 4096]);
    loop {
        let count = stream.read(&mut bytes)?;
        if count == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        received.extend_from_slice(bytes.get(..count).unwrap_or_default());
        if let Some(status) = ReplicationStatus::decode(&mut received).map_err(io::Error::other)? {
            return Ok(status);
        }
    }
}
