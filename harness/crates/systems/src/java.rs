//! Locates Java 17 or later through `JAVA_HOME` or `PATH`.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};

use crate::program_source::ask_once;

const VERSION_MIN: u32 = 17;

/// Returns the path of `java`. `required_by` names the system in error messages.
///
/// # Errors
/// If Java cannot be started or is too old.
pub fn find(required_by: &str) -> anyhow::Result<PathBuf> {
    let home = std::env::var_os("JAVA_HOME").filter(|home| !home.is_empty());
    let program = home.map_or_else(
        || PathBuf::from("java"),
        |home| PathBuf::from(home).join("bin/java"),
    );
    let check = || check_version(&program, required_by).map(|version| version.to_string());
    ask_once(&program.to_string_lossy(), "version", check)?;
    Ok(program)
}

/// Returns the major version of `program`, if it is recent enough.
fn check_version(program: &Path, required_by: &str) -> anyhow::Result<u32> {
    let output = Command::new(program).arg("-version").output().with_context(|| {
        format!(
            "{required_by} needs Java {VERSION_MIN} or later, and {} cannot be started; install a JDK (Debian: openjdk-17-jdk-headless) or set JAVA_HOME",
            program.display()
        )
    })?;
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    match parse_major_version(&stderr) {
        Some(version) if version >= VERSION_MIN => Ok(version),
        Some(version) => bail!(
            "{required_by} needs Java {VERSION_MIN} or later, and {} is Java {version}; set JAVA_HOME to a newer one",
            program.display()
        ),
        None => bail!(
            "cannot parse the output of {} -version: {}",
            program.display(),
            stderr.trim()
        ),
    }
}

/// Extracts the major version from the output of `java -version`.
fn parse_major_version(stderr: &str) -> Option<u32> {
    let quoted = stderr.split('"').nth(1)?;
    let mut parts = quoted.split(['.', '-', '+', '_']);
    let first: u32 = parts.next()?.parse().ok()?;
    // Java 8 and earlier report versions such as 1.8.
    if first == 1 {
        parts.next()?.parse().ok()
    } else {
        Some(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_legacy_and_current_version_formats() {
        assert_eq!(
            parse_major_version("openjdk version \"17.0.15\" 2025-04-15"),
            Some(17)
        );
        assert_eq!(parse_major_version("java version \"1.8.0_392\""), Some(8));
        assert_eq!(parse_major_version("openjdk version \"25-ea\""), Some(25));
        assert_eq!(parse_major_version("no such thing"), None);
    }
}
