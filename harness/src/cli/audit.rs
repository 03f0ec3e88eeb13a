//! `plimsoll audit`.

use std::path::{Path, PathBuf};

use clap::Args;
use plimsoll_audit::{AuditOptions, Thresholds};
use plimsoll_clusters::announce_project;
use plimsoll_clusters::copy::{self, LocalCopy};
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::{UsageError, usage_error};

use super::args::OptionArgs;
use super::names::NameParser;
use super::values::count_up_to;
use plimsoll_spec::options::{Key, Matrix, Overrides, Setting};

/// Arguments of `plimsoll audit`.
#[derive(Debug, Args)]
pub struct AuditArgs {
    /// Run only these incidents. `plimsoll list incidents` describes them
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', value_parser = NameParser::incident(), hide_possible_values = true)]
    incident: Vec<String>,
    /// Leave out these incidents
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', value_parser = NameParser::incident(), hide_possible_values = true)]
    skip: Vec<String>,
    /// Audit a local copy of the cluster at --bootstrap-server, with a topic like this one
    ///
    /// The running cluster is only asked for its settings. With a Compose project or a file of Strimzi's
    /// resources, this names the topic to test instead of the least protected one.
    #[arg(long, value_name = "TOPIC", conflicts_with = "resume")]
    like_topic: Option<String>,
    /// Number of runs for each incident, and for each change that the audit verifies
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = count_up_to(100), hide_short_help = true)]
    runs: usize,
    /// Fail if a run loses more than N acknowledged records [default: 0]
    ///
    /// A mirror always loses the most recent records with its primary cluster, so by default it may lose
    /// any number of those.
    #[arg(long, value_name = "N")]
    max_lost: Option<u64>,
    /// Fail if a run duplicates more than N records [default: whatever the settings permit]
    #[arg(long, value_name = "N", hide_short_help = true)]
    max_duplicates: Option<u64>,
    /// Fail if the downtime of producers or consumers exceeds this, such as 30s
    ///
    /// The time in which an incident blocks replication on purpose does not count.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    max_downtime: Option<Duration>,
    /// Fail only if an incident is worse than in an earlier audit. Name its directory, or its audit.json
    #[arg(long, value_name = "PATH", hide_short_help = true)]
    baseline: Option<PathBuf>,
    /// Save time by not running failed incidents again. The recommended changes are then not verified
    #[arg(long, hide_short_help = true)]
    no_reruns: bool,
    /// Continue the interrupted audit in this directory, with its original options
    #[arg(long, value_name = "DIR", hide_short_help = true, conflicts_with_all = [
        "incident", "skip", "runs", "max_lost", "max_duplicates", "max_downtime", "baseline", "no_reruns",
    ])]
    resume: Option<PathBuf>,
}

/// Separates a file with the settings of a cluster from the other options. Such a file is a value of
/// `--system`, and a second value may name the version of its copy.
fn split_file(matrix: &Matrix) -> Result<(Option<PathBuf>, Overrides), UsageError> {
    let file_of = |setting: &Setting| match setting {
        Setting::System(system) => system.settings_file().map(Path::to_owned),
        _ => None,
    };
    let mut files = matrix.iter().filter_map(file_of);
    let file = files.next();
    if files.next().is_some() {
        return Err(usage_error("an audit copies one cluster; name one file"));
    }
    let others = matrix.filter(|setting| file_of(setting).is_none());
    Ok((file, others.single()?))
}

/// Returns the copy to audit, if a file or a live cluster is the subject.
fn local_copy(
    file: Option<&Path>,
    given: &Overrides,
    like_topic: Option<&str>,
) -> anyhow::Result<Option<LocalCopy>> {
    match (file, like_topic) {
        (Some(file), _) => {
            let copy = copy::read_file(file, given, like_topic)?;
            // A wrong guess should not cost the user a whole audit.
            for assumption in &copy.assumptions {
                say!("audit: assumed {assumption}");
            }
            Ok(Some(copy))
        }
        (None, _) if given.options().system.compose_file().is_some() => Ok(None),
        (None, Some(topic)) => Ok(Some(copy::read(given, topic)?)),
        (None, None) if given.contains(Key::BootstrapServer) => Err(usage_error(
            "an audit destroys data, so it never runs on an existing cluster; add --like-topic TOPIC to audit a local copy, or watch the cluster with `plimsoll watch`",
        )
        .into()),
        (None, None) => Ok(None),
    }
}

impl AuditArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let (file, given) = match self.resume {
            Some(_) => (None, options.only(&[Key::Format], "--resume")?),
            None => split_file(&options.matrix()?)?,
        };
        let dir = self.resume.clone();
        super::index::indexed_at(dir.as_deref(), &given.options().out, || {
            self.execute(file.as_deref(), given)
        })
    }

    fn execute(self, file: Option<&Path>, given: Overrides) -> anyhow::Result<Exit> {
        let format = given.options().format;
        if let Some(dir) = self.resume {
            return plimsoll_audit::resume(&dir, format);
        }
        let (notes, overrides, settings_file) =
            match local_copy(file, &given, self.like_topic.as_deref())? {
                Some(copy) => (copy.notes(), copy.options, copy.file),
                None => {
                    // Without a copy, the topic is one that a Compose project creates.
                    let topic = self.like_topic.map(Setting::LikeTopic);
                    let given = topic.into_iter().fold(given, Overrides::with);
                    (Vec::new(), announce_project(given)?, None)
                }
            };
        let default_max_lost = plimsoll_audit::default_max_lost(&overrides.options());
        let options = AuditOptions {
            overrides,
            incidents: self.incident,
            skip: self.skip,
            runs: self.runs,
            thresholds: Thresholds {
                max_lost: self.max_lost.unwrap_or(default_max_lost),
                max_duplicates: self.max_duplicates,
                max_downtime_ms: self.max_downtime.map(|limit| limit.ms),
            },
            baseline: self.baseline,
            reruns: !self.no_reruns,
            notes,
            settings_file,
        };
        plimsoll_audit::run(options, format)
    }
}
