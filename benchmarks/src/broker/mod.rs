//! `plimsoll-bench brokers`: compares the built-in broker with Apache Kafka, using the same clients.
//! Measures single-record produce with acks=all, batched produce, consumption and memory.
//!
//! `plimsoll-bench proxy` runs the same loads on one cluster, with and without an idle proxy.
//! `plimsoll-bench storage` runs them on two clusters, one of which has its data on FUSE.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use plimsoll_engine::exit::Exit;
use plimsoll_proxy::Proxy;
use plimsoll_systems::Kafka;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::args::ComparisonArgs;
use crate::cluster::{Cluster, settings_note};
use crate::java::JavaBench;
use crate::raw_producer;
use crate::results::Results;
use crate::rounds::{alternate, median};

const CLASS: &str = "BatchBench";
const SOURCE: &str = include_str!("BatchBench.java");
const RECORD_BYTES: usize = 100;
const COLUMNS: [&str; 6] = [
    "measurement",
    "subject",
    "value",
    "baseline",
    "baseline_value",
    "ratio",
];

/// Arguments of `plimsoll-bench brokers`, `proxy` and `storage`.
#[derive(Debug, Args)]
pub struct BrokerBenchArgs {
    /// Number of rounds per broker; the median is reported
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub rounds: u16,
    /// Connection counts for single-record produce, with one request in flight per connection
    #[arg(long, value_delimiter = ',', default_value = "24,100,400")]
    pub connections: Vec<usize>,
    #[command(flatten)]
    pub comparison: ComparisonArgs,
}

/// The Java client's report for one round.
#[derive(Clone, Copy, Debug, Deserialize)]
struct BatchResult {
    records: u64,
    failed: u64,
    seconds: f64,
}

/// Throughput and CPU cost, for one round or as the median of several.
#[derive(Clone, Copy, Debug)]
struct Speed {
    per_second: f64,
    /// CPU time per record in microseconds, summed over all brokers.
    cpu_us: f64,
}

impl Speed {
    fn median(all: &[Self]) -> Self {
        let median_by = |field: fn(&Self) -> f64| median(all.iter().map(field).collect());
        Self {
            per_second: median_by(|speed| speed.per_second),
            cpu_us: median_by(|speed| speed.cpu_us),
        }
    }
}

/// Starts both clusters, runs the benchmark in `dir` and prints the results.
pub fn run(args: &BrokerBenchArgs, dir: &Path) -> anyhow::Result<Exit> {
    let ours = Cluster::new("builtin", &args.comparison, &dir.join("builtin"))?;
    run_against_baseline(args, ours, dir)
}

/// Starts Kafka with and without FUSE, runs the benchmark in `dir` and prints the results.
pub fn run_storage(args: &BrokerBenchArgs, dir: &Path) -> anyhow::Result<Exit> {
    let ours = Cluster::new(&args.comparison.system, &args.comparison, &dir.join("fuse"))?;
    run_against_baseline(args, ours.on_fuse(), dir)
}

fn run_against_baseline(args: &BrokerBenchArgs, ours: Cluster, dir: &Path) -> anyhow::Result<Exit> {
    let comparison = &args.comparison;
    let clusters = [
        ours,
        Cluster::new(&comparison.system, comparison, &dir.join("baseline"))?,
    ];
    let kafka = Kafka::find(comparison.kafka_home.as_deref(), &clusters[1].kafka_version)?;
    let mut running = Vec::new();
    for cluster in &clusters {
        say!("starting {} on {} nodes", cluster.name, comparison.nodes);
        running.push(cluster.nodes().start_all().context("starting the nodes")?);
    }
    compare(args, &clusters, &kafka, dir)
}

/// Starts one cluster and a proxy, runs the benchmark in `dir` and prints the results.
pub fn run_proxy(args: &BrokerBenchArgs, dir: &Path) -> anyhow::Result<Exit> {
    let comparison = &args.comparison;
    let direct = Cluster::new(&comparison.system, comparison, dir)?;
    let kafka = Kafka::find(comparison.kafka_home.as_deref(), &direct.kafka_version)?;
    let proxy = Proxy::start(&direct.layout, direct.client_port, &[])?;
    let clusters = [direct.behind(&proxy), direct];
    let _running = clusters[1]
        .nodes()
        .start_all()
        .context("starting the nodes")?;
    compare(args, &clusters, &kafka, dir)
}

fn compare(
    args: &BrokerBenchArgs,
    clusters: &[Cluster; 2],
    kafka: &Kafka,
    dir: &Path,
) -> anyhow::Result<Exit> {
    let bench = Bench {
        args,
        clusters,
        journal: dir.join("history.jsonl"),
    };
    bench.measure(kafka)?.publish()?;
    println!("\n{}", settings_note(&args.comparison));
    Ok(Exit::Valid)
}

