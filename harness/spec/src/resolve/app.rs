//! The options of the `app` workload.

use plimsoll_checkers::pipeline::{AppSettings, Delivery};
use plimsoll_engine::usage::UsageError;
use plimsoll_workloads::PipelineKind;
use plimsoll_workloads::app::{AppConfig, OutputId, have_ids, read_samples};
use plimsoll_workloads::pipeline::Endpoint;

use crate::options::Options;

impl Options {
    /// Returns whether the subject is an application.
    pub fn is_app(&self) -> bool {
        self.workload.pipeline() == Some(PipelineKind::App)
    }

    /// Returns the URL that takes the input, if the input is not a topic.
    pub fn endpoint(&self) -> Option<Endpoint> {
        self.input.as_ref()?.parse().ok()
    }

    /// Returns whether faults on dependencies may find a target. Only the cluster knows the services
    /// of a compose file.
    pub fn may_have_dependencies(&self) -> bool {
        self.app_service.is_some() || self.app_forward.destinations().next().is_some()
    }

    /// Returns the configuration of the application under test.
    ///
    /// # Errors
    /// If `--input-file` cannot be read, has no records, or lacks the ids that a sink needs.
    pub fn app_config(&self, dependencies: &[String]) -> Result<AppConfig, UsageError> {
        let samples = self.input_file.as_deref().map(read_samples).transpose();
        let samples = samples.map_err(UsageError)?.unwrap_or_default();
        if self.output_command.is_some() && !have_ids(&samples) {
            return Err(UsageError("with --output-command, every record of --input-file needs {id}; repeated records would refill the rows that were lost".to_owned()));
        }
        Ok(AppConfig {
            command: self.app.clone().unwrap_or_default(),
            settings: AppSettings {
                expect: self.expect,
                ordered: self.ordered,
                has_http_input: self.endpoint().is_some(),
                dependencies: dependencies.to_vec(),
            },
            template: self.record_template.clone(),
            samples,
            output_id: self.output_id.clone(),
            output_command: self.output_command.clone(),
            setup_command: self.setup_command.clone(),
            check_command: self.check_command.clone(),
        })
    }

    /// Returns the rest of a sentence that starts with `--workload app`.
    pub(super) fn app_conflict(&self) -> Option<&'static str> {
        let has_sink = self.output_command.is_some();
        Some(if self.app.is_none() && self.app_service.is_none() {
            "requires the command that starts the application, as in --app \"python app.py\""
        } else if self.app.is_some() && self.app_service.is_some() {
            "tests one application; remove --app or --app-service"
        } else if has_sink && self.output.is_some() {
            "reads one output; remove --output or --output-command"
        } else if has_sink && matches!(self.output_id, OutputId::Key | OutputId::Header(_)) {
            "reads lines from --output-command, which have no key or header; use --output-id json:POINTER or regex:PATTERN"
        } else if self.input_file.is_some()
            && self.record_template != Options::default().record_template
        {
            "has one source of records; remove --input-file or --record-template"
        } else if self.endpoint().is_some() && (self.ordered || self.app_service.is_some()) {
            "posts requests to the processes of --app, in no particular order; remove --ordered and --app-service"
        } else if self.ordered && self.keys == Some(0) {
            "checks order per key; remove --set keys=0 or --ordered"
        } else if self.strict && self.expect == Delivery::AtMostOnce {
            "cannot both permit and forbid loss; remove --strict or --expect at-most-once"
        } else {
            return None;
        })
    }
}
