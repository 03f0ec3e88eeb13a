//! Chooses the kind of cluster that the options ask for.

use anyhow::bail;
use plimsoll_engine::runner::HarnessError;
use plimsoll_nemesis::faults::{FaultKind, Need};
use plimsoll_spec::options::{Isolation, Key, Options, Overrides};
use plimsoll_spec::{Capabilities, RunSpec};
use plimsoll_systems::SystemChoice;

use crate::cluster::{OpenRequest, Opened};
use crate::simulator::{self, Simulator};
use crate::{containers, descriptors, existing, processes};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Processes,
    Containers,
    Existing,
    Simulator,
}

/// The options that only some kinds of cluster have.
const EXCLUSIVE: [(&[Key], &[Kind], &str); 4] = [
    (
        &[
            Key::MayStop,
            Key::KeepTopic,
            Key::FaultCommands,
            Key::DryRun,
        ],
        &[Kind::Existing],
        "it requires `plimsoll watch`",
    ),
    (
        &[Key::CommandConfig],
        &[Kind::Existing, Kind::Containers],
        "it requires `plimsoll watch` or a Compose project",
    ),
    (
        &[Key::ComposeOverride, Key::InPlace, Key::AppService],
        &[Kind::Containers],
        "it requires a Compose project",
    ),
    (
        &[Key::TriggeredFaults],
        &[Kind::Simulator],
        "it requires --simulate",
    ),
];

impl Kind {
    fn of(options: &Options) -> Kind {
        if options.bootstrap_server.is_some() {
            Kind::Existing
        } else if options.simulate {
            Kind::Simulator
        } else if options.system == SystemChoice::EXISTING {
            Kind::Existing
        } else if options.system.compose_file().is_some() {
            Kind::Containers
        } else {
            Kind::Processes
        }
    }
}

/// Returns what the cluster that `options` select supports, as far as that is known before it exists.
pub fn capabilities(options: &Options) -> Capabilities {
    let kind = Kind::of(options);
    let mut cluster = match kind {
        Kind::Processes => processes::capabilities(options),
        Kind::Containers => containers::capabilities(options),
        Kind::Existing => existing::capabilities(options),
        Kind::Simulator => simulator::capabilities(options),
    };
    for (keys, _, reason) in EXCLUSIVE
        .iter()
        .filter(|(_, kinds, _)| !kinds.contains(&kind))
    {
        cluster.refuse_options(keys, reason);
    }
    if kind != Kind::Containers {
        cluster.refuse_faults(
            |kind| kind.needs(Need::Compose),
            "it replaces a container, so it requires a Compose project; for other systems use wipe",
        );
    }
    if options.workload.is_mirror() {
        restrict_mirror(&mut cluster, kind, options);
    }
    if !options.system.properties.has_operations() {
        cluster.refuse_faults(
            |kind| kind.needs(Need::Kafka),
            "operations require Apache Kafka in KRaft mode; use --system kafka",
        );
    }
    cluster
}

fn restrict_mirror(cluster: &mut Capabilities, kind: Kind, options: &Options) {
    cluster.refuse_faults(
        FaultKind::needs_node,
        "a test of a mirror has only process and network faults",
    );
    match (kind, options.mirror_site()) {
        (Kind::Containers, _) => containers::add_mirror_defaults(cluster),
        (Kind::Simulator, Some(_)) => cluster.refuse_options(
            &[Key::UncleanElections, Key::Mode],
            "its mirror would not notice that a source partition was truncated",
        ),
        (_, Some(_)) => cluster.refuse_options(
            &[Key::Sites],
            "a site with a mirror requires --simulate; for a real mirror, use a Compose project with two clusters",
        ),
        (_, None) => cluster.refuse_options(
            &[Key::Workload],
            "a mirror requires a Compose project with two clusters, or --simulate with --set sites=east=n1+n2+n3,west=mirror",
        ),
    }
}

/// Tells the user which faults this machine forbids, if any of `setups` starts local processes.
///
/// A command with many runs calls this first, because it reports what it could not test only at its end.
pub fn warn_about_host(setups: impl IntoIterator<Item = Options>) {
    let uses_lab = |options: Options| {
        Kind::of(&options) == Kind::Processes && options.isolation != Isolation::None
    };
    if setups.into_iter().any(uses_lab) {
        for warning in processes::host_warnings() {
            say!("plimsoll: warning: some faults cannot be tested here: {warning}");
        }
    }
}

/// Resolves the user's options, and checks them against the cluster that they select.
///
/// # Errors
/// See [`plimsoll_spec::resolve`].
pub fn resolve(given: &Overrides) -> anyhow::Result<RunSpec> {
    plimsoll_spec::resolve(given, capabilities)
}

/// Creates the cluster of a test, or connects to it.
///
/// # Errors
/// A usage error if the cluster cannot run the test, or else a harness failure.
pub fn open(request: OpenRequest<'_>) -> anyhow::Result<Opened> {
    let options = request.spec.options();
    let kind = Kind::of(options);
    if kind != Kind::Simulator
        && let Some(reason) = descriptors::too_few(options)
    {
        bail!(HarnessError(reason));
    }
    match kind {
        Kind::Processes => processes::open(request),
        Kind::Containers => containers::open(request),
        Kind::Existing => existing::open(request),
        Kind::Simulator => Ok(Opened::Cluster(Box::new(Simulator::new(
            request.spec,
            request.system,
        )))),
    }
}
