//! Installs client libraries with pip, Go modules and npm.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, ensure};
use plimsoll_console::progress::Activity;
use plimsoll_engine::system::die_with_thread;

use super::AdapterProgram;
use crate::cache;
use crate::program_source::{ask_once, can_start};

/// A file name and its contents.
type Source = (&'static str, &'static str);

const PYTHON: &str = "Python 3 with pip (Debian: python3-pip)";
const GO: &str = "Go 1.21 or later (https://go.dev/dl)";
const NODE: &str = "Node.js with npm (Debian: npm)";
/// How many lines of a failed command's output an error quotes.
const ERROR_LINES_MAX: usize = 12;

pub(crate) fn confluent_kafka(version: &str) -> anyhow::Result<AdapterProgram> {
    let package = Package::new("confluent-kafka", version, PYTHON);
    let script = "import sys; print(sys.executable)";
    let python = &package.interpreter(&["python3", "-c", script])?;
    // A wheel works with one version of Python.
    let script = "import sys; print(sys.implementation.cache_tag)";
    let abi = &ask_once(python, script, || package.require(&[python, "-c", script]))?;
    let sources = [("adapter.py", adapter_source!("confluent-kafka/adapter.py"))];
    let requirement = format!("confluent-kafka=={version}");
    let dir = package.install(&sources, abi, |dir| {
        package.require(&[python, "-c", "import pip"])?;
        package.fetch(
            dir,
            &[
                python,
                "-m",
                "pip",
                "install",
                "--disable-pip-version-check",
                "--target=.",
                &requirement,
            ],
        )
    })?;
    // The library is beside the adapter, so Python need not set up its site packages.
    Ok(package.program(&[python, "-S"], &dir.join("adapter.py")))
}

pub fn kafkajs(version: &str) -> anyhow::Result<AdapterProgram> {
    let package = Package::new("kafkajs", version, NODE);
    let node = package.interpreter(&["node", "--print", "process.execPath"])?;
    let sources = [
        ("adapter.js", adapter_source!("kafkajs/adapter.js")),
        ("package.json", "{}"),
    ];
    let requirement = format!("kafkajs@{version}");
    let dir = package.install(&sources, "", |dir| {
        package.require(&["npm", "--version"])?;
        package.fetch(
            dir,
            &[
                "npm",
                "install",
                "--ignore-scripts",
                "--no-audit",
                &requirement,
            ],
        )
    })?;
    // With this variable, Node.js parses all root certificates at its start. The adapter has no TLS.
    let interpreter = ["env", "-u", "NODE_EXTRA_CA_CERTS", &node];
    Ok(package.program(&interpreter, &dir.join("adapter.js")))
}

pub(crate) fn franz_go(version: &str) -> anyhow::Result<AdapterProgram> {
    let mut sources = vec![
        ("franz.go", adapter_source!("go/franz.go")),
        ("calls.go", adapter_source!("go/franz_calls.go")),
        ("config.go", adapter_source!("go/franz_config.go")),
    ];
    if is_at_least(version, [1, 22, 0]) {
        sources.push(("recent.go", adapter_source!("go/franz_recent.go")));
    }
    go_adapter("franz-go", "github.com/twmb/franz-go", version, &sources)
}

pub fn sarama(version: &str) -> anyhow::Result<AdapterProgram> {
    let mut sources = vec![
        ("sarama.go", adapter_source!("go/sarama.go")),
        ("config.go", adapter_source!("go/sarama_config.go")),
        ("group.go", adapter_source!("go/sarama_group.go")),
    ];
    // The first version that fetches stable offsets, which completes KIP-447.
    if is_at_least(version, [1, 61, 1]) {
        sources.push(("recent.go", adapter_source!("go/sarama_recent.go")));
    }
    go_adapter("sarama", "github.com/IBM/sarama", version, &sources)
}

fn is_at_least(version: &str, minimum: [u32; 3]) -> bool {
    version
        .split(['.', '-'])
        .map_while(|part| part.parse::<u32>().ok())
        .ge(minimum)
}

