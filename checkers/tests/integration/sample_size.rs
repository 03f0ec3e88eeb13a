//! The number of random histories that a test checks.

/// Returns `usual` times `PLIMSOLL_TEST_SCALE`, which `.ci/run nightly` sets for a longer search.
pub fn cases(usual: u64) -> u64 {
    usual * std::env::var("PLIMSOLL_TEST_SCALE").map_or(1, |scale| scale.parse().unwrap())
}

/// Returns a proptest configuration with that many [`cases`].
pub fn proptest_cases(usual: u64) -> proptest::test_runner::Config {
    proptest::test_runner::Config::with_cases(cases(usual).try_into().unwrap())
}
