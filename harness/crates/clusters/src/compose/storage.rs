//! Moves the data directories of a disposable cluster onto the fault-injecting file system.
//!
//! The directories are known only once the nodes run. So the nodes are stopped, their data is copied
//! into a volume of this run, and they are created again with bind mounts from that volume. One
//! container per directory serves its file system, and the mount propagates to the Docker host.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use anyhow::{Context, ensure};
use plimsoll_engine::exit::error_chain;
use plimsoll_engine::system::DISK_SERVER;
use plimsoll_engine::usage::unsupported;
use plimsoll_nemesis::disk::{Disk, DiskConfig};
use plimsoll_nemesis::faults::FileClass;
use plimsoll_systems::Description;
use tar::{EntryType, Header};

use super::discovery::{Member, Topology};
use super::docker::{self, Call, DISK_LABEL, RUN_LABEL, docker};
use super::helper::{Helper, OwnBinary, Request, create_empty_container};
use super::interrupt::Interrupt;
use super::project::DisposableProject;
use super::zookeeper;

/// The files that hold records in Kafka, the built-in broker and Redpanda.
const RECORD_FILES: [&str; 3] = ["[!_]*/*.log", "partitions/*/*.log", "kafka/*/*/*.log"];
/// The entries that hold cluster metadata in KRaft, ZooKeeper and the built-in broker.
pub(crate) const METADATA: [&str; 10] = [
    "__cluster_metadata-0",
    "meta.properties",
    "bootstrap.checkpoint",
    "version-2",
    "myid",
    "quorum.log",
    "votes",
    "hard-state",
    "cluster-id",
    "node-id",
];

/// Returns globs for each class of file. Those other than the records are the ones that Kafka has.
pub(super) fn file_classes() -> anyhow::Result<BTreeMap<FileClass, Vec<String>>> {
    let mut files = Description::built_in("kafka")?.other_files;
    files.insert(FileClass::Records, RECORD_FILES.map(str::to_owned).into());
    Ok(files)
}

/// The mount point of the run's volume in our own containers.
const ROOT: &str = "/disks";

/// A data directory of a node.
#[derive(Clone)]
pub struct NodeDir {
    /// The path in the container.
    pub path: String,
    /// Whether the compose file puts it on a named volume or a bind mount.
    pub is_persistent: bool,
    /// The file system under it, if the run has storage faults.
    pub disk: Option<Arc<Disk>>,
}

/// The data directories of the nodes, by compose service.
pub type NodeDirs = BTreeMap<String, Vec<NodeDir>>;

/// Returns the outermost data directories of each node.
pub(crate) fn node_dirs(topology: &Topology) -> NodeDirs {
    let dirs = |Member {
                    container, server, ..
                }: &Member| {
        let mut paths =
            Vec::from_iter(server.data_dirs.iter().map(|dir| dir.trim_end_matches('/')));
        paths.sort_by_key(|path| Path::new(*path));
        paths.dedup_by(|inner, outer| Path::new(inner).starts_with(outer));
        let dirs = paths.into_iter().map(|path| NodeDir {
            path: path.to_owned(),
            is_persistent: container.persists(path),
            disk: None,
        });
        (container.service().to_owned(), dirs.collect())
    };
    topology.members().map(dirs).collect()
}

/// Mounts a file system under each of `dirs`, and starts new containers for the nodes.
pub fn attach(
    volume: &Volume,
    project: &mut DisposableProject,
    topology: &Topology,
    dirs: &mut NodeDirs,
    config: &DiskConfig,
    interrupt: &Interrupt,
) -> anyhow::Result<()> {
    let ids = Vec::from_iter(
        topology
            .members()
            .map(|member| member.container.id.as_str()),
    );
    zookeeper::end_sessions(topology)?;
    docker(&[&["stop", "-t", "0"], &ids[..]].concat())?;
    let mut number = 0;
    for Member { container, .. } in topology.members() {
        for dir in dirs.get_mut(container.service()).into_iter().flatten() {
            interrupt.check()?;
            number += 1;
            let copy = volume.copy_from(&container.id, &dir.path, number)?;
            let config = DiskConfig {
                seed: config.seed.wrapping_add(number),
                ..config.clone()
            };
            dir.disk = Some(Arc::new(volume.mount(&copy, &config)?));
            project.bind(container.service(), &volume.host_path.join(copy), &dir.path);
        }
    }
    docker(&[&["rm", "--force", "--volumes"], &ids[..]].concat())?;
    project.start_again(&Vec::from_iter(dirs.keys().map(String::as_str)), interrupt)
}

