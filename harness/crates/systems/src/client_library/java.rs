//! Compiles and starts the adapter for kafka-clients.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use plimsoll_engine::usage::unsupported;

use super::AdapterProgram;
use crate::{Kafka, cache};

const SOURCE: &str = include_str!("java/Adapter.java");
const CLASS: &str = "Adapter";

/// Returns the adapter, compiling it if necessary.
pub fn adapter(kafka: &Kafka) -> anyhow::Result<AdapterProgram> {
    if kafka.minor() < (2, 5) {
        return Err(unsupported(
            "the Java adapter requires kafka-clients 2.5 or later; choose one, such as --client java:3.9.1",
        ));
    }
    let classes = compile(kafka, CLASS, SOURCE)?;
    let class_path = format!("{}:{}/*", classes.display(), kafka.libs.display());
    // Keep the JVM small, because several producers share the machine with the brokers.
    let args = [
        &kafka.java.display().to_string(),
        "-Xmx128m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        // JVMs in different PID namespaces collide in /tmp/hsperfdata and warn on stdout, which is
        // our protocol.
        "-XX:-UsePerfData",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
        &format!("-Dplimsoll.version={}", kafka.version),
        "-cp",
        &class_path,
        CLASS,
    ];
    Ok(AdapterProgram {
        title: format!("java (kafka-clients {})", kafka.version),
        command: args.map(str::to_owned).into(),
    })
}

/// Compiles `source` against Kafka's JARs, unless it is cached, and returns the class directory.
///
/// The directory is renamed into place atomically, so concurrent runs are safe.
///
/// # Errors
/// If the cache is not writable, `javac` is missing or compilation fails.
pub fn compile(kafka: &Kafka, class: &str, source: &str) -> anyhow::Result<PathBuf> {
    cache::entry(&cache::name(class, (source, &kafka.libs)), |dir| {
        run_compiler(kafka, dir, class, source)
    })
}

fn run_compiler(kafka: &Kafka, dir: &Path, class: &str, source: &str) -> anyhow::Result<()> {
    let file = dir.join(format!("{class}.java"));
    fs::write(&file, source)?;
    let compiler = javac_path(&kafka.java);
    let output = Command::new(&compiler)
        .args(["-proc:none", "-encoding", "UTF-8", "-cp"])
        .arg(format!("{}/*", kafka.libs.display()))
        .arg("-d")
        .arg(dir)
        .arg(&file)
        .stdin(Stdio::null())
        .output()
        .with_context(|| {
            format!(
                "cannot start {} to compile the Java client; install a JDK (Debian: openjdk-17-jdk-headless) or set JAVA_HOME to one",
                compiler.display()
            )
        })?;
    if !output.status.success() {
        bail!(
            "the Java client does not compile against {}: {}",
            kafka.libs.display(),
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    Ok(())
}

/// Returns the path of `javac` in the same installation as `java`.
fn javac_path(java: &Path) -> PathBuf {
    java.with_file_name("javac")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_javac_from_the_same_installation() {
        assert_eq!(javac_path(Path::new("java")), Path::new("javac"));
        let home = javac_path(Path::new("/opt/jdk/bin/java"));
        assert_eq!(home, Path::new("/opt/jdk/bin/javac"));
    }
}
