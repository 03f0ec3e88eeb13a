//! The availability of a log while a site is down, cut off or destroyed.
//!
//! An acknowledgment that may have been on its way when the fault began does not show that writes have
//! resumed. A write that is lost later counts as acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::events::{FaultPlane, StepDone, StepOutcome};
use plimsoll_checkers_core::history::{DataLoss, Header, History, Operation};
use plimsoll_checkers_core::timeline::{FAULT_MARGIN_NS, FaultWindow, Timeline};
use serde::{Deserialize, Serialize};

const MS: u64 = 1_000_000;

/// What the faults on whole sites did to writes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteMeasures {
    /// The sites whose nodes were all stopped, and later restarted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub down_sites: Vec<LostSite>,
    /// Both sides of each cut between sites, if clients belong to sites.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<SideAvailability>,
    /// The sites that were destroyed with their data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub destroyed_sites: Vec<LostSite>,
}

/// A site whose nodes were all stopped for a while.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostSite {
    /// Its name.
    pub site: String,
    /// The writes of all clients until it returned or was replaced. `None` if there were none to measure.
    pub writes: Option<SiteWrites>,
}

/// One side of a cut that separated a site from all others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SideAvailability {
    /// The site that was cut off.
    pub cut_site: String,
    /// The sites on this side.
    pub sites: Vec<String>,
    /// The writes of their clients during the cut. `None` if there were none to measure.
    pub writes: Option<SiteWrites>,
}

/// The writes of some clients while a fault lasted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteWrites {
    /// How long the fault lasted, in milliseconds.
    pub fault_ms: u64,
    /// The writes that began during the fault, or were held up by it. It is never 0.
    pub attempted: u64,
    /// Those of them that were acknowledged during the fault.
    pub acked: u64,
    /// The time until every partition had acknowledged one. `None` if that did not happen.
    pub resumed_ms: Option<u64>,
}

impl SiteMeasures {
    /// Measures the faults of a log's history that targeted a site.
    pub fn measure(history: &History, timeline: &Timeline) -> Self {
        let mut measures = Self::default();
        let Some((header, racks)) = history.header().and_then(with_racks) else {
            return measures;
        };
        let has_site_clients = header.clients.values().any(|client| client.site.is_some());
        for window in timeline.faults.iter() {
            let Some(site) = target_site(window, racks) else {
                continue;
            };
            let fault = SiteFault::new(history, header, window);
            if window.description.stops_node() {
                let lost = LostSite {
                    site: site.clone(),
                    writes: fault.writes(|_| true),
                };
                match window.description.data_loss {
                    DataLoss::Any => measures.destroyed_sites.push(lost),
                    _ => measures.down_sites.push(lost),
                }
            } else if has_site_clients && isolates_targets(window, racks.len()) {
                let others = BTreeSet::from_iter(racks.values().filter(|rack| *rack != site));
                let sides = [vec![site.clone()], others.into_iter().cloned().collect()];
                measures
                    .sides
                    .extend(sides.map(|clients| fault.side(site, clients)));
            }
        }
        measures
    }

    /// Returns how long a destroyed site was gone, if writes did not resume without it.
    pub fn down_until_replaced_ms(&self) -> Option<u64> {
        let mut writes = self.destroyed_sites.iter().filter_map(|site| site.writes);
        let stopped = writes.find(|write| write.resumed_ms.is_none())?;
        Some(stopped.fault_ms)
    }

    /// Returns the longest time from the destruction of a site until writes resumed without it.
    pub fn resumed_after_destruction_ms(&self) -> Option<u64> {
        let sites = self.destroyed_sites.iter();
        sites.filter_map(|site| site.writes?.resumed_ms).max()
    }
}

fn with_racks(header: &Header) -> Option<(&Header, &BTreeMap<String, String>)> {
    let racks = &header.setup.as_ref()?.racks;
    (!racks.is_empty()).then_some((header, racks))
}

/// Returns the site that `window` targeted. A fault that targeted a node does not count, even if
/// the node is the only one in its site.
fn target_site<'r>(
    window: &FaultWindow,
    racks: &'r BTreeMap<String, String>,
) -> Option<&'r String> {
    if window.injection.role.split(':').next() != Some("rack") {
        return None;
    }
    racks.get(window.targets.first()?)
}

