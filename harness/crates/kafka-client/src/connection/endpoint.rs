//! Host names with ports, as users and brokers give them, and their resolution.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::anyhow;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use crate::messages::BrokerMetadata;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A host name or IP address, and a port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Endpoint {
    pub host: String,
    pub port: u16,
}

impl Endpoint {
    /// Returns the endpoint that `broker` advertises, if its port is valid.
    pub fn of(broker: &BrokerMetadata) -> Option<Endpoint> {
        Some(Endpoint {
            host: broker.host.clone(),
            port: u16::try_from(broker.port).ok()?,
        })
    }

    fn parse(text: &str) -> Option<Endpoint> {
        // Kafka's tools accept and ignore a listener name, as in `SASL_SSL://host:9093`.
        let text = text.split_once("://").map_or(text, |(_, rest)| rest);
        let (host, port) = text.rsplit_once(':')?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let is_legal = |c: char| c.is_ascii_alphanumeric() || "-._:%".contains(c);
        let port = port.parse().ok().filter(|port| *port > 0)?;
        (!host.is_empty() && host.chars().all(is_legal)).then(|| Endpoint {
            host: host.to_owned(),
            port,
        })
    }

    /// Returns the first address that accepts connections, or else the first one. IPv4 goes first.
    pub async fn resolve(&self) -> anyhow::Result<SocketAddr> {
        let failed = |reason: &dyn fmt::Display| anyhow!("cannot resolve {}: {reason}", self.host);
        let found = timeout(LOOKUP_TIMEOUT, lookup_host((&*self.host, self.port))).await;
        let found = found.map_err(|e| failed(&e))?.map_err(|e| failed(&e))?;
        let mut addrs = Vec::from_iter(found);
        addrs.sort_unstable();
        addrs.dedup();
        if addrs.len() > 1 {
            for addr in &addrs {
                if let Ok(Ok(_)) = timeout(PROBE_TIMEOUT, TcpStream::connect(addr)).await {
                    return Ok(*addr);
                }
            }
        }
        addrs.first().copied().ok_or_else(|| failed(&"no address"))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// The brokers to contact first, as in Kafka's `bootstrap.servers`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bootstrap {
    pub(crate) endpoints: Vec<Endpoint>,
}

impl Bootstrap {
    /// Parses `HOST:PORT,HOST:PORT`.
    ///
    /// # Errors
    /// If an entry lacks a host or a valid port.
    pub fn parse(text: &str) -> Result<Bootstrap, String> {
        let endpoints = text.split(',').map(|entry| Endpoint::parse(entry.trim()));
        match endpoints.collect() {
            Some(endpoints) => Ok(Bootstrap { endpoints }),
            None => Err("expected HOST:PORT, such as kafka-1:9092,kafka-2:9092".to_owned()),
        }
    }
}

impl fmt::Display for Bootstrap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.endpoints.iter().map(Endpoint::to_string)).join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_names_addresses_and_listener_prefixes() {
        let parsed = Bootstrap::parse("kafka-1:9092, [::1]:9093,SASL_SSL://10.0.0.1:9094");
        assert_eq!(
            parsed.map(|parsed| parsed.to_string()).as_deref(),
            Ok("kafka-1:9092,[::1]:9093,10.0.0.1:9094")
        );
        for text in ["", "kafka", ":9092", "a:0", "a:65536", "a:1,", "me:pw@a:1"] {
            assert!(Bootstrap::parse(text).is_err(), "{text}");
        }
    }
}
