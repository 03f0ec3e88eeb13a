//! Connects a workload to its client, its nodes and its script.

use std::rc::Rc;
use std::sync::Arc;

use plimsoll_clusters::BoundWorkload;
use plimsoll_engine::runner::real::{ClientPool, role_monitor};
use plimsoll_engine::session::{
    ClientPlan, Placement, Role, Session, SessionSettings, plan_clients, spread_over_sites,
};
use plimsoll_engine::tasks::{self, AsyncWorkload};
use plimsoll_engine::{Client, Workload};
use plimsoll_workloads::ClientRoles;

use crate::context::Run;
use crate::script::script;

/// Binds a workload that sends requests. Systems other than Kafka are monitored through `client`.
pub fn bind<W, C>(run: Run<'_>, workload: W, client: C) -> BoundWorkload
where
    W: Workload,
    C: Client<Request = W::Request, Response = W::Response>,
{
    let client = Arc::new(client);
    let nodes = &run.cluster.layout.nodes;
    let topic = &run.options.topic;
    let monitor = run
        .cluster
        .monitor(topic, is_steady(run))
        .unwrap_or_else(|| {
            let brokers = nodes.iter().filter(|node| node.is_broker).cloned();
            role_monitor(
                Arc::clone(&client),
                brokers.collect(),
                run.cluster.client_port(),
                topic.clone(),
            )
        });
    BoundWorkload {
        session: Box::new(Session::new(workload, session_settings(run), script(run))),
        transport: Box::new(ClientPool::new(client, nodes.clone())),
        monitor,
        codec: None,
    }
}

/// Binds a workload of tasks. Without a client to query roles, only Kafka nodes are monitored.
pub fn bind_async(
    run: Run<'_>,
    workload: Rc<dyn AsyncWorkload>,
    settings: SessionSettings,
) -> BoundWorkload {
    let (session, transport) = tasks::bind(workload, settings, script(run));
    let monitor = run.cluster.monitor(&run.options.topic, is_steady(run));
    BoundWorkload {
        session,
        transport,
        monitor: monitor.unwrap_or_else(|| Box::new(|_| {})),
        codec: None,
    }
}

/// Returns whether the run tests only a client library, on a sole broker that none of its steps disturbs.
pub fn is_steady(run: Run<'_>) -> bool {
    let has_sole_broker = run.cluster.layout.nodes.len() == 1;
    has_sole_broker
        && run.options.client.is_library()
        && run.spec.ends_with_last_step()
        && run.effective.faults().affect_only_requests()
}

/// Returns the settings that every workload shares.
pub fn session_settings(run: Run<'_>) -> SessionSettings {
    let options = run.options;
    // A backup's mirror starts during the setup, and then has to copy a record.
    let starts = if run.cluster.backup.is_some() { 2 } else { 1 };
    SessionSettings {
        seed: run.effective.seed,
        topic: options.topic.clone(),
        partitions: if options.workload.properties().uses_topics {
            i32::from(options.partitions)
        } else {
            1
        },
        nodes: run.cluster.layout.node_infos(),
        clients: clients(run),
        rate: options.rate,
        time_limit_ms: options.time_limit.ms,
        setup_limit_ms: starts * run.cluster.system.description.start_limit.ms,
        settle_limit_ms: options
            .settle_limit_ms(&run.cluster.system.description, run.effective.timers()),
    }
}

pub fn clients(run: Run<'_>) -> Vec<ClientPlan> {
    let options = run.options;
    let layout = &run.cluster.layout;
    // Each site needs a producer and a consumer.
    let count_min = match options.client_placement {
        Placement::Pinned => 2 * layout.site_count(),
        Placement::Everywhere | Placement::Mixed => 0,
    };
    let mut clients = plan_clients(
        usize::from(options.concurrency).max(count_min),
        options.client_placement,
        usize::from(options.nodes),
    );
    spread_over_sites(&mut clients, &layout.node_infos());
    match options.workload.properties().client_roles {
        ClientRoles::ProducersAndConsumers if options.consumers => {}
        ClientRoles::ProducersAndConsumers | ClientRoles::Producers => {
            clients.retain(|client| client.role == Role::Producer);
        }
        ClientRoles::Uniform => {
            for (client, number) in clients.iter_mut().zip(1..) {
                client.name = format!("client-{number}");
            }
        }
    }
    clients
}