/// Returns whether `window` blocked all traffic between its targets and the other nodes, and no other.
fn isolates_targets(window: &FaultWindow, nodes: usize) -> bool {
    let cuts = &window.injection.cuts;
    let inside = window.targets.len();
    window.injection.plane == Some(FaultPlane::All)
        && cuts.len() == 2 * inside * nodes.saturating_sub(inside)
        && (cuts.iter()).all(|(from, to)| window.has_target(from) != window.has_target(to))
}

/// The time during which a fault on a site was certainly in effect.
struct SiteFault<'h> {
    history: &'h History,
    header: &'h Header,
    from_ns: u64,
    to_ns: u64,
}

impl<'h> SiteFault<'h> {
    /// A heal is recorded only once it is complete, so a scenario's fault ends with the step that heals it.
    fn new(history: &'h History, header: &'h Header, window: &FaultWindow) -> Self {
        let mut steps = history.observations::<StepDone>();
        let heal = steps.find(|(_, step)| {
            matches!(&step.outcome, StepOutcome::Healed { heal } if heal.contains(&window.id))
        });
        let last_ns = history.ops().last().map_or(0, |op| op.time);
        Self {
            history,
            header,
            from_ns: window.from_ns,
            to_ns: heal.map_or(window.end_ns().min(last_ns), |(op, _)| op.time),
        }
    }

    fn side(&self, cut_site: &str, sites: Vec<String>) -> SideAvailability {
        let is_on_side = |client: &str| {
            let site = self
                .header
                .clients
                .get(client)
                .and_then(|client| client.site.as_ref());
            site.is_some_and(|site| sites.contains(site))
        };
        let writes = self.writes(is_on_side);
        SideAvailability {
            cut_site: cut_site.to_owned(),
            sites,
            writes,
        }
    }

    fn writes(&self, is_measured: impl Fn(&str) -> bool) -> Option<SiteWrites> {
        let mut attempted = 0;
        let mut acked = 0;
        let mut first_acks = BTreeMap::new();
        for operation in self
            .history
            .operations()
            .filter(|operation| self.meets(operation))
        {
            let invocation = operation.invocation;
            if !invocation.client.as_deref().is_some_and(&is_measured) {
                continue;
            }
            let Some(send) = invocation.value.sends().first() else {
                continue;
            };
            attempted += 1;
            if let Some(ack) = operation.acknowledgment()
                && ack.time <= self.to_ns
            {
                acked += 1;
                let first_ns = first_acks.entry(&send.key).or_insert(ack.time);
                *first_ns = ack.time.min(*first_ns);
            }
        }
        let mut partitions = self.header.topics.keys();
        let resumed_ns = partitions.try_fold(0, |latest_ns: u64, key| {
            first_acks.get(key).map(|ack_ns| latest_ns.max(*ack_ns))
        });
        let since_start_ms = |time_ns: u64| time_ns.saturating_sub(self.from_ns) / MS;
        (attempted > 0).then_some(SiteWrites {
            fault_ms: since_start_ms(self.to_ns),
            attempted,
            acked,
            resumed_ms: resumed_ns.map(since_start_ms),
        })
    }

