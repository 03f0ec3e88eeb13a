//! Lists the non-default timers of a run. Those of a library are taken from the settings that it is
//! sent, so the list cannot miss one.

use plimsoll_engine::RAW_PRODUCER_TIMER;
use plimsoll_report::ChangedTimers;
use plimsoll_spec::options::{REQUEST_TIMEOUT, producer_config};

use super::library::group_config;
use super::pipeline::txn_config;
use crate::context::Run;

/// Returns the nodes' timers that differ from their defaults, and those that plimsoll gives to clients.
pub fn changed_timers(run: Run<'_>) -> ChangedTimers {
    let mut timers = run.effective.changed_node_timers(run.cluster);
    timers.extend(library_timers(run));
    timers.extend(raw_client_timers(run));
    timers.into_iter().collect()
}

fn library_timers(run: Run<'_>) -> impl Iterator<Item = (String, u64)> {
    let options = run.options;
    let workload = options.workload.properties();
    let sent = match (workload.runs_producer, workload.runs_consumer) {
        (true, false) if options.client.is_library() => {
            Vec::from_iter(producer_config(options, ""))
        }
        (false, true) => Vec::from_iter(group_config(options).consumer_defaults("")),
        (true, true) => txn_config(run).member_settings().collect(),
        _ => Vec::new(),
    };
    let given = options.client_config.settings();
    sent.into_iter()
        .filter(|(name, _)| name.ends_with(".ms") && !given.contains_key(name))
        .filter_map(|(name, ms)| Some((name, ms.parse().ok()?)))
}

/// Returns the non-default timeouts of plimsoll's own clients. Unless they behave as Java's do,
/// they give up on an unresponsive node much sooner than a client library.
fn raw_client_timers(run: Run<'_>) -> Vec<(String, u64)> {
    let options = run.options;
    let description = &run.cluster.system.description;
    let request_ms = options.request_timeout_ms(description);
    if options.is_like_java(description) {
        let is_given = options
            .client_config
            .settings()
            .contains_key(REQUEST_TIMEOUT);
        let is_scaled = run.cluster.is_built_in_broker() && !is_given;
        return Vec::from_iter(is_scaled.then(|| (REQUEST_TIMEOUT.to_owned(), request_ms)));
    }
    let workload = options.workload.properties();
    let is_raw = workload.runs_producer && !options.client.is_library();
    let producer = is_raw.then_some((RAW_PRODUCER_TIMER, request_ms));
    let timers = producer
        .into_iter()
        .chain(workload.raw_timeouts.iter().copied());
    timers.map(|(name, ms)| (name.to_owned(), ms)).collect()
}
