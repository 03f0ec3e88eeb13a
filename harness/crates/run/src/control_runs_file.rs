//! Reads and writes the file that holds what an application's control runs showed.

use std::fs;
use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::history::pipeline::{ControlRuns, OutputsPerInput, Shape};
use plimsoll_engine::usage::UsageError;
use plimsoll_report::Effect;
use plimsoll_spec::options::Options;

/// The value of the option that assumes one output per input.
const NONE: &str = "none";

/// Reads the control runs that `options` name, if any.
///
/// # Errors
/// A usage error if the file is unreadable, does not describe control runs, or rules out a declaration.
pub fn read_control_runs(options: &Options) -> Result<Option<ControlRuns>, UsageError> {
    let Some(file) = options
        .control_runs
        .as_deref()
        .filter(|control_runs| *control_runs != Path::new(NONE))
    else {
        return Ok(None);
    };
    let read = || {
        let mut control_runs: ControlRuns = serde_json::from_slice(&fs::read(file)?)?;
        for topic in items(options.ignore_topics.as_deref()) {
            ignore_topic(topic, &mut control_runs);
        }
        for field in items(options.ignore_fields.as_deref()) {
            ignore_field(field, &mut control_runs);
        }
        if !options.ordered {
            let causes = &mut control_runs.input_causes;
            causes.retain(|cause| Effect::of(cause.anomaly) != Effect::Reordering);
        }
        anyhow::Ok(control_runs)
    };
    let mut control_runs = read().map_err(|error| {
        UsageError(format!(
            "cannot read the control runs {}: {error}; remove the `control-runs` option",
            file.display()
        ))
    })?;
    if let Some(declared) = options.outputs_per_input
        && control_runs.shape != Shape::Unknown
    {
        apply(declared, &mut control_runs)?;
    }
    Ok(Some(control_runs))
}

fn items(list: Option<&str>) -> impl Iterator<Item = &str> {
    list.into_iter().flat_map(|list| list.split(','))
}

fn ignore_topic(topic: &str, control_runs: &mut ControlRuns) {
    control_runs.written_topics.remove(topic);
    if control_runs.other_outputs.remove(topic).is_some() {
        control_runs.untested_topics.insert(topic.to_owned());
        control_runs
            .input_causes
            .retain(|cause| !cause.topics.contains(topic));
    }
}

fn ignore_field(field: &str, control_runs: &mut ControlRuns) {
    control_runs.never_null.remove(field);
    control_runs.ignored.insert(field.to_owned());
    for other in control_runs.other_outputs.values_mut() {
        ignore_field(field, other);
    }
}

/// Like [`read_control_runs`], for a run that is about to start. It is too late to record control
/// runs then, so this also fails if the options need them and there are none.
pub(crate) fn final_control_runs(options: &Options) -> Result<Option<ControlRuns>, UsageError> {
    match (read_control_runs(options)?, options.outputs_per_input) {
        (None, Some(OutputsPerInput::Latest)) => Err(needs_latest()),
        (control_runs, _) => Ok(control_runs),
    }
}

/// Replaces the learned shape with the `declared` one.
fn apply(declared: OutputsPerInput, control_runs: &mut ControlRuns) -> Result<(), UsageError> {
    let is_unreliable = matches!(control_runs.shape, Shape::Unreliable(_));
    match declared {
        OutputsPerInput::Latest if is_unreliable || control_runs.shape == Shape::Latest => Ok(()),
        OutputsPerInput::Latest | OutputsPerInput::Each(_) if !control_runs.has_ids => {
            Err(UsageError(
                "`outputs-per-input` needs outputs that name their input; add --output-id"
                    .to_owned(),
            ))
        }
        OutputsPerInput::Latest => Err(needs_latest()),
        OutputsPerInput::Each(count) => {
            // Control runs without a reliable shape have not shown which fields vary, so their
            // outputs cannot be compared.
            if is_unreliable {
                control_runs.outputs.clear();
            }
            control_runs.shape = Shape::Each(count);
            control_runs.filtered.clear();
            Ok(())
        }
    }
}

fn needs_latest() -> UsageError {
    UsageError(
        "`outputs-per-input = \"latest\"` compares the last output of each key with that of the runs without faults, and there is none to compare with; give each output a key, and remove the `control-runs` option so that those runs are recorded again".to_owned(),
    )
}

pub(crate) fn write_control_runs(file: &Path, control_runs: &ControlRuns) -> anyhow::Result<()> {
    fs::write(file, serde_json::to_vec(control_runs)?)
        .with_context(|| format!("writing {}", file.display()))
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::{Overrides, Setting};

    use super::*;

    #[test]
    fn a_declared_count_needs_ids_and_drops_outputs_that_cannot_be_compared() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let settings = [
            Setting::ControlRuns(file.path().into()),
            Setting::OutputsPerInput(OutputsPerInput::Each(2)),
        ];
        let read = |has_ids: bool| {
            let outputs = r#""outputs":[{"id":1,"fields":{}}]"#;
            let text = format!(r#"{{"shape":{{"unreliable":""}},"has_ids":{has_ids},{outputs}}}"#);
            fs::write(&file, text).unwrap();
            read_control_runs(&Overrides::from_iter(settings.clone()).options())
        };
        let control_runs = read(true).unwrap().unwrap();
        assert_eq!(
            (control_runs.shape, control_runs.outputs.len()),
            (Shape::Each(2), 0)
        );
        assert!(read(false).unwrap_err().0.contains("--output-id"));
    }

    #[test]
    fn only_runs_without_faults_can_show_the_latest_output_of_each_key() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let latest = Overrides::from_iter([Setting::OutputsPerInput(OutputsPerInput::Latest)]);
        assert!(final_control_runs(&latest.options()).is_err());
        let options = latest
            .with(Setting::ControlRuns(file.path().into()))
            .options();
        for (shape, is_accepted) in [("latest", true), ("varying", false)] {
            fs::write(&file, format!(r#"{{"shape":"{shape}","has_ids":true}}"#)).unwrap();
            assert_eq!(final_control_runs(&options).is_ok(), is_accepted, "{shape}");
        }
    }

    #[test]
    fn an_ignored_topic_is_no_output_and_is_named_as_not_tested() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, r#"{"other_outputs":{"log":{},"shipments":{}}}"#).unwrap();
        let options = Overrides::from_iter([
            Setting::ControlRuns(file.path().into()),
            Setting::parse("ignore-topics", "log").unwrap(),
        ]);
        let control_runs = read_control_runs(&options.options()).unwrap().unwrap();
        assert_eq!(Vec::from_iter(control_runs.untested_topics), ["log"]);
        assert_eq!(
            Vec::from_iter(control_runs.other_outputs.into_keys()),
            ["shipments"]
        );
    }

    #[test]
    fn an_ignored_field_may_change_or_become_null() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, r#"{"ignored":["/at"],"never_null":["/at"]}"#).unwrap();
        let options = Overrides::from_iter([
            Setting::ControlRuns(file.path().into()),
            Setting::parse("ignore-fields", "/at, /attempt").unwrap(),
        ]);
        let control_runs = read_control_runs(&options.options()).unwrap().unwrap();
        assert_eq!(Vec::from_iter(control_runs.ignored), ["/at", "/attempt"]);
        assert!(control_runs.never_null.is_empty());
    }
}
