//! Temporary substitutes for writable bind mounts.
//!
//! Scripts and configuration are copied, and data directories start empty. The copies are kept in a
//! Docker volume, because an ordinary user could not delete what containers write as root.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use tar::{EntryType, Header};

use crate::compose::docker;
use crate::compose::docker::{Archive, RUN_LABEL, docker};
use crate::compose::helper::create_empty_container;

const COPY_MIB_MAX: u64 = 512;
/// Entries that mark the data directory of Kafka, ZooKeeper, Redpanda and the built-in broker.
const DATA_MARKERS: [&str; 4] = [
    "meta.properties",
    "version-2",
    "redpanda/controller",
    "quorum.log",
];
/// ZooKeeper keeps this piece of configuration among its data.
const ZOOKEEPER_ID: &str = "myid";

/// Copies the nth path to the name `n` in a new volume, and returns its path on the Docker host.
pub fn copy(project: &str, paths: &[PathBuf]) -> anyhow::Result<PathBuf> {
    let volume = format!("{project}-scratch");
    let mount =
        format!("--mount=source={volume},target=/scratch,volume-label={RUN_LABEL}={project}");
    let container = create_empty_container(project, "scratch", &[&mount], &["never-started"])?;
    docker::upload(&["cp", "-", &format!("{container}:/scratch")], |archive| {
        pack(archive, paths)
    })?;
    let directory = docker(&["volume", "inspect", "--format={{.Mountpoint}}", &volume])?;
    Ok(directory.trim().into())
}

fn pack(archive: &mut Archive<'_>, paths: &[PathBuf]) -> io::Result<()> {
    for (number, path) in paths.iter().enumerate() {
        let mut bytes_left = COPY_MIB_MAX << 20;
        append(archive, path, Path::new(&number.to_string()), &mut bytes_left).map_err(|error| {
            io::Error::new(error.kind(), format!(
                "cannot make a temporary copy of the writable bind mount {}: {error}; mount it read-only (`:ro`) or use a named volume",
                path.display()
            ))
        })?;
    }
    Ok(())
}

fn append(
    archive: &mut Archive<'_>,
    path: &Path,
    name: &Path,
    bytes_left: &mut u64,
) -> io::Result<()> {
    let mut header = Header::new_gnu();
    let Some(metadata) = if_accessible(path.symlink_metadata())? else {
        header.set_entry_type(EntryType::Directory);
        header.set_size(0);
        // Most Kafka images run as an unprivileged user.
        header.set_mode(0o777);
        return archive.append_data(&mut header, name, io::empty());
    };
    header.set_metadata(&metadata);
    if metadata.is_symlink() {
        archive.append_link(&mut header, name, fs::read_link(path)?)?;
    } else if metadata.is_file() {
        let too_large = || io::Error::other(format!("it is larger than {COPY_MIB_MAX} MiB"));
        *bytes_left = bytes_left
            .checked_sub(metadata.len())
            .ok_or_else(too_large)?;
        archive.append_data(&mut header, name, File::open(path)?.take(metadata.len()))?;
    } else if metadata.is_dir() {
        archive.append_data(&mut header, name, io::empty())?;
        let is_data = DATA_MARKERS.iter().any(|marker| path.join(marker).exists());
        // A directory that only a container's user can read holds that container's data.
        for entry in if_accessible(fs::read_dir(path))?.into_iter().flatten() {
            let child = entry?.file_name();
            if !is_data || child == ZOOKEEPER_ID {
                append(archive, &path.join(&child), &name.join(&child), bytes_left)?;
            }
        }
    }
    Ok(())
}

fn if_accessible<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(paths: &[PathBuf]) -> io::Result<Vec<String>> {
        let mut bytes = Vec::new();
        pack(&mut Archive::new(&mut bytes), paths)?;
        let mut archive = tar::Archive::new(&bytes[..]);
        archive
            .entries()?
            .map(|entry| Ok(entry?.path()?.display().to_string()))
            .collect()
    }

    #[test]
    fn configuration_is_copied_and_data_is_not() {
        let root = tempfile::tempdir().expect("a directory");
        for file in [
            "a/start.sh",
            "a/log/meta.properties",
            "a/log/orders-0/0.log",
            "a/zk/version-2/log.1",
            "a/zk/myid",
        ] {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().expect("a parent")).expect("created");
            fs::write(path, "x").expect("written");
        }
        let mut names =
            packed(&["a", "missing"].map(|name| root.path().join(name))).expect("packed");
        names.sort();
        assert_eq!(
            names,
            ["0", "0/log", "0/start.sh", "0/zk", "0/zk/myid", "1"]
        );
    }

    #[test]
    fn a_mount_that_is_too_large_is_refused() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        file.as_file()
            .set_len((COPY_MIB_MAX + 1) << 20)
            .expect("sparse");
        let error = packed(&[file.path().to_owned()]).expect_err("too large");
        assert!(error.to_string().contains("mount it read-only"), "{error}");
    }
}
