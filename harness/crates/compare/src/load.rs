//! The load run of a configuration, which measures its latency and throughput.
//!
//! It is an ordinary run without faults, in which the producers write as fast as they can. It has no
//! consumers, whose polls would be most of the work for the harness and the checker. Its scenario is a
//! warm-up and a measurement. Each ends after a number of records, which bounds the time for the check,
//! or else after a time.
//!
//! In the simulator, and on the built-in broker with the raw client, each configuration gets one load run. With
//! any other system or client it gets two, and the second pass takes the configurations in reverse order. A JVM
//! is still getting faster after a minute of load, which favors the one that comes later. Configurations that
//! differ only in topic and client settings share one cluster. All load runs use the comparison's first seed.

use anyhow::ensure;
use plimsoll_clusters::{capabilities, resolve};
use plimsoll_console::numbers::size;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Acks, FaultSet, Key, Options, Overrides, Setting};

use plimsoll_audit::FAULT_OPTIONS;

/// The name of the scenario's file in the comparison's directory.
pub(crate) const SCENARIO_FILE: &str = "load.toml";
/// The highest `--rate`, which no cluster reaches with one record in flight per producer.
const UNTHROTTLED: f64 = 1e6;
/// Larger records get smaller steps, so that a load run does not fill the disk.
const STEP_BYTES_MAX: u64 = 64 << 20;
/// The largest record size that gets a load run. A step can overshoot its limit by thousands of records, so
/// larger records could fill the disk.
const RECORD_BYTES_MAX: u64 = 64 << 10;

/// The limits of a step, which ends at the first that it reaches.
#[derive(Clone, Copy, Debug)]
struct StepLimits {
    records: u64,
    seconds: u64,
}

/// How long and how often the configurations of a comparison are put under load.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LoadPlan {
    warm_up: StepLimits,
    measurement: StepLimits,
    /// The number of load runs of each configuration.
    pub passes: usize,
    /// Whether the runs are simulated, so that other work on the machine does not affect them.
    pub has_virtual_time: bool,
}

const SIMULATED: LoadPlan = LoadPlan {
    warm_up: StepLimits::new(100, 2),
    measurement: StepLimits::new(3_000, 10),
    passes: 1,
    has_virtual_time: true,
};
/// The built-in broker and the raw client are at full speed once they are connected.
const BUILT_IN: LoadPlan = LoadPlan {
    warm_up: StepLimits::new(2_000, 1),
    measurement: StepLimits::new(10_000, 3),
    passes: 1,
    has_virtual_time: false,
};
/// A JVM compiles a method in full after about 15,000 calls, and may still get faster after that.
const THIRD_PARTY: LoadPlan = LoadPlan {
    warm_up: StepLimits::new(20_000, 15),
    measurement: StepLimits::new(10_000, 5),
    passes: 2,
    has_virtual_time: false,
};

impl StepLimits {
    const fn new(records: u64, seconds: u64) -> Self {
        Self { records, seconds }
    }

    fn step(self) -> String {
        let Self { records, seconds } = self;
        format!(
            r#"{{ wait = "acknowledged", count = {records}, timeout = "{seconds}s", optional = true }}"#
        )
    }
}

impl LoadPlan {
    /// Returns one plan for all `configurations`, so that they are measured alike.
    pub(crate) fn new(configurations: &[&Options]) -> Self {
        let all = |holds: fn(&Options) -> bool| configurations.iter().copied().all(holds);
        let mut plan = if all(|options| capabilities(options).has_virtual_time) {
            SIMULATED
        } else if all(|options| options.system.properties.is_fast && !options.client.is_library()) {
            BUILT_IN
        } else {
            THIRD_PARTY
        };
        let largest = configurations.iter().copied().map(record_bytes).max();
        let records_max = STEP_BYTES_MAX / largest.unwrap_or(1);
        for step in [&mut plan.warm_up, &mut plan.measurement] {
            step.records = step.records.min(records_max);
        }
        plan
    }

    /// Returns the contents of [`SCENARIO_FILE`].
    pub(crate) fn scenario(&self) -> String {
        let (warm_up, measurement) = (self.warm_up.step(), self.measurement.step());
        format!(
            r#"title = "The producers write as fast as they can, without faults"

steps = [
  # The warm-up.
  {warm_up},
  # Latency and throughput are measured during the last step.
  {measurement},
]

[test]
client-placement = "everywhere"
"#
        )
    }
}

fn record_bytes(options: &Options) -> u64 {
    let bytes = options.record_size.map(|size| u64::from(size.bytes));
    bytes.unwrap_or(1).max(1)
}

/// Returns the options of a load run, without its scenario. `spec` is any other run of the configuration.
///
/// # Errors
/// A clause that says why the configuration cannot have a load run.
pub(crate) fn options(spec: &RunSpec) -> anyhow::Result<Overrides> {
    let options = spec.options();
    ensure!(
        options.workload.is_log() || options.workload.is_mirror(),
        "only the log and mirror workloads have a load run"
    );
    ensure!(
        options.acks != Acks::None,
        "the producer is not told when a record arrives"
    );
    ensure!(
        record_bytes(options) <= RECORD_BYTES_MAX,
        "a load run has no records larger than {}",
        size(RECORD_BYTES_MAX)
    );
    let mut load = with_scenario_options(spec)
        .without(&FAULT_OPTIONS)
        .without(&[Key::TornWrites, Key::ClientPlacement])
        .with(Setting::Rate(UNTHROTTLED));
    // A mirror has no consumers anyway.
    if options.workload.is_log() {
        load.set(Setting::Consumers(false));
    }
    // A conflict would otherwise be found only later, and count as a failure of the harness.
    resolve(&load.clone().with(Setting::Faults(FaultSet::default())))?;
    Ok(load)
}

/// Returns the given options, and those that the run's scenario adds to them, such as its `acks`.
fn with_scenario_options(spec: &RunSpec) -> Overrides {
    let given = spec.given().clone().with_implied_nodes();
    let is_free = |setting: &&Setting| !given.iter().any(|other| other.sets(setting.key()));
    let scenario = spec.scenario().into_iter();
    let added = scenario.flat_map(|scenario| scenario.options.iter());
    Overrides::from_iter(added.filter(is_free).cloned()).with_all(spec.given())
}
