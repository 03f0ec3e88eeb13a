//! Lists the non-default timers of a run. Those of a library are taken from the settings that it is
//! sent, so the list cannot miss one.

use plimsoll_report::ChangedTimers;
use plimsoll_spec::options::{REQUEST_TIMEOUT_MS, producer_config};
use plimsoll_workloads::{PipelineKind, WorkloadChoice, log, pipeline};

use super::library::group_config;
use super::pipeline::txn_config;
use crate::context::Run;

/// Returns the nodes' timers that differ from their defaults, and those that plimsoll gives to clients.
pub fn changed_timers(run: Run<'_>) -> ChangedTimers {
    let mut timers = run.effective.changed_node_timers(run.cluster);
    timers.extend(library_timers(run));
    timers.extend(
        raw_client_timers(run)
            .into_iter()
            .map(|(name, ms)| (name.to_owned(), ms)),
    );
    timers.into_iter().collect()
}

fn library_timers(run: Run<'_>) -> impl Iterator<Item = (String, u64)> {
    let options = run.options;
    let sent = match options.workload {
        WorkloadChoice::Log if options.client.is_library() => {
            Vec::from_iter(producer_config(options, ""))
        }
        WorkloadChoice::Pipeline(PipelineKind::Group) => {
            Vec::from_iter(group_config(options).consumer_defaults(""))
        }
        WorkloadChoice::Pipeline(PipelineKind::Txn) => txn_config(run).member_settings().collect(),
        _ => Vec::new(),
    };
    let given = options.client_config.settings();
    sent.into_iter()
        .filter(|(name, _)| name.ends_with(".ms") && !given.contains_key(name))
        .filter_map(|(name, ms)| Some((name, ms.parse().ok()?)))
}

/// plimsoll's own clients give up on a silent node much sooner than a library does.
fn raw_client_timers(run: Run<'_>) -> Vec<(&'static str, u64)> {
    const PRODUCER: &str = "raw producer timeout";
    let (options, consumer) = (run.options, ("raw consumer timeout", log::READ_TIMEOUT_MS));
    match options.workload {
        WorkloadChoice::Log if options.client.is_library() => vec![consumer],
        WorkloadChoice::Log => vec![
            (PRODUCER, options.client_config.request_timeout_ms()),
            consumer,
        ],
        WorkloadChoice::Pipeline(_) => {
            vec![(PRODUCER, pipeline::REQUEST_TIMEOUT.as_millis() as u64)]
        }
        WorkloadChoice::KeyValue(_) => vec![("raw client timeout", REQUEST_TIMEOUT_MS)],
        WorkloadChoice::Custom | WorkloadChoice::External => Vec::new(),
    }
}
