//! The options and defaults of a run on an existing cluster.
//!
//! Options are accepted from a list, so that a new one is refused until it is known to be safe on a
//! cluster that has other users.

use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_systems::SystemChoice;

use crate::settings::{Options, Overrides};

const REQUIRE_BOOTSTRAP_SERVER: [&str; 4] =
    ["command-config", "keep-topic", "fault-commands", "dry-run"];
const REQUIRE_FAULT_COMMANDS: [&str; 3] = ["dry-run", "fault-interval", "fault-target"];
const ALSO_ACCEPTED: &[&str] = &[
    "bootstrap-server",
    "acks",
    "min-insync",
    "replication-factor",
    "partitions",
    "topic",
    "unclean-elections",
    "flush",
    "replica-lag-time-max",
    "session-timeout",
    "topic-config",
    "allow-unknown-config",
    "workload",
    "rate",
    "concurrency",
    "client",
    "kafka-home",
    "retries",
    "idempotent",
    "client-config",
    "record-size",
    "keys",
    "compression",
    "faults",
    "time-limit",
    "settle-limit",
    "seed",
    "strict",
    "stop-at-violation",
    "out",
    "format",
];

const RATE: f64 = 50.0;
const CONCURRENCY: u16 = 12;
const FAULT_INTERVAL_MS: u64 = 60_000;

/// Checks the options that the `user` set, and replaces the defaults that assume a disposable cluster.
pub(super) fn apply(options: &mut Options, user: &Overrides) -> Result<(), UsageError> {
    let first_given = |names: &[&'static str]| names.iter().copied().find(|it| user.contains(it));
    if options.bootstrap_server.is_none() {
        return first_given(&REQUIRE_BOOTSTRAP_SERVER).map_or(Ok(()), |name| {
            Err(UsageError(format!("--{name} requires --bootstrap-server")))
        });
    }
    let accepted = [
        ALSO_ACCEPTED,
        &REQUIRE_BOOTSTRAP_SERVER,
        &REQUIRE_FAULT_COMMANDS,
    ]
    .concat();
    if let Some((name, _)) = user.iter().find(|(name, _)| !accepted.contains(name)) {
        return Err(UsageError(format!(
            "--{name} does not apply to an existing cluster; remove it or --bootstrap-server"
        )));
    }
    if !options.workload.is_log() {
        return Err(usage_error(
            "an existing cluster supports only the log workload; remove --workload",
        ));
    }
    check_faults(options, user, first_given(&REQUIRE_FAULT_COMMANDS))?;
    options.system = SystemChoice::External;
    options.faults = Default::default();
    if !user.contains("rate") {
        options.rate = RATE;
    }
    if !user.contains("concurrency") {
        options.concurrency = CONCURRENCY;
    }
    if !user.contains("time-limit") {
        options.time_limit.ms = UNTIL_STOPPED_MS;
    }
    if !user.contains("fault-interval") {
        options.fault_interval.ms = FAULT_INTERVAL_MS;
    }
    Ok(())
}

impl Options {
    /// Checks that a campaign may repeat this run unattended.
    ///
    /// # Errors
    /// If it would use an existing cluster.
    pub fn refuse_existing_cluster(&self) -> Result<(), UsageError> {
        match self.bootstrap_server {
            Some(_) => Err(usage_error(
                "this command starts its own clusters; use `plimsoll test --bootstrap-server`",
            )),
            None => Ok(()),
        }
    }
}

fn check_faults(
    options: &Options,
    user: &Overrides,
    fault_option: Option<&str>,
) -> Result<(), UsageError> {
    let has_commands = options.fault_commands.is_some();
    if user.contains("faults") && (has_commands || !options.faults.kinds.is_empty()) {
        return Err(usage_error(
            "on an existing cluster, only the file of --fault-commands selects faults; remove --faults",
        ));
    }
    match fault_option.filter(|_| !has_commands) {
        Some(name) => Err(UsageError(format!("--{name} requires --fault-commands"))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_config::TestConfig;

    fn resolve(line: &str) -> Result<TestConfig, UsageError> {
        TestConfig::from_args(&Vec::from_iter(line.split(' ').map(str::to_owned)))
    }

    #[test]
    fn by_default_nothing_is_injected_and_only_a_signal_ends_the_run() {
        let config = resolve("--bootstrap-server kafka:9092").expect("valid options");
        assert!(!config.has_fault(|_| true) && !config.needs_lab);
        assert_eq!(config.options.time_limit.ms, UNTIL_STOPPED_MS);
    }

    #[test]
    fn refuses_options_that_need_control_over_the_cluster() {
        for (options, expected) in [
            ("--system kafka", "--system does not apply"),
            ("--simulate", "--simulate does not apply"),
            ("--scenario rolling-restart", "--scenario does not apply"),
            ("--broker-config a=b", "--broker-config does not apply"),
            ("--workload group", "only the log workload"),
            ("--faults kill", "remove --faults"),
            ("--faults none --fault-commands f", "remove --faults"),
            ("--dry-run", "requires --fault-commands"),
        ] {
            let error = resolve(&format!("--bootstrap-server a:1 {options}")).expect_err(options);
            assert!(error.0.contains(expected), "{error}");
        }
        let error = resolve("--keep-topic").expect_err("no cluster");
        assert_eq!(error.0, "--keep-topic requires --bootstrap-server");
    }

    #[test]
    fn every_accepted_option_exists() {
        assert!(ALSO_ACCEPTED.iter().all(|name| Options::spec(name).is_ok()));
    }
}
