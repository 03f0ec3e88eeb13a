//! Injects and heals faults by running the user's commands.

use std::io;
use std::path::PathBuf;
use std::time::SystemTime;

use anyhow::{Result, anyhow, bail};
use plimsoll_kafka_client::{RemoteCluster, broker_name};
use plimsoll_nemesis::faults::{ClusterView, FaultKind};
use plimsoll_nemesis::inject::{
    HealReport, InjectError, Injection, Nemesis, Targets, VerifiedFault,
};
use plimsoll_nemesis::schedule::PlannedFault;

use super::fault_file::{FaultCommands, FaultFile, ISOLATE};
use super::health::{Health, visible_effect, within};
use super::pending::{Connection, HealStore, Injecting, PendingHeal};
use super::shell::ShellCommand;

/// A nemesis that has at most one fault active, and starts none on an unhealthy cluster.
pub(crate) struct CommandNemesis {
    file: FaultFile,
    cluster: RemoteCluster,
    connection: Connection,
    store: HealStore,
    topic: String,
    /// The working directory of the commands.
    dir: PathBuf,
    /// The choice that [`Nemesis::start`] made for the next [`Nemesis::inject`].
    chosen: Option<Choice>,
    active: Option<ActiveFault>,
}

/// The brokers to hit and their commands, or the reason to skip a fault.
type Choice = Result<Vec<(i32, FaultCommands)>, String>;

struct ActiveFault {
    id: u64,
    name: &'static str,
    heals: Vec<PendingHeal>,
}

impl CommandNemesis {
    /// Creates the nemesis. The caller must hold the lock of `store`. The ISRs of `topic` show
    /// whether a broker is isolated.
    ///
    /// # Errors
    /// If the working directory is unknown.
    pub(crate) fn new(
        file: FaultFile,
        (cluster, connection): (RemoteCluster, Connection),
        store: HealStore,
        topic: String,
    ) -> io::Result<CommandNemesis> {
        Ok(CommandNemesis {
            file,
            cluster,
            connection,
            store,
            topic,
            dir: std::env::current_dir()?,
            chosen: None,
            active: None,
        })
    }

    fn choose(&self, planned: &PlannedFault, view: &ClusterView) -> Choice {
        if self.active.is_some()
            || self
                .store
                .pending()
                .map_or(true, |pending| !pending.is_empty())
        {
            return Err("the previous fault has not been healed".to_owned());
        }
        let commands = |node: &String| {
            let mut all = self.file.commands.iter();
            all.find(|((id, kind), _)| *kind == planned.fault.kind() && broker_name(*id) == *node)
                .map(|((id, _), commands)| (*id, commands.clone()))
                .ok_or_else(|| format!("the file has no such commands for {node}"))
        };
        let mut view = view.clone();
        view.nodes.retain(|node| commands(node).is_ok());
        view.brokers.retain(|node| commands(node).is_ok());
        let nodes = planned.fault.selector().resolve(&view)?;
        if nodes.len() > self.file.max_impaired {
            let (count, limit) = (nodes.len(), self.file.max_impaired);
            return Err(format!(
                "it would hit {count} brokers, and max_impaired is {limit}"
            ));
        }
        let targets = nodes.iter().map(commands).collect::<Result<_, _>>()?;
        let health = Health::check(&self.cluster, &self.file);
        let problems = health.map_err(|error| error.to_string())?.problems;
        if problems.is_empty() {
            Ok(targets)
        } else {
            Err(format!("the cluster is unhealthy: {}", problems.join("; ")))
        }
    }

