//! The options of `plimsoll bench`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::broker::BrokerBenchArgs;
use super::produce::ProduceArgs;

/// How long and how wide to measure.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BenchArgs {
    #[command(subcommand)]
    pub what: Option<BenchWhat>,
    /// How long to measure, 0.1 or more
    #[arg(long, default_value = "5", value_parser = parse_seconds)]
    pub seconds: f64,
    /// Clients, each with one operation in flight
    #[arg(long, default_value_t = 64, value_parser = parse_clients)]
    pub concurrency: usize,
}

/// How long to measure on which brokers.
#[derive(Debug, Args)]
pub struct ComparisonArgs {
    /// Seconds of a round
    #[arg(long, default_value = "4", value_parser = parse_seconds)]
    pub seconds: f64,
    /// Seconds of the unmeasured round before each measurement, in which the JIT compiler does its work
    #[arg(long, default_value = "40", value_parser = parse_seconds)]
    pub warm_up: f64,
    /// Brokers of a cluster
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub nodes: u16,
    /// Which Kafka: kafka, or kafka:VERSION
    #[arg(long, default_value = "kafka")]
    pub system: String,
    /// An unpacked Kafka distribution, instead of one that Maven resolves
    #[arg(long, value_name = "DIR")]
    pub kafka_home: Option<PathBuf>,
}

impl ComparisonArgs {
    /// The length of a round in seconds. Round 0 is the warm-up.
    pub fn seconds_of(&self, round: u16) -> f64 {
        if round == 0 {
            self.warm_up
        } else {
            self.seconds
        }
    }
}

/// In no time at all nothing can be measured.
fn parse_seconds(text: &str) -> Result<f64, String> {
    let wanted = "a number of seconds from 0.1 to 3600";
    let seconds: f64 = text.parse().map_err(|_| wanted.to_owned())?;
    match (0.1..=3600.0).contains(&seconds) {
        true => Ok(seconds),
        false => Err(wanted.to_owned()),
    }
}

fn parse_clients(text: &str) -> Result<usize, String> {
    let clients = text.parse().ok();
    let clients = clients.filter(|clients| (2..=10_000).contains(clients));
    clients.ok_or_else(|| "a number of clients from 2 to 10000".to_owned())
}

/// What else can be measured.
#[derive(Debug, Subcommand)]
pub enum BenchWhat {
    /// Produce requests a second at real Kafka, beside kafka-clients' own producer
    Produce(ProduceArgs),
    /// The built-in broker beside real Kafka: single records, batches, reads and memory
    Broker(BrokerBenchArgs),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_time_and_no_clients_are_refused() {
        for text in ["0", "-1", "NaN", "inf", "soon"] {
            assert!(parse_seconds(text).is_err(), "{text}");
        }
        assert_eq!(parse_seconds("0.5"), Ok(0.5));
        assert!(parse_clients("0").is_err());
        assert_eq!(parse_clients("64"), Ok(64));
    }
}
