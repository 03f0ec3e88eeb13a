//! Names each configuration by the settings in which it differs from the others.

use plimsoll_report::numbers::counted;
use plimsoll_report::text::{and_list, join};
use plimsoll_spec::options::{Matrix, Overrides, Setting};

/// The number of configurations that a sentence names.
const LISTED_MAX: usize = 3;

/// Names some configurations in a sentence, as in "a and b", or "a, b, c and 2 others".
pub(crate) fn list(labels: &[&str]) -> String {
    let (listed, rest) = labels.split_at(labels.len().min(LISTED_MAX));
    let others = counted(rest.len() as u64, "other");
    let mut names = listed.to_vec();
    if !rest.is_empty() {
        names.push(&others);
    }
    and_list(&names)
}

/// Groups labels by a text about them, in order of first occurrence. Returns each text with its [`list`].
pub(crate) fn group<'a>(
    pairs: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Vec<(&'a str, String)> {
    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    for (text, label) in pairs {
        match groups.iter_mut().find(|(known, _)| *known == text) {
            Some((_, labels)) => labels.push(label),
            None => groups.push((text, vec![label])),
        }
    }
    let groups = groups.into_iter();
    groups.map(|(text, labels)| (text, list(&labels))).collect()
}

/// Returns a label such as `acks=all min-insync=2`.
pub(crate) fn full(varied: &Overrides) -> String {
    join(varied.iter().map(Setting::to_string), " ")
}

/// Returns a label such as `east + west, min-insync=2`. A layout keeps its full text if another one in
/// `matrix` has the same short name.
pub(crate) fn of_layout(varied: &Overrides, matrix: &Matrix) -> String {
    let name = |setting: &Setting| {
        let short = short_name(setting);
        let alike = matrix
            .values(setting.key())
            .filter(|other| short_name(other) == short);
        match short.clone() {
            Some(short) if alike.count() == 1 => short,
            _ => setting.to_string(),
        }
    };
    join(varied.iter().map(name), ", ")
}

fn short_name(setting: &Setting) -> Option<String> {
    match setting {
        Setting::Sites(sites) => sites.short_name(),
        Setting::System(system) => {
            let name = system.compose_file()?.file_name()?;
            Some(name.to_string_lossy().into_owned())
        }
        _ => None,
    }
}
