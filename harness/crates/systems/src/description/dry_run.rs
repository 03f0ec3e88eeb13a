//! Sample values for a dry run of a description's templates.
//!
//! Some mistakes appear only after rendering. A dry run reports them at parse time, with line
//! numbers.

use super::ListTemplate;
use super::raw::RawDescription;
use super::template::{Template, Values};

/// The built-in variables, with typical values for the first node. A variable that can be empty in
/// a real run is empty here.
pub(super) const BUILT_IN_VARIABLES: [(&str, &str); 53] = [
    ("id", "1"),
    ("name", "n1"),
    ("addr", "127.0.0.1"),
    ("first_addr", "127.0.0.1"),
    ("follows", ""),
    ("dir", "/nodes/n1"),
    ("data", "/nodes/n1/data"),
    ("log_dirs", "/nodes/n1/data"),
    ("metadata_dir", ""),
    ("tier_dir", ""),
    ("tier_plugin", ""),
    ("static_quorum", "true"),
    ("dynamic_quorum", ""),
    ("initial_controllers", ""),
    ("joins_quorum", ""),
    ("roles", "broker,controller"),
    ("rack", ""),
    ("reboots", "0"),
    ("lost_data", ""),
    ("quorum", "1@127.0.0.1:9094"),
    ("controllers", "127.0.0.1:9094"),
    ("bootstrap", "127.0.0.1:9092"),
    ("cluster_id", "AAAAAAAAAAAAAAAAAAAAAA"),
    ("client_port", "9092"),
    ("replication_port", "9093"),
    ("controller_port", ""),
    ("admin_port", ""),
    ("admin_token", ""),
    ("nodes", "3"),
    ("majority", "2"),
    ("id_hex", "0000000000000000000000000000000000000001"),
    ("session_timeout_ms", "1500"),
    ("heartbeat_ms", "375"),
    ("replica_lag_time_max_ms", "2000"),
    ("replica_lag_max_messages", ""),
    ("min_insync", "2"),
    ("replication_factor", "3"),
    ("unclean_elections", "false"),
    ("flush", "never"),
    ("flush_batch", ""),
    ("flush_messages", "1"),
    ("broker_config", ""),
    ("elr", "false"),
    ("elr_version", ""),
    ("bug", ""),
    ("plimsoll", "/bin/plimsoll"),
    ("java", ""),
    ("kafka_libs", ""),
    ("class_archive", ""),
    ("initial_rebalance_delay_ms", "0"),
    ("jars", ""),
    ("version", ""),
    ("seed", "1"),
];
/// Variables set by `needs = "kafka"`.
const KAFKA_VARIABLES: [(&str, &str); 3] = [
    ("java", "/bin/java"),
    ("kafka_libs", "/kafka/libs/*"),
    ("version", "4.4.0"),
];
/// Variables set by `jars`.
const JAR_VARIABLES: [(&str, &str); 3] = [
    ("java", "/bin/java"),
    ("jars", "/cache/libs/*"),
    ("version", "1.0.0"),
];

/// Returns sample values for all built-in and user-defined variables.
pub(super) fn values(
    vars: &[(String, Template)],
    lists: &[(String, ListTemplate)],
    raw: &RawDescription,
) -> Values {
    let mut known = BUILT_IN_VARIABLES.to_vec();
    if raw.needs.is_some() {
        known.extend_from_slice(&KAFKA_VARIABLES);
    }
    if !raw.jars.is_empty() {
        known.extend_from_slice(&JAR_VARIABLES);
    }
    let mut values: Values = known
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect();
    for name in raw.programs.keys().map(|key| key.get_ref()) {
        values.insert(name.clone(), format!("/bin/{name}"));
    }
    for (name, template) in vars {
        // Validation has already rejected unknown variables.
        let value = template.fill(&values).unwrap_or_default();
        values.insert(name.clone(), value);
    }
    for (name, list) in lists {
        let value = list.text.fill(&values).unwrap_or_default();
        values.insert(name.clone(), value);
    }
    values
}
