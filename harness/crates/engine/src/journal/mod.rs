//! Writes a run's history to disk as it happens.
//!
//! A single [`Recorder`] assigns each operation its index and timestamp. A background thread writes
//! the operations every few milliseconds, so the history of a killed run can still be checked.

use std::fs::File;
use std::io::{self, BufRead, Read, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::Context;
use plimsoll_checkers::formats::{Format, FormatReader};
use plimsoll_checkers::history::{Header, History, Op};
use plimsoll_console::secret;

const FLUSH_INTERVAL: Duration = Duration::from_millis(3);
/// The recorder slows down while more than this many bytes are buffered.
const PENDING_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The most bytes that a recorder keeps in memory because the file does not take them.
const UNWRITTEN_BYTES_MAX: usize = 1 << 30;

type Pending = Arc<Mutex<Vec<u8>>>;

/// Appends operations to the journal of one run.
pub struct Recorder {
    next_index: u64,
    last_ns: u64,
    pending: Pending,
    close: Sender<()>,
    writer: JoinHandle<io::Result<Vec<u8>>>,
    failure: Arc<OnceLock<String>>,
}

impl Recorder {
    /// Creates the journal and writes its header.
    ///
    /// # Errors
    /// If the file cannot be written or the writer thread cannot be spawned.
    pub fn create(path: &Path, header: &Header) -> io::Result<Recorder> {
        Self::start(path, header, 0)
    }

    /// Like [`Self::create`], for a run that cannot be repeated. If the disk fills up, the recorder
    /// keeps the rest of the history in memory, and [`Self::close`] returns it.
    ///
    /// # Errors
    /// If the header cannot be written or the writer thread cannot be spawned.
    pub fn create_with_reserve(path: &Path, header: &Header) -> io::Result<Recorder> {
        Self::start(path, header, UNWRITTEN_BYTES_MAX)
    }

    fn start(path: &Path, header: &Header, reserve_bytes: usize) -> io::Result<Recorder> {
        let mut file = File::create(path)?;
        write_header(&mut file, header)?;
        let pending = Pending::default();
        let (close, closed) = channel();
        let failure = Arc::new(OnceLock::new());
        let shared = Arc::clone(&pending);
        let writer_failure = Arc::clone(&failure);
        let writer = std::thread::Builder::new()
            .name("journal".to_owned())
            .spawn(move || {
                write_until_closed(file, &shared, &closed, reserve_bytes)
                    .inspect_err(|e| drop(writer_failure.set(e.to_string())))
            })?;
        Ok(Recorder {
            next_index: 0,
            last_ns: 0,
            pending,
            close,
            writer,
            failure,
        })
    }

    /// Sets the index and time of `op`, and queues it for writing.
    ///
    /// `now_ns` is in nanoseconds since the start of the run. Recorded times never decrease.
    pub fn record(&mut self, op: &mut Op, now_ns: u64) {
        self.last_ns = self.last_ns.max(now_ns);
        op.index = self.next_index;
        op.time = self.last_ns;
        self.next_index += 1;
        let mut pending = crate::mutex::lock(&self.pending);
        op.write_json_line(&mut pending);
        let full = pending.len() > PENDING_BYTES_MAX;
        drop(pending);
        if full {
            std::thread::sleep(FLUSH_INTERVAL);
        }
    }

    /// Returns the error that stopped the writer thread, such as a full disk.
    pub fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Writes all queued operations and syncs the file. Returns the end of the journal that is not in
    /// the file, which is empty unless the recorder has a reserve.
    ///
    /// # Errors
    /// If any write or the sync failed, or the writer thread panicked.
    pub fn close(self) -> io::Result<Vec<u8>> {
        drop(self.close);
        match self.writer.join() {
            Ok(result) => result,
            Err(_) => Err(io::Error::other("the journal writer thread panicked")),
        }
    }
}

/// Replaces the header of a closed journal, for a run that learns its settings from its clients.
///
/// # Errors
/// If I/O fails. The journal is then unchanged.
pub fn replace_header(path: &Path, header: &Header) -> io::Result<()> {
    let mut ops = io::BufReader::new(File::open(path)?);
    ops.skip_until(b'\n')?;
    crate::run_dir::replace_with(path, |file| {
        write_header(file, header)?;
        io::copy(&mut ops, file).map(drop)
    })
}

fn write_header(file: &mut impl Write, header: &Header) -> io::Result<()> {
    let line = serde_json::to_string(header)? + "\n";
    file.write_all(secret::hide_unmistakable(&line).as_bytes())
}

/// Reads a journal, which is compressed if its name ends with `.zst`.
///
/// # Errors
/// If the file cannot be read or is not a valid history.
pub fn read_history(path: &Path) -> anyhow::Result<History> {
    read_history_with(path, &[])
}

/// Reads a journal, followed by the `unwritten` bytes that [`Recorder::close`] has returned.
///
/// # Errors
/// If the file cannot be read or the whole is not a valid history.
pub fn read_history_with(path: &Path, unwritten: &[u8]) -> anyhow::Result<History> {
    let context = || format!("reading the journal {}", path.display());
    let file = File::open(path).with_context(context)?;
    let file: Box<dyn Read> = if path.extension().is_some_and(|extension| extension == "zst") {
        Box::new(zstd::Decoder::new(file).with_context(context)?)
    } else {
        Box::new(file)
    };
    let mut file = file.chain(unwritten);
    let mut reader = FormatReader::new(Format::JsonLines);
    let mut chunk = vec![0; 1 << 20];
    loop {
        match file.read(&mut chunk).with_context(context)? {
            0 => return reader.finish().with_context(context),
            length => reader.push_bytes(&chunk[..length]).with_context(context)?,
        }
    }
}

/// Returns what the file did not take. More than `reserve_bytes` of that are an error.
fn write_until_closed(
    mut file: File,
    pending: &Pending,
    closed: &Receiver<()>,
    reserve_bytes: usize,
) -> io::Result<Vec<u8>> {
    let (mut recorded, mut lines, mut has_warned) = (Vec::new(), Vec::new(), false);
    loop {
        let ended = closed.recv_timeout(FLUSH_INTERVAL) == Err(RecvTimeoutError::Disconnected);
        std::mem::swap(&mut recorded, &mut *crate::mutex::lock(pending));
        append_without_secrets(&mut lines, &recorded);
        recorded.clear();
        if let Err(error) = drain_into(&mut file, &mut lines) {
            if lines.len() > reserve_bytes {
                return Err(error);
            }
            if !std::mem::replace(&mut has_warned, true) {
                say!("plimsoll: cannot write the history ({error}); keeping it in memory");
            }
        }
        if ended {
            return match file.sync_all() {
                // Some file systems notice only now that they are full. The file can still be read.
                Err(error) if reserve_bytes == 0 => Err(error),
                _ => Ok(lines),
            };
        }
    }
}

/// An application can put its secrets into anything that is recorded, such as an output or a client id.
fn append_without_secrets(to: &mut Vec<u8>, lines: &[u8]) {
    if secret::any_known() {
        let lines = String::from_utf8_lossy(lines);
        to.extend_from_slice(secret::hide_unmistakable(&lines).as_bytes());
    } else {
        to.extend_from_slice(lines);
    }
}

/// Writes `bytes`, and removes those that were written even if the rest fails.
fn drain_into(file: &mut File, bytes: &mut Vec<u8>) -> io::Result<()> {
    while !bytes.is_empty() {
        match file.write(bytes) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(length) => drop(bytes.drain(..length)),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use plimsoll_checkers::history::{HistoryReader, OpType, Process, Value};

    use super::*;

    fn header() -> Header {
        Header::new("none", 1)
    }

    #[test]
    fn write_failure_is_reported() {
        let dir = tempfile::tempdir().expect("create a directory");
        let path = dir.path().join("journal");
        let made = std::process::Command::new("mkfifo").arg(&path).status();
        assert!(made.expect("mkfifo").success());
        let reader = std::thread::spawn({
            let path = path.clone();
            move || File::open(path).expect("a writer")
        });
        let mut recorder = Recorder::create(&path, &header()).expect("a journal");
        drop(reader.join().expect("opened"));
        let mut op = Op::new(
            Process::Client(1),
            OpType::Invoke,
            "poll",
            Value::Poll(None),
        );
        let deadline = Instant::now() + Duration::from_secs(60);
        while recorder.failure().is_none() {
            assert!(Instant::now() < deadline, "the failure was not detected");
            recorder.record(&mut op, 0);
            std::thread::sleep(FLUSH_INTERVAL);
        }
        assert!(
            recorder
                .failure()
                .expect("a write error")
                .contains("Broken pipe")
        );
        assert!(recorder.close().is_err());
    }

    #[test]
    fn operations_are_read_back_in_order_and_their_times_never_decrease() {
        let dir = tempfile::tempdir().expect("create a directory");
        let path = dir.path().join("history.jsonl");
        let mut recorder = Recorder::create(&path, &header()).expect("a journal");
        for number in 0..100 {
            let process = Process::Client(number);
            let mut op = Op::new(process, OpType::Invoke, "poll", Value::Poll(None));
            recorder.record(&mut op, 100 - number);
        }
        recorder.close().expect("everything is written");
        let text = std::fs::read(&path).expect("exists");
        let mut reader = HistoryReader::default();
        for line in text.split_inclusive(|byte| *byte == b'\n') {
            reader.push_line(line).expect("valid input");
        }
        let history = reader.finish().expect("a history");
        assert_eq!(history.ops().len(), 100);
        for (op, number) in history.ops().iter().zip(0..) {
            assert_eq!(op.process, Process::Client(number));
            assert_eq!((op.index, op.time), (number, 100));
        }
    }
}
