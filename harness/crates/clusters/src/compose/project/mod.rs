//! Finds the running project of a compose file, or starts a disposable copy of it.

mod app_service;
mod isolate;
mod mirror_config;
mod mirror_service;
mod own_mounts;
mod progress;
mod scratch;
mod topic_filter;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use serde_json::Value;

pub use self::app_service::AppService;
pub(crate) use self::mirror_service::MirrorService;
use self::own_mounts::OwnMounts;
use self::progress::Progress;
use super::ClusterOptions;
use super::docker::{self, CALL_TIMEOUT, Call, PROJECT_LABEL, SERVICE_LABEL, docker};
use super::guard::{Guard, Notice};
use super::interrupt::Interrupt;

/// Images may have to be pulled or built first.
const UP_TIMEOUT: Duration = Duration::from_secs(900);

/// A container that existed before this run.
pub struct ExistingContainer {
    name: String,
    is_up: bool,
    project: String,
    /// The compose files that it was created from.
    files: Vec<PathBuf>,
}

/// Lists all containers. This is the first call to the engine, so it explains a missing one.
pub(crate) fn existing_containers() -> anyhow::Result<Vec<ExistingContainer>> {
    let labels = ["", ".working_dir", ".config_files"]
        .map(|suffix| format!("{{{{.Label \"{PROJECT_LABEL}{suffix}\"}}}}"));
    let format = format!(
        "--format={{{{.Names}}}}\t{{{{.State}}}}\t{}",
        labels.join("\t")
    );
    let listing = docker(&["ps", "--all", &format]).map_err(docker::no_engine)?;
    let mounts = OwnMounts::find();
    Ok(listing
        .lines()
        .filter_map(|line| parse_existing(line, &mounts))
        .collect())
}

fn parse_existing(line: &str, mounts: &OwnMounts) -> Option<ExistingContainer> {
    let [name, state, project, directory, files] = line.split('\t').collect::<Vec<_>>()[..] else {
        return None;
    };
    let resolve = |file: &Path| {
        let file = if file.is_absolute() {
            file.to_owned()
        } else {
            // Compose v1 records the path as it was typed.
            Path::new(directory).join(file.file_name()?)
        };
        mounts.to_local(&file)?.canonicalize().ok()
    };
    Some(ExistingContainer {
        name: name.to_owned(),
        is_up: matches!(state, "running" | "paused" | "restarting"),
        project: project.to_owned(),
        files: files
            .split(',')
            .map(Path::new)
            .filter_map(resolve)
            .collect(),
    })
}

/// Returns the name of the project that is running from `file`.
///
/// The default project name is ambiguous, because all files in a directory share it.
pub fn running(file: &Path, existing: &[ExistingContainer]) -> anyhow::Result<Option<String>> {
    let file = file.canonicalize()?;
    let chosen = std::env::var("COMPOSE_PROJECT_NAME")
        .ok()
        .filter(|name| !name.is_empty());
    let up = existing
        .iter()
        .filter(|container| container.is_up && container.files.contains(&file));
    let mut projects: BTreeSet<String> = up.map(|container| container.project.clone()).collect();
    projects.retain(|name| chosen.as_ref().is_none_or(|chosen| chosen == name));
    if projects.len() > 1 {
        bail!(
            "{} is running as several projects ({}); choose one with COMPOSE_PROJECT_NAME",
            file.display(),
            Vec::from_iter(projects).join(", ")
        );
    }
    Ok(projects.pop_first())
}

/// Lists a project's service containers, optionally only those created from `file`.
pub fn containers(
    project: &str,
    file: Option<(&Path, &[ExistingContainer])>,
) -> anyhow::Result<Vec<String>> {
    let services = "--filter=label=com.docker.compose.oneoff=False";
    let mut names = docker::list(&[
        "ps",
        "--all",
        "--format={{.Names}}",
        &docker::label_filter(PROJECT_LABEL, project),
        services,
    ])?;
    if let Some((file, existing)) = file {
        let file = file.canonicalize()?;
        names.retain(|name| {
            existing
                .iter()
                .any(|container| container.name == *name && container.files.contains(&file))
        });
    }
    Ok(names)
}

