//! The `app` workload: an unmodified application as the subject of a [pipeline](crate::pipeline).

mod envelope;
mod output_id;
mod samples;
mod shell;
mod sink;
mod template;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::pipeline::{Invariant, Observation, Output};
use plimsoll_checkers::pipeline::AppSettings;
use plimsoll_engine::session::Phase;
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;
use serde_json::json;
use tokio::time::{Instant, sleep};

pub use self::output_id::OutputId;
pub use self::samples::{have_ids, read_samples};
use self::sink::SinkContents;
pub use self::template::RecordTemplate;
use crate::pipeline::{PipelineContext, Record, Subject};

/// The input header that holds the id, for frameworks that copy headers to their output.
const ID_HEADER: &str = "plimsoll-id";
const SINK_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The number of lines that an empty sink may print, such as column headings.
const SINK_HEADING_LINES: u64 = 10;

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
    /// A shell command that prints one line per output, if the output is not a topic.
    pub output_command: Option<String>,
    /// A shell command that empties the sink before the run.
    pub setup_command: Option<String>,
    /// A shell command that checks an invariant after the drain.
    pub check_command: Option<String>,
}

/// An application under test.
pub struct App {
    config: AppConfig,
    first_sink_read: Cell<Option<Instant>>,
    /// The highest id that has been sent.
    highest_id: Cell<i64>,
}

impl App {
    /// Creates the subject. Nothing is started yet.
    pub fn new(config: AppConfig) -> Self {
        let first_sink_read = Cell::default();
        Self {
            config,
            first_sink_read,
            highest_id: Cell::default(),
        }
    }

    fn value(&self, id: i64) -> Vec<u8> {
        samples::render(&self.config.samples, id)
            .unwrap_or_else(|| self.config.template.render(id).into())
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

    async fn try_read_sink(&self, cx: &PipelineContext, command: &str) -> Result<SinkContents> {
        let text = run(cx, "--output-command", command)
            .await?
            .output("--output-command")?;
        Ok(SinkContents::parse(
            &text,
            &|line| self.line_ids(line),
            &|id| cx.config.format.key(id),
        ))
    }

    async fn read_sink(&self, cx: &PipelineContext, command: &str) -> Result<SinkContents> {
        let start = Instant::now();
        loop {
            match self.try_read_sink(cx, command).await {
                Err(_) if may_retry(cx, start) => sleep(SINK_RETRY_INTERVAL).await,
                result => return result,
            }
        }
    }

    /// Reads the sink during setup. The first call precedes all input.
    async fn probe_sink(&self, cx: &PipelineContext, command: &str) -> Result<SinkContents> {
        let earlier = self.first_sink_read.get();
        let start = earlier.unwrap_or_else(Instant::now);
        self.first_sink_read.set(Some(start));
        let contents = match self.try_read_sink(cx, command).await {
            Ok(contents) => contents,
            // The application may create its table or file on the first record.
            Err(_) if may_retry(cx, start) => SinkContents::default(),
            Err(error) => bail!("{error:#}; {}", cx.log_tail()),
        };
        match (contents.lines.len(), &contents.result.sample) {
            (count @ 1.., _) if earlier.is_none() => bail!(
                "--output-command printed ids before any input was sent (lines: {count}); empty the sink with --setup-command, because old ids would hide losses"
            ),
            // The first read proves nothing if it failed.
            _ if contents.has_id_above(self.highest_id.get()) => bail!(
                "--output-command printed ids that have not been sent; empty the sink, because old ids would hide losses, or check --output-id"
            ),
            (0, Some(sample)) if contents.result.unrecognized > SINK_HEADING_LINES => bail!(
                "--output-command prints no recognizable ids; one line is {sample:?}; --output-id does not select an id in it; {}",
                cx.log_tail()
            ),
            _ => Ok(contents),
        }
    }
}

impl Subject for App {
    fn start(self: Rc<Self>, cx: &PipelineContext) -> Result<Launch> {
        let (command, bootstrap) = (self.config.command.clone(), cx.config.bootstrap.clone());
        Ok(Launch::new(move |_| shell::command(&command, &bootstrap)))
    }

    fn prepare<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            if let Some(command) = &self.config.setup_command {
                run(cx, "--setup-command", command)
                    .await?
                    .output("--setup-command")?;
            }
            Ok(())
        })
    }

    fn describe(&self, header: &mut Header) {
        header
            .extra
            .insert("app".into(), json!(self.config.settings));
    }

    fn encode(&self, id: i64, default: Record) -> Record {
        self.highest_id.set(id.max(self.highest_id.get()));
        Record {
            key: default.key,
            value: Some(self.value(id)),
            headers: vec![(ID_HEADER.to_owned(), id.to_string().into())],
        }
    }

    fn output_ids(&self, record: &Record) -> Vec<i64> {
        match self.config.output_id {
            // A number in one of the user's records is not the id of an input.
            OutputId::Value if !samples::have_ids(&self.config.samples) => Vec::new(),
            _ => self.config.output_id.extract(record, &self.config.template),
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
            .or_else(|| envelope::find_input(&value, &|id| self.value(id)));
        by_value.map_or_else(|| self.output_ids(record), |id| vec![id])
    }

    fn requires_ids(&self) -> bool {
        !matches!(self.config.output_id, OutputId::Value)
    }

    fn progress<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<Option<u64>>> {
        Box::pin(async move {
            let contents = match (&self.config.output_command, cx.tasks.phase()) {
                (None, _) => return Ok(None),
                (Some(command), Phase::Setup) => self.probe_sink(cx, command).await?,
                (Some(command), _) => self.read_sink(cx, command).await?,
            };
            Ok(Some(contents.lines.iter().flatten().count() as u64))
        })
    }

    fn sink_outputs<'a>(
        &'a self,
        cx: &'a PipelineContext,
        is_final: bool,
    ) -> LocalFuture<'a, Result<Vec<Output>>> {
        Box::pin(async move {
            let Some(command) = &self.config.output_command else {
                return Ok(Vec::new());
            };
            let contents = self.read_sink(cx, command).await?;
            if is_final {
                contents.record(&cx.tasks);
            }
            Ok(contents.outputs)
        })
    }

    fn final_read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            if let Some(command) = &self.config.check_command {
                let exited = run(cx, "--check-command", command).await?;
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

async fn run(cx: &PipelineContext, option: &str, script: &str) -> Result<shell::Exited> {
    shell::run(option, shell::command(script, &cx.config.bootstrap)).await
}

/// Retries end before the pipeline's own limit, whose error would not mention the command.
fn may_retry(cx: &PipelineContext, start: Instant) -> bool {
    start.elapsed() < cx.settle_limit() / 2
}
