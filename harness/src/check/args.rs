//! The options of `plimsoll check`, and which histories they apply to.

use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use plimsoll_broker::small_file;
use plimsoll_checkers::guarantees::{Acks, Guarantees};
use plimsoll_checkers::history::History;
use plimsoll_checkers::models::{FailedCas, Model, ModelOverrides};
use plimsoll_console::text::join;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::STRICT_REQUIRES_ACKS;
use plimsoll_spec::options::Format;
use serde_json::Value as Json;
use strum::VariantNames;

use super::error;

/// Arguments of `plimsoll check`.
#[derive(Debug, Clone, Args)]
pub struct CheckArgs {
    /// Histories, directories that contain them, or `-` for standard input
    ///
    /// A history may be JSON lines, EDN, or Jepsen's history.txt or log. It may be compressed with zstd or
    /// gzip.
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Kind of object that the operations act on [default: from the history's header, or inferred from
    /// its operations]
    #[arg(long, value_name = "NAME", value_parser = model_parser())]
    pub model: Option<Model>,
    /// Treat values as key-value pairs and check each key separately, like jepsen.independent
    /// [default: from the header, or true if every value is a pair]
    #[arg(
        long,
        value_name = "BOOL",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "true",
        hide_short_help = true
    )]
    pub independent: Option<bool>,
    /// Whether a compare-and-set that failed without an error proves that the register had a
    /// different value [default: from the header, or `observes` for Jepsen logs]
    #[arg(long, value_name = "MEANING", value_parser = failed_cas_parser(), hide_short_help = true)]
    pub failed_cas: Option<FailedCas>,
    /// Initial value of the register, counter or keys, as JSON or a bare string. Use a JSON object
    /// for multi-register
    #[arg(
        long,
        value_name = "VALUE",
        allow_hyphen_values = true,
        value_parser = parse_initial,
        hide_short_help = true
    )]
    pub initial: Option<serde_json::Value>,
    /// Read the guarantees from this JSON file instead of the history's header
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    pub guarantees: Option<PathBuf>,
    /// Forbid every loss, even one that the settings permit
    #[arg(long)]
    pub strict: bool,
    /// Use the low-memory streaming checker, which is the default for large log histories. It falls
    /// back to the full checker if it suspects an anomaly other than a loss
    #[arg(long, hide_short_help = true)]
    pub stream: bool,
    /// Format of the result on stdout
    #[arg(long, value_parser = crate::cli::args::format_parser(), default_value = "human")]
    pub format: Format,
    /// Also write the report as HTML
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
}

impl CheckArgs {
    pub(super) fn model_overrides(&self) -> ModelOverrides {
        ModelOverrides {
            model: self.model,
            independent: self.independent,
            failed_cas: self.failed_cas,
        }
    }

    /// Returns whether the streaming checker supports these options.
    pub(super) fn allows_streaming(&self) -> bool {
        let has_model_options =
            self.initial.is_some() || self.independent.is_some() || self.failed_cas.is_some();
        self.model.is_none_or(|model| model == Model::Log)
            && !has_model_options
            && self.html.is_none()
    }

    /// Rejects options that do not apply to `model`.
    pub(super) fn validate_for_model(&self, model: Model) -> Result<(), UsageError> {
        let is_log = model == Model::Log;
        let has_initial_value = matches!(
            model,
            Model::Register
                | Model::CasRegister
                | Model::VersionedRegister
                | Model::MultiRegister
                | Model::Counter
                | Model::Kv
        );
        let has_cas = matches!(model, Model::Register | Model::CasRegister);
        let misplaced = [
            ("--guarantees", self.guarantees.is_some() && !is_log, "logs"),
            ("--strict", self.strict && !is_log, "logs"),
            ("--stream", self.stream && !is_log, "logs"),
            (
                "--initial",
                self.initial.is_some() && !has_initial_value,
                "registers, counters and kv",
            ),
            (
                "--independent",
                self.independent == Some(true) && (is_log || model == Model::Pipeline),
                "models other than log and pipeline",
            ),
            (
                "--failed-cas",
                self.failed_cas.is_some() && !has_cas,
                "compare-and-set registers",
            ),
        ];
        match misplaced.iter().find(|(_, is_misplaced, _)| *is_misplaced) {
            None => Ok(()),
            Some((option, _, models)) => Err(UsageError(format!(
                "{option} applies only to {models}, but the model of this history is {}; remove the option or use another --model",
                model.name()
            ))),
        }
    }

