//! Blocks links with iptables rules in the INPUT chain of each destination namespace.
//!
//! Each update replaces a namespace's rules atomically. The chain is removed when it becomes empty.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::Ipv4Addr;

use super::backend::PartitionBackend;
use super::error::InjectError;
use super::subprocess::run;
use crate::lab::Netns;
use crate::links::{DropCounts, Link, Links};

const CHAIN: &str = "PLIMSOLL";

/// A partition backend that uses iptables.
#[derive(Debug, Default)]
pub struct Iptables {
    chained: BTreeMap<Ipv4Addr, Netns>,
}

impl PartitionBackend for Iptables {
    fn apply(
        &mut self,
        links: &Links,
        namespaces: &BTreeMap<Ipv4Addr, Netns>,
    ) -> Result<(), InjectError> {
        // A replaced namespace has lost its chain.
        self.chained
            .retain(|addr, old| namespaces.get(addr).is_some_and(|new| new.is_same(old)));
        for (addr, netns) in namespaces {
            let inbound = links.filter(|link| link.to == *addr);
            if inbound.is_empty() {
                if self.chained.remove(addr).is_some() {
                    remove_chain(netns)?;
                }
                continue;
            }
            if self.chained.insert(*addr, netns.clone()).is_none() {
                restore(
                    netns,
                    &format!("*filter\n:{CHAIN} - [0:0]\n-I INPUT -j {CHAIN}\nCOMMIT\n"),
                )?;
            }
            restore(netns, &script(&inbound))?;
        }
        Ok(())
    }

    fn read_back(&self) -> Result<DropCounts, InjectError> {
        let mut counted = DropCounts::default();
        for (addr, netns) in &self.chained {
            let saved = iptables(netns, "iptables-save", &["-c", "-t", "filter"], "")?;
            for line in saved.lines() {
                let Some((rule, link, packets)) = parse_rule(line, *addr) else {
                    continue;
                };
                let counts = match rule {
                    Rule::Request => &mut counted.requests,
                    Rule::Reply => &mut counted.replies,
                };
                counts.insert(link, packets);
            }
        }
        Ok(counted)
    }
}

fn script(links: &Links) -> String {
    let mut script = format!("*filter\n:{CHAIN} - [0:0]\n");
    for (links, side) in [(&links.requests, "dport"), (&links.replies, "sport")] {
        for link in links {
            let _ = writeln!(
                script,
                "-A {CHAIN} -s {}/32 -p tcp -m tcp --{side} {} -j DROP",
                link.from, link.port
            );
        }
    }
    script.push_str("COMMIT\n");
    script
}

fn remove_chain(netns: &Netns) -> Result<(), InjectError> {
    restore(
        netns,
        &format!("*filter\n-D INPUT -j {CHAIN}\n-F {CHAIN}\n-X {CHAIN}\nCOMMIT\n"),
    )
}

fn restore(netns: &Netns, script: &str) -> Result<(), InjectError> {
    iptables(netns, "iptables-restore", &["--noflush"], script).map(drop)
}

fn iptables(netns: &Netns, tool: &str, args: &[&str], input: &str) -> Result<String, InjectError> {
    let missing = |e| InjectError::io("running iptables (Debian: apt-get install iptables)", e);
    let output = run(netns.command(tool).args(args), input).map_err(missing)?;
    output.map_err(InjectError::Iptables)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    Request,
    Reply,
}

/// Parses `[3:180] -A PLIMSOLL -s 10.0.0.1/32 -p tcp -m tcp --dport 9093 -j DROP`.
fn parse_rule(line: &str, to: Ipv4Addr) -> Option<(Rule, Link, u64)> {
    let (packets, rest) = line.strip_prefix('[')?.split_once(':')?;
    let words: Vec<&str> = rest.split_whitespace().collect();
    let after = |flag: &str| {
        let at = words.iter().position(|word| *word == flag)?;
        words.get(at + 1).copied()
    };
    if after("-A")? != CHAIN {
        return None;
    }
    let from = after("-s")?.trim_end_matches("/32").parse().ok()?;
    let (rule, port) = match (after("--dport"), after("--sport")) {
        (Some(port), None) => (Rule::Request, port),
        (None, Some(port)) => (Rule::Reply, port),
        _ => return None,
    };
    let port = port.parse().ok()?;
    Some((rule, Link { from, to, port }, packets.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_a_saved_rule_with_its_packet_count() {
        let to = Ipv4Addr::new(10, 0, 0, 2);
        let line = "[3:180] -A PLIMSOLL -s 10.0.0.1/32 -p tcp -m tcp --dport 9093 -j DROP";
        let link = Link {
            from: Ipv4Addr::new(10, 0, 0, 1),
            to,
            port: 9093,
        };
        assert_eq!(parse_rule(line, to), Some((Rule::Request, link, 3)));
        assert_eq!(
            parse_rule(&line.replace("dport", "sport"), to),
            Some((Rule::Reply, link, 3))
        );
        for other in [
            "",
            "*filter",
            ":INPUT ACCEPT [0:0]",
            "[0:0] -A INPUT -j PLIMSOLL",
            "[x:0] -A PLIMSOLL",
        ] {
            assert_eq!(parse_rule(other, to), None, "{other}");
        }
    }

    #[test]
    fn matches_requests_by_destination_port_and_replies_by_source_port() {
        let link = |port| Link {
            from: Ipv4Addr::new(10, 0, 0, 1),
            to: Ipv4Addr::new(10, 0, 0, 2),
            port,
        };
        let text = script(&Links {
            requests: [link(9092)].into(),
            replies: [link(9093)].into(),
        });
        assert!(
            text.contains("--dport 9092 -j DROP\n") && text.contains("--sport 9093 -j DROP\n"),
            "{text}"
        );
        assert!(
            text.starts_with("*filter\n:PLIMSOLL") && text.ends_with("COMMIT\n"),
            "{text}"
        );
    }
}
