//! Impairs links with the kernel's netem queueing discipline (see tc-netem(8)).
//!
//! Each fault gets a traffic class in the sender's namespace. This backend does not support
//! flapping or per-link statistics. If two impairments share a link, only the first applies.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::Ipv4Addr;

use super::backend::ImpairmentBackend;
use super::error::InjectError;
use super::netns_map::NetnsMap;
use super::subprocess::run;
use crate::faults::Impairment;
use crate::lab::Netns;
use crate::links::{Link, Links};
use crate::switch::LinkReport;

const DEVICE: &str = "eth0";
/// HTB classes require a rate. This one is high enough to have no effect.
const UNLIMITED: &str = "rate 32gbit quantum 60000";

/// An impairment backend that uses netem.
#[derive(Debug, Default)]
pub struct Netem {
    active: BTreeMap<u64, (Links, Impairment)>,
    /// The senders on which traffic classes are installed.
    shaped: BTreeMap<Ipv4Addr, Netns>,
}

impl Netem {
    /// Creates the backend after checking that netem works in `netns`.
    ///
    /// # Errors
    /// Fails if `tc` or the `sch_netem` kernel module is missing.
    pub fn detect(netns: &Netns) -> Result<Netem, InjectError> {
        tc(
            netns,
            "qdisc add dev lo root netem delay 1ms\nqdisc del dev lo root\n",
        )?;
        Ok(Netem::default())
    }

    /// Reconfigures every sender to match the active faults.
    fn apply(&mut self, namespaces: &NetnsMap) -> Result<(), InjectError> {
        // A replaced namespace has lost its configuration.
        self.shaped
            .retain(|addr, old| namespaces.0.get(addr).is_some_and(|new| new.is_same(old)));
        for (addr, netns) in &namespaces.0 {
            if self.shaped.remove(addr).is_some() {
                tc(netns, &format!("qdisc del dev {DEVICE} root\n"))?;
            }
            if let Some(script) = script(*addr, &self.active) {
                self.shaped.insert(*addr, netns.clone());
                tc(netns, &script)?;
            }
        }
        Ok(())
    }
}

impl ImpairmentBackend for Netem {
    fn impair(
        &mut self,
        id: u64,
        links: &Links,
        impairment: Impairment,
        _seed: u64,
        namespaces: &NetnsMap,
    ) -> Result<(), InjectError> {
        self.active.insert(id, (links.clone(), impairment));
        self.apply(namespaces)
    }

    fn restore(&mut self, id: u64, namespaces: &NetnsMap) -> Result<Vec<LinkReport>, InjectError> {
        self.active.remove(&id);
        self.apply(namespaces)?;
        Ok(Vec::new())
    }

    fn is_blocked(&self, _link: &Link) -> bool {
        false
    }

    fn unsupported_reason(&self, impairment: &Impairment) -> Option<String> {
        matches!(impairment, Impairment::Flapping(_))
            .then(|| "netem does not support flapping; use --set fabric=switch".to_owned())
    }
}

/// Returns the `tc` script for `sender`, or `None` if no fault affects it.
fn script(sender: Ipv4Addr, active: &BTreeMap<u64, (Links, Impairment)>) -> Option<String> {
    let mut script = format!(
        "qdisc add dev {DEVICE} root handle 1: htb default 1\n\
         class add dev {DEVICE} parent 1: classid 1:1 htb {UNLIMITED}\n"
    );
    let bare = script.len();
    for ((links, impairment), class) in active.values().zip(16..) {
        let outbound = links.filter(|link| link.from == sender);
        if outbound.is_empty() {
            continue;
        }
        let _ = writeln!(
            script,
            "class add dev {DEVICE} parent 1: classid 1:{class:x} htb {UNLIMITED}\n\
             qdisc add dev {DEVICE} parent 1:{class:x} handle {class:x}: netem {}",
            options(impairment)
        );
        for (links, side) in [(outbound.requests, "dport"), (outbound.replies, "sport")] {
            for link in links {
                let _ = writeln!(
                    script,
                    "filter add dev {DEVICE} parent 1: protocol ip prio 1 u32 \
                     match ip dst {}/32 match ip protocol 6 0xff match ip {side} {} 0xffff \
                     flowid 1:{class:x}",
                    link.to, link.port
                );
            }
        }
    }
    (script.len() > bare).then_some(script)
}

/// Returns the netem options for an impairment.
fn options(impairment: &Impairment) -> String {
    match impairment {
        // Setting a rate prevents jitter from reordering packets.
        Impairment::Delay(params) => format!(
            "delay {}ms {}ms rate 10gbit",
            params.delay_ms, params.jitter_ms
        ),
        Impairment::Loss(params) => format!("loss {}", params.percent),
        Impairment::Duplicate(params) => format!("duplicate {}", params.percent),
        Impairment::Corrupt(params) => format!("corrupt {}", params.percent),
        // netem takes the percentage of packets that are not delayed.
        Impairment::Reorder(params) => {
            format!(
                "delay {}ms reorder {}",
                params.late_ms,
                params.percent.complement()
            )
        }
        Impairment::Bandwidth(params) => format!("rate {}kbit limit 100", params.kbit_per_s),
        Impairment::Flapping(_) => "loss 100%".to_owned(),
    }
}

fn tc(netns: &Netns, script: &str) -> Result<(), InjectError> {
    let missing = |e| InjectError::io("running tc (Debian: apt-get install iproute2)", e);
    let output = run(netns.command("tc").args(["-batch", "-"]), script).map_err(missing)?;
    let first_line = |message: String| message.lines().next().unwrap_or_default().to_owned();
    output
        .map(drop)
        .map_err(|message| InjectError::Netem(first_line(message)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::FaultKind;

    #[test]
    fn configures_only_the_senders_of_impaired_links() {
        let addr = |last| Ipv4Addr::new(10, 77, 1, last);
        let link = Link {
            from: addr(1),
            to: addr(2),
            port: 9092,
        };
        let links = Links {
            requests: [link].into(),
            replies: [link].into(),
        };
        let delay = Impairment::parse(FaultKind::Delay, "100ms/20ms").expect("a strength");
        let active = [(7, (links, delay))].into();
        let text = script(addr(1), &active).expect("a script");
        assert!(
            text.contains("netem delay 100ms 20ms rate 10gbit"),
            "{text}"
        );
        assert!(
            text.contains("dport 9092") && text.contains("sport 9092"),
            "{text}"
        );
        assert_eq!(script(addr(2), &active), None);
    }
}