/// Returns a distinct topic name for each single-record round.
fn topic(contender: usize, connections: usize, round: u16) -> String {
    format!("log-{contender}-{connections}-{round}")
}

struct Bench<'a> {
    args: &'a BrokerBenchArgs,
    clusters: &'a [Cluster; 2],
    journal: PathBuf,
}

impl Bench<'_> {
    fn measure(&self, kafka: &Kafka) -> anyhow::Result<Results<6>> {
        let names = self.clusters.each_ref().map(|cluster| cluster.name.clone());
        let mut rows = Vec::new();
        let mut push = |label: String, ours: f64, theirs: f64| {
            let format_value = |value: f64| {
                if value < 100.0 {
                    format!("{value:.2}")
                } else {
                    format!("{value:.0}")
                }
            };
            let ratio = format!("{:.2}", ours / theirs);
            let [subject, baseline] = names.clone();
            let (ours, theirs) = (format_value(ours), format_value(theirs));
            rows.push([label, subject, ours, baseline, theirs, ratio]);
        };
        for connections in &self.args.connections {
            let [ours, theirs] = self.single_records(*connections)?;
            push(
                format!("single records/s, {connections} connections"),
                ours,
                theirs,
            );
        }
        let [written, read] = self.batches(kafka)?;
        for (label, [ours, theirs]) in [("batched records", written), ("records read", read)] {
            push(format!("{label}/s"), ours.per_second, theirs.per_second);
            let label = format!("{label}: broker CPU time per record, µs");
            push(label, ours.cpu_us, theirs.cpu_us);
        }
        let [ours, theirs] = self.clusters.each_ref().map(Cluster::resident_bytes);
        let megabytes = |bytes: u64| bytes as f64 / 1e6;
        let (ours, theirs) = (megabytes(ours?), megabytes(theirs?));
        push("memory of all brokers, MB".to_owned(), ours, theirs);
        Ok(Results {
            name: "brokers",
            columns: COLUMNS,
            rows,
        })
    }

    fn single_records(&self, connections: usize) -> anyhow::Result<[f64; 2]> {
        let seconds = self.args.comparison.seconds;
        let all = alternate(self.args.rounds, |contender, number| {
            let seconds = self.args.comparison.round_seconds(number);
            let cluster = &self.clusters[contender];
            let topic = topic(contender, connections, number);
            let round = raw_producer::round(connections, seconds, cluster, &topic, &self.journal)?;
            let speed = round.per_second(seconds);
            let name = &cluster.name;
            say!("{connections} connections, {name}: {speed:.0}/s ({round})");
            round.validate(name, number)
        })?;
        Ok(raw_producer::medians(&all, seconds))
    }

    /// Returns the produce speeds and the consume speeds of both clusters.
    fn batches(&self, kafka: &Kafka) -> anyhow::Result<[[Speed; 2]; 2]> {
        // Reuse a topic that the single-record rounds created.
        let topics = [0, 1].map(|contender| topic(contender, self.args.connections[0], 0));
        let [ours, theirs] = self.clusters.each_ref().map(Cluster::bootstrap);
        let arguments = [
            &*raw_producer::PARTITIONS.to_string(),
            &ours,
            &topics[0],
            &theirs,
            &topics[1],
        ];
        let mut client = JavaBench::start(kafka, CLASS, SOURCE, &arguments)?;
        let all = alternate(self.args.rounds, |contender, number| {
            let seconds = self.args.comparison.round_seconds(number);
            let write = json!({ "cluster": contender, "seconds": seconds, "write": RECORD_BYTES });
            let read = json!({ "cluster": contender, "seconds": seconds });
            let written = self.speed(&mut client, contender, &write)?;
            let read = self.speed(&mut client, contender, &read)?;
            let name = &self.clusters[contender].name;
            say!(
                "batches, {name}: {:.0}/s written, {:.0}/s read",
                written.per_second,
                read.per_second
            );
            Ok((written, read))
        })?;
        let [ours, theirs] = all.map(|rounds| {
            let (written, read): (Vec<_>, Vec<_>) = rounds.into_iter().unzip();
            (Speed::median(&written), Speed::median(&read))
        });
        Ok([[ours.0, theirs.0], [ours.1, theirs.1]])
    }

    fn speed(
        &self,
        client: &mut JavaBench,
        contender: usize,
        round: &Value,
    ) -> anyhow::Result<Speed> {
        let cluster = &self.clusters[contender];
        let before = cluster.cpu()?;
        let result: BatchResult = client.round(round)?;
        let cpu = cluster.cpu()?.saturating_sub(before);
        if result.failed > 0 {
            bail!(
                "{} records were not acknowledged or not read: {}",
                result.failed,
                cluster.name
            );
        }
        Ok(Speed {
            per_second: result.records as f64 / result.seconds,
            cpu_us: cpu.as_secs_f64() * 1e6 / result.records as f64,
        })
    }
}
