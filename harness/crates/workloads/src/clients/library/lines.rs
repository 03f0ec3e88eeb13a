//! Reads lines up to a length limit, so that a faulty adapter cannot exhaust memory, and recognizes the line
//! with which an adapter reports an error of its own.

use anyhow::{Result, anyhow, bail};
use plimsoll_engine::system::excerpt;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};

/// How many lines of a stack trace an error quotes.
const TRACE_LINES_MAX: usize = 60;

/// Describes the error of the adapter itself that `line` reports, if it does. The text continues a sentence
/// whose subject is the client.
pub fn adapter_failure(line: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Failure {
        adapter_error: String,
    }
    // Other lines can be very large, and should be parsed only once.
    if !line.contains("\"adapter_error\"") {
        return None;
    }
    let failure: Failure = serde_json::from_str(line).ok()?;
    let trace = failure.adapter_error.lines().take(TRACE_LINES_MAX);
    Some(format!(
        "failed in its adapter, which says nothing about the library:\n{}",
        Vec::from_iter(trace.map(excerpt)).join("\n")
    ))
}

/// The lines of an adapter's stdout.
pub struct Lines<R> {
    stdout: BufReader<R>,
    bytes_max: usize,
    /// The partial line, kept so that `next` is cancellation safe.
    partial: Vec<u8>,
    /// The error that the adapter reported about itself. Every later call of `next` returns it
    /// again, because the first caller may already have had another error to return.
    failure: Option<String>,
}

impl<R: AsyncRead + Unpin> Lines<R> {
    pub fn new(stdout: R, bytes_max: usize) -> Self {
        Lines {
            stdout: BufReader::new(stdout),
            bytes_max,
            partial: Vec::new(),
            failure: None,
        }
    }

    /// Returns the next line with its terminator, if any, or `None` at end of file.
    pub async fn next(&mut self) -> Result<Option<String>> {
        if let Some(failure) = &self.failure {
            bail!("{failure}");
        }
        let line = self.read().await?;
        match line.as_deref().and_then(adapter_failure) {
            Some(failure) => bail!("{}", self.failure.insert(failure)),
            None => Ok(line),
        }
    }

    /// Returns the error of the adapter itself, if one has been read.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    async fn read(&mut self) -> Result<Option<String>> {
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
