//! Compiles and starts the adapter for kafka-clients.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use plimsoll_engine::usage::unsupported;

use super::AdapterProgram;
use crate::{Kafka, cache};

/// The name of a class, and its source.
type Source<'a> = (&'a str, &'a str);

const SOURCES: [Source<'static>; 2] = [
    ("Adapter", adapter_source!("java/Adapter.java")),
    ("AdapterServer", adapter_source!("java/AdapterServer.java")),
];
const COMMON_OPTIONS: [&str; 5] = [
    "-XX:+UseSerialGC",
    // Even in a shared JVM, the optimizing compiler would take more CPU time than it saves.
    "-XX:TieredStopAtLevel=1",
    // JVMs in different PID namespaces collide in /tmp/hsperfdata and warn on stdout, which is
    // our protocol.
    "-XX:-UsePerfData",
    // Otherwise a client whose thread died of an `OutOfMemoryError` would look like a library that
    // hangs.
    "-XX:+ExitOnOutOfMemoryError",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];
/// The JVM is small, because several producers share the machine with the brokers.
const ALONE: [&str; 2] = ["-Xmx128m", "Adapter"];
/// The heap grows only if many producers fill their buffers at once.
const SHARED: [&str; 8] = [
    "-Xms128m",
    "-Xmn64m",
    "-Xmx1g",
    "-XX:+ErrorFileToStderr",
    "--add-exports=java.base/sun.nio.ch=ALL-UNNAMED",
    "-Djava.nio.channels.spi.SelectorProvider=AdapterServer$Network",
    "-Djavax.management.builder.initial=AdapterServer$NoJmx",
    "AdapterServer",
];

/// Returns the adapter, compiling it if necessary.
pub fn adapter(kafka: &Kafka) -> anyhow::Result<AdapterProgram> {
    if kafka.minor() < (2, 5) {
        return Err(unsupported(
            "the Java adapter requires kafka-clients 2.5 or later; choose one, such as --client java:3.9.1",
        ));
    }
    let classes = compile_all(kafka, &SOURCES)?;
    let java = kafka.java.display().to_string();
    let version = format!("-Dplimsoll.version={}", kafka.version);
    let class_path = format!("{}:{}/*", classes.display(), kafka.libs.display());
    let command = |last: &[&str]| {
        let first = [java.as_str(), &version, "-cp", &class_path];
        let words = [&first[..], &COMMON_OPTIONS, last].concat();
        words.into_iter().map(str::to_owned).collect()
    };
    Ok(AdapterProgram {
        title: format!("java (kafka-clients {})", kafka.version),
        command: command(&ALONE),
        shared_command: command(&SHARED),
    })
}

/// Compiles `source` against Kafka's JARs, unless it is cached, and returns the class directory.
///
/// The directory is renamed into place atomically, so concurrent runs are safe.
///
/// # Errors
/// If the cache is not writable, `javac` is missing or compilation fails.
pub fn compile(kafka: &Kafka, class: &str, source: &str) -> anyhow::Result<PathBuf> {
    compile_all(kafka, &[(class, source)])
}

/// Like [`compile`], for several classes.
pub(crate) fn compile_all(kafka: &Kafka, sources: &[Source<'_>]) -> anyhow::Result<PathBuf> {
    let (main_class, _) = sources.first().context("there is nothing to compile")?;
    // The cache key includes the jars' modification time, because the jars of a user's own Kafka
    // build can change, and that can change what the adapter reports.
    let name = cache::name(main_class, (sources, &kafka.libs, kafka.jars_modified_s()?));
    cache::entry(&name, |dir| run_compiler(kafka, dir, sources))
}

fn run_compiler(kafka: &Kafka, dir: &Path, sources: &[Source<'_>]) -> anyhow::Result<()> {
    let mut files = Vec::new();
    for (class, source) in sources {
        let file = dir.join(format!("{class}.java"));
        fs::write(&file, source)?;
        files.push(file);
    }
    let compiler = javac_path(&kafka.java);
    let output = Command::new(&compiler)
        .args(["-proc:none", "-encoding", "UTF-8", "-cp"])
        .arg(format!("{}/*", kafka.libs.display()))
        .arg("-d")
        .arg(dir)
        .args(files)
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
