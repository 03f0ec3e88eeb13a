//! The options of the `app` workload.

use plimsoll_checkers::pipeline::{AppSettings, Delivery};
use plimsoll_workloads::app::{AppConfig, OutputId};

use crate::options::Options;

impl Options {
    /// Returns the configuration of the application under test.
    pub fn app_config(&self) -> AppConfig {
        AppConfig {
            command: self.app.clone().unwrap_or_default(),
            settings: AppSettings {
                expect: self.expect,
                ordered: self.ordered,
            },
            template: self.record_template.clone(),
            output_id: self.output_id.clone(),
            output_command: self.output_command.clone(),
        }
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
        } else if self.ordered && self.keys == Some(0) {
            "checks order per key; remove --set keys=0 or --ordered"
        } else if self.strict && self.expect == Delivery::AtMostOnce {
            "cannot both permit and forbid loss; remove --strict or --expect at-most-once"
        } else {
            return None;
        })
    }
}
