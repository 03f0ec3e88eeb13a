//! Fills in the fields that all kinds of index entries have.

use std::collections::BTreeSet;
use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Outcome;
use plimsoll_report::text::join;
use plimsoll_spec::options::{Key, Overrides};

pub(crate) const BUILT_IN: &str = "built-in broker";

/// Returns the first of `names` that exists in `dir`.
pub(crate) fn first_existing(dir: &Path, names: &[&str]) -> Option<String> {
    let name = names.iter().find(|name| dir.join(name).exists())?;
    Some((*name).to_owned())
}

/// Returns the outcome of a campaign. A finding counts even if the campaign did not finish.
pub(crate) fn outcome(exit: Exit, is_finished: bool) -> Outcome {
    match exit {
        Exit::Violation => Outcome::Invalid,
        Exit::MissedCanary => Outcome::MissedCanary,
        Exit::HarnessFailure | Exit::Usage => Outcome::HarnessFailure,
        Exit::Unknown | Exit::Valid if !is_finished => Outcome::Incomplete,
        Exit::Unknown => Outcome::Unknown,
        Exit::Valid => Outcome::Valid,
    }
}

/// Names the distinct values of `--system`, in which `None` is the default.
pub(crate) fn system_names(values: impl IntoIterator<Item = Option<impl AsRef<str>>>) -> String {
    let names = values.into_iter().map(|value| match value {
        Some(name) if name.as_ref() != "builtin" => name.as_ref().to_owned(),
        _ => BUILT_IN.to_owned(),
    });
    join(BTreeSet::from_iter(names), ", ")
}

/// Formats the options that the index has no other column for.
pub(crate) fn settings(overrides: &Overrides) -> String {
    let shown = overrides
        .clone()
        .without(&[Key::System, Key::Out, Key::Format]);
    shown.flags().trim_start().to_owned()
}
