//! Runs a Java benchmark client, which reads one JSON line per round and replies with one.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::Context;
use plimsoll_engine::system::die_with_thread;
use plimsoll_systems::Kafka;
use plimsoll_systems::client_library::compile;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// A running Java client. Dropping it kills the process.
pub struct JavaBench {
    child: Child,
    stdin: ChildStdin,
    lines: Lines<BufReader<ChildStdout>>,
}

impl JavaBench {
    /// Compiles `source` and runs its main class, `class`.
    pub fn start(
        kafka: &Kafka,
        class: &str,
        source: &str,
        arguments: &[&str],
    ) -> anyhow::Result<JavaBench> {
        let classes = compile(kafka, class, source)?;
        let mut command = Command::new(&kafka.java);
        command
            .args(["-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp"])
            .arg(format!("{}:{}/*", classes.display(), kafka.libs.display()))
            .arg(class)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        die_with_thread(&mut command);
        let mut child = command.spawn().context("starting a Java client")?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (stdin, stdout) = pipes.context("the Java client has no pipes")?;
        Ok(JavaBench {
            child,
            stdin,
            lines: BufReader::new(stdout).lines(),
        })
    }

    /// Runs one round and returns its result.
    pub fn round<T: DeserializeOwned>(&mut self, round: &Value) -> anyhow::Result<T> {
        writeln!(self.stdin, "{round}")?;
        let line = self.lines.next().context("the Java client exited")??;
        serde_json::from_str(&line).with_context(|| format!("parsing {line}"))
    }
}

impl Drop for JavaBench {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
