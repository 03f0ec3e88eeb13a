//! Caches the classes that a broker loads at startup (JEP 310), which halves the CPU time of a start.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use plimsoll_console::progress::Activity;
use plimsoll_engine::system::die_with_thread;

use super::Kafka;
use crate::program_source::ask_once;
use crate::{cache, preparation};

const FILE: &str = "classes.jsa";
const LIMIT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const CLUSTER_ID: &str = "AAAAAAAAAAAAAAAAAAAAAg";

impl Kafka {
    /// Returns the file for `-XX:SharedArchiveFile`, and creates it on first use. A broker also works
    /// without one, so a failure gives `None`.
    pub fn class_archive(&self) -> Option<PathBuf> {
        // A JVM rejects the archive of another build, and one that is older than the jars.
        let jvm = ask_once(&self.java.to_string_lossy(), "build", || {
            let output = Command::new(&self.java).arg("-Xinternalversion").output()?;
            Ok(String::from_utf8(output.stdout)?)
        });
        let modified = self.jars_modified_s();
        let inputs = (jvm.ok()?.into_bytes(), &self.libs, modified.ok()?);
        let name = cache::name(&format!("kafka-classes-{}", self.version), inputs);
        let dir = cache::entry(&name, |dir| {
            say!(
                "caching the classes of Apache Kafka {} (once)",
                self.version
            );
            let _activity = Activity::start("caching the classes of Apache Kafka");
            // The entry stays without an archive, so that later runs do not fail again.
            if let Err(error) = self.dump_classes(dir) {
                say!("Kafka will start more slowly: {error:#}");
            }
            let _ = fs::remove_dir_all(dir.join("data"));
            Ok(())
        });
        Some(dir.ok()?.join(FILE)).filter(|file| file.exists())
    }

    fn dump_classes(&self, dir: &Path) -> Result<()> {
        let java = |arguments: &str| {
            let mut command = Command::new(&self.java);
            command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]);
            command.arg("-cp").arg(self.libs.join("*"));
            command.args(arguments.split(' ')).current_dir(dir);
            command
        };
        let run = |command| preparation::run(command, &dir.join("java.log"), LIMIT, LIMIT);
        let address = write_settings(dir)?;
        run(java(&format!(
            "-XX:DumpLoadedClassList=format.txt kafka.tools.StorageTool format -t {CLUSTER_ID} -c server.properties"
        )))?;
        start_and_kill(
            java("-XX:DumpLoadedClassList=start.txt kafka.Kafka server.properties"),
            address,
        )?;
        let lists = [
            fs::read(dir.join("format.txt"))?,
            fs::read(dir.join("start.txt"))?,
        ];
        let classes = merge_class_lists(&String::from_utf8_lossy(&lists.concat()));
        fs::write(dir.join("classes.txt"), classes)?;
        run(java(
            "-Xshare:dump -XX:SharedClassListFile=classes.txt -XX:SharedArchiveFile=draft.jsa",
        ))?;
        Ok(fs::rename(dir.join("draft.jsa"), dir.join(FILE))?)
    }
}

/// Makes one valid class list of several that were concatenated.
///
/// Recent versions of Java number the classes of each list from 0, and reject a repeated number. Only the
/// classes of custom loaders, which have a `source`, need those numbers.
fn merge_class_lists(lists: &str) -> String {
    // The kill may have cut the last line.
    let complete = lists.rsplit_once('\n').map_or("", |(lines, _)| lines);
    let mut merged = String::new();
    for line in complete.lines().filter(|line| !line.contains(" source: ")) {
        merged += line.split_once(" id: ").map_or(line, |(name, _)| name);
        merged.push('\n');
    }
    merged
}

/// Configures a single node on free loopback ports, and returns its address for clients.
fn write_settings(dir: &Path) -> Result<SocketAddr> {
    let bind = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
    let listeners = [bind()?, bind()?];
    let (client, controller) = (listeners[0].local_addr()?, listeners[1].local_addr()?);
    let settings = [
        "process.roles=broker,controller",
        "node.id=1",
        "log.dirs=data",
        "log.cleaner.dedupe.buffer.size=4194304",
        "controller.listener.names=CONTROLLER",
        &format!("controller.quorum.voters=1@{controller}"),
        &format!("listeners=PLAINTEXT://{client},CONTROLLER://{controller}"),
    ];
    fs::write(dir.join("server.properties"), settings.join("\n"))?;
    Ok(client)
}

fn start_and_kill(mut command: Command, address: SocketAddr) -> Result<()> {
    die_with_thread(&mut command);
    command.stdin(Stdio::null());
    let mut broker = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    let deadline = Instant::now() + LIMIT;
    let mut has_started = false;
    while !has_started && Instant::now() < deadline && matches!(broker.try_wait(), Ok(None)) {
        sleep(POLL_INTERVAL);
        has_started = TcpStream::connect(address).is_ok();
    }
    broker.kill()?;
    broker.wait()?;
    ensure!(has_started, "a single broker did not start on {address}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka_version::DEFAULT_VERSION;

    #[test]
    fn a_merged_list_has_no_numbers_and_no_cut_line() {
        let lists = "a/A id: 0\n@lambda-proxy a/A run\nb/B id: 1 super: 0 source: b.jar\na/A id: 0\nc/C\nd/";
        assert_eq!(
            merge_class_lists(lists),
            "a/A\n@lambda-proxy a/A run\na/A\nc/C\n"
        );
    }

    #[test]
    #[ignore = "requires Java and Maven"]
    fn the_jvm_accepts_the_archive() {
        let kafka = Kafka::find(None, DEFAULT_VERSION).unwrap();
        let archive = format!(
            "-XX:SharedArchiveFile={}",
            kafka.class_archive().unwrap().display()
        );
        let output = Command::new(&kafka.java)
            .args([&archive, "-Xshare:on", "-Xlog:class+load", "-cp"])
            .args([&kafka.values()["kafka_libs"], "kafka.Kafka"])
            .output()
            .unwrap();
        let log = String::from_utf8_lossy(&output.stdout);
        assert!(
            log.contains("kafka.Kafka source: shared objects file"),
            "{output:?}"
        );
    }
}
