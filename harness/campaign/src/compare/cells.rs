//! Expands the option matrix into cells. A cell is one configuration in a comparison.

use plimsoll_checkers::guarantees::{self, Replication};
use plimsoll_clusters::{capabilities, resolve};
use plimsoll_engine::usage::UsageError;
use plimsoll_report::text::join;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Acks;
use serde::{Serialize, Serializer};

use super::manifest::CompareManifest;
use super::run_verdict::{RunVerdict, actual_time_limit_ms};

const CELLS_MAX: usize = 200;

/// One combination of settings.
#[derive(Clone, Debug)]
pub struct Cell {
    pub spec: RunSpec,
    /// The values of the options that vary, in the order of the axes.
    pub values: Vec<String>,
}

/// The settings of a cell that the reports show.
#[derive(Clone, Debug, Serialize)]
pub struct CellSettings {
    pub workload: &'static str,
    #[serde(serialize_with = "serialize_acks")]
    pub acks: Acks,
    pub min_insync: u64,
    pub unclean_elections: bool,
    /// The values of the options that vary, in the order of the axes.
    pub varied: Vec<String>,
    pub time_limit_ms: u64,
    pub replication_factor: u64,
    pub client: String,
    pub idempotent: bool,
    pub clients: String,
    pub fault_schedule: String,
    #[serde(skip)]
    pub is_log: bool,
    #[serde(skip)]
    pub is_pipeline: bool,
    /// Whether this is a log that is replicated with Kafka's ISR protocol.
    #[serde(skip)]
    pub is_isr_log: bool,
    /// Whether the nodes' data was on the fault-injecting file system.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uses_fuse: bool,
}

fn serialize_acks<S: Serializer>(acks: &Acks, serializer: S) -> Result<S::Ok, S::Error> {
    match acks {
        Acks::None => serializer.serialize_u8(0),
        Acks::Leader => serializer.serialize_u8(1),
        Acks::All => serializer.serialize_str("all"),
    }
}

impl Cell {
    /// Returns the settings that were in force in `runs`, or else those that the options ask for.
    pub fn settings(&self, runs: &[&RunVerdict]) -> CellSettings {
        let options = self.spec.options();
        let mut guarantees = runs
            .iter()
            .filter_map(|run| run.detail.0.guarantees.as_ref());
        let actual = guarantees.find_map(|guarantees| guarantees.settings.as_ref());
        let is_log = options.workload.is_log();
        CellSettings {
            workload: options.workload.name(),
            acks: actual.map_or(options.acks, |settings| match settings.acks {
                guarantees::Acks::None => Acks::None,
                guarantees::Acks::Leader => Acks::Leader,
                guarantees::Acks::All => Acks::All,
            }),
            min_insync: actual.map_or(options.min_insync().into(), |settings| {
                settings.min_insync.into()
            }),
            unclean_elections: actual.map_or(options.unclean_elections, |settings| {
                settings.unclean_elections
            }),
            varied: self.values.clone(),
            time_limit_ms: actual_time_limit_ms(runs).unwrap_or(options.time_limit.ms),
            replication_factor: actual.map_or(options.replication_factor.into(), |settings| {
                settings.replication_factor.into()
            }),
            client: options.client.to_string(),
            idempotent: actual.map_or(options.idempotent, |settings| settings.idempotent),
            clients: self.clients(),
            fault_schedule: self.fault_schedule(),
            is_log,
            uses_fuse: capabilities(options).uses_fuse(&self.spec.faults()),
            is_pipeline: options.workload.is_pipeline(),
            is_isr_log: is_log && actual.is_none_or(|settings| settings.mode == Replication::Isr),
        }
    }

    fn clients(&self) -> String {
        let options = self.spec.options();
        format!("{} {:?}", options.concurrency, options.client_placement).to_lowercase()
    }

    /// Returns the scenario's title, or the kinds and target of the random faults.
    fn fault_schedule(&self) -> String {
        let options = self.spec.options();
        let kinds = join(options.faults.kinds.iter().map(|kind| kind.name()), ", ");
        match (self.spec.scenario(), kinds.is_empty()) {
            (Some(scenario), _) => scenario.title.clone(),
            (None, true) => "none".to_owned(),
            (None, false) => format!("{kinds} (target: {})", options.fault_target),
        }
    }