/// A project that this run starts and removes.
pub struct DisposableProject {
    pub name: String,
    file: PathBuf,
    /// The words of the application's service that may be host names.
    pub named_by_app: BTreeSet<String>,
    /// Extra variables for interpolation in the file.
    variables: Vec<(String, String)>,
    has_plugin: bool,
    /// The services that are started, after isolation.
    model: Value,
    guard: Arc<Guard>,
}

impl DisposableProject {
    /// Starts the services of `file`, isolated from existing volumes, directories and networks.
    /// The containers of the application's service are only created. The services that depend on a
    /// mirror are left for [`Self::start_again`].
    pub fn up(
        name: &str,
        file: &Path,
        options: &ClusterOptions<'_>,
        existing: &[ExistingContainer],
        guard: &Arc<Guard>,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Self> {
        let mut project = Self {
            name: name.to_owned(),
            file: file.to_owned(),
            variables: options.variables.to_vec(),
            has_plugin: has_plugin(),
            named_by_app: BTreeSet::new(),
            model: Value::Null,
            guard: Arc::clone(guard),
        };
        project.model = resolve(project.compose(), file, options.overrides, interrupt)?;
        let taken: Vec<&str> = existing
            .iter()
            .map(|container| container.name.as_str())
            .collect();
        let copies = isolate::isolate(&mut project.model, &taken, |paths| {
            scratch::copy(name, paths)
        })?;
        isolate::use_host_paths(&mut project.model, &OwnMounts::find())?;
        for path in copies {
            say!("using a temporary substitute for {}", path.display());
        }
        if let Some(mirror) = options.mirror {
            mirror.keep_host_names(&mut project.model);
            remove_services(&mut project.model, &mirror.others)?;
        }
        let complete = options
            .service
            .map(|service| service.split_from(&mut project.model))
            .transpose()?;
        let mut started = project.model.clone();
        if let Some(mirror) = options.mirror {
            remove_services(&mut started, &mirror.dependents)?;
        }
        project.run_up(&started, &["--detach"], interrupt)?;
        if let Some((service, complete)) = options.service.zip(complete) {
            project.named_by_app = service.named_hosts(&complete);
            let scale = format!("{}={}", service.name, service.instances + 1);
            let args = [
                "--no-start",
                "--no-recreate",
                "--scale",
                &scale,
                service.name,
            ];
            project.run_up(&complete, &args, interrupt)?;
        }
        Ok(project)
    }

    /// Makes later containers of `service` mount the Docker host's `source` on `target`.
    pub fn bind(&mut self, service: &str, source: &Path, target: &str) {
        isolate::replace_mount(&mut self.model["services"][service], source, target);
    }

    /// Creates and starts the containers of `services`, which must not exist.
    pub fn start_again(&self, services: &[&str], interrupt: &Interrupt) -> anyhow::Result<()> {
        self.run_up(
            &self.model,
            &[&["--detach", "--no-deps"], services].concat(),
            interrupt,
        )
    }

    /// Creates the container of `service`, which must have been removed, and returns its id.
    pub(crate) fn create_again(&self, service: &str) -> anyhow::Result<String> {
        self.run_up(
            &self.model,
            &["--no-start", "--no-deps", service],
            &Interrupt::default(),
        )?;
        let project = docker::label_filter(PROJECT_LABEL, &self.name);
        let ids = docker::list(&[
            "ps",
            "--all",
            "--quiet",
            &project,
            &docker::label_filter(SERVICE_LABEL, service),
        ])?;
        ids.into_iter()
            .next()
            .with_context(|| format!("Compose did not create a container for {service}"))
    }

    fn run_up(&self, model: &Value, args: &[&str], interrupt: &Interrupt) -> anyhow::Result<()> {
        interrupt.check()?;
        let mut command = self.compose();
        command.args(["--file", "-", "up"]).args(args);
        let call = Call::start(command, "compose up")?;
        self.guard
            .notify(&Notice::ComposeUp(Some(call.process_group())))?;
        // JSON is valid YAML. Standard input keeps interpolated secrets off the disk.
        let call = call.feed(|stdin| Ok(serde_json::to_writer(stdin, model)?))?;
        // Compose waits for dependencies only when it starts containers.
        let mut progress = args
            .contains(&"--detach")
            .then(|| Progress::new(&self.name, model));
        let result = call.wait(UP_TIMEOUT, || {
            progress.iter_mut().for_each(Progress::report_if_due);
            Ok(interrupt.check()?)
        });
        if result.is_err() && interrupt.check().is_ok() {
            // Compose names the unhealthy container, but not the output of its health check.
            progress
                .iter()
                .flat_map(Progress::pending)
                .for_each(|service| say!("Compose was waiting for {service}"));
        }
        result?;
        Ok(self.guard.notify(&Notice::ComposeUp(None))?)
    }

    fn compose(&self) -> Command {
        compose(self.has_plugin, &self.name, &self.file, &self.variables)
    }
}

/// Removes the services with these `names` from `model`, and the dependencies on them.
fn remove_services(model: &mut Value, names: &[String]) -> anyhow::Result<()> {
    for name in names {
        AppService { name, instances: 0 }.split_from(model)?;
    }
    Ok(())
}

/// Returns the services of `file` as Compose would start them, without starting any.
///
/// # Errors
/// If Compose is missing, or rejects the files.
pub(crate) fn read_model(
    file: &Path,
    overrides: &[PathBuf],
    variables: &[(String, String)],
) -> anyhow::Result<Value> {
    let file = &std::path::absolute(file)?;
    let command = compose(has_plugin(), "plimsoll", file, variables);
    resolve(command, file, overrides, &Interrupt::default())
}

/// Lets Compose resolve `.env`, anchors, `extends`, `include` and relative paths.
fn resolve(
    mut command: Command,
    file: &Path,
    overrides: &[PathBuf],
    interrupt: &Interrupt,
) -> anyhow::Result<Value> {
    for file in [file]
        .into_iter()
        .chain(overrides.iter().map(PathBuf::as_path))
    {
        command.arg("--file").arg(std::path::absolute(file)?);
    }
    command.arg("config");
    let call = Call::start(command, "compose config").context(
        "neither `docker compose` nor `docker-compose` is available; install Docker Compose (Debian: docker-compose)",
    )?;
    let yaml = call.wait(CALL_TIMEOUT, || Ok(interrupt.check()?))?.stdout;
    let model: Value =
        serde_norway::from_slice(&yaml).context("parsing the output of compose config")?;
    ensure!(
        model["services"]
            .as_object()
            .is_some_and(|all| !all.is_empty()),
        "{} has no enabled service; if it uses profiles, set COMPOSE_PROFILES",
        file.display()
    );
    Ok(model)
}

fn has_plugin() -> bool {
    docker(&["compose", "version"]).is_ok()
}

fn compose(has_plugin: bool, name: &str, file: &Path, variables: &[(String, String)]) -> Command {
    let mut command = if has_plugin {
        docker::command(&["compose"])
    } else {
        Command::new("docker-compose")
    };
    command.args(["--project-name", name, "--project-directory"]);
    command.arg(file.parent().unwrap_or(Path::new("/")));
    command.envs(variables.iter().cloned());
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_project_that_is_up_from_the_same_file_is_used() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("test.yml");
        for name in ["test.yml", "live.yml"] {
            std::fs::write(directory.path().join(name), "").expect("written");
        }
        let found = |state: &str, files: &str| {
            let line = format!(
                "kafka\t{state}\tshop\t{}\t{files}",
                directory.path().display()
            );
            running(
                &file,
                &[parse_existing(&line, &OwnMounts::default()).expect("valid")],
            )
            .expect("one project")
        };
        assert_eq!(
            found("running", "./deploy/test.yml").as_deref(),
            Some("shop")
        );
        assert_eq!(
            found("running", &file.to_string_lossy()).as_deref(),
            Some("shop")
        );
        assert_eq!(found("running", "live.yml"), None);
        assert_eq!(found("exited", "test.yml"), None);
    }
}
