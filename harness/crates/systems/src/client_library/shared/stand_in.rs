//! The process that stands in for an adapter whose clients run in a shared JVM.
//!
//! It sends one line with the adapter's arguments, and then the lines of its stdin. The JVM responds with
//! frames, each of which has a byte for its kind, a big-endian `u32` length and a body. When the connection
//! closes, the JVM disconnects the session's clients, as the death of a process would.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::Builder;

use nix::sys::signal::{SigSet, Signal};
use serde_json::json;

const STDOUT: u8 = 1;
const STDERR: u8 = 2;
const EXIT: u8 = 3;
/// The exit code of an adapter after an error of its own.
const FAILURE: u8 = 70;
/// What SIGTERM and the end of stdin mean to an adapter.
const CLOSE: &[u8] = b"{\"op\":\"close\"}\n";

/// Connects this process to a new session at `socket`, and returns the exit code of its adapter.
///
/// Call it before the process has other threads, which could otherwise receive SIGTERM.
pub fn run_stand_in(socket: &str, arguments: &[String]) -> u8 {
    let session = connect(socket, arguments);
    match session.and_then(|session| relay(session, io::stdout(), io::stderr())) {
        Ok(code) => code,
        Err(error) => {
            let reason = format!("the shared JVM has died, or has run out of memory ({error})");
            // The write fails if the harness has already closed the pipe.
            let _ = writeln!(io::stdout(), "{}", json!({ "adapter_error": reason }));
            FAILURE
        }
    }
}

/// Opens a session, and starts the threads that send requests to it.
fn connect(socket: &str, arguments: &[String]) -> io::Result<UnixStream> {
    let mut session = UnixStream::connect_addr(&SocketAddr::from_abstract_name(socket)?)?;
    writeln!(session, "{}", arguments.join(" "))?;
    let sigterm = SigSet::from(Signal::SIGTERM);
    sigterm.thread_block()?;
    let requests = Arc::new(Mutex::new(session.try_clone()?));
    let send = move |line: &[u8]| {
        let mut requests = requests.lock().unwrap_or_else(PoisonError::into_inner);
        // The reader of the frames notices a broken connection.
        let _ = requests.write_all(line);
    };
    let send_on_signal = send.clone();
    Builder::new().spawn(move || {
        if sigterm.wait().is_ok() {
            send_on_signal(CLOSE);
        }
    })?;
    Builder::new().spawn(move || {
        for mut line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
            line.push(b'\n');
            send(&line);
        }
        send(CLOSE);
    })?;
    Ok(session)
}

/// Copies the output of a session, and returns its exit code.
fn relay(session: impl Read, mut stdout: impl Write, mut stderr: impl Write) -> io::Result<u8> {
    let mut frames = BufReader::new(session);
    loop {
        let mut header = [0; 5];
        frames.read_exact(&mut header)?;
        let [kind, length @ ..] = header;
        let mut body = vec![0; u32::from_be_bytes(length) as usize];
        frames.read_exact(&mut body)?;
        // Ignore write errors. Like a real adapter, the session must go on to close its clients
        // even if nobody reads its output.
        let _ = match (kind, &body[..]) {
            (STDOUT, line) => stdout.write_all(line),
            (STDERR, text) => stderr.write_all(text),
            (EXIT, [code]) => return Ok(*code),
            _ => return Err(io::ErrorKind::InvalidData.into()),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FRAMES: &[u8] = b"\x01\0\0\0\x03{}\n\x02\0\0\0\x04WARN\x03\0\0\0\x01\x01";

    #[test]
    fn separates_the_output_the_log_and_the_exit_code() {
        let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
        assert_eq!(relay(FRAMES, &mut stdout, &mut stderr).unwrap(), 1);
        assert_eq!((&stdout[..], &stderr[..]), (&b"{}\n"[..], &b"WARN"[..]));
    }

    #[test]
    fn a_session_that_is_cut_off_is_an_error_and_leaves_no_partial_line() {
        for length in 0..FRAMES.len() {
            let mut stdout = Vec::new();
            assert!(relay(&FRAMES[..length], &mut stdout, io::sink()).is_err());
            assert!(stdout.is_empty() || stdout == b"{}\n", "{length}");
        }
    }
}
