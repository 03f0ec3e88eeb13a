//! `plimsoll series`, through which an audit runs several tests on one cluster.

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_plan::run::test_series;

use crate::settings::Overrides;
use crate::test_config::TestConfig;

/// Runs `tests`, a JSON array with one argument list per test.
pub fn run(tests: &str) -> anyhow::Result<Exit> {
    let tests: Vec<Overrides> = serde_json::from_str(tests).context("parsing the tests")?;
    let mut configs = tests.iter().map(TestConfig::resolve);
    let first = configs.next().context("the series is empty")??;
    test_series(&first, configs.collect::<Result<_, _>>()?)
}
