//! Reads and writes the file that holds an application's reference.

use std::fs;
use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::history::pipeline::{OutputsPerInput, Reference, Shape};
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::Options;

/// The value of the option that assumes one output per input.
const NONE: &str = "none";

/// Reads the reference that `options` name, if they name one.
///
/// # Errors
/// A usage error if the file is unreadable, is not a reference, or rules out a declaration.
pub fn read_reference(options: &Options) -> Result<Option<Reference>, UsageError> {
    let Some(file) = options
        .reference
        .as_deref()
        .filter(|reference| *reference != Path::new(NONE))
    else {
        return Ok(None);
    };
    let read = || {
        let mut reference: Reference = serde_json::from_slice(&fs::read(file)?)?;
        for name in options
            .ignore_fields
            .iter()
            .flat_map(|list| list.split(','))
            .map(str::trim)
        {
            reference.never_null.remove(name);
            reference.ignored.insert(name.to_owned());
        }
        anyhow::Ok(reference)
    };
    let mut reference = read().map_err(|error| {
        UsageError(format!(
            "cannot read the reference {}: {error}; remove the `reference` option",
            file.display()
        ))
    })?;
    if let Some(declared) = options.outputs_per_input
        && reference.shape != Shape::Unknown
    {
        apply(declared, &mut reference)?;
    }
    Ok(Some(reference))
}

/// Like [`read_reference`], for a run that is about to start and so cannot record one.
pub(crate) fn final_reference(options: &Options) -> Result<Option<Reference>, UsageError> {
    match (read_reference(options)?, options.outputs_per_input) {
        (None, Some(OutputsPerInput::Latest)) => Err(needs_latest()),
        (reference, _) => Ok(reference),
    }
}

/// Replaces the learned shape with the `declared` one.
fn apply(declared: OutputsPerInput, reference: &mut Reference) -> Result<(), UsageError> {
    let is_unreliable = matches!(reference.shape, Shape::Unreliable(_));
    match declared {
        OutputsPerInput::Latest if is_unreliable || reference.shape == Shape::Latest => Ok(()),
        _ if !reference.has_ids => Err(UsageError(
            "`outputs-per-input` needs outputs that name their input; add --output-id".to_owned(),
        )),
        OutputsPerInput::Latest => Err(needs_latest()),
        OutputsPerInput::Each(count) => {
            // Such runs have not shown which fields vary, so their outputs cannot be compared.
            if is_unreliable {
                reference.outputs.clear();
            }
            reference.shape = Shape::Each(count);
            reference.filtered.clear();
            Ok(())
        }
    }
}

fn needs_latest() -> UsageError {
    UsageError(
        "`outputs-per-input = \"latest\"` compares the last output of each key with that of the runs without faults, and there is none to compare with; give each output a key, and remove the `reference` option so that those runs are recorded again".to_owned(),
    )
}

pub(crate) fn write_reference(file: &Path, reference: &Reference) -> anyhow::Result<()> {
    fs::write(file, serde_json::to_vec(reference)?)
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
            Setting::Reference(file.path().into()),
            Setting::OutputsPerInput(OutputsPerInput::Each(2)),
        ];
        let read = |has_ids: bool| {
            let outputs = r#""outputs":[{"id":1,"fields":{}}]"#;
            let text = format!(r#"{{"shape":{{"unreliable":""}},"has_ids":{has_ids},{outputs}}}"#);
            fs::write(&file, text).unwrap();
            read_reference(&Overrides::from_iter(settings.clone()).options())
        };
        let reference = read(true).unwrap().unwrap();
        assert_eq!(
            (reference.shape, reference.outputs.len()),
            (Shape::Each(2), 0)
        );
        assert!(read(false).unwrap_err().0.contains("--output-id"));
    }

    #[test]
    fn only_runs_without_faults_can_show_the_latest_output_of_each_key() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let latest = Overrides::from_iter([Setting::OutputsPerInput(OutputsPerInput::Latest)]);
        assert!(final_reference(&latest.options()).is_err());
        let options = latest
            .with(Setting::Reference(file.path().into()))
            .options();
        for (shape, is_accepted) in [("latest", true), ("varying", false)] {
            fs::write(&file, format!(r#"{{"shape":"{shape}","has_ids":true}}"#)).unwrap();
            assert_eq!(final_reference(&options).is_ok(), is_accepted, "{shape}");
        }
    }

    #[test]
    fn an_ignored_field_may_change_or_become_null() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, r#"{"ignored":["/at"],"never_null":["/at"]}"#).unwrap();
        let options = Overrides::from_iter([
            Setting::Reference(file.path().into()),
            Setting::IgnoreFields("/at, /attempt".into()),
        ]);
        let reference = read_reference(&options.options()).unwrap().unwrap();
        assert_eq!(Vec::from_iter(reference.ignored), ["/at", "/attempt"]);
        assert!(reference.never_null.is_empty());
    }
}