fn go_adapter(
    name: &str,
    module: &str,
    version: &str,
    sources: &[Source],
) -> anyhow::Result<AdapterProgram> {
    let package = Package::new(name, version, GO);
    let shared = [
        ("go.mod", "module adapter\n\ngo 1.21\n"),
        ("protocol.go", adapter_source!("go/protocol.go")),
    ];
    let dir = package.install(&[&shared, sources].concat(), "", |dir| {
        package.require(&["go", "version"])?;
        package.fetch(dir, &["go", "get", &format!("{module}@v{version}")])?;
        say!("compiling the adapter for {} (once)", package.title);
        let flags = format!("-ldflags=-s -X main.version={version}");
        let build = ["go", "build", "-mod=mod", "-buildvcs=false", &flags, "-o=adapter"];
        run(dir, &build).map(drop).map_err(|error| {
            anyhow!("the adapter does not compile with {name} {version}; docs/reference/clients.md lists the supported versions\n{error}")
        })
    })?;
    Ok(package.program(&[], &dir.join("adapter")))
}

/// One version of a library.
struct Package {
    title: String,
    /// What the user must install.
    toolchain: &'static str,
}

impl Package {
    fn new(name: &str, version: &str, toolchain: &'static str) -> Package {
        Package {
            title: format!("{name} {version}"),
            toolchain,
        }
    }

    /// Runs a command that succeeds if the toolchain is installed, and returns its output.
    fn require(&self, command: &[&str]) -> anyhow::Result<String> {
        run(Path::new("."), command)
            .map_err(|error| anyhow!("{} requires {}; {error}", self.title, self.toolchain))
    }

    /// Returns the path that `command` prints, because a version manager's shim is slow to start.
    fn interpreter(&self, command: &[&str; 3]) -> anyhow::Result<String> {
        let ask = || self.require(command);
        let path = ask_once(command[0], "interpreter", ask)?;
        // The version manager may have removed the interpreter since its path was cached.
        if can_start(&path) { Ok(path) } else { ask() }
    }

    fn fetch(&self, dir: &Path, command: &[&str]) -> anyhow::Result<()> {
        say!("installing {} (once)", self.title);
        run(dir, command).map(drop).map_err(|error| {
            anyhow!("cannot fetch {}; check that the version exists and the registry is reachable\n{error}", self.title)
        })
    }

    /// Returns the cache entry for these sources and this ABI, running `build` if it is missing.
    fn install(
        &self,
        sources: &[Source],
        abi: &str,
        build: impl FnOnce(&Path) -> anyhow::Result<()>,
    ) -> anyhow::Result<PathBuf> {
        cache::entry(
            &cache::name(&self.title.replace(' ', "-"), (sources, abi)),
            |dir| {
                let _activity = Activity::start(&format!("installing {}", self.title));
                for (name, text) in sources {
                    fs::write(dir.join(name), text)?;
                }
                build(dir)
            },
        )
    }

    fn program(self, interpreter: &[&str], file: &Path) -> AdapterProgram {
        let interpreter = interpreter.iter().map(ToString::to_string);
        AdapterProgram {
            title: self.title,
            command: interpreter.chain([file.display().to_string()]).collect(),
            shared_command: Vec::new(),
        }
    }
}

/// Runs a command in `dir` and returns its stdout.
fn run(dir: &Path, words: &[&str]) -> anyhow::Result<String> {
    let (program, arguments) = words.split_first().context("the command is empty")?;
    let mut command = Command::new(program);
    command
        .args(arguments)
        .current_dir(dir)
        .stdin(Stdio::null());
    // Go must neither need a C compiler nor join a workspace that contains the cache.
    command.envs([("CGO_ENABLED", "0"), ("GOWORK", "off")]);
    die_with_thread(&mut command);
    let output = command
        .output()
        .map_err(|error| anyhow!("cannot start {program}: {error}"))?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    let lines: Vec<&str> = stderr.trim().lines().collect();
    let tail = lines[lines.len().saturating_sub(ERROR_LINES_MAX)..].join("\n");
    ensure!(
        output.status.success(),
        "`{}` failed:\n{tail}",
        words.join(" ")
    );
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