    /// Returns the cell's axis values, or its main settings if no option varies.
    pub fn label(&self, axes: &[String]) -> String {
        let options = self.spec.options();
        if axes.is_empty() && !options.workload.is_log() {
            return format!("workload={}", options.workload);
        }
        if axes.is_empty() && options.client.bundled().is_some() {
            return format!("client={}", options.client);
        }
        if axes.is_empty() {
            return format!("acks={}, min-insync={}", options.acks, options.min_insync());
        }
        let pairs = axes.iter().zip(&self.values);
        join(pairs.map(|(axis, value)| format!("{axis}={value}")), ", ")
    }
}

/// The cells and seeds of a comparison.
#[derive(Debug)]
pub struct Comparison {
    pub cells: Vec<Cell>,
    /// The names of the options that vary.
    pub axes: Vec<String>,
    pub seeds: Vec<u64>,
}

impl Comparison {
    /// Resolves the cells. Shards divide the seeds, so paired runs always use the same machine.
    pub fn new(manifest: &CompareManifest) -> anyhow::Result<Self> {
        let axes = manifest.matrix.axes();
        let combinations = manifest.matrix.combinations(CELLS_MAX).ok_or_else(|| {
            UsageError(format!(
                "more than {CELLS_MAX} configurations; repeat fewer options"
            ))
        })?;
        let mut cells = Vec::new();
        for overrides in combinations {
            let values = axes.iter().filter_map(|axis| overrides.get(*axis));

            cells.push(Cell {
                spec: resolve(&overrides)?,
                values: values.map(|it| it.text()).collect(),
            });
        }
        let first = cells
            .first()
            .and_then(|cell| cell.spec.options().seed)
            .unwrap_or(1);
        let seeds = (first..first.saturating_add(manifest.runs as u64))
            .filter(|seed| manifest.header.shard.contains_seed(*seed))
            .collect();
        let axes = axes.iter().map(|axis| axis.name().to_owned()).collect();
        Ok(Self { cells, axes, seeds })
    }

    /// Returns whether every cell is simulated.
    pub fn is_simulated(&self) -> bool {
        self.cells.iter().all(|cell| cell.spec.options().simulate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::samples::manifest;

    fn parse(line: &str) -> anyhow::Result<Comparison> {
        Comparison::new(&manifest(line, 4))
    }

    #[test]
    fn repeated_options_make_cells_and_others_are_fixed() {
        let line = "--acks 1 --acks all --unclean-elections --unclean-elections=false \
                    --faults kill,pause --seed 10";
        let comparison = parse(line).expect("valid input");
        assert_eq!(comparison.axes, ["acks", "unclean-elections"]);
        assert_eq!(comparison.cells.len(), 4);
        assert_eq!(comparison.seeds, [10, 11, 12, 13]);
        assert!(
            comparison
                .cells
                .iter()
                .all(|cell| cell.spec.options().faults.kinds.len() == 2)
        );
    }

    #[test]
    fn every_seed_is_compared_in_one_shard() {
        let seeds = |shard: &str| {
            let mut manifest = manifest("--acks=1 --acks=all --seed=5", 5);
            manifest.header.shard = shard.parse().expect(shard);
            Comparison::new(&manifest).expect("valid options").seeds
        };
        assert_eq!([seeds("1/2"), seeds("2/2")], [vec![5, 7, 9], vec![6, 8]]);
        assert_eq!(seeds("1/1"), [5, 6, 7, 8, 9]);
    }

    #[test]
    fn rejects_too_many_cells_without_overflowing() {
        let options = [
            "seed",
            "nodes",
            "partitions",
            "rate",
            "keys",
            "retries",
            "concurrency",
            "racks",
        ]
        .iter()
        .flat_map(|name| (2..50).map(move |value| format!("--{name}={value} ")));
        let error = parse(&String::from_iter(options))
            .expect_err("too many")
            .to_string();
        assert!(error.contains("more than 200 configurations"), "{error}");
    }

    #[test]
    fn without_repeats_there_is_one_cell() {
        assert_eq!(parse("--acks 1").expect("valid input").cells.len(), 1);
    }

    #[test]
    fn an_invalid_cell_is_a_usage_error() {
        let error = parse("--min-insync 1 --min-insync 4")
            .expect_err("4 of 3")
            .to_string();
        assert!(error.contains("--min-insync 4"), "{error}");
    }
}
