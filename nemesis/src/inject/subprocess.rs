//! Runs the programs that configure the kernel's packet filters and queues.

use std::io::{self, Write};
use std::process::{Command, Stdio};

/// Runs `command` with `input`. Returns its standard output, or its standard error if it fails.
pub(super) fn run(command: &mut Command, input: &str) -> io::Result<Result<String, String>> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(input.as_bytes())?;
    }
    let output = child.wait_with_output()?;
    Ok(match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(String::from_utf8_lossy(&output.stderr).trim().to_owned()),
    })
}
