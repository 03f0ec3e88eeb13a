//! The options of the `app` workload.

use std::collections::BTreeSet;

use plimsoll_checkers::guarantees::Delivery;
use plimsoll_checkers::history::pipeline::{AppSettings, Irregularity};
use plimsoll_engine::usage::UsageError;
use plimsoll_workloads::PipelineKind;
use plimsoll_workloads::app::{
    AppConfig, OutputId, RecordSettings, SchemaSettings, have_ids, read_samples,
};
use plimsoll_workloads::pipeline::{Declared, InputChoice, OutputChoice};

use crate::options::Options;

impl Options {
    /// Returns whether the subject is an application.
    pub fn is_app(&self) -> bool {
        self.workload.pipeline() == Some(PipelineKind::App)
    }

    /// Returns whether the workload reads the subject's requests. A compose service bypasses the proxy.
    pub fn needs_request_log(&self) -> bool {
        let workload = self.workload.properties();
        // An application's fetches show its progress, even if it does not commit.
        let follows_progress = workload.reports_progress && self.app_service.is_none();
        // Only its requests show whether a member with a rack fetches from followers.
        let has_rack = workload.runs_consumer && self.client_config.rack().is_some();
        follows_progress || has_rack
    }

    /// Returns what the user has declared about the application.
    pub fn declared(&self) -> Declared {
        let names = |list: &Option<String>| {
            let names = list.iter().flat_map(|list| list.split(','));
            names.map(str::to_owned).collect()
        };
        Declared {
            outputs_per_input: self.outputs_per_input.and_then(|outputs| outputs.count()),
            ordered: self.ordered,
            retry_topics: names(&self.retry_topics),
            dead_letter_topics: names(&self.dead_letter_topics),
            irregularities: self.irregularities(),
        }
    }

    /// Returns what the input may have besides plain records.
    fn irregularities(&self) -> BTreeSet<Irregularity> {
        let Some(list) = &self.input_has else {
            return Irregularity::ALL.iter().copied().collect();
        };
        let mut kinds = BTreeSet::from_iter(list.split(',').filter_map(|name| name.parse().ok()));
        if kinds.contains(&Irregularity::AbortedTransactions) {
            kinds.insert(Irregularity::OffsetGaps);
        }
        kinds
    }

    /// Returns where the schemas come from. The `forwarded` dependencies are reached through their local ports.
    fn schema_settings(&self, forwarded: &[String]) -> SchemaSettings {
        let dependencies = self.app_forward.iter().map(|(port, destination)| {
            if forwarded.contains(destination) {
                (destination.clone(), format!("127.0.0.1:{port}"))
            } else {
                (destination.clone(), destination.clone())
            }
        });
        SchemaSettings {
            registry: self
                .schema_registry
                .as_ref()
                .and_then(|url| url.parse().ok()),
            subjects: self.subjects(),
            dependencies: dependencies.collect(),
        }
    }

    /// Returns the subject of each input topic, or nothing if the inputs are sent as they are.
    fn subjects(&self) -> Vec<String> {
        let is_consumed = self.input_choice().properties().is_consumed;
        match self.input_subjects.as_deref() {
            Some("none") => Vec::new(),
            Some(list) => list.split(',').map(str::to_owned).collect(),
            None if self.schema_registry.is_none() || !is_consumed => Vec::new(),
            None => {
                let topics = self.input.as_ref().unwrap_or(&self.topic).split(',');
                topics.map(|topic| format!("{topic}-value")).collect()
            }
        }
    }

    /// Returns whether the application has no state outside the cluster, so that parallel runs
    /// cannot interfere.
    pub fn is_self_contained(&self) -> bool {
        self.input_choice().properties().is_consumed
            && self.output_choice().properties().is_in_cluster
            && !self.may_have_dependencies()
            && self.setup_command.is_none()
            && self.check_command.is_none()
    }

    /// Returns whether a command on the host reads or writes the application's data.
    pub fn has_host_commands(&self) -> bool {
        let commands = [
            &self.input_command,
            &self.output_command,
            &self.setup_command,
            &self.check_command,
        ];
        commands.iter().any(|command| command.is_some())
    }

    /// Returns how the inputs reach the subject.
    pub fn input_choice(&self) -> InputChoice {
        InputChoice {
            target: self.input.clone().unwrap_or_default(),
            command: self.input_command.clone(),
        }
    }

    /// Returns where the subject writes its results, if its workload has any.
    pub fn output_choice(&self) -> OutputChoice {
        OutputChoice {
            target: self.output.clone(),
            command: self.output_command.clone(),
        }
    }

    /// Returns whether each run starts with an empty source and an empty output.
    pub fn can_start_afresh(&self) -> bool {
        let description = self.input_choice().properties().description;
        let is_new = self.output_choice().properties().is_in_cluster
            && description.is_none_or(|description| !description.is_stored_first);
        is_new || self.setup_command.is_some()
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
        let samples = samples?.unwrap_or_default();
        let output = self.output_choice().properties();
        if output.may_overwrite && !have_ids(&samples) {
            return Err(UsageError(format!(
                "with {}, every record of --input-file needs {{id}}; repeated records would refill the rows that were lost",
                output.option
            )));
        }
        Ok(AppConfig {
            command: self.app.clone().unwrap_or_default(),
            settings: AppSettings {
                expect: self.expect,
                ordered: self.ordered,
                input: self.input_choice().properties().description,
                dependencies: dependencies.to_vec(),
                outputs_per_input: self.outputs_per_input,
            },
            records: RecordSettings {
                template: self.record_template.clone(),
                samples,
                output_id: self.output_id.clone(),
                schemas: self.schema_settings(dependencies),
            },
            setup_command: self.setup_command.clone(),
            check_command: self.check_command.clone(),
        })
    }

    /// Returns the rest of a sentence that starts with `--workload app`.
    pub(super) fn app_conflict(&self) -> Option<&'static str> {
        let input = self.input_choice().properties();
        let holds_lines = self.output_choice().properties().holds_lines;
        Some(if self.app.is_none() && self.app_service.is_none() {
            "requires the command that starts the application, as in --app \"python app.py\""
        } else if self.app.is_some() && self.app_service.is_some() {
            "tests one application; remove --app or --app-service"
        } else if self.output_command.is_some() && self.output.is_some() {
            "reads one output; remove --output or --output-command"
        } else if self.input_command.is_some() && self.input.is_some() {
            "has one input; remove --input or --input-command"
        } else if holds_lines && matches!(self.output_id, OutputId::Key | OutputId::Header(_)) {
            "reads this output as lines, which have no key or header; use --output-id json:POINTER or regex:PATTERN"
        } else if self.input_file.is_some()
            && self.record_template != Options::default().record_template
        {
            "has one source of records; remove --input-file or --record-template"
        } else if self.input_subjects.is_some() && self.schema_registry.is_none() {
            "looks up `input-subjects` in a registry; add --set schema-registry=URL"
        } else if ![0, self.input_topics().len().max(1)].contains(&self.subjects().len()) {
            "requires one of `input-subjects` for each topic of --input"
        } else if self.ordered && !input.keeps_order {
            "sends this --input in no particular order; remove --ordered"
        } else if self.app_service.is_some() && !input.reaches_containers {
            "sends this --input only to processes; use --app instead of --app-service"
        } else if self.ordered && self.keys == Some(0) {
            "checks order per key; remove --set keys=0 or --ordered"
        } else if self.strict && self.expect == Delivery::AtMostOnce {
            "cannot both permit and forbid loss; remove --strict or --expect at-most-once"
        } else {
            return None;
        })
    }
}
