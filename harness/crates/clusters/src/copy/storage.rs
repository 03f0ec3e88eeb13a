//! Gives the copy the original's log directories, remote tier and kind of quorum.

use plimsoll_spec::options::Setting;
use plimsoll_systems::{
    DYNAMIC_QUORUM_FROM, LOG_DIRS_FROM, MinorVersion, TIERED_STORAGE_FROM, Topology, minor_version,
};

use super::LocalCopy;

/// With two, a disk can fail while its broker keeps running. More would only take longer to start.
const LOG_DIRS_MAX: u16 = 2;

/// Sets the options for `original`. The copy's system must have been chosen.
pub fn describe(original: Topology, copy: &mut LocalCopy) {
    if original.log_dirs > 1 {
        let count = original.log_dirs.min(LOG_DIRS_MAX);
        set_from(LOG_DIRS_FROM, Setting::LogDirs(count), copy);
    }
    if original.has_dynamic_quorum {
        set_from(DYNAMIC_QUORUM_FROM, Setting::DynamicQuorum(true), copy);
    }
    if original.has_remote_tier && set_from(TIERED_STORAGE_FROM, Setting::TieredStorage(true), copy)
    {
        copy.differs(
            "remote tier",
            "your plugin and its store are not run or faulted. The copy has Kafka's LocalTieredStorage, which keeps the tier in a directory",
        );
    }
}

/// Sets an option that requires KRaft and the version `first`. Returns whether the copy has those.
fn set_from(first: MinorVersion, setting: Setting, copy: &mut LocalCopy) -> bool {
    let version = minor_version(copy.options.options().system.kafka_version());
    if copy.uses_zookeeper() || version < Some(first) {
        let (major, minor) = first;
        let reason = format!("a copy has that only in KRaft mode, from Kafka {major}.{minor} on");
        copy.differs(setting.key().name(), reason);
        return false;
    }
    copy.set(setting);
    true
}
