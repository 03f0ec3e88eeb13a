//! RESP2 encoding and decoding with the `redis-protocol` crate, plus limits on reply size.

use anyhow::{Result, anyhow, bail};
use bytes::{Buf, BytesMut};
use redis_protocol::resp2::decode::decode;
use redis_protocol::resp2::encode::encode_borrowed;
use redis_protocol::resp2::types::{BorrowedFrame, OwnedFrame as Frame};

/// Size limit for a reply.
const REPLY_BYTES_MAX: usize = 4 << 20;
/// Nesting limit for arrays. The deepest expected reply is that of `ROLE`, with three levels.
const DEPTH_MAX: usize = 4;
/// Length limit for an array.
const ITEMS_MAX: usize = 1 << 10;

/// Encodes a command and its arguments.
pub fn command(args: &[&str]) -> Vec<u8> {
    let args: Vec<_> = args
        .iter()
        .map(|arg| BorrowedFrame::BulkString(arg.as_bytes()))
        .collect();
    let frame = BorrowedFrame::Array(&args);
    let mut bytes = vec![0; frame.encode_len(false)];
    encode_borrowed(&mut bytes, &frame, false).expect("the buffer fits the frame");
    bytes
}

/// Removes one reply from `received`. Returns `None` if it is incomplete.
pub fn reply(received: &mut BytesMut) -> Result<Option<Frame>> {
    check_limits(&mut &received[..], 0)?;
    // The library's error can quote the whole input, which is too long for a history.
    match decode(received).map_err(|_| anyhow!("malformed Redis reply"))? {
        Some((frame, length)) => {
            received.advance(length);
            Ok(Some(frame))
        }
        None if received.len() > REPLY_BYTES_MAX => bail!("reply exceeds the size limit"),
        None => Ok(None),
    }
}

/// Skips one frame, which may be incomplete, and checks its depth and announced lengths.
///
/// The library's decoder recurses without a limit, so a hostile reply could overflow the stack.
fn check_limits(rest: &mut &[u8], depth: usize) -> Result<()> {
    let Some(end) = rest.windows(2).position(|pair| pair == b"\r\n") else {
        *rest = &[];
        return Ok(());
    };
    let header = &rest[..end];
    rest.advance(end + 2);
    match header {
        b"$-1" | b"*-1" => {}
        [b'$', digits @ ..] => rest.advance(rest.len().min(length(digits, REPLY_BYTES_MAX)? + 2)),
        [b'*', ..] if depth == DEPTH_MAX => bail!("reply is nested too deeply"),
        [b'*', digits @ ..] => {
            for _ in 0..length(digits, ITEMS_MAX)? {
                check_limits(rest, depth + 1)?;
            }
        }
        _ => {}
    }
    Ok(())
}

fn length(digits: &[u8], max: usize) -> Result<usize> {
    match String::from_utf8_lossy(digits).parse() {
        Ok(length) if length <= max => Ok(length),
        _ => bail!("length in reply is invalid or exceeds {max}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodes_a_command_as_an_array_of_bulk_strings() {
        let bytes = command(&["SET", "k", "é"]);
        assert_eq!(
            bytes,
            "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2\r\né\r\n".as_bytes()
        );
    }

    #[test]
    fn consumes_a_reply_only_when_it_is_complete() {
        let text = "*4\r\n$6\r\nmaster\r\n:17\r\n$-1\r\n*1\r\n-ERR no\r\n";
        let inner = Frame::Array(vec![Frame::Error("ERR no".to_owned())]);
        let whole = Frame::Array(vec![
            Frame::BulkString("master".into()),
            Frame::Integer(17),
            Frame::Null,
            inner,
        ]);
        for end in 0..text.len() {
            let mut received = BytesMut::from(&text[..end]);
            assert_eq!(reply(&mut received).unwrap(), None, "{end}");
            assert_eq!(received.len(), end);
        }
        let mut received = BytesMut::from(&format!("{text}+OK\r\n")[..]);
        assert_eq!(reply(&mut received).unwrap(), Some(whole));
        assert_eq!(
            reply(&mut received).unwrap(),
            Some(Frame::SimpleString("OK".into()))
        );
        assert!(received.is_empty());
    }

    #[test]
    fn array_headers_inside_a_value_do_not_count_as_nesting() {
        let value = "*1\r\n".repeat(9);
        let mut received = BytesMut::from(&command(&[&value, ""])[..]);
        assert!(matches!(reply(&mut received), Ok(Some(Frame::Array(_)))));
        assert!(received.is_empty());
    }

    #[test]
    fn rejects_malformed_oversized_and_deeply_nested_replies() {
        let deep = "*1\r\n".repeat(100_000);
        let deep_after_values = "*3\r\n$-1\r\n$2\r\n\r\n\r\n".repeat(100_000);
        let unterminated = "+".repeat(REPLY_BYTES_MAX + 1);
        for malformed in [
            "HTTP/1.1 200 OK\r\n",
            "$99999999999\r\n",
            "*-2\r\n",
            "\r\n",
            "*1025\r\n",
            &deep,
            &deep_after_values,
            &unterminated,
        ] {
            assert!(
                reply(&mut BytesMut::from(malformed)).is_err(),
                "{malformed:.40}"
            );
        }
    }
}
