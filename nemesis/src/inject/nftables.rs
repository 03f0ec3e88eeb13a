//! Blocks links with an nftables table on the lab's bridge.
//!
//! The table has one set of (source, destination, port) for requests and one for replies. Each
//! update replaces both atomically. Packets are dropped rather than rejected, because a reset would
//! look like a crashed process. The rules also apply to established connections.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::io::Write as _;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};

use super::backend::PartitionBackend;
use super::error::InjectError;
use crate::links::{DropCounts, Link, Links};

const TABLE: &str = "bridge plimsoll";
const REQUESTS: &str = "requests";
const REPLIES: &str = "replies";

/// A partition backend that uses nftables.
#[derive(Debug)]
pub struct Nftables(());

impl Nftables {
    /// Creates the table in the current network namespace, replacing any previous one.
    ///
    /// # Errors
    /// Fails if `nft` is missing or the kernel cannot filter bridge traffic.
    pub fn create() -> Result<Nftables, InjectError> {
        let set = "{ type ipv4_addr . ipv4_addr . inet_service; counter; }";
        load_script(&format!(
            "add table {TABLE}\ndelete table {TABLE}\nadd table {TABLE}\n\
             add set {TABLE} {REQUESTS} {set}\n\
             add set {TABLE} {REPLIES} {set}\n\
             add chain {TABLE} forward {{ type filter hook forward priority 0; policy accept; }}\n\
             add rule {TABLE} forward ip saddr . ip daddr . tcp dport @{REQUESTS} drop\n\
             add rule {TABLE} forward ip saddr . ip daddr . tcp sport @{REPLIES} drop\n"
        ))?;
        Ok(Nftables(()))
    }
}

impl PartitionBackend for Nftables {
    fn apply(&mut self, links: &Links) -> Result<(), InjectError> {
        let mut script = String::new();
        for (name, set) in [(REQUESTS, &links.requests), (REPLIES, &links.replies)] {
            let _ = writeln!(script, "flush set {TABLE} {name}");
            if !set.is_empty() {
                let _ = writeln!(script, "add element {TABLE} {name} {{ {} }}", elements(set));
            }
        }
        load_script(&script)
    }

    fn read_back(&self) -> Result<DropCounts, InjectError> {
        Ok(DropCounts {
            requests: read_set(REQUESTS)?,
            replies: read_set(REPLIES)?,
        })
    }
}

fn elements(set: &BTreeSet<Link>) -> String {
    let each = set
        .iter()
        .map(|l| format!("{} . {} . {}", l.from, l.to, l.port));
    each.collect::<Vec<_>>().join(", ")
}

fn load_script(script: &str) -> Result<(), InjectError> {
    nft(&["-f", "-"], script).map(drop)
}

/// Runs `nft` with `input`, and returns its standard output.
fn nft(args: &[&str], input: &str) -> Result<Vec<u8>, InjectError> {
    let failed = |e| InjectError::io("running nft (Debian: apt-get install nftables)", e);
    let mut child = Command::new("nft")
        .args(args)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(input.as_bytes()).map_err(failed)?;
    }
    let output = child.wait_with_output().map_err(failed)?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr);
        return Err(InjectError::Nft(message.trim().to_owned()));
    }
    Ok(output.stdout)
}

fn read_set(name: &str) -> Result<BTreeMap<Link, u64>, InjectError> {
    parse_set(&nft(
        &["-j", "list", "set", "bridge", "plimsoll", name],
        "",
    )?)
    .ok_or_else(|| InjectError::Nft(format!("could not parse the set {name}")))
}

fn parse_set(json: &[u8]) -> Option<BTreeMap<Link, u64>> {
    let value: serde_json::Value = serde_json::from_slice(json).ok()?;
    let set = value
        .get("nftables")?
        .as_array()?
        .iter()
        .find_map(|item| item.get("set"))?;
    let Some(elements) = set.get("elem") else {
        return Some(BTreeMap::new());
    };
    elements.as_array()?.iter().map(parse_element).collect()
}

fn parse_element(element: &serde_json::Value) -> Option<(Link, u64)> {
    let inner = element.get("elem").unwrap_or(element);
    let parts = inner
        .get("val")
        .unwrap_or(inner)
        .get("concat")?
        .as_array()?;
    let addr = |i: usize| parts.get(i)?.as_str()?.parse::<Ipv4Addr>().ok();
    let port = u16::try_from(parts.get(2)?.as_u64()?).ok()?;
    let packets = inner
        .pointer("/counter/packets")
        .and_then(serde_json::Value::as_u64);
    Some((
        Link {
            from: addr(0)?,
            to: addr(1)?,
            port,
        },
        packets.unwrap_or(0),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_a_set_with_drop_counters() {
        let json =
            br#"{"nftables":[{"metainfo":{}},{"set":{"process_tree":"bridge","name":"requests",
            "elem":[{"elem":{"val":{"concat":["10.77.1.1","10.77.1.2",9092]},
            "counter":{"packets":3,"bytes":180}}}]}}]}"#;
        let set = parse_set(json).expect("valid nft output");
        assert_eq!(set.values().copied().collect::<Vec<_>>(), [3]);
    }

    #[test]
    fn parses_an_empty_set() {
        let json = br#"{"nftables":[{"set":{"name":"requests"}}]}"#;
        assert_eq!(parse_set(json), Some(BTreeMap::new()));
    }
}
