//! Runs sessions on real nodes. Every cluster except the simulator uses it.

use std::sync::mpsc::Receiver;

use anyhow::Context;
use plimsoll_checkers::history::events::HarnessFailed;
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_engine::exit::{StartFailure, error_chain};
use plimsoll_engine::runner::real::{self, ClientNetwork};
use plimsoll_engine::runner::{HarnessError, RunOutcome};
use plimsoll_engine::session::{Driver, Side};
use plimsoll_engine::system::{Layout, NodeSet, RunningNodes};
use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::ElectionNemesis;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_nemesis::inject::{CompositeNemesis, Nemesis};
use plimsoll_nemesis::lab::{Lab, UNPINNED_NETNS, pinned_netns};
use plimsoll_proxy::{HostProxy, PortMirrors, Proxy, Scope};
use plimsoll_spec::options::Isolation;

use crate::cluster::Execution;
use crate::effective::Effective;
use crate::info::ClusterInfo;
use crate::preflight::preflight;

/// Real nodes, and the nemeses of the current test. Dropping it stops the nodes that it started.
#[derive(Default)]
pub(crate) struct LiveNodes {
    running: Option<RunningNodes>,
    pub nemeses: Vec<Box<dyn Nemesis>>,
    /// The observations of a monitor that belongs to the cluster.
    pub observations: Option<Receiver<Op>>,
}

impl LiveNodes {
    pub fn is_started(&self) -> bool {
        self.running.is_some()
    }

    pub fn start(&mut self, nodes: &NodeSet) -> anyhow::Result<()> {
        let running = nodes.start_all().map_err(|error| {
            let cause = error_chain(&error);
            if error.is::<UsageError>() {
                error
            } else {
                error.context(StartFailure { cause })
            }
        })?;
        self.running = Some(running);
        Ok(())
    }

    fn nodes(&self) -> anyhow::Result<&NodeSet> {
        Ok(self
            .running
            .as_ref()
            .context("the cluster has not been started")?
            .nodes())
    }

    /// Creates the topics, reads the configuration, and starts the proxy if a fault or the
    /// request log needs it.
    pub fn prepare(
        &mut self,
        info: &mut ClusterInfo,
        effective: &mut Effective<'_>,
        lab: Option<&Lab>,
    ) -> anyhow::Result<()> {
        if info.speaks_kafka() && effective.options.workload.properties().uses_topics {
            preflight(info, effective, self.nodes()?)?;
        }
        if effective.faults().contains(FaultKind::FORCE_ELECTION) {
            let client = info.kafka_client(&effective.options.topic);
            self.nemeses.push(Box::new(ElectionNemesis::new(client)));
        }
        // The proxy of an earlier test on these nodes has that test's request log.
        info.proxy = None;
        if effective.options.workload.properties().has_host_clients {
            if info.host_proxy.is_none() {
                let netns = lab.map(|lab| lab.netns(UNPINNED_NETNS)).transpose()?;
                let proxy = HostProxy::start(&info.layout, info.client_port(), netns);
                info.host_proxy = Some(proxy.context("starting the proxy for clients")?);
            }
            self.nemeses
                .splice(..0, info.host_proxy.as_ref().map(HostProxy::nemesis));
        } else if effective.faults().any(FaultKind::affects_requests)
            || effective.options.needs_request_log()
            || (lab.is_some() || effective.options.isolation == Isolation::None)
                && explains_library(info, effective)
        {
            let nodes = info.layout.names();
            let namespaces = lab.into_iter().flat_map(Lab::namespaces);
            let clients = Vec::from_iter(
                namespaces.filter(|netns| nodes.iter().all(|node| node != netns.name())),
            );
            // A topic that the proxy had a shared cluster create would stay there.
            let is_ours = !info.capabilities.is_shared && info.security().is_plaintext();
            let start = if effective.options.is_app() && is_ours {
                Proxy::start_for_application
            } else {
                Proxy::start
            };
            let mut proxy = start(&info.layout, info.client_port(), &clients)
                .context("starting the proxy for request faults")?;
            if let Some(lab) = lab
                && effective.options.is_app()
            {
                lab.use_local_name_servers()
                    .context("replacing /etc/resolv.conf in the lab")?;
                let instances = info.instances.iter();
                for netns in instances.filter_map(|instance| instance.netns()) {
                    let served = proxy.serve_localhost(netns);
                    served.context("serving host names and port 9092 for the application")?;
                }
            }
            if let Some(scope) = request_log_scope(effective) {
                proxy.record(scope);
            }
            self.nemeses.insert(0, proxy.nemesis());
            info.proxy = Some(proxy);
        }
        Ok(())
    }

