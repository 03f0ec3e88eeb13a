//! The `app` workload: an unmodified application as the subject of a [pipeline](crate::pipeline).

mod output_id;
mod sink;
mod template;

use std::cell::Cell;
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail};
use plimsoll_checkers::history::Header;
use plimsoll_checkers::pipeline::AppSettings;
use plimsoll_engine::session::Phase;
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;
use serde_json::json;
use tokio::time::{Instant, sleep};

pub use self::output_id::OutputId;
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
    /// Where an output has its id.
    pub output_id: OutputId,
    /// A shell command that prints one line per output, if the output is not a topic.
    pub output_command: Option<String>,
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
        let text = sink::run(shell(command, &cx.config.bootstrap)).await?;
        Ok(SinkContents::parse(&text, &|line| self.line_ids(line)))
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
                "--output-command printed ids before any input was sent (lines: {count}); empty the sink, because old ids would hide losses"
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
        Ok(Launch::new(move |_| shell(&command, &bootstrap)))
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
            value: Some(self.config.template.render(id).into()),
            headers: vec![(ID_HEADER.to_owned(), id.to_string().into())],
        }
    }

    fn output_ids(&self, record: &Record) -> Vec<i64> {
        self.config.output_id.extract(record, &self.config.template)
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

    fn sink_ids<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<Vec<i64>>> {
        Box::pin(async move {
            let Some(command) = &self.config.output_command else {
                return Ok(Vec::new());
            };
            let lines = self.read_sink(cx, command).await?.lines;
            Ok(lines.into_iter().flatten().map(|(_, id)| id).collect())
        })
    }

    fn final_read<'a>(&'a self, cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            if let Some(command) = &self.config.output_command {
                self.read_sink(cx, command).await?.record(&cx.tasks);
            }
            Ok(())
        })
    }
}

/// Retries end before the pipeline's own limit, whose error would not mention the command.
fn may_retry(cx: &PipelineContext, start: Instant) -> bool {
    start.elapsed() < cx.settle_limit() / 2
}

fn shell(script: &str, bootstrap: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", &script.replace("{bootstrap}", bootstrap)])
        .env("KAFKA_BOOTSTRAP_SERVERS", bootstrap);
    command
}
