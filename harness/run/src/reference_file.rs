//! Reads and writes the file that holds an application's reference.

use std::fs;
use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::history::pipeline::Reference;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::Options;

/// The value of the option that assumes one output per input.
const NONE: &str = "none";

/// Reads the reference that `options` name, if they name one.
///
/// # Errors
/// A usage error if the file is unreadable or is not a reference.
pub fn read_reference(options: &Options) -> Result<Option<Reference>, UsageError> {
    let Some(file) = options
        .reference
        .as_deref()
        .filter(|it| *it != Path::new(NONE))
    else {
        return Ok(None);
    };
    let read = || {
        let mut reference: Reference = serde_json::from_slice(&fs::read(file)?)?;
        for name in options
            .ignore_fields
            .iter()
            .flat_map(|it| it.split(','))
            .map(str::trim)
        {
            reference.never_null.remove(name);
            reference.ignored.insert(name.to_owned());
        }
        anyhow::Ok(reference)
    };
    read().map(Some).map_err(|error| {
        UsageError(format!(
            "cannot read the reference {}: {error}; remove the `reference` option",
            file.display()
        ))
    })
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