    /// Makes the heal durable, and then runs the inject command.
    fn apply(&mut self, fault: &str, broker: i32, commands: FaultCommands) -> Result<()> {
        let timeouts = self.file.timeouts;
        let deadline = SystemTime::now() + timeouts.command;
        let heal = PendingHeal {
            fault: fault.to_owned(),
            broker,
            command: commands.heal,
            dir: self.dir.clone(),
            connection: self.connection.clone(),
            topic: self.topic.clone(),
            timeouts,
            injecting: None,
            effect_deadline: Some(deadline + timeouts.effect),
            cluster_id: self.file.cluster_id.clone(),
        };
        let save = |injecting| {
            self.store.save(&PendingHeal {
                injecting,
                ..heal.clone()
            })
        };
        let failed = |problem| anyhow!("the inject command for {} {problem}", broker_name(broker));
        let output = self.store.output();
        let command =
            ShellCommand::prepare(&commands.inject, &self.dir, &output).map_err(failed)?;
        let group = command.group();
        save(Some(Injecting { deadline, group })).map_err(|e| {
            anyhow!(
                "cannot record its heal in {}: {e}",
                self.store.dir().display()
            )
        })?;
        if let Some(active) = &mut self.active {
            active.heals.push(heal.clone());
        }
        let result = command.run(timeouts.command);
        // A failed save is harmless: a later heal then first looks for the inject command's process
        // group.
        let _ = save(None);
        result.map_err(failed)
    }

    /// Waits until broker `id` shows the effect of the fault, and returns the evidence.
    fn verify(&self, fault: &str, id: i32, impaired: &[i32]) -> Result<String> {
        let (name, limit) = (broker_name(id), self.file.timeouts.effect);
        let observed = within(limit, || {
            match visible_effect(&self.cluster, &self.topic, id, fault, impaired)? {
                Some(effect) => Ok(format!("{name} {effect}")),
                None if fault == ISOLATE.name() => bail!("it is still listed and in sync"),
                None => bail!("it is still listed and responds"),
            }
        });
        observed.map_err(|reason| {
            anyhow!(
                "the inject command had no visible effect on {name} within timeouts.effect \
                 ({limit:?}): {reason}"
            )
        })
    }
}

impl Nemesis for CommandNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        self.file.kinds()
    }

    // A command can take effect long before it exits, so the fault's window opens first.
    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<bool, InjectError> {
        let choice = self.choose(planned, view);
        Ok(self.chosen.insert(choice).is_ok())
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let (id, name) = (planned.id, planned.fault.name());
        let targets = match self
            .chosen
            .take()
            .unwrap_or_else(|| self.choose(planned, view))
        {
            Ok(targets) => targets,
            Err(reason) => {
                say!("skipping a {name} fault: {reason}");
                return Ok(Injection::Skipped(reason));
            }
        };
        let brokers = Vec::from_iter(targets.iter().map(|(broker, _)| *broker));
        let names = Vec::from_iter(brokers.iter().copied().map(broker_name));
        say!("injecting {name} on {}", names.join(", "));
        let heals = Vec::new();
        self.active = Some(ActiveFault { id, name, heals });
        let failed = |error: anyhow::Error| InjectError::NotVerified {
            id,
            name,
            reason: error.to_string(),
        };
        for (broker, commands) in targets {
            self.apply(name, broker, commands).map_err(failed)?;
        }
        let verify = |broker: &i32| self.verify(name, *broker, &brokers);
        let proofs: Result<Vec<_>, _> = brokers.iter().map(verify).collect();
        for heal in self.active.iter_mut().flat_map(|fault| &mut fault.heals) {
            heal.effect_deadline = None;
            // A failed save is harmless: a later heal then first waits for the fault's effect.
            let _ = self.store.save(heal);
        }
        Ok(Injection::Installed(VerifiedFault {
            targets: names,
            proof: proofs.map_err(failed)?.join("; "),
            ..VerifiedFault::default()
        }))
    }

    // If this attempt fails, the guard makes another.
    fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
        if let Some(ActiveFault { name, heals, .. }) = self.active.take_if(|fault| fault.id == id) {
            for heal in &heals {
                say!("healing the {}", heal.label());
            }
            let healed = self.store.heal(&heals, &|_| Ok(self.cluster.clone()));
            healed.map_err(|error| InjectError::NotHealed {
                id,
                name,
                reason: error.to_string(),
            })?;
        }
        Ok(HealReport::default())
    }
}
