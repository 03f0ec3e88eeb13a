//! Reads lines up to a length limit, so that a faulty adapter cannot exhaust memory.

use anyhow::{Result, anyhow, bail};
use plimsoll_engine::system::excerpt;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};

/// The lines of an adapter's stdout.
pub struct Lines<R> {
    stdout: BufReader<R>,
    bytes_max: usize,
    /// The partial line, kept so that `next` is cancellation safe.
    partial: Vec<u8>,
}

impl<R: AsyncRead + Unpin> Lines<R> {
    pub fn new(stdout: R, bytes_max: usize) -> Self {
        Lines {
            stdout: BufReader::new(stdout),
            bytes_max,
            partial: Vec::new(),
        }
    }

    /// Returns the next line with its terminator, if any, or `None` at end of file.
    pub async fn next(&mut self) -> Result<Option<String>> {
        let max = self.bytes_max;
        let room = max + 1 - self.partial.len().min(max);
        let mut bounded = (&mut self.stdout).take(room as u64);
        let read = bounded.read_until(b'\n', &mut self.partial).await;
        let failed = |e: std::io::Error| anyhow!("has an unreadable stdout: {e}");
        if read.map_err(failed)? == 0 && self.partial.is_empty() {
            return Ok(None);
        }
        if self.partial.len() > max {
            bail!("printed a line of more than {max} bytes");
        }
        let line = String::from_utf8(std::mem::take(&mut self.partial)).map_err(|e| {
            let text = String::from_utf8_lossy(e.as_bytes());
            anyhow!("printed a line that is not UTF-8: {}", excerpt(&text))
        })?;
        Ok(Some(line))
    }
}
