//! The heals that are still owed to each cluster, as files that survive SIGKILL and a power loss.
//!
//! They are kept in the user's state directory rather than with the results, because a command may
//! contain a secret, and because any later run must find them.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, anyhow, bail, ensure};
use nix::errno::Errno;
use nix::fcntl::{Flock, FlockArg};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use plimsoll_kafka_client::{RemoteCluster, broker_name};
use serde::{Deserialize, Serialize};

use super::fault_file::Timeouts;
use super::health::{visible_effect, within};
use super::shell::ShellCommand;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How to reach a cluster from another process.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Connection {
    /// The bootstrap servers.
    pub bootstrap: String,
    /// The absolute path of the client properties, if any.
    pub command_config: Option<PathBuf>,
}

/// Connects to a cluster.
pub type Connect<'a> = &'a dyn Fn(&Connection) -> anyhow::Result<RemoteCluster>;

/// Everything that is needed to heal one broker, and to verify that.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PendingHeal {
    /// The name of the fault.
    pub fault: String,
    /// The broker's id.
    pub broker: i32,
    /// The heal command.
    pub command: String,
    pub(super) dir: PathBuf,
    pub(super) connection: Connection,
    pub(super) topic: String,
    pub(super) timeouts: Timeouts,
    /// Present while the inject command may be running.
    pub(super) injecting: Option<Injecting>,
    /// Present until the fault's effect has been seen: the time after which none is expected.
    pub(super) effect_deadline: Option<SystemTime>,
    pub(super) cluster_id: String,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Injecting {
    pub deadline: SystemTime,
    pub group: i32,
}

impl PendingHeal {
    /// Returns a phrase such as `kill of n2`.
    pub fn label(&self) -> String {
        format!("{} of {}", self.fault, broker_name(self.broker))
    }

    /// Waits for the effect of a command that acts in the background, as `kubectl delete` can.
    fn await_effect(&self, connect: &dyn Fn(&PendingHeal) -> anyhow::Result<RemoteCluster>) {
        let left = self
            .effect_deadline
            .map(|at| at.duration_since(SystemTime::now()));
        if let Some(Ok(left)) = left {
            let (id, limit) = (self.broker, left.min(self.timeouts.effect));
            // The heal runs whether or not the effect appears.
            let _ = within(limit, || {
                visible_effect(&connect(self)?, &self.topic, id, &self.fault, &[id])?
                    .context("the fault has had no effect yet")
            });
        }
    }

    /// Fails if a different cluster now has the heal's address. A cluster that does not respond is
    /// accepted, because the unhealed fault may be the reason.
    fn check_cluster(&self, cluster: anyhow::Result<RemoteCluster>) -> anyhow::Result<()> {
        match cluster.as_ref().ok().and_then(RemoteCluster::id) {
            Some(id) if *id != *self.cluster_id => bail!(
                "its heal belongs to cluster {}, but cluster {id} now has that address",
                self.cluster_id
            ),
            _ => Ok(()),
        }
    }

