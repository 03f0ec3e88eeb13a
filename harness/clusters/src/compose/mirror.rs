//! The backup cluster and the mirror of a compose file that has two clusters.

use std::time::Duration;

use anyhow::{Context, ensure};
use nix::sys::signal::Signal;
use plimsoll_checkers::history::mirror::MirrorLog;
use plimsoll_engine::system::excerpt;
use plimsoll_nemesis::inject::Target;

use super::discovery::Member;
use super::{ComposeCluster, Container, docker};
use crate::info::Backup;

const KILL_TIMEOUT: Duration = Duration::from_secs(30);

/// The starts of the lines in which the JVM or a logging library talks about itself.
const NOT_LOG_LINES: [&str; 4] = ["SLF4J", "log4j:", "WARNING: ", "Picked up "];
/// The starts of the words with which a log line speaks of a gap.
const GAP_WORDS: [&str; 12] = [
    "gap",
    "range",
    "offsetoutofrange",
    "truncat",
    "skip",
    "missed",
    "lost",
    "loss",
    "dataloss",
    "delet",
    "recreat",
    "resetting",
];

impl ComposeCluster {
    /// Starts the gateway of the backup, if there is one. `service` is the mirror's.
    ///
    /// # Errors
    /// If no loopback port can be bound.
    pub fn open_backup(&self, service: &str) -> anyhow::Result<Option<Backup>> {
        let Some(backup) = self.topology.backup.as_deref() else {
            return Ok(None);
        };
        let port = self.forward(backup, Member::kafka_route, false, None);
        Ok(Some(Backup {
            layout: backup.layout(),
            port: self.runtime.block_on(port)?,
            site: "backup".to_owned(),
            mirror: service.to_owned(),
        }))
    }

    fn mirror(&self) -> anyhow::Result<&Container> {
        self.instances.first().context("there is no mirror")
    }

    /// Summarizes what the mirror has printed since its last start.
    ///
    /// # Errors
    /// If there is no mirror.
    pub fn mirror_log(&self, topic: &str) -> anyhow::Result<MirrorLog> {
        // Some logging drivers cannot be read, which leaves the mirror without a log.
        let log = self.mirror()?.log_since_start().unwrap_or_default();
        Ok(summarize(&log, topic))
    }

    /// Formats the end of the mirror's output for an error message.
    ///
    /// # Errors
    /// If there is no mirror.
    pub fn mirror_log_tail(&self) -> anyhow::Result<String> {
        Ok(docker::log_tail(&self.mirror()?.id()))
    }

    /// Kills the mirror, whose supervisor must have ended.
    ///
    /// # Errors
    /// If it keeps running.
    pub fn kill_mirror(&self) -> anyhow::Result<()> {
        let mut mirror = self.mirror()?.clone();
        mirror.signal(Signal::SIGKILL as i32)?;
        ensure!(
            mirror.wait_for_exit(KILL_TIMEOUT)?,
            "the mirror is still running after SIGKILL"
        );
        Ok(())
    }
}

/// Without levels, a warning looks like any other line, so only lines that have one are counted.
fn summarize(log: &str, topic: &str) -> MirrorLog {
    let log = console::strip_ansi_codes(log);
    let is_own = |line: &&str| !NOT_LOG_LINES.iter().any(|it| line.starts_with(it));
    let lines = || log.lines().filter(is_own);
    let warnings =
        || lines().filter(|it| names_topic(it, topic) && level(it, topic) == Some(Level::Warning));
    MirrorLog {
        lines: lines().filter_map(|it| level(it, topic)).count() as u64,
        warning: warnings().find(|it| speaks_of_gap(it, topic)).map(excerpt),
        other_warning: warnings().find(|it| !speaks_of_gap(it, topic)).map(excerpt),
    }
}

fn speaks_of_gap(line: &str, topic: &str) -> bool {
    let is_about_gap = |word: &String| GAP_WORDS.iter().any(|it| word.starts_with(it));
    words(line, topic).iter().any(is_about_gap)
}

/// Returns the words of `line` in lower case, without those in the name of `topic`.
fn words(line: &str, topic: &str) -> Vec<String> {
    let line = line.replace(topic, "");
    let words = line.split(|c: char| !c.is_alphabetic());
    words.map(str::to_lowercase).collect()
}

/// A partition such as `orders-0` names its topic. The group `orders-group` does not, and neither do
/// other topics such as `orders2` and the copy `primary.orders`.
fn names_topic(line: &str, topic: &str) -> bool {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let mut names = line.split(|c: char| !is_in_name(c));
    names.any(|name| {
        let rest = name.trim_end_matches('.').strip_prefix(topic);
        rest.is_some_and(|it| it.is_empty() || is_partition_suffix(it))
    })
}

fn is_partition_suffix(text: &str) -> bool {
    let number = text.strip_prefix('-');
    number.is_some_and(|it| it.parse::<u32>().is_ok())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Routine,
    /// A warning or anything more severe.
    Warning,
}

/// Mirrors log in any format. A level comes before the message, so the first such word decides. An
/// exception is on a line of its own, below its level.
fn level(line: &str, topic: &str) -> Option<Level> {
    let mut words = words(line, topic).into_iter();
    words.find_map(|word| match word.as_str() {
        "trace" | "debug" | "dbg" | "info" | "inf" => Some(Level::Routine),
        "warn" | "warning" | "wrn" | "error" | "err" | "severe" | "critical" | "fatal" => {
            Some(Level::Warning)
        }
        _ => word.ends_with("exception").then_some(Level::Warning),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_warning_about_a_gap_in_the_topic_counts() {
        for (log, lines, has_warning) in [
            (
                "SLF4J: No providers\nlog4j:WARN No appenders for orders\n",
                0,
                false,
            ),
            (
                "[1] INFO Error: position of orders-0 is out of range",
                1,
                false,
            ),
            ("[1] WARN The configuration 'x' is unknown", 1, false),
            ("[1] WARN Skipping the sync of orders-group", 1, false),
            ("[1] WARN Truncation of primary.orders-0", 1, false),
            ("[1] WARN Truncation of orders2, orders_eu", 1, false),
            ("12:00:00 skipped 9 records of orders-0", 0, false),
            ("WARN Topic 'orders' already exists", 1, false),
            ("\x1b[31mWARN\x1b[0m gap in orders-0", 1, true),
            ("[1] WARN Truncation of orders-0", 1, true),
            ("12:00 WRN gap topic=orders", 1, true),
            ("SEVERE: There is a gap in orders.", 1, true),
            (
                "[1] WARN Failure\na.b.OffsetOutOfRangeException: orders-0",
                2,
                true,
            ),
        ] {
            let summary = summarize(log, "orders");
            assert_eq!(
                (summary.lines, summary.warning.is_some()),
                (lines, has_warning),
                "{log}"
            );
        }
    }
}
