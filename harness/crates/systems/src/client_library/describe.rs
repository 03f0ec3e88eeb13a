//! Asks a bundled adapter for its features and effective settings before a cluster exists.

use std::io::Write;
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use plimsoll_console::secret::{hide_known, remember_value};
use plimsoll_engine::system::die_with_thread;
use plimsoll_engine::usage::UsageError;
use plimsoll_workloads::clients::library::{ErrorKind, Hello, Ready, adapter_failure};

use super::AdapterProgram;
use crate::cache;

impl AdapterProgram {
    /// Runs only the handshake. The adapter validates the settings and exits. Its response is cached.
    ///
    /// # Errors
    /// A usage error if the library rejects a setting, or another error if the adapter fails.
    /// Neither quotes any of `secrets`.
    pub fn describe(&self, hello: &Hello, secrets: &[String]) -> anyhow::Result<Ready> {
        for secret in secrets {
            remember_value(secret);
        }
        let ask = || self.run_handshake(hello);
        // Even the hash of a secret would let someone test guesses.
        let line = if secrets.is_empty() {
            cache::remember((&self.command, serde_json::to_string(hello)?), ask)?
        } else {
            ask()?
        };
        Ok(Ready::parse(&line)?)
    }

    /// Returns the ready line.
    fn run_handshake(&self, hello: &Hello) -> anyhow::Result<String> {
        let title = &self.title;
        let (program, arguments) = self.command.split_first().context("the command is empty")?;
        let mut command = Command::new(program);
        command.args(arguments).arg("--describe");
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        die_with_thread(&mut command);
        let mut child = command
            .spawn()
            .with_context(|| format!("cannot start {program} for {title}"))?;
        if let Some(mut stdin) = child.stdin.take() {
            // If the process has already exited, its output says why.
            let _ = writeln!(stdin, "{}", serde_json::to_string(hello)?);
        }
        let output = child.wait_with_output()?;
        let redact = |text: &str| hide_known(text.trim());
        let line = String::from_utf8_lossy(&output.stdout);
        if let Some(failure) = line.lines().find_map(adapter_failure) {
            bail!("{title} {}", redact(&failure));
        }
        match Ready::parse(&line) {
            Ok(_) => Ok(line.into_owned()),
            Err(error) if error.kind == ErrorKind::Unsupported => {
                let reason = redact(&error.message);
                Err(UsageError(format!("{title} rejects its settings: {reason}")).into())
            }
            Err(_) => bail!(
                "the adapter for {title} failed ({}); try a newer version:\n{}",
                output.status,
                redact(&String::from_utf8_lossy(&output.stderr))
            ),
        }
    }
}
