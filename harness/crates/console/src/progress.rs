//! Shows on stderr what is running, and how much time is left.
//!
//! Code that can take long holds an [`Activity`]. On a terminal, the activities share one status line
//! that is redrawn in place. In a log, that line is printed whenever nothing else has been for 30
//! seconds, so the output of a short command is always the same. A thread of its own does both, because
//! the work may be blocked in a download or in a child process.
//!
//! A process must hold no activity while a child writes to the same stderr.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::sync::{LazyLock, Mutex, MutexGuard, Once, PoisonError};
use std::time::{Duration, Instant};

use nix::sys::signal::SigSet;

use crate::Screen;
use crate::escape::{one_line, without_ci_commands};
use crate::text::{join, text_if};

/// The longest time for which a log gets no line.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// A command that ends within this time shows no status line, which would only flicker.
const FIRST_DRAW: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(200);

const ERASE_LINE: &str = "\r\x1b[K";
/// A line that wraps cannot be erased, and the terminal may be narrower than `COLUMNS` says.
const WRAP_OFF: &str = "\x1b[?7l";
const WRAP_ON: &str = "\x1b[?7h";

static BOARD: LazyLock<Mutex<Board>> = LazyLock::new(|| Mutex::new(Board::new(Instant::now())));

/// Work in progress, which is shown until this value is dropped.
///
/// The oldest activity leads the status line and supplies the time left. Later ones follow as details.
#[derive(Debug)]
#[must_use = "an activity ends when it is dropped"]
pub struct Activity {
    id: u64,
}

impl Activity {
    /// Begins to show `text`, such as `starting the cluster`.
    pub fn start(text: &str) -> Self {
        static TICKER: Once = Once::new();
        TICKER.call_once(start_ticker);
        Self {
            id: board().add(text),
        }
    }

    /// Replaces the text. The `time_left` counts down from now, and is omitted once it has run out.
    pub fn update(&self, text: &str, time_left: Option<Duration>) {
        let end = time_left.and_then(|time| Instant::now().checked_add(time));
        board().set(self.id, text, end);
    }
}

impl Drop for Activity {
    fn drop(&mut self) {
        board().remove(self.id, &mut io::stderr());
    }
}

/// Calls `write` while no status line is on the terminal. It must not use `say!` or an [`Activity`].
pub fn suspend<T>(write: impl FnOnce() -> T) -> T {
    let mut board = board();
    board.make_way(Instant::now(), &mut io::stderr());
    write()
}

/// Formats an estimate, as in `about 40 s left`.
pub fn time_left(time: Duration) -> String {
    let seconds = time.as_millis().div_ceil(1000);
    let minutes = seconds.div_ceil(60);
    if seconds < 90 {
        format!("about {seconds} s left")
    } else if minutes < 90 {
        format!("about {minutes} min left")
    } else {
        format!("about {} h {} min left", minutes / 60, minutes % 60)
    }
}

fn board() -> MutexGuard<'static, Board> {
    BOARD.lock().unwrap_or_else(PoisonError::into_inner)
}

fn start_ticker() {
    let tick = || {
        // The launcher of a lab blocks the signals that it forwards. This thread would otherwise get
        // them, and end the process.
        let _ = SigSet::all().thread_block();
        loop {
            std::thread::sleep(TICK);
            board().tick(Instant::now(), Destination::stderr(), &mut io::stderr());
        }
    };
    // Without the thread there is no progress to see, which is no reason to stop the work.
    let _ = std::thread::Builder::new()
        .name("progress".to_owned())
        .spawn(tick);
}

#[derive(Clone, Copy)]
enum Destination {
    Terminal { columns: usize },
    Log,
}

impl Destination {
    fn stderr() -> Self {
        let is_dumb = || std::env::var_os("TERM").is_some_and(|name| name == "dumb");
        if io::stderr().is_terminal() && !is_dumb() {
            let columns = Screen::stderr().columns;
            Self::Terminal { columns }
        } else {
            Self::Log
        }
    }
}

struct Entry {
    text: String,
    expected_end: Option<Instant>,
}

/// The activities of a process. The caller supplies the time and the output, so that tests can too.
/// Write errors are ignored, as in [`say`](mod@crate::say).
struct Board {
    /// By id, and so in the order in which they started.
    entries: BTreeMap<u64, Entry>,
    next_id: u64,
    started: Instant,
    last_output: Instant,
    is_drawn: bool,
}

impl Board {
    fn new(now: Instant) -> Self {
        Self {
            entries: BTreeMap::new(),
            next_id: 0,
            started: now,
            last_output: now,
            is_drawn: false,
        }
    }