    /// Returns whether `operation` awaits an acknowledgment, and began during the fault or was held up
    /// by it. A library retries, so its first acknowledgment after an outage is that of an earlier write.
    fn meets(&self, operation: &Operation<'_>) -> bool {
        let invocation = operation.invocation;
        let settled_ns = self.to_ns.min(self.from_ns.saturating_add(FAULT_MARGIN_NS));
        let is_held_up = operation
            .completion
            .is_none_or(|completion| completion.time > settled_ns);
        invocation.acks != Some(0)
            && invocation.time < self.to_ns
            && (invocation.time >= self.from_ns || is_held_up)
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::{Op, OpType, Process, SendMop, Value};
    use serde_json::json;

    use super::*;

    /// A client, a partition, the start and the end in milliseconds, and the result.
    type Write = (&'static str, &'static str, u64, u64, OpType);

    /// Measures a fault on the site `west` from 100 to 200 ms.
    fn measure(fault: &str, role: &str, writes: &[Write]) -> SiteMeasures {
        measure_until(200, fault, role, writes)
    }

    fn measure_until(healed_ms: u64, fault: &str, role: &str, writes: &[Write]) -> SiteMeasures {
        let header = json!({
            "plimsoll": 1,
            "topics": { "log-0": {}, "log-1": {} },
            "clients": { "p1": { "site": "east" }, "p2": { "site": "west" } },
            "setup": { "racks": { "n1": "east", "n2": "west" } },
        });
        let event = |phase: &str, ms: u64| {
            let value = json!({
                "id": 1, "phase": phase, "targets": ["n2"], "role": role, "plane": "all",
                "cuts": [["n1", "n2"], ["n2", "n1"]], "applied_late": 0,
            });
            Op {
                time: ms * MS,
                ..Op::new(Process::Nemesis, OpType::Info, fault, Value::Other(value))
            }
        };
        let mut ops = vec![event("installed", 100), event("healed", healed_ms)];
        for (&(client, key, start_ms, end_ms, result), number) in writes.iter().zip(0_u8..) {
            let send = SendMop {
                key: key.to_owned(),
                offset: None,
                value: number.into(),
            };
            let process = Process::Client(number.into());
            for (kind, ms) in [(OpType::Invoke, start_ms), (result, end_ms)] {
                ops.push(Op {
                    time: ms * MS,
                    client: Some(client.to_owned()),
                    ..Op::new(process, kind, "send", Value::Send(vec![send.clone()]))
                });
            }
        }
        ops.sort_by_key(|op| op.time);
        for (op, index) in ops.iter_mut().zip(0..) {
            op.index = index;
        }
        let header = Header::parse(&header.to_string()).unwrap();
        let history = History::new(Some(header), ops).unwrap();
        SiteMeasures::measure(&history, &Timeline::new(&history))
    }

    fn figures(writes: Option<SiteWrites>) -> Option<(u64, u64, Option<u64>)> {
        writes.map(|writes| (writes.attempted, writes.acked, writes.resumed_ms))
    }

    #[test]
    fn a_side_resumes_only_if_every_partition_acknowledges_it_during_the_cut() {
        let writes = [
            ("p1", "log-0", 110, 120, OpType::Ok),
            ("p1", "log-1", 110, 130, OpType::Info),
            ("p1", "log-1", 140, 150, OpType::Ok),
            ("p2", "log-1", 99, 101, OpType::Ok),
            ("p2", "log-0", 110, 120, OpType::Ok),
            ("p2", "log-1", 190, 210, OpType::Ok),
        ];
        let sides = measure("partition", "rack:west", &writes).sides;
        assert_eq!(sides[0].sites, ["west"]);
        assert_eq!(figures(sides[0].writes), Some((2, 1, None)));
        assert_eq!(figures(sides[1].writes), Some((3, 2, Some(50))));
    }

    #[test]
    fn a_side_without_writes_is_not_measured_but_one_whose_writes_hang_is() {
        let sides = measure(
            "partition",
            "rack",
            &[("p2", "log-0", 99, 210, OpType::Info)],
        )
        .sides;
        assert_eq!(figures(sides[0].writes), Some((1, 0, None)));
        assert_eq!(sides[1].writes, None);
    }

    #[test]
    fn a_site_that_keeps_its_data_is_down_and_not_destroyed() {
        let writes = [
            ("p1", "log-0", 110, 120, OpType::Ok),
            ("p1", "log-1", 110, 160, OpType::Ok),
        ];
        let measures = measure("kill", "rack:west", &writes);
        assert_eq!(
            figures(measures.down_sites[0].writes),
            Some((2, 2, Some(60)))
        );
        assert!(measures.destroyed_sites.is_empty());
    }

    #[test]
    fn an_earlier_write_shows_a_recovery_only_if_the_fault_held_it_up() {
        for (acked_ms, resumed_ms) in [(9_100, Some(9_000)), (110, None)] {
            let writes = [
                ("p1", "log-0", 110, 120, OpType::Ok),
                ("p1", "log-1", 90, acked_ms, OpType::Ok),
            ];
            let measures = measure_until(9_200, "wipe", "rack:west", &writes);
            assert_eq!(measures.resumed_after_destruction_ms(), resumed_ms);
        }
    }

    #[test]
    fn only_a_fault_that_is_aimed_at_a_site_destroys_it() {
        assert_eq!(measure("wipe", "rack:west", &[]).destroyed_sites.len(), 1);
        assert_eq!(measure("wipe", "n2", &[]), SiteMeasures::default());
    }
}
