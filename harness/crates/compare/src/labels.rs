//! Names each configuration by the settings in which it differs from the others.

use plimsoll_console::numbers::counted;
use plimsoll_console::text::{and_list, join};
use plimsoll_spec::options::{Key, Matrix, Overrides, Setting};

/// The number of configurations that a sentence names.
const LISTED_MAX: usize = 3;

/// Names some configurations in a sentence, as in "a and b", or "a, b, c and 2 others".
pub(crate) fn list(labels: &[&str]) -> String {
    and_list(&shortened(labels))
}

/// Starts a sentence that holds for each of them, as in "With a or with b". A label can have several
/// settings, so "a and b" would read as one configuration.
pub(crate) fn with_any(labels: &[&str]) -> String {
    format!("With {}", shortened(labels).join(" or with "))
}

fn shortened(labels: &[&str]) -> Vec<String> {
    let (listed, rest) = labels.split_at(labels.len().min(LISTED_MAX));
    let mut names = Vec::from_iter(listed.iter().map(|label| (*label).to_owned()));
    if !rest.is_empty() {
        names.push(counted(rest.len() as u64, "other"));
    }
    names
}

/// Returns a label such as `acks=all min-insync=2` or `linger.ms=20`.
pub(crate) fn full(varied: &Overrides) -> String {
    // A producer and a topic can have a setting of the same name, so two such options keep their own names.
    let has_one_owner = varied.iter().filter_map(kafka_settings).count() == 1;
    let name = |setting: &Setting| {
        let settings = kafka_settings(setting).filter(|_| has_one_owner);
        settings.unwrap_or_else(|| setting.to_string())
    };
    join(varied.iter().map(name), " ")
}

/// Returns the value of an option such as `client-config=linger.ms=20`, if it consists of Kafka's settings.
fn kafka_settings(setting: &Setting) -> Option<String> {
    let has_pairs = matches!(
        setting.key(),
        Key::ClientConfig | Key::TopicConfig | Key::BrokerConfig
    );
    Some(setting.text()).filter(|text| has_pairs && text.contains('='))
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
