//! The subjects on which a client's finding is replayed.

use std::cmp::max_by_key;

use plimsoll_spec::options::{Options, Overrides, Setting};
use plimsoll_systems::SystemChoice;
use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_track_record::Version;

use crate::evidence::{Replay, ReplayResult, ReplayTarget};

/// A component that a replay uses in place of the run's own.
pub(super) struct Replacement {
    pub target: ReplayTarget,
    /// Its name and version.
    pub subject: String,
    /// The options that select it, or `None` if the run has it already.
    pub changes: Option<Overrides>,
}

/// Returns the replays that a run with `options` makes unnecessary.
pub fn already_tested(options: &Options) -> Vec<Replay> {
    replacements(options)
        .into_iter()
        .filter(|replacement| replacement.changes.is_none())
        .map(|replacement| Replay {
            target: replacement.target,
            subject: replacement.subject,
            result: ReplayResult::FoundThere,
        })
        .collect()
}

pub(super) fn replacements(options: &Options) -> Vec<Replacement> {
    [apache_kafka(options)]
        .into_iter()
        .chain(newest_version(options))
        .collect()
}

fn apache_kafka(options: &Options) -> Replacement {
    let kafka = match options.system.properties.kafka {
        Some(_) => None,
        None => SystemChoice::parse("kafka").ok(),
    };
    let subject = match &options.kafka_home {
        Some(home) => format!("Apache Kafka in {}", home.display()),
        None => format!(
            "Apache Kafka {}",
            kafka.as_ref().unwrap_or(&options.system).kafka_version()
        ),
    };
    // Unless it is named, the version of the Java client follows that of the brokers.
    let same_client = options
        .library_version()
        .map(|(library, version)| client(library, version));
    Replacement {
        target: ReplayTarget::ApacheKafka,
        subject,
        changes: kafka.map(|kafka| {
            same_client
                .into_iter()
                .chain([Setting::System(kafka)])
                .collect()
        }),
    }
}

fn newest_version(options: &Options) -> Option<Replacement> {
    let (library, version) = options.library_version()?;
    let newest = max_by_key(library.newest_version(), version, |version| {
        Version::parse(version)
    });
    Some(Replacement {
        target: ReplayTarget::NewestVersion,
        subject: format!("{library} {newest}"),
        changes: (version != newest).then(|| Overrides::default().with(client(library, newest))),
    })
}

fn client(library: Library, version: &str) -> Setting {
    Setting::Client(ClientChoice::Library(library, Some(version.to_owned())))
}
