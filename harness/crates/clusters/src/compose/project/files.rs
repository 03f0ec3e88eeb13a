//! Finds the files of a project as `docker compose up` does.
//!
//! Compose merges an override file only if it has chosen the main file itself, and plimsoll has to pass
//! `--file` to add its own. So the rules are repeated here: `COMPOSE_FILE`, or else the first default name
//! in the directory or one above it, and the first override file beside that.

use std::path::{Path, PathBuf};

use plimsoll_console::text::and_list;
use plimsoll_engine::usage::{UsageError, unreadable};

/// In Compose's order of preference.
const MAIN_NAMES: [&str; 4] = [
    "compose.yaml",
    "compose.yml",
    "docker-compose.yml",
    "docker-compose.yaml",
];
const OVERRIDE_NAMES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// The compose files of a project, in the order in which Compose merges them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectFiles {
    /// Absolute paths. There is at least one.
    paths: Vec<PathBuf>,
    /// The directory in which the user runs `docker compose up`, unless that needs `--file`.
    pub(super) working_dir: Option<PathBuf>,
}

impl ProjectFiles {
    /// Returns the files of the project at `path`, which is a directory or a compose file.
    ///
    /// # Errors
    /// If `path` does not exist, or is a directory without a project.
    pub fn find(path: &Path) -> Result<Self, UsageError> {
        let unreadable = |error| unreadable("the Compose project", path, &error);
        if path.metadata().map_err(unreadable)?.is_dir() {
            let dir = path.canonicalize().map_err(unreadable)?;
            return Self::chosen_in(&dir).ok_or_else(|| {
                UsageError(format!(
                    "{} has no compose.yaml or docker-compose.yml; name the file to test instead",
                    dir.display()
                ))
            });
        }
        // The file may be a link, and its own directory is still that of the project.
        let file = std::path::absolute(path).map_err(unreadable)?;
        let dir = file.parent().unwrap_or(&file).canonicalize();
        let dir = dir.map_err(unreadable)?;
        let file = dir.join(file.file_name().unwrap_or_default());
        let chosen = Self::chosen_in(&dir).filter(|files| files.paths.contains(&file));
        Ok(chosen.unwrap_or(Self {
            paths: vec![file],
            working_dir: None,
        }))
    }

    /// Returns the files that Compose chooses if it is run in `dir`.
    fn chosen_in(dir: &Path) -> Option<Self> {
        let paths = match compose_variable(dir, "COMPOSE_FILE") {
            Some(list) => {
                let separator = compose_variable(dir, "COMPOSE_PATH_SEPARATOR");
                let names = list.split(separator.as_deref().unwrap_or(":"));
                names.map(|name| dir.join(name)).collect()
            }
            None => dir.ancestors().find_map(default_files)?,
        };
        Some(Self {
            paths,
            working_dir: Some(dir.to_owned()),
        })
    }

    /// Adds files on top of the project's own.
    ///
    /// # Errors
    /// If one does not exist.
    pub fn with_overrides<'a>(
        mut self,
        overrides: impl Iterator<Item = &'a Path>,
    ) -> Result<Self, UsageError> {
        for path in overrides {
            let file = path.canonicalize();
            self.paths
                .push(file.map_err(|error| unreadable("--compose-override", path, &error))?);
        }
        Ok(self)
    }

    /// Returns all files.
    pub(crate) fn paths(&self) -> &[PathBuf] {
        &self.paths
    }

    /// Returns the file that the others are merged into.
    pub(crate) fn main(&self) -> &Path {
        self.paths.first().map_or(Path::new("/"), PathBuf::as_path)
    }

    /// Returns the directory that relative paths in the files start from.
    pub(super) fn project_dir(&self) -> &Path {
        self.main().parent().unwrap_or(Path::new("/"))
    }

    /// Returns one of Compose's own variables, such as `COMPOSE_PROFILES`.
    pub(super) fn variable(&self, name: &str) -> Option<String> {
        compose_variable(
            self.working_dir.as_deref().unwrap_or(self.project_dir()),
            name,
        )
    }
}

/// Lists the files, relative to the working directory if they are in it.
impl std::fmt::Display for ProjectFiles {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let current = std::env::current_dir().unwrap_or_default();
        let names = self.paths.iter().map(|path| {
            let short = path.strip_prefix(&current).unwrap_or(path);
            short.display().to_string()
        });
        out.write_str(&and_list(&Vec::from_iter(names)))
    }
}

fn default_files(dir: &Path) -> Option<Vec<PathBuf>> {
    let first = |names: [&str; 4]| {
        let mut paths = names.into_iter().map(|name| dir.join(name));
        paths.find(|path| path.is_file())
    };
    let main = first(MAIN_NAMES)?;
    Some([main].into_iter().chain(first(OVERRIDE_NAMES)).collect())
}

/// Reads a variable from the environment, or else from `.env` in `dir`.
fn compose_variable(dir: &Path, name: &str) -> Option<String> {
    let from_file = || dotenv_value(&std::fs::read_to_string(dir.join(".env")).ok()?, name);
    let value = std::env::var(name).ok().or_else(from_file);
    value.filter(|value| !value.is_empty())
}

fn dotenv_value(text: &str, name: &str) -> Option<String> {
    text.lines().rev().find_map(|line| {
        let (key, value) = line.split_once('=')?;
        if key.trim().trim_start_matches("export ") != name {
            return None;
        }
        let value = value.split(" #").next()?.trim();
        Some(value.trim_matches(['"', '\'']).to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the names of the files that `path` selects in a directory that has `files`.
    fn found(files: &[(&str, &str)], path: &str) -> Result<Vec<String>, UsageError> {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("src")).unwrap();
        for (name, text) in files {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        let files = ProjectFiles::find(&dir.path().join(path))?;
        let name = |path: &PathBuf| path.file_name().unwrap().to_string_lossy().into_owned();
        Ok(files.paths.iter().map(name).collect())
    }

    #[test]
    fn the_default_file_gets_its_override_however_it_is_named() {
        let files = ["compose.yaml", "compose.override.yaml", "other.yml"].map(|name| (name, ""));
        for path in [".", "src", "compose.yaml", "src/../compose.yaml"] {
            let names = found(&files, path).unwrap();
            assert_eq!(names, ["compose.yaml", "compose.override.yaml"], "{path}");
        }
        assert_eq!(found(&files, "other.yml").unwrap(), ["other.yml"]);
    }

    #[test]
    fn the_variable_in_dotenv_replaces_the_default_files() {
        let files = [
            (
                ".env",
                "A=1\nexport COMPOSE_FILE=\"compose.yaml:dev.yml\" # ours",
            ),
            ("compose.yaml", ""),
            ("compose.override.yaml", ""),
        ];
        assert_eq!(found(&files, ".").unwrap(), ["compose.yaml", "dev.yml"]);
    }

    #[test]
    fn a_directory_without_a_project_is_an_error() {
        let error = found(&[("other.yml", "")], ".").unwrap_err();
        assert!(error.0.contains("has no compose.yaml"), "{error}");
    }
}
