//! Names each configuration by the settings in which it differs from the others.

use plimsoll_report::text::join;
use plimsoll_spec::options::{Matrix, Overrides, Setting};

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