    pub fn execute(
        &mut self,
        info: &ClusterInfo,
        lab: Option<&Lab>,
        execution: Execution<'_>,
    ) -> anyhow::Result<RunOutcome> {
        let Execution {
            workload,
            mut nemeses,
            ..
        } = execution;
        nemeses.append(&mut self.nemeses);
        let network = lab.map(|lab| client_network(workload.session.as_ref(), &info.layout, lab));
        let proxy = info.proxy.as_ref();
        let requests = proxy.and_then(|proxy| proxy.keep_latest_requests(execution.start));
        let mut outcome = real::run(real::Run {
            session: workload.session,
            nodes: self.nodes()?,
            nemesis: Box::new(CompositeNemesis::new(nemeses)),
            transport: workload.transport,
            monitor: workload.monitor,
            observations: self.observations.as_ref(),
            network: network.transpose()?.unwrap_or_default(),
            recorder: execution.recorder,
            live: execution.live,
            start: execution.start,
            stop_time: execution.stop_time,
            watcher: execution.watcher,
        })?;
        for mut op in requests.into_iter().flat_map(|requests| requests.finish()) {
            // Time 0 is a placeholder, which the recorder raises to the time of the last operation.
            outcome.recorder.record(&mut op, 0);
        }
        check_proxies(info, &mut outcome);
        Ok(outcome)
    }
}

/// Records the loss of a proxy's port as a harness failure, because it looks like a broker's outage.
fn check_proxies(info: &ClusterInfo, outcome: &mut RunOutcome) {
    let ports = info.proxy.iter().map(|proxy| &proxy.ports);
    let mut ports = ports.chain(info.host_proxy.iter().map(|proxy| &proxy.ports));
    if let Some(reason) = ports.find_map(PortMirrors::failure)
        && outcome.failure.is_none()
    {
        let failed = HarnessFailed {
            reason: reason.to_owned(),
        };
        // Time 0 is a placeholder, which the recorder raises to the time of the last operation.
        outcome.recorder.record(&mut failed.to_op(), 0);
        outcome.failure = Some(HarnessError(failed.reason));
    }
}

/// Returns whose requests the proxy records. Those of the harness's own client are in the history anyway.
fn request_log_scope(effective: &Effective<'_>) -> Option<Scope> {
    let options = &effective.options;
    if options.client.is_library() {
        let has_consumers = options.workload.properties().runs_consumer;
        return Some(Scope::Library { has_consumers });
    }
    options.needs_request_log().then_some(Scope::Application)
}

/// Returns whether the proxy should run only to explain the findings of a client library.
///
/// It hides connection timeouts and adds latency. Runs that measure a library, with random faults or with
/// its default timers, therefore do without it.
fn explains_library(info: &ClusterInfo, effective: &Effective<'_>) -> bool {
    let (options, scenario) = (&effective.options, effective.spec.scenario());
    info.speaks_kafka()
        && options.client.is_library()
        && !options.default_timers
        && scenario.is_some_and(|scenario| !scenario.is_timed())
}

/// Returns the network namespaces of the session's clients.
fn client_network(
    session: &dyn Driver,
    layout: &Layout,
    lab: &Lab,
) -> anyhow::Result<ClientNetwork> {
    let netns = |side| match side {
        Side::Everywhere => lab.netns(UNPINNED_NETNS).cloned(),
        Side::With(index) => {
            let node = layout.nodes.get(index).map_or("", |node| &node.name);
            lab.netns(&pinned_netns(node)).cloned()
        }
    };
    Ok(ClientNetwork {
        clients: session
            .client_sides()
            .into_iter()
            .map(netns)
            .collect::<Result<_, _>>()?,
        unpinned: Some(netns(Side::Everywhere)?),
    })
}
