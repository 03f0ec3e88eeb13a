//! Options shared by the throughput benchmarks.

use std::path::PathBuf;

use clap::Args;

/// Options of a benchmark that involves Apache Kafka.
#[derive(Debug, Args)]
pub struct ComparisonArgs {
    /// Duration of each round in seconds
    #[arg(long, default_value = "4", value_parser = parse_seconds)]
    pub seconds: f64,
    /// Duration in seconds of the unmeasured round that warms up the JIT compiler
    #[arg(long, default_value = "40", value_parser = parse_seconds)]
    pub warm_up: f64,
    /// Number of brokers per cluster
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub nodes: u16,
    /// Kafka version to use: kafka or kafka:VERSION
    #[arg(long, default_value = "kafka")]
    pub system: String,
    /// Use this Kafka distribution instead of downloading one with Maven
    #[arg(long, value_name = "DIR")]
    pub kafka_home: Option<PathBuf>,
}

impl ComparisonArgs {
    /// Returns the duration of a round in seconds. Round 0 is the warm-up.
    pub fn round_seconds(&self, round: u16) -> f64 {
        if round == 0 {
            self.warm_up
        } else {
            self.seconds
        }
    }
}

/// Parses a duration in seconds that is long enough to measure.
pub fn parse_seconds(text: &str) -> Result<f64, String> {
    let message = "expected a number of seconds from 0.1 to 3600";
    let seconds: f64 = text.parse().map_err(|_| message.to_owned())?;
    if (0.1..=3600.0).contains(&seconds) {
        Ok(seconds)
    } else {
        Err(message.to_owned())
    }
}

/// Parses a client count that allows at least one producer and one consumer.
pub fn parse_clients(text: &str) -> Result<usize, String> {
    let clients = text.parse().ok();
    let clients = clients.filter(|clients| (2..=10_000).contains(clients));
    clients.ok_or_else(|| "expected a number of clients from 2 to 10000".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_out_of_range_durations_and_client_counts() {
        for text in ["0", "-1", "NaN", "inf", "soon"] {
            assert!(parse_seconds(text).is_err(), "{text}");
        }
        assert_eq!(parse_seconds("0.5"), Ok(0.5));
        assert!(parse_clients("0").is_err());
        assert_eq!(parse_clients("64"), Ok(64));
    }
}
