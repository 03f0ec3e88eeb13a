//! What a bug report needs to know about the client library of a run.

use std::collections::BTreeMap;
use std::path::PathBuf;

use plimsoll_clusters::INSTANCE_LOG_DIR;
use plimsoll_console::secret::is_secret;
use plimsoll_spec::options::{MAX_IN_FLIGHT, Options, producer_config};
use plimsoll_workloads::group::CallsSubject;
use serde::{Deserialize, Serialize};

use crate::context::Run;
use crate::workloads::library::{PRODUCER_LOG_DIR, group_config};
use crate::workloads::txn_config;

/// A client library and its effective settings, under the names of the Java client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientFacts {
    /// The library's name and version.
    pub title: String,
    /// The settings of its producers, without secrets and addresses. Empty if it had none.
    pub producer: BTreeMap<String, String>,
    /// The same for its consumers.
    pub consumer: BTreeMap<String, String>,
    /// The subdirectory of the run that has one log per client.
    pub logs: PathBuf,
}

impl ClientFacts {
    pub(crate) fn new(run: Run<'_>) -> Option<Self> {
        let library = run.cluster.system.library.as_ref()?;
        let options = run.options;
        let workload = options.workload.properties();
        let mut clients = match (workload.runs_producer, workload.runs_consumer) {
            (true, true) => txn_config(run).member_clients(),
            (true, false) => [producer(run), BTreeMap::new()],
            (false, true) => [BTreeMap::new(), consumer(options, run.effective.seed)],
            (false, false) => Default::default(),
        };
        let secrets = options.client_config.secrets();
        for settings in &mut clients {
            settings.remove("bootstrap.servers");
            settings.retain(|name, value| !is_secret(name) && !secrets.contains(value));
        }
        let [producer, consumer] = clients;
        Some(Self {
            title: library.title.clone(),
            producer,
            consumer,
            logs: if workload.runs_consumer {
                INSTANCE_LOG_DIR.into()
            } else {
                PRODUCER_LOG_DIR.into()
            },
        })
    }
}

/// Includes the defaults that the library reported.
fn producer(run: Run<'_>) -> BTreeMap<String, String> {
    let mut settings = producer_config(run.options, "");
    let reported = [
        ("retries", run.effective.library_retries),
        (MAX_IN_FLIGHT, run.effective.library_max_in_flight),
    ];
    let reported = reported.into_iter();
    settings
        .extend(reported.filter_map(|(name, value)| Some((name.to_owned(), value?.to_string()))));
    settings
}

fn consumer(options: &Options, seed: u64) -> BTreeMap<String, String> {
    let mut group = group_config(options);
    if options.churn.makes_calls() {
        CallsSubject::choose_settings(&mut group, seed);
    }
    let mut settings = group.consumer_defaults("app-N");
    settings.extend(group.overrides);
    settings
}

#[cfg(test)]
#[test]
fn the_settings_include_those_that_the_seed_chose() {
    use plimsoll_spec::options::Overrides;
    let options = "churn=calls".parse::<Overrides>().unwrap().options();
    assert!((0..50).any(|seed| consumer(&options, seed)["auto.offset.reset"] == "latest"));
}
