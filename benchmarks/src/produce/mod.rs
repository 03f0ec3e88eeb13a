//! `plimsoll-bench produce`: compares the harness's single-record produce throughput with that of
//! the Java producer. Both use the same Kafka cluster and one request in flight per connection.

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use plimsoll_engine::exit::Exit;
use plimsoll_systems::Kafka;
use serde_json::json;

use crate::args::ComparisonArgs;
use crate::cluster::{Cluster, settings_note};
use crate::java::JavaBench;
use crate::raw_producer::{self, Load};
use crate::results::Results;
use crate::rounds::alternate;

const CLASS: &str = "ProduceBench";
const SOURCE: &str = include_str!("ProduceBench.java");

/// Arguments of `plimsoll-bench produce`.
#[derive(Debug, Args)]
pub struct ProduceArgs {
    /// Number of rounds per client; the median is reported
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub rounds: u16,
    /// Connection counts, with one request in flight per connection
    #[arg(long, value_delimiter = ',', default_value = "1,8,24")]
    pub connections: Vec<usize>,
    #[command(flatten)]
    pub comparison: ComparisonArgs,
}

/// Starts Kafka, runs the benchmark in `dir` and prints the results.
pub fn run(args: &ProduceArgs, dir: &Path) -> anyhow::Result<Exit> {
    let comparison = &args.comparison;
    let cluster = Cluster::new(&comparison.system, comparison, dir)?;
    let kafka = Kafka::find(comparison.kafka_home.as_deref(), &cluster.kafka_version)?;
    say!("starting {} on {} nodes", cluster.name, comparison.nodes);
    let _running = cluster.nodes().start_all().context("starting the nodes")?;
    let bench = Bench {
        args,
        cluster: &cluster,
        journal: dir.join("history.jsonl"),
    };
    bench.measure(&kafka)?.publish()?;
    println!("\n{}", settings_note(comparison));
    Ok(Exit::Valid)
}

struct Bench<'a> {
    args: &'a ProduceArgs,
    cluster: &'a Cluster,
    journal: PathBuf,
}

impl Bench<'_> {
    fn measure(&self, kafka: &Kafka) -> anyhow::Result<Results<5>> {
        let bootstrap = self.cluster.bootstrap();
        let mut java = JavaBench::start(kafka, CLASS, SOURCE, &[&bootstrap])?;
        let mut rows = Vec::new();
        for acks in [1, -1] {
            for connections in &self.args.connections {
                let load = Load {
                    acks,
                    connections: *connections,
                };
                let [ours, theirs] = self.compare(load, &mut java)?;
                rows.push([
                    load.acks_name().to_owned(),
                    connections.to_string(),
                    format!("{ours:.0}"),
                    format!("{theirs:.0}"),
                    format!("{:.2}", ours / theirs),
                ]);
            }
        }
        Ok(Results {
            name: "produce",
            columns: [
                "acks",
                "connections",
                "plimsoll_per_s",
                "java_per_s",
                "ratio",
            ],
            rows,
        })
    }

    /// Returns the median requests/s of the harness and of the Java producer.
    fn compare(&self, load: Load, java: &mut JavaBench) -> anyhow::Result<[f64; 2]> {
        let seconds = self.args.comparison.seconds;
        let all = alternate(self.args.rounds, |contender, number| {
            let seconds = self.args.comparison.round_seconds(number);
            let topic = |number: u16| format!("log-{}-{}-{number}", load.acks, load.connections);
            let (name, round) = match contender {
                0 => {
                    let topic = topic(number);
                    let round =
                        raw_producer::round(load, seconds, self.cluster, &topic, &self.journal);
                    ("plimsoll", round?)
                }
                // Use the topic that the harness created most recently.
                _ => {
                    let java_request = java_request(load, seconds, &topic(number - number % 2));
                    ("kafka-clients", java.round(&java_request)?)
                }
            };
            let (acks, connections) = (load.acks_name(), load.connections);
            let speed = round.per_second(seconds);
            say!(
                "acks={acks}, {connections} connections, round {number}: {name} {speed:.0}/s ({round})"
            );
            round.validate(name, number)
        })?;
        Ok(raw_producer::medians(&all, seconds))
    }
}

/// Encodes the parameters of a round for the Java client.
fn java_request(load: Load, seconds: f64, topic: &str) -> serde_json::Value {
    json!({
        "topic": topic,
        "connections": load.connections, "acks": load.acks_name(),
        "partitions": raw_producer::PARTITIONS, "seconds": seconds,
    })
}
