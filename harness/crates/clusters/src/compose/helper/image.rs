//! Creates the helper container from the running binary, without a registry or a build.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use procfs_core::FromRead;
use procfs_core::process::{MMapPath, MemoryMaps};

use crate::compose::docker;
use crate::compose::docker::{Archive, RUN_LABEL, docker};

/// The hidden subcommand that runs [`super::serve`].
const SUBCOMMAND: &str = "compose-helper";

/// Options needed to read `/proc` of other containers and to enter their network namespaces.
const OPTIONS: [&str; 15] = [
    "--interactive",
    "--network=none",
    "--pid=host",
    "--userns=host",
    "--cap-drop=ALL",
    "--cap-add=SYS_ADMIN",
    "--cap-add=SYS_PTRACE",
    "--cap-add=NET_ADMIN",
    "--cap-add=NET_RAW",
    "--cap-add=DAC_OVERRIDE",
    "--cap-add=KILL",
    "--security-opt=apparmor=unconfined",
    "--security-opt=label=disable",
    // Standard output carries client traffic, which must not fill the host's disk.
    "--log-driver=none",
    "--env=LD_LIBRARY_PATH=/lib",
];

/// Creates a container without any files, and returns its name. It is removed with the project.
pub(crate) fn create_empty_container(
    project: &str,
    purpose: &str,
    options: &[&str],
    command: &[&str],
) -> anyhow::Result<String> {
    let name = format!("{project}-plimsoll-{purpose}");
    let label = format!("LABEL {RUN_LABEL}={project}");
    docker::upload(&["import", "--change", &label, "-", &name], |_| Ok(()))?;
    docker(&[&["create", "--name", &name], options, &[&name], command].concat())?;
    Ok(name)
}

/// Creates the helper container and returns its name.
pub fn create(project: &str) -> anyhow::Result<String> {
    let binary = OwnBinary::find()?;
    let command = binary.command("", SUBCOMMAND);
    let command = Vec::from_iter(command.iter().map(String::as_str));
    let name = create_empty_container(project, "helper", &OPTIONS, &command)?;
    // Copying into the container is faster than an image layer, which Docker would hash.
    docker::upload(&["cp", "-", &format!("{name}:/")], |archive| {
        binary.pack(archive)
    })?;
    Ok(name)
}

/// The running executable with its shared libraries, for use in an empty container.
pub(crate) struct OwnBinary {
    libraries: BTreeSet<PathBuf>,
}

impl OwnBinary {
    pub(crate) fn find() -> io::Result<Self> {
        loaded_libraries().map(|libraries| Self { libraries })
    }

    /// Adds `plimsoll` and `lib` to an archive.
    pub(crate) fn pack(&self, archive: &mut Archive<'_>) -> io::Result<()> {
        append_executable(archive, Path::new("/proc/self/exe"), "plimsoll")?;
        self.libraries.iter().try_for_each(|path| {
            append_executable(archive, path, &format!("lib/{}", file_name(path)))
        })
    }

    /// Returns the command for an archive that was unpacked in `root`. `LD_LIBRARY_PATH` must name
    /// its `lib`.
    pub(crate) fn command(&self, root: &str, subcommand: &str) -> Vec<String> {
        let mut names = self.libraries.iter().map(|path| file_name(path));
        let loader = names.find(|name| name.starts_with("ld-"));
        let loader = loader.map(|name| format!("{root}/lib/{name}"));
        loader
            .into_iter()
            .chain([format!("{root}/plimsoll"), subcommand.to_owned()])
            .collect()
    }
}

/// Returns the shared libraries of this process, under the names that the loader searches for.
fn loaded_libraries() -> io::Result<BTreeSet<PathBuf>> {
    let maps = MemoryMaps::from_file("/proc/self/maps").map_err(io::Error::other)?;
    let paths = maps.into_iter().filter_map(|map| match map.pathname {
        MMapPath::Path(path) => Some(path),
        _ => None,
    });
    let mut libraries: BTreeSet<_> = paths
        .filter(|path| file_name(path).contains(".so"))
        .collect();
    // The map shows `libz.so.1.3` where the loader opened the link `libz.so.1`.
    let directories: BTreeSet<_> = libraries.iter().filter_map(|path| path.parent()).collect();
    let mut links = Vec::new();
    for directory in directories {
        let entries = fs::read_dir(directory)?.flatten().map(|entry| entry.path());
        links.extend(entries.filter(|path| {
            fs::read_link(path).is_ok_and(|target| libraries.contains(&directory.join(target)))
        }));
    }
    libraries.extend(links);
    Ok(libraries)
}

fn file_name(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

fn append_executable(archive: &mut Archive<'_>, source: &Path, name: &str) -> io::Result<()> {
    let file = File::open(source)?;
    let mut header = tar::Header::new_gnu();
    header.set_size(file.metadata()?.len());
    header.set_mode(0o755);
    archive.append_data(&mut header, name, file)
}
