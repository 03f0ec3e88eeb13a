//! The `app` workload: an unmodified application as the subject of a [pipeline](crate::pipeline).

mod envelope;
mod output_id;
mod samples;
mod template;

use std::rc::Rc;

use anyhow::{Result, ensure};
use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::pipeline::{AppSettings, Invariant, Observation};
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;

pub use self::output_id::OutputId;
pub use self::samples::{have_ids, read_samples};
pub use self::template::RecordTemplate;
use crate::pipeline::{PipelineContext, Record, Subject, shell};

/// The input header that holds the id, for frameworks that copy headers to their output.
const ID_HEADER: &str = "plimsoll-id";
/// The header that distinguishes the later parts of a join from the first part. Without it, their
/// records could be identical.
const PART_HEADER: &str = "plimsoll-part";

/// How to run an application and read its output.
#[derive(Clone, Debug)]
pub struct AppConfig {
    /// The shell command of each instance. It is unused if the instances are containers.
    pub command: String,
    /// The guarantees to check.
    pub settings: AppSettings,
    /// The value of each input record.
    pub template: RecordTemplate,
    /// The user's own records, which replace the template unless there are none.
    pub samples: Vec<Vec<u8>>,
    /// Where an output has its id.
    pub output_id: OutputId,
    /// A shell command that empties the sink before the run.
    pub setup_command: Option<String>,
    /// A shell command that checks an invariant after the drain.
    pub check_command: Option<String>,
}

impl AppConfig {
    /// Returns the value of the input `id`.
    pub fn value(&self, id: i64) -> Vec<u8> {
        self.value_with(id, id)
    }

    /// Returns the value of the input `id`, with `shared_id` as the id that appears in it. The two
    /// ids differ only for the later parts of a join.
    fn value_with(&self, id: i64, shared_id: i64) -> Vec<u8> {
        samples::render(&self.samples, id, shared_id)
            .unwrap_or_else(|| self.template.render(shared_id).into())
    }
}

/// An application under test.
pub struct App {
    config: AppConfig,
}

impl App {
    /// Creates the subject. Nothing is started yet.
    pub fn new(config: AppConfig) -> Self {
        Self { config }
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

    fn encode(&self, id: i64, shared_id: i64, default: Record) -> Record {
        let header = |name: &str, number: i64| (name.to_owned(), number.to_string().into());
        let mut headers = vec![header(ID_HEADER, shared_id)];
        if id != shared_id {
            headers.push(header(PART_HEADER, id - shared_id + 1));
        }
        Record {
            key: default.key,
            value: Some(self.config.value_with(id, shared_id)),
            headers,
        }
    }

    fn output_ids(&self, record: &Record) -> Vec<i64> {
        match self.config.output_id {
            // A number in one of the user's records is not the id of an input.
            OutputId::Value if !samples::have_ids(&self.config.samples) => Vec::new(),
            _ => self.config.output_id.extract(record, &self.config.template),
        }
    }

    fn line_ids(&self, line: &str) -> Vec<i64> {
        match self.config.output_id {
            // A footer such as "(17 rows)" must not count as an output.
            OutputId::Value => {
                let line = line.trim();
                Vec::from_iter(
                    self.config
                        .template
                        .id_in(line)
                        .or_else(|| line.parse().ok()),
                )
            }
            _ => self.output_ids(&Record {
                value: Some(line.into()),
                ..Record::default()
            }),
        }
    }

    /// A dead letter has the headers of its input, or its value, which may be wrapped.
    fn diverted_ids(&self, record: &Record) -> Vec<i64> {
        let template = &self.config.template;
        let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
        let by_header = OutputId::Header(ID_HEADER.to_owned()).extract(record, template);
        if !by_header.is_empty() {
            return by_header;
        }
        let by_value = template
            .id_in(&value)
            .or_else(|| envelope::find_input(&value, &|id| self.config.value(id)));
        by_value.map_or_else(|| self.output_ids(record), |id| vec![id])
    }

    fn requires_ids(&self) -> bool {
        !matches!(self.config.output_id, OutputId::Value)
    }

    fn final_read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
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
