//! The subjects on which a client's finding is replayed.

use super::track_record::parse_version;
use crate::soak::evidence::{Replay, ReplayResult, ReplayTarget};
use plimsoll_spec::options::{Options, Overrides, Setting};
use plimsoll_systems::SystemChoice;
use plimsoll_systems::client_library::ClientChoice;
use std::cmp::max_by_key;

/// Returns the replays that a run with `options` makes unnecessary.
pub fn already_tested(options: &Options) -> Vec<Replay> {
    let tested = targets(options)
        .into_iter()
        .filter(|target| target.2.is_none());
    let replay = |(target, subject, _)| Replay {
        target,
        subject,
        result: ReplayResult::FoundThere,
    };
    tested.map(replay).collect()
}

/// Returns each target with its name, and the options that select it unless `options` already do.
pub(super) fn targets(options: &Options) -> Vec<(ReplayTarget, String, Option<Overrides>)> {
    let library = options.library_version();
    let client = |library, version: &str| {
        Setting::Client(ClientChoice::Library(library, Some(version.to_owned())))
    };
    // Unless it is named, the version of the Java client follows that of the brokers.
    let same_client = library.map(|(library, version)| client(library, version));
    let is_kafka = options.system.properties.kafka.is_some();
    let kafka = SystemChoice::parse("kafka").ok().filter(|_| !is_kafka);
    let version = kafka.as_ref().unwrap_or(&options.system).kafka_version();
    let on_kafka = (
        ReplayTarget::ApacheKafka,
        match &options.kafka_home {
            Some(home) => format!("Apache Kafka in {}", home.display()),
            None => format!("Apache Kafka {version}"),
        },
        kafka.map(|kafka| {
            Overrides::from_iter(same_client.into_iter().chain([Setting::System(kafka)]))
        }),
    );
    let on_newest = library.map(|(library, version)| {
        let newest = max_by_key(library.newest_version(), version, |version| {
            parse_version(version)
        });
        (
            ReplayTarget::NewestVersion,
            format!("{library} {newest}"),
            (version != newest).then(|| Overrides::default().with(client(library, newest))),
        )
    });
    [on_kafka].into_iter().chain(on_newest).collect()
}