    /// Rejects options that do not apply to a key-value history with guarantees in its header.
    pub(super) fn validate_for_key_value(&self) -> Result<(), UsageError> {
        let misplaced = [
            ("--guarantees", self.guarantees.is_some()),
            ("--stream", self.stream),
            ("--initial", self.initial.is_some()),
            ("--independent", self.independent == Some(true)),
            ("--failed-cas", self.failed_cas.is_some()),
        ];
        match misplaced.iter().find(|(_, is_given)| *is_given) {
            None => Ok(()),
            Some((option, _)) => Err(UsageError(format!(
                "{option} does not apply to a key-value history with guarantees in its header; use --model to ignore those guarantees"
            ))),
        }
    }

    /// Returns the guarantees to check a log history against.
    pub(super) fn guarantees(&self, history: &History) -> Result<Guarantees, UsageError> {
        let mut guarantees = match (&self.guarantees, history.header()) {
            (Some(path), _) => read_guarantees(path)?,
            (None, Some(header)) => header.guarantees.clone(),
            (None, None) => Guarantees::unspecified(),
        };
        if self.strict {
            let acks = guarantees.settings.as_ref().map(|settings| settings.acks);
            if acks == Some(Acks::None) {
                return Err(UsageError(STRICT_REQUIRES_ACKS.to_owned()));
            }
            guarantees.make_strict();
        }
        Ok(guarantees)
    }

    /// Returns a command line that repeats this check.
    pub(super) fn command_line(&self, file: &Path) -> String {
        let initial = self.initial.as_ref();
        let guarantees = self.guarantees.as_ref();
        let parts = [
            Some(format!("plimsoll check {}", file.display())),
            self.model.map(|model| format!("--model {}", model.name())),
            self.independent
                .map(|is_independent| format!("--independent={is_independent}")),
            self.failed_cas
                .map(|rule| format!("--failed-cas {}", rule.name())),
            initial.map(|initial| format!("--initial '{initial}'")),
            guarantees.map(|path| format!("--guarantees {}", path.display())),
            self.strict.then(|| "--strict".to_owned()),
            self.stream.then(|| "--stream".to_owned()),
        ];
        join(parts.into_iter().flatten(), " ")
    }
}

/// Reads guarantees, either bare or embedded in a history header or verdict.json.
fn read_guarantees(path: &Path) -> Result<Guarantees, UsageError> {
    let unreadable = error::unreadable(path);
    let text = small_file::read(path).map_err(unreadable)?;
    let read = |text: &str| -> Result<Guarantees, serde_json::Error> {
        let json: serde_json::Value = serde_json::from_str(text)?;
        let embedded = json.get("guarantees");
        serde_json::from_value(embedded.unwrap_or(&json).clone())
    };
    read(&text)
        .map_err(|error| UsageError(format!("{}: invalid guarantees: {error}", path.display())))
}

fn model_parser() -> impl TypedValueParser<Value = Model> {
    PossibleValuesParser::new(Model::NAMES.map(|(name, _)| name))
        .try_map(|name| name.parse::<Model>())
}

fn failed_cas_parser() -> impl TypedValueParser<Value = FailedCas> {
    PossibleValuesParser::new(FailedCas::VARIANTS.iter().rev().copied())
        .try_map(|name| name.parse::<FailedCas>())
}

/// Parses `--initial`: JSON, `nil` or a bare string.
fn parse_initial(text: &str) -> Result<Json, UsageError> {
    match text {
        "nil" => Ok(Json::Null),
        text => match serde_json::from_str(text) {
            Ok(json) => Ok(json),
            // Do not mistake malformed JSON for a bare string.
            Err(error) if text.starts_with(['{', '[', '"']) => {
                Err(UsageError(format!("not JSON: {error}")))
            }
            Err(_) => Ok(Json::from(text)),
        },
    }
}