    fn add(&mut self, text: &str) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        self.set(id, text, None);
        id
    }

    fn set(&mut self, id: u64, text: &str, expected_end: Option<Instant>) {
        let text = without_ci_commands(&one_line(text));
        self.entries.insert(id, Entry { text, expected_end });
    }

    fn remove(&mut self, id: u64, out: &mut dyn Write) {
        self.entries.remove(&id);
        if self.entries.is_empty() {
            self.erase(out);
        }
    }

    /// Prepares for other output. The next tick draws the status line again, below that output.
    fn make_way(&mut self, now: Instant, out: &mut dyn Write) {
        self.erase(out);
        self.last_output = now;
    }

    fn erase(&mut self, out: &mut dyn Write) {
        if self.is_drawn {
            let _ = out.write_all(ERASE_LINE.as_bytes());
            self.is_drawn = false;
        }
    }

    fn tick(&mut self, now: Instant, destination: Destination, out: &mut dyn Write) {
        let text = match destination {
            Destination::Terminal { columns } if now - self.started >= FIRST_DRAW => {
                let Some(line) = self.line(now, columns) else {
                    return;
                };
                self.is_drawn = true;
                format!("{ERASE_LINE}{WRAP_OFF}{line}{WRAP_ON}")
            }
            Destination::Log if now - self.last_output >= SILENCE_MAX => {
                let Some(line) = self.line(now, usize::MAX) else {
                    return;
                };
                self.last_output = now;
                line + "\n"
            }
            _ => return,
        };
        let _ = out.write_all(text.as_bytes());
    }

    /// Returns the status line, if there is an activity. To fit in `columns`, it leaves out details, and
    /// then the last clauses of the leading activity.
    fn line(&self, now: Instant, columns: usize) -> Option<String> {
        let mut entries = self.entries.values();
        let leading = entries.next()?;
        let details = Vec::from_iter(entries.map(|entry| entry.text.as_str()));
        let times = self.times(now, leading.expected_end);
        let fits = |line: &str| line.chars().count() < columns;
        for shown in (0..=details.len()).rev() {
            let omitted = details.len() - shown;
            let parts = [
                format!("{times} {}", leading.text),
                details[..shown].join("; "),
                text_if(shown > 0 && omitted > 0, format!("and {omitted} more")),
            ];
            let line = join(parts, "; ");
            if fits(&line) {
                return Some(line);
            }
        }
        let mut text = leading.text.as_str();
        while !fits(&format!("{times} {text}"))
            && let Some((first_clauses, _)) = text.rsplit_once(", ")
        {
            text = first_clauses;
        }
        Some(format!("{times} {text}"))
    }

    /// Formats the elapsed time and the time left, as in `[2:30, about 8 min left]`.
    fn times(&self, now: Instant, expected_end: Option<Instant>) -> String {
        let seconds = (now - self.started).as_secs();
        let elapsed = match seconds / 3600 {
            0 => format!("{}:{:02}", seconds / 60, seconds % 60),
            hours => format!("{hours}:{:02}:{:02}", seconds / 60 % 60, seconds % 60),
        };
        match expected_end {
            Some(end) if end > now => format!("[{elapsed}, {}]", time_left(end - now)),
            _ => format!("[{elapsed}]"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TERMINAL: Destination = Destination::Terminal { columns: 80 };

    fn at(board: &Board, seconds: u64) -> Instant {
        board.started + Duration::from_secs(seconds)
    }

    /// Returns what a tick prints, this many `seconds` after the start.
    fn tick(board: &mut Board, seconds: u64, destination: Destination) -> String {
        let (now, mut out) = (at(board, seconds), Vec::new());
        board.tick(now, destination, &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_log_gets_a_line_after_30_seconds_without_any_output() {
        let mut board = Board::new(Instant::now());
        let (soak, end) = (board.add(""), at(&board, 3600));
        board.set(soak, "soak: 3 runs done", Some(end));
        board.add("downloading Kafka");
        assert_eq!(tick(&mut board, 29, Destination::Log), "");
        assert_eq!(
            tick(&mut board, 30, Destination::Log),
            "[0:30, about 60 min left] soak: 3 runs done; downloading Kafka\n"
        );
        assert_eq!(tick(&mut board, 59, Destination::Log), "");

        let (now, mut out) = (at(&board, 59), Vec::new());
        board.make_way(now, &mut out);
        assert!(out.is_empty(), "a log gets no control characters");
        assert_eq!(tick(&mut board, 88, Destination::Log), "");
        assert!(tick(&mut board, 89, Destination::Log).starts_with("[1:29, "));
        assert!(tick(&mut board, 3661, Destination::Log).starts_with("[1:01:01] soak"));
    }

    #[test]
    fn nothing_is_shown_without_an_activity() {
        let mut board = Board::new(Instant::now());
        for destination in [Destination::Log, TERMINAL] {
            assert_eq!(tick(&mut board, 100, destination), "");
        }
    }

    #[test]
    fn the_status_line_is_erased_before_other_output_and_at_the_end() {
        let mut board = Board::new(Instant::now());
        let id = board.add("checking a\nb");
        assert_eq!(tick(&mut board, 0, TERMINAL), "");
        let drawn = format!("{ERASE_LINE}{WRAP_OFF}[0:02] checking a\\nb{WRAP_ON}");
        assert_eq!(tick(&mut board, 2, TERMINAL), drawn);

        let (now, mut out) = (at(&board, 2), Vec::new());
        board.make_way(now, &mut out);
        board.make_way(now, &mut out);
        assert_eq!(out, ERASE_LINE.as_bytes());

        assert_eq!(tick(&mut board, 2, TERMINAL), drawn);
        out.clear();
        board.remove(id, &mut out);
        assert_eq!(out, ERASE_LINE.as_bytes());
    }

    #[test]
    fn a_narrow_terminal_loses_whole_items() {
        let mut board = Board::new(Instant::now());
        for text in ["soak: 3 runs, 1 finding", "running a", "running the other"] {
            board.add(text);
        }
        for (columns, expected) in [
            (61, "soak: 3 runs, 1 finding; running a; running the other"),
            (60, "soak: 3 runs, 1 finding; running a; and 1 more"),
            (40, "soak: 3 runs, 1 finding"),
            (25, "soak: 3 runs"),
        ] {
            let line = board.line(board.started, columns).unwrap();
            assert_eq!(line, format!("[0:00] {expected}"));
        }
    }

    #[test]
    fn an_estimate_is_rounded_up_to_a_suitable_unit() {
        let text = |seconds| time_left(Duration::from_secs(seconds));
        assert_eq!(
            [89, 90, 14_401].map(text),
            [
                "about 89 s left",
                "about 2 min left",
                "about 4 h 1 min left"
            ]
        );
    }
}
