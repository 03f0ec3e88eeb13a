//! Translates paths when plimsoll itself runs in a container of the engine that it controls.
//!
//! Compose resolves `./config` in this container, but the engine looks the result up on the Docker
//! host, and mounts an empty directory if it is not there.

use std::path::{Path, PathBuf};

use procfs_core::FromRead;
use procfs_core::process::{MountInfo, MountInfos};
use serde::Deserialize;

use crate::compose::docker::docker;

const CONTAINER_ID_CHARS: usize = 64;

/// The mounts of the container that this process runs in, or `None` on the Docker host.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct OwnMounts(Option<Vec<OwnMount>>);

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct OwnMount {
    /// The path on the Docker host. Empty for tmpfs.
    #[serde(default)]
    source: PathBuf,
    destination: PathBuf,
}

impl OwnMounts {
    /// Asks the engine. An engine that runs inside this container does not know the container, and
    /// shares its paths.
    pub(crate) fn find() -> Self {
        let inspect = || {
            let table = MountInfos::from_file("/proc/self/mountinfo").ok()?;
            let id = table.iter().find_map(container_id)?;
            let mounts = docker(&["container", "inspect", "--format={{json .Mounts}}", id]).ok()?;
            serde_json::from_str(&mounts).ok()
        };
        inspect().unwrap_or_default()
    }

    /// Returns the Docker host's path for `local`, if that is on a mount of this container.
    pub(crate) fn to_host(&self, local: &Path) -> Option<PathBuf> {
        let mounts = self.0.iter().flatten();
        let containing = mounts.filter(|mount| local.starts_with(&mount.destination));
        let mount = containing.max_by_key(|mount| &mount.destination)?;
        rebase(local, &mount.destination, &mount.source)
    }

    /// Returns this process's path for the Docker host's `path`, if it is visible here.
    pub(crate) fn to_local(&self, path: &Path) -> Option<PathBuf> {
        let Some(mounts) = &self.0 else {
            return Some(path.to_owned());
        };
        mounts
            .iter()
            .find_map(|mount| rebase(path, &mount.source, &mount.destination))
    }
}

fn rebase(path: &Path, from: &Path, to: &Path) -> Option<PathBuf> {
    let rest = path.strip_prefix(from).ok()?;
    (from.is_absolute() && to.is_absolute()).then(|| to.iter().chain(rest).collect())
}

/// Docker mounts `/etc/hostname` from a directory that is named after the container.
fn container_id(mount: &MountInfo) -> Option<&str> {
    if mount.mount_point != Path::new("/etc/hostname") {
        return None;
    }
    let directory = mount.root.strip_suffix("/hostname")?.rsplit('/').next();
    directory.filter(|name| name.len() == CONTAINER_ID_CHARS)
}

#[cfg(test)]
impl OwnMounts {
    /// Returns the mounts of a container from pairs of host path and local path.
    pub(crate) fn of(pairs: &[(&str, &str)]) -> Self {
        let mount = |&(source, destination): &(&str, &str)| OwnMount {
            source: source.into(),
            destination: destination.into(),
        };
        Self(Some(pairs.iter().map(mount).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_mount_translates_a_path() {
        let mounts = OwnMounts::of(&[
            ("/home/shop", "/work"),
            ("/keys", "/work/tls"),
            ("", "/tmp"),
        ]);
        for (local, host) in [
            ("/work/a.yml", Some("/home/shop/a.yml")),
            ("/work/tls/key", Some("/keys/key")),
            ("/workshop", None),
            ("/tmp/a", None),
        ] {
            assert_eq!(mounts.to_host(local.as_ref()), host.map(PathBuf::from));
        }
        assert_eq!(
            mounts.to_local("/keys/key".as_ref()),
            Some("/work/tls/key".into())
        );
        // The host's `/work` holds another project than the container's.
        assert_eq!(mounts.to_local("/work/a.yml".as_ref()), None);
    }

    #[test]
    fn finds_the_container_id_only_inside_a_container() {
        let id = "c".repeat(CONTAINER_ID_CHARS);
        let mount = |target| {
            let line =
                format!("7 6 8:1 /docker/containers/{id}/hostname {target} rw - ext4 /dev/a rw");
            MountInfo::from_line(&line).unwrap()
        };
        assert_eq!(container_id(&mount("/etc/hostname")), Some(id.as_str()));
        assert_eq!(container_id(&mount("/other/etc/hostname")), None);
    }
}
