//! The parts of a run that a program supplies as code. A spec can only name them.

use std::rc::Rc;
use std::sync::Arc;

use anyhow::Context;
use plimsoll_checkers::Checker;
use plimsoll_clusters::{BoundWorkload, ClusterInfo, Effective};
use plimsoll_engine::system::{NodeSpec, Ports};
use plimsoll_engine::tasks::AsyncWorkload;
use plimsoll_engine::usage::usage_error;
use plimsoll_engine::{Client, System, Workload};
use plimsoll_kafka_client::messages::{NewTopic, Request, Response};
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_systems::{Description, SystemChoice};
use plimsoll_workloads::WorkloadChoice;

use crate::context::Run;
use crate::workloads::{self, bind, bind_async, session_settings};

/// Builds a workload once the cluster has started.
pub(crate) type WorkloadFactory = Box<dyn FnOnce(Run<'_>) -> anyhow::Result<BoundWorkload>>;
type LogClientFactory = Box<dyn Fn(LogTarget) -> anyhow::Result<WorkloadFactory>>;

/// The log that a client is built for.
#[derive(Clone, Debug)]
pub struct LogTarget {
    /// The topic that the workload creates and writes.
    pub topic: NewTopic,
    /// All nodes. They have not been started yet.
    pub nodes: Vec<NodeSpec>,
    /// The ports that every node listens on.
    pub ports: Ports,
}

/// The code that a program adds to the bundled systems, workloads, checkers and faults.
#[derive(Default)]
pub struct Components {
    /// Names the run directory and a custom workload. The default is the bundled workload's name.
    pub name: Option<&'static str>,
    /// The system of a spec with `SystemChoice::CUSTOM`.
    pub system: Option<Arc<dyn System>>,
    /// Checkers that run after those of the workload.
    pub checkers: Vec<Box<dyn Checker>>,
    /// Nemeses for registered custom faults.
    pub nemeses: Vec<Box<dyn Nemesis>>,
    workload: Option<WorkloadFactory>,
    log_client: Option<LogClientFactory>,
}

impl Components {
    /// Sets the workload of a spec with `WorkloadChoice::Custom`.
    pub fn set_workload<W, C>(&mut self, workload: W, client: C)
    where
        W: Workload,
        C: Client<Request = W::Request, Response = W::Response>,
    {
        self.workload = Some(Box::new(|run| Ok(bind(run, workload, client))));
    }

    /// Like [`Self::set_workload`], for the workload that `build` returns for the started nodes.
    pub fn set_async_workload<W: AsyncWorkload>(
        &mut self,
        build: impl FnOnce(&[NodeSpec]) -> W + 'static,
    ) {
        self.workload = Some(Box::new(|run| {
            let workload = Rc::new(build(&run.cluster.layout.nodes));
            Ok(bind_async(run, workload, session_settings(run)))
        }));
    }

    /// Sets the log workload's client for a protocol that has no bundled one.
    pub fn set_log_client<C>(&mut self, build: impl Fn(LogTarget) -> anyhow::Result<C> + 'static)
    where
        C: Client<Request = Request, Response = Response>,
    {
        self.log_client = Some(Box::new(move |target| {
            let client = build(target)?;
            Ok(Box::new(|run| Ok(bind(run, workloads::log(run), client))))
        }));
    }

    /// Returns the options that select the custom system and workload, as far as there are any.
    pub fn selection(&self) -> Overrides {
        let system = self
            .system
            .as_ref()
            .map(|_| Setting::System(SystemChoice::CUSTOM));
        let workload = self
            .workload
            .as_ref()
            .map(|_| Setting::Workload(WorkloadChoice::Custom));
        system.into_iter().chain(workload).collect()
    }

    /// Returns whether an option has an effect with these components.
    pub fn accepts(&self, key: Key) -> bool {
        let is_replaced = self.workload.is_some() && matches!(key, Key::Workload | Key::Client);
        !is_replaced && (self.system.is_none() || key.info().is_generic)
    }

    /// Refuses a spec that needs a missing part, before anything is downloaded or started.
    pub(crate) fn check(&self, spec: &RunSpec) -> anyhow::Result<()> {
        let options = spec.options();
        let has_client = self.log_client.is_some()
            || Description::load(&options.system)?
                .speaks
                .has_bundled_client();
        Err(usage_error(match options.workload {
            WorkloadChoice::Custom if self.workload.is_none() => "this program has no workload of its own; choose another --workload",
            WorkloadChoice::Log if !has_client => {
                "this build has no client for the system; for NATS, rebuild with `--features nats`, as in `cargo install --path harness --features nats`"
            }
            _ => return Ok(()),
        })
        .into())
    }

    /// Returns the factory of the workload that the options select.
    pub(crate) fn take_workload(
        &mut self,
        effective: &Effective<'_>,
        cluster: &ClusterInfo,
    ) -> anyhow::Result<WorkloadFactory> {
        let description = &cluster.system.description;
        match (effective.options.workload, &self.log_client) {
            (WorkloadChoice::Custom, _) => self
                .workload
                .take()
                .context("a custom workload runs only once"),
            (WorkloadChoice::Log, Some(build)) if !description.speaks.has_bundled_client() => {
                let target = LogTarget {
                    topic: effective.topic(),
                    nodes: cluster.layout.nodes.clone(),
                    ports: description.ports,
                };
                build(target).map_err(|error| usage_error(&format!("{error:#}")).into())
            }
            _ => Ok(Box::new(workloads::bundled)),
        }
    }
}
