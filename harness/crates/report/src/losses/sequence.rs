//! Lists the events that led to an anomaly.

use plimsoll_checkers::history::History;
use plimsoll_checkers::timeline::PartitionLeaders;
use plimsoll_checkers::{Anomaly, FAULT_MARGIN_NS, LogVerdict};

use crate::events::RunEvents;
use plimsoll_console::numbers::timestamp;
use plimsoll_console::text::{and_list, join};

/// Describes the leader changes and faults before the first finding of `anomaly` in one sentence.
///
/// This is meant for minimized runs, which have few events. The result is empty if there is no such
/// finding.
pub fn event_sequence(history: &History, verdict: &LogVerdict, anomaly: Anomaly) -> String {
    let Some(first) = verdict
        .findings
        .iter()
        .find(|found| found.anomaly == anomaly)
    else {
        return String::new();
    };
    // The earliest loss may be a permitted one, whereas the findings begin with the violations.
    let lost = verdict.measures.lost.iter().find(|record| {
        anomaly == Anomaly::LostWrite
            && record.key == first.key
            && first.values.contains(&record.value)
    });
    let key = lost.map_or(&first.key, |record| &record.key);
    let events = RunEvents::new(history);
    let step = |time_ns: u64, text: String| (time_ns, format!("{text} at {}", timestamp(time_ns)));
    let mut steps = Vec::new();
    for (leader, state) in events
        .timeline
        .leaders
        .of(key)
        .into_iter()
        .flat_map(PartitionLeaders::elections)
    {
        if steps.is_empty() {
            steps.push((0, format!("{leader} led {key}")));
        } else {
            steps.push(step(state.since_ns, format!("{leader} became leader")));
        }
    }
    let mut result = first.message.trim_end_matches('.').to_owned();
    if let Some(record) = lost {
        let node = record.node.as_deref().unwrap_or("a leader");
        let value = record.value;
        steps.push(step(
            record.acked_ns,
            format!("{node} acknowledged record {value}"),
        ));
        result = format!("record {value} was lost");
        if let (Some(offset), Some(other)) = (record.offset, record.replaced_by)
            && !record.replaced_by_barrier
        {
            result += &format!(", and offset {offset} now holds record {other}");
        }
    }
    // Faults after the acknowledgment and the last leader change are irrelevant.
    let last_ns = steps.iter().map(|(time_ns, _)| *time_ns).max().unwrap_or(0);
    for fault in &events.faults {
        let nodes = and_list(&fault.targets);
        let label = &fault.description.label;
        if fault.from_ns <= last_ns.saturating_add(FAULT_MARGIN_NS) {
            let text = match fault.targets.len() {
                1 => format!("{nodes} {}", fault.description.past_tense),
                _ => format!("the {label} of {nodes} began"),
            };
            steps.push(step(fault.from_ns, text));
        }
        if let Some(to_ns) = fault.to_ns.filter(|to_ns| *to_ns <= last_ns) {
            steps.push(step(to_ns, format!("the {label} of {nodes} was healed")));
        }
    }
    steps.sort_by_key(|(time_ns, _)| *time_ns);
    let steps = join(steps.iter().map(|(_, text)| text), "; ");
    join([steps, result], ": ") + "."
}
