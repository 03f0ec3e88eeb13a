//! `plimsoll cap`.

use clap::Args;
use plimsoll_cap::{CapOptions, Scheme};
use plimsoll_engine::exit::Exit;

use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_spec::options::Setting;
use plimsoll_systems::SystemChoice;

use super::args::OptionArgs;
use super::values::count_up_to;

/// Arguments of `plimsoll cap`.
#[derive(Debug, Args)]
pub struct CapArgs {
    /// Replication mode to include, as in `plimsoll test --mode` [default: nine modes, from the most
    /// consistent to the most available]
    ///
    /// With /local at its end, clients read from any replica. Repeat the option for several modes.
    #[arg(long = "mode", value_name = "MODE[/local]", value_parser = Scheme::parse)]
    schemes: Vec<Scheme>,
    /// Key-value store to include: etcd, zookeeper, redis, cassandra or postgresql
    ///
    /// Settings may follow its name, as in postgresql:synchronous=yes. Repeat the option for several
    /// stores.
    #[arg(long = "system", value_name = "NAME", value_parser = parse_system)]
    systems: Vec<SystemChoice>,
    /// Instead of partitioning the network, measure latency with these round-trip times between
    /// the nodes, in milliseconds
    #[arg(long, value_name = "MS,...", value_delimiter = ',', num_args = 0..=1, require_equals = false,
          default_missing_value = "0,10,50,100", value_parser = clap::value_parser!(u64).range(0..=1000))]
    rtt: Vec<u64>,
    /// Number of runs at a time
    #[arg(long, default_value_t = 2, value_name = "N", value_parser = count_up_to(64))]
    jobs: usize,
}

impl CapArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let shared = options.overrides()?;
        let test = shared.options();
        anyhow::ensure!(
            !test.simulate || self.systems.is_empty(),
            usage_error("--simulate cannot be used with --system; remove one of them")
        );
        for system in &self.systems {
            Setting::System(system.clone()).check_files()?;
        }
        let options = CapOptions {
            schemes: self.schemes,
            systems: self.systems,
            rtt_ms: self.rtt,

            jobs: self.jobs,
            shared,
            test,
        };
        super::index::indexed(&options.test.out, || plimsoll_cap::run(&options))
    }
}

fn parse_system(text: &str) -> Result<SystemChoice, UsageError> {
    let system = SystemChoice::parse(text).map_err(UsageError)?;
    if !system.properties.may_be_store {
        return Err(UsageError(format!(
            "{text} is not a key-value store; use one such as etcd, or omit --system"
        )));
    }
    Ok(system)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_only_key_value_stores() {
        for store in ["etcd", "postgresql:synchronous=yes", "mine.toml"] {
            assert_eq!(
                parse_system(store).map(|system| system.to_string()),
                Ok(store.to_owned())
            );
        }
        assert!(parse_system("kafka").is_err());
    }
}