    /// Waits for an inject command that outlived its run, which could otherwise undo the heal.
    fn await_injection(&self) {
        let Some(Injecting { deadline, group }) = self.injecting else {
            return;
        };
        // Long after the deadline, the number may belong to another process group.
        if SystemTime::now() > deadline {
            return;
        }
        let group = Pid::from_raw(group);
        while killpg(group, None).is_ok() {
            if SystemTime::now() > deadline {
                // It may have exited just now.
                let _ = killpg(group, Signal::SIGKILL);
                return;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// The directory of one cluster's pending heals.
#[derive(Clone, Debug)]
pub struct HealStore(PathBuf);

impl HealStore {
    /// Returns the store of a cluster, which need not exist yet.
    ///
    /// # Errors
    /// If there is no state directory.
    pub(crate) fn of_cluster(id: &str) -> anyhow::Result<HealStore> {
        let is_safe = |c: char| c.is_ascii_alphanumeric() || c == '-';
        let name = id.replace(|c| !is_safe(c), "_");
        Ok(HealStore(root()?.join(format!("cluster-{name}"))))
    }

    /// Returns the store in `dir`.
    pub fn at(dir: PathBuf) -> HealStore {
        HealStore(dir)
    }

    /// Returns the stores of all clusters.
    ///
    /// # Errors
    /// If the state directory cannot be listed.
    pub fn all() -> anyhow::Result<Vec<HealStore>> {
        Ok(list(&root()?)?.into_iter().map(HealStore).collect())
    }

    /// Returns the store's directory.
    pub fn dir(&self) -> &Path {
        &self.0
    }

    /// Returns the heals that have not been completed.
    ///
    /// # Errors
    /// If one of them cannot be read.
    pub fn pending(&self) -> anyhow::Result<Vec<PendingHeal>> {
        let mut files = list(&self.0)?;
        files.retain(|path| {
            path.extension()
                .is_some_and(|extension| extension == "json")
        });
        let read = |path: &PathBuf| -> anyhow::Result<PendingHeal> {
            Ok(serde_json::from_slice(&fs::read(path)?)?)
        };
        let each = files.iter();
        each.map(|path| read(path).with_context(|| format!("reading {}", path.display())))
            .collect()
    }

    /// Takes the lock that a process needs to inject or heal.
    ///
    /// # Errors
    /// If another process has it, or the directory cannot be created.
    pub fn lock(self) -> anyhow::Result<LockedStore> {
        let open = || {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(&self.0)?;
            // Make the new directories as durable as the files in them.
            for dir in self.0.ancestors().skip(1).take(3) {
                File::open(dir)?.sync_all()?;
            }
            File::create(self.0.join("lock"))
        };
        let file = open().with_context(|| format!("creating {}", self.0.display()))?;
        match Flock::lock(file, FlockArg::LockExclusiveNonblock) {
            Ok(lock) => Ok(LockedStore { store: self, lock }),
            Err((_, Errno::EWOULDBLOCK)) => bail!(
                "another plimsoll process is injecting or healing faults on this cluster, and has locked {}; wait until it ends",
                self.0.display()
            ),
            Err((_, error)) => Err(error).context(format!("locking {}", self.0.display())),
        }
    }

    /// Completes every pending heal. The caller or its parent must hold the lock.
    ///
    /// # Errors
    /// If a heal fails. The others are still attempted.
    pub fn heal_all(&self, connect: Connect<'_>) -> anyhow::Result<()> {
        let pending = self.pending()?;
        let connect = |heal: &PendingHeal| connect(&heal.connection);
        for heal in &pending {
            say!("plimsoll: healing the {}", heal.label());
            heal.await_injection();
            heal.await_effect(&connect);
        }
        self.heal(&pending, &connect)?;
        for heal in &pending {
            say!("plimsoll: {} has recovered", broker_name(heal.broker));
        }
        Ok(())
    }

    /// Runs all heal commands, and then forgets each heal once its broker has recovered.
    pub(super) fn heal(
        &self,
        heals: &[PendingHeal],
        connect: &dyn Fn(&PendingHeal) -> anyhow::Result<RemoteCluster>,
    ) -> anyhow::Result<()> {
        let output = self.output();
        let results = Vec::from_iter(heals.iter().map(|heal| {
            heal.check_cluster(connect(heal))?;
            // A CI job's directory can be gone by now. Most commands do not depend on it.
            let dir = if heal.dir.is_dir() {
                &heal.dir
            } else {
                &self.0
            };
            ShellCommand::prepare(&heal.command, dir, &output)
                .and_then(|command| command.run(heal.timeouts.command))
                .map_err(|problem| anyhow!("the heal command {problem}"))
        }));
        let errors = heals.iter().zip(results).filter_map(|(heal, result)| {
            let path = self.file(heal);
            let result = result.and_then(|()| await_recovery(heal, connect));
            let result = result.and_then(|()| Ok(fs::remove_file(&path)?));
            Some(format!(
                "the {} may still be active: {}; run `plimsoll heal` to try again, or heal it yourself and delete {}",
                heal.label(),
                result.err()?,
                path.display()
            ))
        });
        let errors = Vec::from_iter(errors);
        ensure!(errors.is_empty(), errors.join("; "));
        Ok(())
    }

    /// Writes `heal`, and returns once it is on disk.
    pub(super) fn save(&self, heal: &PendingHeal) -> io::Result<()> {
        let temporary = self.0.join("heal.tmp");
        let mut file = File::create(&temporary)?;
        file.write_all(&serde_json::to_vec_pretty(heal)?)?;
        file.sync_all()?;
        fs::rename(temporary, self.file(heal))?;
        File::open(&self.0)?.sync_all()
    }

    /// Returns the file that has the output of the last command.
    pub(super) fn output(&self) -> PathBuf {
        self.0.join("command.log")
    }

    fn file(&self, heal: &PendingHeal) -> PathBuf {
        self.0.join(format!("{}.json", broker_name(heal.broker)))
    }
}

/// A store that no other run can use.
pub struct LockedStore {
    /// The store.
    pub store: HealStore,
    pub(super) lock: Flock<File>,
}

fn await_recovery(
    heal: &PendingHeal,
    connect: &dyn Fn(&PendingHeal) -> anyhow::Result<RemoteCluster>,
) -> anyhow::Result<()> {
    let (id, limit) = (heal.broker, heal.timeouts.recovery);
    let recovered = within(limit, || {
        match visible_effect(&connect(heal)?, &heal.topic, id, &heal.fault, &[id])? {
            Some(effect) => bail!("it {effect}"),
            None => Ok(()),
        }
    });
    recovered.map_err(|reason| {
        anyhow!("the broker did not recover within timeouts.recovery ({limit:?}): {reason:#}")
    })
}

fn root() -> anyhow::Result<PathBuf> {
    let path =
        |name| Some(PathBuf::from(std::env::var_os(name)?)).filter(|path| path.is_absolute());
    let base = path("XDG_STATE_HOME").or_else(|| Some(path("HOME")?.join(".local/state")));
    let base = base.context("pending heals need a directory; set HOME or XDG_STATE_HOME")?;
    Ok(base.join("plimsoll/heals"))
}

fn list(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        other => other.and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect()),
    };
    entries.with_context(|| format!("listing {}", dir.display()))
}
