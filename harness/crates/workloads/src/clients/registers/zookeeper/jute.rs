//! Jute serialization of the ZooKeeper messages that the client uses.
//!
//! Integers are big-endian. Frames, strings and buffers have a 32-bit length prefix.

use anyhow::{Result, anyhow, bail};
use bytes::{Buf, BufMut, BytesMut};

/// Size limit for a response frame.
const FRAME_BYTES_MAX: usize = 4 << 20;
const SESSION_TIMEOUT_MS: i32 = 30_000;
const PASSWORD_BYTES: usize = 16;
/// The ACL permission mask `ZooDefs.Perms.ALL`.
const ALL_PERMISSIONS: i32 = 31;

/// A `getData` response.
#[derive(Debug, PartialEq, Eq)]
pub struct Data {
    pub text: String,
    /// The zxid of the last modification.
    pub mzxid: u64,
    /// The number of changes to the znode's data.
    pub version: i32,
}

/// The header of every response except the connect response.
#[derive(Debug, PartialEq, Eq)]
pub struct Header {
    /// The zxid of the write, or for other requests the last zxid that the server has applied.
    pub zxid: u64,
    pub error: i32,
}

fn framed(body: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(body.len() + 4);
    put(&mut frame, body);
    frame
}

fn put(body: &mut Vec<u8>, bytes: &[u8]) {
    body.put_u32(u32::try_from(bytes.len()).unwrap_or(u32::MAX));
    body.extend_from_slice(bytes);
}

/// Encodes a request for a new session. It carries no last-seen zxid, so any server accepts it.
pub fn connect() -> Vec<u8> {
    let mut body = Vec::new();
    let (protocol, last_seen, session) = (0, 0, 0);
    body.put_i32(protocol);
    body.put_i64(last_seen);
    body.put_i32(SESSION_TIMEOUT_MS);
    body.put_i64(session);
    put(&mut body, &[0; PASSWORD_BYTES]);
    let read_only = 0;
    body.put_u8(read_only);
    framed(&body)
}

/// A request about one znode within a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request<'a> {
    Create { data: &'a str },
    GetData,
    SetData { data: &'a str, version: i32 },
    Sync,
}

impl Request<'_> {
    /// Encodes the request as a frame. The server echoes `xid` in its response.
    pub fn encode(self, xid: i32, path: &str) -> Vec<u8> {
        let mut body = Vec::new();
        body.put_i32(xid);
        body.put_i32(match self {
            Request::Create { .. } => 1,
            Request::GetData => 4,
            Request::SetData { .. } => 5,
            Request::Sync => 9,
        });
        put(&mut body, path.as_bytes());
        match self {
            Request::Create { data } => {
                put(&mut body, data.as_bytes());
                let acl_count = 1;
                body.put_i32(acl_count);
                body.put_i32(ALL_PERMISSIONS);
                put(&mut body, b"world");
                put(&mut body, b"anyone");
                let persistent = 0;
                body.put_i32(persistent);
            }
            Request::GetData => {
                let watch = 0;
                body.put_u8(watch);
            }
            Request::SetData { data, version } => {
                put(&mut body, data.as_bytes());
                body.put_i32(version);
            }
            Request::Sync => {}
        }
        framed(&body)
    }
}

/// Removes one frame from `received`. Returns `None` if it is incomplete.
pub fn frame(received: &mut BytesMut) -> Result<Option<BytesMut>> {
    let Some(length) = received.get(..4).map(|mut bytes| bytes.get_u32()) else {
        return Ok(None);
    };
    let length = usize::try_from(length).unwrap_or(usize::MAX);
    if length > FRAME_BYTES_MAX {
        bail!("frame of {length} bytes exceeds the size limit");
    }
    if received.len() < 4 + length {
        return Ok(None);
    }
    received.advance(4);
    Ok(Some(received.split_to(length)))
}

/// Returns whether a connect response grants a session.
pub fn is_session(frame: &BytesMut) -> bool {
    let session = frame.get(8..16).map(|mut bytes| bytes.get_i64());
    session.is_some_and(|session| session != 0)
}

/// Consumes the response header.
pub fn header(frame: &mut BytesMut) -> Result<Header> {
    let truncated = |_| anyhow!("truncated response header");
    let _xid = frame.try_get_i32().map_err(truncated)?;
    Ok(Header {
        zxid: frame.try_get_u64().map_err(truncated)?,
        error: frame.try_get_i32().map_err(truncated)?,
    })
}

/// Consumes the body of a `getData` response.
pub fn data(frame: &mut BytesMut) -> Result<Data> {
    let truncated = |_| anyhow!("truncated getData response");
    let length = frame.try_get_i32().map_err(truncated)?;
    // A znode without data has length -1.
    let length = usize::try_from(length).unwrap_or(0);
    if length > frame.len() {
        bail!("truncated getData response");
    }
    let text = frame.split_to(length);
    let text = std::str::from_utf8(&text).map_err(|_| anyhow!("znode data is not UTF-8"))?;
    let _czxid = frame.try_get_u64().map_err(truncated)?;
    let mzxid = frame.try_get_u64().map_err(truncated)?;
    let _created_ms = frame.try_get_i64().map_err(truncated)?;
    let _written_ms = frame.try_get_i64().map_err(truncated)?;
    Ok(Data {
        text: text.to_owned(),
        mzxid,
        version: frame.try_get_i32().map_err(truncated)?,
    })
}
