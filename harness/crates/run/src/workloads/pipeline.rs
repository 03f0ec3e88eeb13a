//! Builds the `app`, `group` and `txn` workloads.

use std::rc::Rc;

use anyhow::Context;
use plimsoll_clusters::BoundWorkload;
use plimsoll_workloads::PipelineKind;
use plimsoll_workloads::app::App;
use plimsoll_workloads::group::{CallsSubject, GroupConfig, GroupSubject, TopicRights};
use plimsoll_workloads::member::{MemberConfig, Supervisor};
use plimsoll_workloads::pipeline::{PipelineConfig, PipelineWorkload, Subject};
use plimsoll_workloads::txn::{TxnConfig, TxnSubject};

use super::binding::{bind_async, is_steady, session_settings};
use super::library::{group_config, library_plan};
use crate::context::Run;
use crate::control_runs_file::final_control_runs;

/// Setup has its own limits with specific errors, so the session's limit is only a backstop.
const SETUP_MARGIN_MS: u64 = 600_000;

pub fn workload(run: Run<'_>, kind: PipelineKind) -> anyhow::Result<BoundWorkload> {
    let mut settings = session_settings(run);
    let config = PipelineConfig {
        kind,
        input: run.effective.topic(),
        further_inputs: run.effective.further_inputs.clone(),
        output: run.effective.output.clone(),
        bootstrap: run.cluster.bootstrap_servers(),
        format: run.effective.record_format(),
        start_limit_ms: settings.setup_limit_ms,
        input_choice: run.options.input_choice(),
        output_choice: run.options.output_choice(),
        control_runs: final_control_runs(run.options)?,
        declared: run.options.declared(),
        warms_up: run.options.warm_up,
        is_steady: is_steady(run),
    };
    settings.setup_limit_ms += settings.settle_limit_ms + SETUP_MARGIN_MS;
    let subject: Rc<dyn Subject> = match kind {
        PipelineKind::App => {
            let app = run.options.app_config(&run.cluster.dependencies)?;
            Rc::new(App::new(app, config.control_runs.as_ref()))
        }
        PipelineKind::Group if run.options.churn.makes_calls() => {
            Rc::new(calls(run, settings.seed)?)
        }
        PipelineKind::Group => Rc::new(GroupSubject {
            config: group(run),
            supervisor: members(run)?,
        }),
        PipelineKind::Txn => Rc::new(transactions(run)?),
    };
    let requests = match &run.cluster.proxy {
        Some(proxy) if run.options.needs_request_log() => Some(proxy.request_events()),
        _ => None,
    };
    let input_queries = match (&run.cluster.proxy, config.aim_times()) {
        (Some(proxy), Some(times)) if requests.is_some() => Some(proxy.aim_crashes(times)),
        _ => None,
    };
    let workload = PipelineWorkload {
        config: Rc::new(config),
        subject,
        instances: run.cluster.instances.clone(),
        client: run.cluster.kafka_client(&run.options.topic),
        requests: requests.map(|events| Rc::new(events.into())),
        input_queries: input_queries.into(),
        dependency_traffic: run.cluster.dependency_traffic.clone(),
    };
    Ok(bind_async(run, Rc::new(workload), settings))
}

/// Adds what the brokers report to the options of the group.
fn group(run: Run<'_>) -> GroupConfig {
    GroupConfig {
        consumer_session_timeout_ms: run.effective.consumer_session_timeout_ms(),
        ..group_config(run.options)
    }
}

fn calls(run: Run<'_>, seed: u64) -> anyhow::Result<CallsSubject> {
    let rights = TopicRights {
        can_create: !run.cluster.capabilities.is_shared,
        can_grow: run.options.system.properties.adds_partitions,
    };
    Ok(CallsSubject::new(group(run), members(run)?, rights, seed))
}

fn transactions(run: Run<'_>) -> anyhow::Result<TxnSubject> {
    let library = library_plan(run, &[]).context("this workload requires a client library")?;
    Ok(TxnSubject::new(txn_config(run), members(run)?, library))
}

pub fn txn_config(run: Run<'_>) -> TxnConfig {
    let options = run.options;
    TxnConfig {
        id: format!("plimsoll-{}", options.topic),
        faults: options.txn_faults,
        after_abort: options.after_abort,
        has_table: options.compaction,
        direct_bootstrap: run.cluster.direct_bootstrap_servers(),
        producer: options.client_config.producer_settings(),
        consumer: options.client_config.consumer_settings(),
    }
}

/// Returns a supervisor that runs the adapter of `--client` in each instance.
fn members(run: Run<'_>) -> anyhow::Result<Supervisor> {
    let library = run.cluster.system.library.as_ref();
    let command = library.and_then(|library| library.command.split_first());
    let (program, args) = command.context("this workload requires a client library")?;
    let settings = &run.options.client_config;
    Ok(Supervisor::new(MemberConfig {
        program: program.clone(),
        args: args.to_vec(),
        producer: settings.producer_settings(),
        consumer: settings.consumer_settings(),
    }))
}
