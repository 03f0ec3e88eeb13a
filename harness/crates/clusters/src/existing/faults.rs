//! Prepares the faults of `--fault-commands`, and completes the heals that a run left behind.

use std::path::PathBuf;

use anyhow::{Context, anyhow, bail, ensure};
use plimsoll_console::numbers::counted;
use plimsoll_console::secret::redact;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_kafka_client::{Bootstrap, RemoteCluster, broker_name};
use plimsoll_nemesis::faults::{FaultKind, TargetRole};
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_spec::options::Options;

use super::commands::{
    CommandNemesis, Connection, FaultFile, HealGuard, HealStore, Health, await_end_of_run,
};

/// The user's commands, and the right to run them.
pub(super) struct Faults {
    file: FaultFile,
    /// `None` in a dry run.
    guard: Option<HealGuard>,
}

impl Faults {
    /// Reads the file, if there is one. Unless this is a dry run, it also completes the cluster's
    /// pending heals and starts the guard.
    pub fn prepare(options: &Options) -> anyhow::Result<Option<Faults>> {
        let Some(path) = &options.fault_commands else {
            return Ok(None);
        };
        let file = FaultFile::read(path)?;
        check_target(&options.fault_target, &file)?;
        let store = HealStore::of_cluster(&file.cluster_id)?;
        if options.dry_run {
            for heal in store.pending()? {
                say!(
                    "a run would first heal the {}: {}",
                    heal.label(),
                    redact(&heal.command)
                );
            }
            return Ok(Some(Faults { file, guard: None }));
        }
        let locked = store.lock()?;
        locked.store.heal_all(&reconnect)?;
        let guard = Some(HealGuard::start(locked)?);
        Ok(Some(Faults { file, guard }))
    }

    /// Checks that the file is meant for this cluster, and that the cluster is healthy.
    pub fn check(&self, remote: &RemoteCluster, options: &Options) -> anyhow::Result<()> {
        let pinned = &self.file.cluster_id;
        if remote.id() != Some(pinned) {
            bail!(UsageError(format!(
                "the fault commands are for cluster {pinned}, but {} belongs to {}; check --bootstrap-server and cluster_id",
                remote.bootstrap(),
                remote
                    .id()
                    .map_or("a cluster without an id".to_owned(), |id| format!(
                        "cluster {id}"
                    ))
            )));
        }
        if options.dry_run {
            self.print(options);
        }
        let health = Health::check(remote, &self.file)?;
        ensure!(
            health.problems.is_empty(),
            "the cluster is unhealthy, so no fault was injected: {}; try again when it has recovered",
            health.problems.join("; ")
        );
        if remote.brokers().len() < 2 {
            bail!(usage_error(
                "a fault is verified through another broker, and the cluster has only one; remove --fault-commands"
            ));
        }
        let topics = counted(health.topics as u64, "visible topic");
        say!("the cluster is healthy ({topics})");
        if options.dry_run {
            say!("This was a dry run. No command was run and no topic was created.");
        }
        Ok(())
    }

    fn print(&self, options: &Options) {
        for ((id, kind), commands) in &self.file.commands {
            say!("{} of {}", kind.name(), broker_name(*id));
            say!("  inject: {}", redact(&commands.inject));
            say!("  heal:   {}", redact(&commands.heal));
        }
        let timeouts = self.file.timeouts;
        say!(
            "A fault would start about every {} (target: {}) and hit at most {}.",
            options.fault_interval,
            options.fault_target,
            counted(self.file.max_impaired as u64, "broker"),
        );
        say!(
            "Timeouts: command {:?}, effect {:?}, recovery {:?}.",
            timeouts.command,
            timeouts.effect,
            timeouts.recovery
        );
    }

    /// Returns the kinds of fault that the file has commands for.
    pub fn kinds(&self) -> Vec<FaultKind> {
        self.file.kinds()
    }

    /// Returns the nemesis. A heal that outlives the run reconnects through `bootstrap`.
    pub fn nemesis(
        &self,
        remote: &RemoteCluster,
        bootstrap: String,
        options: &Options,
    ) -> anyhow::Result<Box<dyn Nemesis>> {
        let guard = self.guard.as_ref().context("a dry run injects nothing")?;

        let command_config = options.command_config.as_ref().map(std::path::absolute);
        let connection = Connection {
            bootstrap,
            command_config: command_config.transpose()?,
        };
        Ok(Box::new(CommandNemesis::new(
            self.file.clone(),
            (remote.clone(), connection),
            guard.store().clone(),
            options.topic.clone(),
        )?))
    }

    /// Waits until nothing is left to heal.
    pub fn finish(self) -> anyhow::Result<()> {
        self.guard.map_or(Ok(()), HealGuard::finish)
    }
}

fn check_target(role: &TargetRole, file: &FaultFile) -> Result<(), UsageError> {
    let problem = match role {
        TargetRole::All => "would leave no broker to verify the fault",
        TargetRole::App | TargetRole::Coordinator | TargetRole::Tier => {
            "does not apply to an existing cluster"
        }
        TargetRole::Followers | TargetRole::Rack if file.max_impaired == 1 => {
            "hits several brokers at once, which requires max_impaired in the file"
        }
        _ => return Ok(()),
    };
    Err(UsageError(format!(
        "--fault-target {role} {problem}; use random or leader"
    )))
}

fn reconnect(connection: &Connection) -> anyhow::Result<RemoteCluster> {
    let bootstrap = Bootstrap::parse(&connection.bootstrap).map_err(anyhow::Error::msg)?;
    crate::command_config::connect(&bootstrap, connection.command_config.as_deref())
}

/// Completes the pending heals of all clusters. A dry run only prints them.
///
/// # Errors
/// If a heal fails, or belongs to a run that is still active. The others are still attempted.
pub fn heal(is_dry_run: bool) -> anyhow::Result<Exit> {
    let (mut errors, mut count) = (Vec::new(), 0);
    for store in HealStore::all()? {
        let heal_cluster = || {
            let pending = store.pending()?;
            count += pending.len();
            if is_dry_run || pending.is_empty() {
                pending
                    .iter()
                    .for_each(|heal| say!("{}: {}", heal.label(), redact(&heal.command)));
                return Ok(());
            }
            store.lock()?.store.heal_all(&reconnect)
        };
        errors.extend(
            heal_cluster()
                .err()
                .map(|error: anyhow::Error| format!("{error:#}")),
        );
    }
    if !errors.is_empty() {
        return Err(anyhow!(errors.join("; ")));
    }
    if count == 0 {
        say!("No heal is pending.");
    }
    Ok(Exit::Valid)
}

/// Runs the guard of the pending heals in `dir`.
///
/// # Errors
/// If a heal fails.
pub fn guard_heals(dir: PathBuf) -> anyhow::Result<Exit> {
    await_end_of_run()?;
    HealStore::at(dir).heal_all(&reconnect)?;
    Ok(Exit::Valid)
}
