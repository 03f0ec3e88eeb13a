//! The last lines of a log, however long the log is and whatever it holds.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use anstream::adapter::strip_str;

use crate::escape::terminal::one_line;

const LINES: usize = 15;
const BYTES: u64 = 64 * 1024;
const QUOTED: usize = 200;

/// Words that begin what a program says of its own end.
const COMPLAINTS: [&str; 4] = ["ERROR", "FATAL", "panicked at", "Exception in thread"];
/// A complaint goes on for a line or two.
const LINES_OF_A_COMPLAINT: usize = 3;

/// Fit for a terminal: color codes and other escape sequences are removed. What a
/// program complained of before it shut down in many words is put first.
pub fn last_words(log: &Path) -> String {
    let text = tail(log).unwrap_or_else(|e| format!("({e})").into_bytes());
    let text = String::from_utf8_lossy(&text);
    let text = strip_str(&text).to_string();
    let lines: Vec<&str> = text.lines().collect();
    let (before, last) = lines.split_at(lines.len().saturating_sub(LINES));
    let complains = |line: &&str| COMPLAINTS.iter().any(|word| line.contains(word));
    let complaint = before.iter().position(complains);
    let complaint = complaint.and_then(|at| before.get(at..));
    let complaint = complaint
        .unwrap_or_default()
        .iter()
        .take(LINES_OF_A_COMPLAINT);
    let gap = complaint.len() > 0;
    let shown = complaint.chain(gap.then_some(&"...")).chain(last);
    shown
        .map(|line| one_line(line))
        .collect::<Vec<_>>()
        .join("\n")
}

fn tail(log: &Path) -> io::Result<Vec<u8>> {
    // Opening a pipe would wait for whoever writes into it.
    if !std::fs::metadata(log)?.is_file() {
        return Err(io::Error::other("it is no regular file"));
    }
    let mut file = File::open(log)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(BYTES)))?;
    let mut text = Vec::new();
    file.take(BYTES).read_to_end(&mut text)?;
    Ok(text)
}

/// What somebody said, short enough to be quoted.
pub fn shortened(said: &str) -> String {
    let said = one_line(said.trim_end());
    match said.char_indices().nth(QUOTED) {
        Some((end, _)) => format!("{}... ({} bytes)", &said[..end], said.len()),
        None => said,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_quoted_is_short_and_one_line() {
        assert_eq!(shortened("a\u{1b}b\n"), "a\\u{1b}b");
        let long = shortened(&"x".repeat(5000));
        assert!(long.len() < 300 && long.contains("5000 bytes"), "{long}");
    }

    #[test]
    fn what_a_program_ended_for_is_told_before_how_it_shut_down() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = folder.path().join("broker.log");
        let text = format!("up\nERROR no room\n at x\n{}", "closing\n".repeat(40));
        std::fs::write(&log, text).expect("room");
        let words = last_words(&log);
        assert!(words.starts_with("ERROR no room\n at x\n"), "{words}");
        assert!(words.ends_with("closing"), "{words}");
    }

    #[test]
    fn only_the_end_of_a_long_log_is_read_and_nothing_in_it_reaches_a_terminal_raw() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = folder.path().join("broker.log");
        let mut text = "x\n".repeat(200_000).into_bytes();
        text.extend(b"\xff\x1b[2Jlast\twords\n");
        std::fs::write(&log, text).expect("room");
        let words = last_words(&log);
        assert_eq!(words.lines().count(), LINES);
        assert!(words.ends_with("\u{fffd}last words"), "{words}");
        assert_eq!(
            last_words(Path::new("/dev/zero")),
            "(it is no regular file)"
        );
    }
}
