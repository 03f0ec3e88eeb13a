//! The `app` workload: an unmodified application as the subject of a [pipeline](crate::pipeline).

mod envelope;
mod id_field;
mod output_id;
mod records;
mod samples;
mod schemas;
mod search;
mod template;
mod uuid;

use std::borrow::Cow;
use std::rc::Rc;

use anyhow::{Result, ensure};
use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::pipeline::{AppSettings, ControlRuns, Invariant, Observation};
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;

pub use self::output_id::OutputId;
pub use self::records::{RecordSettings, Records};
pub use self::samples::{have_ids, read_samples};
pub use self::schemas::SchemaSettings;
pub use self::template::RecordTemplate;
use crate::pipeline::{PipelineContext, Record, Subject, shell};

/// How to run an application and read its output.
#[derive(Clone, Debug)]
pub struct AppConfig {
    /// The shell command of each instance. It is unused if the instances are containers.
    pub command: String,
    /// The guarantees to check.
    pub settings: AppSettings,
    /// The form of the inputs and the outputs.
    pub records: RecordSettings,
    /// A shell command that empties the sink before the run.
    pub setup_command: Option<String>,
    /// A shell command that checks an invariant after the drain.
    pub check_command: Option<String>,
}

/// An application under test.
pub struct App {
    config: AppConfig,
    records: Records,
}

impl App {
    /// Creates the subject, whose records have the form that its `control_runs` showed. Nothing is started yet.
    pub fn new(config: AppConfig, control_runs: Option<&ControlRuns>) -> Self {
        let records = Records::after(config.records.clone(), control_runs);
        Self { config, records }
    }
}

impl Subject for App {
    fn start(self: Rc<Self>, cx: &PipelineContext) -> Result<Launch> {
        let (command, bootstrap) = (self.config.command.clone(), cx.config.bootstrap.clone());
        // The shell would die of SIGTERM at once, and hide the application's own exit status.
        let command = format!("trap exit TERM; {command}");
        Ok(Launch::new(move |_| shell::command(&command, &bootstrap)))
    }

    fn prepare<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            if let Some(command) = &self.config.setup_command {
                shell::run("--setup-command", command, &cx.config.bootstrap)
                    .await?
                    .output("--setup-command")?;
            }
            Ok(())
        })
    }

    fn describe(&self, header: &mut Header) {
        header.app = Some(self.config.settings.clone());
    }

    fn name(&self) -> &'static str {
        "the application"
    }

    fn always_commits(&self) -> bool {
        false
    }

    fn may_hold_outputs(&self) -> bool {
        true
    }

    fn has_invariant(&self) -> bool {
        self.config.check_command.is_some()
    }

    fn may_write_other_topics(&self) -> bool {
        true
    }

    fn encode(&self, id: i64, shared_id: i64, default: Record) -> Result<Record> {
        Ok(Record {
            key: default.key,
            ..self.records.input(id, shared_id)?
        })
    }

    fn decode<'r>(&self, record: &'r Record) -> Cow<'r, Record> {
        self.records.decode(record)
    }

    fn output_ids(&self, record: &Record) -> Vec<i64> {
        self.records.output_ids(record)
    }

    fn line_ids(&self, line: &str) -> Vec<i64> {
        self.records.line_ids(line)
    }

    fn diverted_ids(&self, record: &Record, is_known: bool) -> Vec<i64> {
        self.records.diverted_ids(record, is_known)
    }

    fn requires_ids(&self) -> bool {
        self.records.require_output_ids()
    }

    fn final_read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            cx.tasks.record(self.records.form()?.to_op());
            if let Some(command) = &self.config.check_command {
                let exited = shell::run("--check-command", command, &cx.config.bootstrap).await?;
                // These are the shell's codes for a command that it could not run.
                ensure!(
                    !matches!(exited.status.code(), Some(126 | 127)),
                    "--check-command {}",
                    exited.describe()
                );
                let holds = exited.status.success();
                let output = if holds {
                    String::new()
                } else {
                    exited.describe()
                };
                cx.tasks.record(Invariant { holds, output }.to_op());
            }
            Ok(())
        })
    }
}
