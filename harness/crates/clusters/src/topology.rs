//! Finds the disks, tiers and quorum that a cluster's settings describe.

use plimsoll_systems::Topology;

/// Returns the topology of a cluster whose brokers have the `setting` with each name, and the feature level
/// `kraft.version` if that is known.
pub(crate) fn of_settings<'s>(
    setting: impl Fn(&str) -> Option<&'s str>,
    kraft_version: Option<i16>,
) -> Topology {
    let is_set = |name| setting(name).is_some_and(|value| !value.trim().is_empty());
    let is_dynamic =
        is_set("controller.quorum.bootstrap.servers") && !is_set("controller.quorum.voters");
    let log_dirs = setting("log.dirs")
        .or(setting("log.dir"))
        .unwrap_or_default();
    let log_dirs = log_dirs.split(',').filter(|dir| !dir.trim().is_empty());
    let tier = setting("remote.log.storage.system.enable");
    Topology {
        log_dirs: u16::try_from(log_dirs.count()).unwrap_or(u16::MAX),
        has_remote_tier: tier.is_some_and(|value| value.trim().eq_ignore_ascii_case("true")),
        has_dynamic_quorum: kraft_version.map_or(is_dynamic, |version| version > 0),
    }
}