/// Checks that the running nodes see the file systems. Otherwise faults would silently miss them.
pub fn verify(topology: &Topology, dirs: &NodeDirs, helper: &Helper) -> anyhow::Result<()> {
    for Member { container, .. } in topology.members() {
        for dir in dirs.get(container.service()).into_iter().flatten() {
            let request = Request::IsOnFuse(container.pid.unwrap_or(0), dir.path.clone());
            if !helper.call::<bool>(request)? {
                let (path, name) = (&dir.path, &container.name);
                return Err(engine_refusal(&format!(
                    "the FUSE mount did not propagate to {path} in container {name}"
                )));
            }
        }
    }
    Ok(())
}

/// Returns the error that leaves a run with storage faults not tested.
fn engine_refusal(reason: &str) -> anyhow::Error {
    unsupported(format!(
        "this Docker engine cannot run storage faults, which need /dev/fuse and shared mounts: {reason}"
    ))
}

/// The volume that holds this executable and the nodes' data.
pub(super) struct Volume {
    project: String,
    /// A container that mounts the volume and never runs. Its empty image has the same name.
    container: String,
    host_path: PathBuf,
    binary: OwnBinary,
}

impl Volume {
    /// Creates the volume, and checks that the engine can run a server for a file system in it.
    pub(super) fn create(project: &str) -> anyhow::Result<Self> {
        let name = format!("{project}-disks");
        let mount =
            format!("--mount=source={name},target={ROOT},volume-label={RUN_LABEL}={project}");
        let container = create_empty_container(project, "disks", &[&mount], &["never-started"])?;
        let binary = OwnBinary::find()?;
        docker::upload(&["cp", "-", &format!("{container}:{ROOT}")], |archive| {
            binary.pack(archive)
        })?;
        let host_path = docker(&["volume", "inspect", "--format={{.Mountpoint}}", &name])?;
        let volume = Self {
            project: project.to_owned(),
            container,
            host_path: host_path.trim().into(),
            binary,
        };
        // Without input, the server exits at once.
        let trial = Call::start(volume.server(), "docker run")?.finish();
        if let Err(error) = trial {
            // The path differs from run to run, and the reason should not.
            let path = format!("path {}", volume.host_path.display());
            return Err(engine_refusal(
                &daemon_message(&error).replace(&path, "a volume"),
            ));
        }
        Ok(volume)
    }

    /// Copies `dir` of a stopped container with its owners, and returns its path in the volume.
    fn copy_from(&self, id: &str, dir: &str, number: u64) -> anyhow::Result<PathBuf> {
        docker::upload(
            &["cp", "-", &format!("{}:{ROOT}", self.container)],
            |archive| {
                let mut header = Header::new_gnu();
                header.set_entry_type(EntryType::Directory);
                header.set_size(0);
                header.set_mode(0o755);
                archive.append_data(&mut header, number.to_string(), io::empty())
            },
        )?;
        let mut download = docker::command(&["cp", "--follow-link", &format!("{id}:{dir}"), "-"]);
        let mut download = download
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let mut archive = download.stdout.take().context("docker has no pipes")?;
        let uploaded = docker::start(&["cp", "-", &format!("{}:{ROOT}/{number}", self.container)])?
            .feed(|stdin| io::copy(&mut archive, stdin).map(drop))?
            .finish();
        drop(archive);
        let status = download.wait()?;
        uploaded?;
        ensure!(
            status.success(),
            "cannot copy the data directory {dir} out of its container"
        );
        Ok(Path::new(&number.to_string()).join(Path::new(dir).file_name().unwrap_or_default()))
    }

    fn mount(&self, path: &Path, config: &DiskConfig) -> anyhow::Result<Disk> {
        let mounted = Disk::mount(self.server(), &Path::new(ROOT).join(path), config);
        mounted.map_err(|error| engine_refusal(&error_chain(&error.into())))
    }

    /// Returns the command that serves a file system.
    fn server(&self) -> Command {
        let mut server = docker::command(&[
            "run",
            "--interactive",
            "--network=none",
            "--userns=host",
            "--device=/dev/fuse",
            "--cap-add=SYS_ADMIN",
            "--cap-add=DAC_READ_SEARCH",
            "--security-opt=apparmor=unconfined",
            "--security-opt=label=disable",
            "--log-driver=none",
            &format!("--env=LD_LIBRARY_PATH={ROOT}/lib"),
            &format!("--label={DISK_LABEL}={}", self.project),
            &format!(
                "--mount=type=bind,source={},target={ROOT},bind-propagation=rshared",
                self.host_path.display()
            ),
            &self.container,
        ]);
        server.args(self.binary.command(ROOT, DISK_SERVER));
        server
    }
}

/// Returns the engine's own words in the `error` of a `docker` command.
fn daemon_message(error: &anyhow::Error) -> String {
    let text = error_chain(error);
    let message = text.rsplit("Error response from daemon: ").next();
    let line = message.and_then(|message| message.lines().next());
    line.unwrap_or_default().trim_end_matches('.').to_owned()
}
