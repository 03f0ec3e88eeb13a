//! What a copy of a project will have. It follows from the files alone, so nothing is started or pulled.

use std::process::Command;

use anyhow::{Context, ensure};
use plimsoll_console::text::{and_list, text_if};
use plimsoll_engine::usage::UsageError;
use serde_json::Value;

use super::app_service::AppService;
use super::files::ProjectFiles;
use super::mirror_service::MirrorService;
use super::model::{self, has_label, section, services, take};
use super::network;
use super::selection::{Selection, has_creating_health_check};
use crate::compose::docker::{self, CALL_TIMEOUT, Call, docker};

/// A project as Compose resolves it.
#[derive(Clone, Debug)]
pub(crate) struct Project {
    pub files: ProjectFiles,
    /// Its enabled services, in the form of `compose config`.
    pub model: Value,
    /// Extra variables for interpolation in the files.
    variables: Vec<(String, String)>,
    has_plugin: bool,
}

impl Project {
    /// Lets Compose resolve `.env`, anchors, `extends`, `include` and relative paths.
    ///
    /// # Errors
    /// If Compose is missing, or rejects the files.
    pub(crate) fn read(
        files: ProjectFiles,
        variables: &[(String, String)],
    ) -> anyhow::Result<Self> {
        let mut project = Self {
            files,
            model: Value::Null,
            variables: variables.to_vec(),
            has_plugin: docker(&["compose", "version"]).is_ok(),
        };
        let mut command = project.compose("plimsoll");
        for file in project.files.paths() {
            command.arg("--file").arg(file);
        }
        command.arg("config");
        let call = Call::start(command, "compose config").context(
            "neither `docker compose` nor `docker-compose` is available; install Docker and Compose (Debian: docker.io docker-compose)",
        )?;
        let rejection = |error| UsageError(format!("Compose rejects {}: {error:#}", project.files));
        let yaml = call
            .wait(CALL_TIMEOUT, || Ok(()))
            .map_err(rejection)?
            .stdout;
        project.model =
            serde_norway::from_slice(&yaml).context("parsing the output of compose config")?;
        project.apply_profiles();
        ensure!(
            services(&project.model).next().is_some(),
            "{} has no enabled service; if it uses profiles, set COMPOSE_PROFILES",
            project.files
        );
        Ok(project)
    }

    /// Compose v1 also lists the services that no enabled profile has.
    fn apply_profiles(&mut self) {
        let enabled = self.files.variable("COMPOSE_PROFILES").unwrap_or_default();
        let is_enabled = |service: &Value| {
            let profiles = model::strings(&service["profiles"]);
            let has = |name: &str| name == "*" || profiles.iter().any(|own| own == name.trim());
            profiles.is_empty() || enabled.split(',').any(has)
        };
        let disabled = services(&self.model).filter(|(_, service)| !is_enabled(service));
        let disabled = Vec::from_iter(disabled.map(|(name, _)| name.to_owned()));
        model::retain_services(&mut self.model, |name| {
            !disabled.iter().any(|other| other == name)
        });
        for (_, service) in section(&mut self.model, "services") {
            take(service, "profiles");
        }
    }

    /// Returns the Compose command for a project called `name`.
    pub(super) fn compose(&self, name: &str) -> Command {
        let mut command = if self.has_plugin {
            docker::command(&["compose"])
        } else {
            Command::new("docker-compose")
        };
        command.args(["--project-name", name, "--project-directory"]);
        command.arg(self.files.project_dir());
        // Files often use `${PWD}`.
        if let Some(dir) = &self.files.working_dir {
            command.current_dir(dir).env("PWD", dir);
        }
        command.envs(self.variables.iter().cloned());
        command
    }
}

/// The services of a copy, before they are isolated.
#[derive(Clone, Debug)]
pub struct CopyPlan {
    pub(super) project: Project,
    pub(crate) selection: Selection,
}

impl CopyPlan {
    /// Leaves out the services of `project` that a test of Kafka, or of `tested`, does not need.
    ///
    /// # Errors
    /// A usage error if the project has no broker, or lacks the tested service.
    pub(crate) fn new(
        mut project: Project,
        tested: Option<AppService<'_>>,
        mirror: Option<&MirrorService>,
    ) -> anyhow::Result<Self> {
        let model = &mut project.model;
        let mut started_later = Vec::new();
        if let Some(service) = tested {
            service.check(model)?;
            started_later.push(service.name);
        }
        let mut other_mirrors: &[String] = &[];
        if let Some(mirror) = mirror {
            other_mirrors = &mirror.others;
            model::retain_services(model, |name| {
                !other_mirrors.iter().any(|other| other == name)
            });
            started_later.extend(mirror.dependents.iter().map(String::as_str));
        }
        let mut selection = Selection::of(model, &started_later)?;
        selection.left_out.extend(other_mirrors.iter().cloned());
        model::retain_services(model, |name| !selection.left_out.contains(name));
        network::remove_unused_resources(model);
        Ok(Self { project, selection })
    }

    /// Returns the sentences that name the files, and the services that a copy has and lacks.
    pub fn describe(&self) -> String {
        let names = Vec::from_iter(services(&self.project.model).map(|(name, _)| name));
        let left_out = Vec::from_iter(&self.selection.left_out);
        let without = text_if(
            !left_out.is_empty(),
            format!(", and without {}", and_list(&left_out)),
        );
        format!(
            "Testing a disposable copy of {}, with {}{without}.",
            self.project.files,
            and_list(&names)
        )
    }

    /// Returns the command of `service`, with the scripts that it runs.
    pub(crate) fn script(&self, service: &str) -> String {
        let model = &self.project.model;
        model::command_with_files(model, &model["services"][service])
    }

    /// Returns the number of containers that are expected to run a broker or a KRaft controller.
    pub fn kafka_count(&self) -> u64 {
        self.selection.kafka_count(&self.project.model)
    }

    /// Returns whether several copies can run at the same time.
    pub fn allows_parallel_copies(&self) -> bool {
        !network::has_address_in_file(&self.project.model)
    }

    /// Disables a node's health check, unless it creates topics or a service that starts with the
    /// nodes waits for it. plimsoll's own probe is faster: most checks start a JVM every few
    /// seconds, and first run only after an interval.
    pub(super) fn replace_health_checks(&mut self) {
        let Selection { nodes, first, .. } = &self.selection;
        let model = &mut self.project.model;
        for node in nodes {
            let awaits = |other: &String| {
                model["services"][other]["depends_on"][node]["condition"] == "service_healthy"
            };
            let service = &model["services"][node];
            let creates_topics = has_creating_health_check(service);
            if first.iter().any(awaits) || creates_topics || has_label(service, "ignore") {
                continue;
            }
            model["services"][node]["healthcheck"] = serde_json::json!({ "disable": true });
            for (_, other) in section(model, "services") {
                if let Some(condition) = other.pointer_mut(&format!("/depends_on/{node}/condition"))
                {
                    *condition = "service_started".into();
                }
            }
        }
    }

    /// Keeps a job that has succeeded from running again.
    pub(super) fn run_jobs_once(&mut self) {
        for job in self.selection.jobs.difference(&self.selection.nodes) {
            let service = &mut self.project.model["services"][job];
            if matches!(
                service["restart"].as_str(),
                Some("always" | "unless-stopped")
            ) {
                service["restart"] = "on-failure".into();
            }
        }
    }
}
