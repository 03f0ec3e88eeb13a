//! Reads the input and the output, and records them.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use plimsoll_checkers::history::pipeline::{
    FINAL_READER, Observation, Output, OutputKeys, PartitionRead,
};
use plimsoll_checkers::history::{Outcome, ReadInfo, Value};
use plimsoll_engine::session::key;

use super::feeder::Feeder;
use super::pacing::{IDS_PER_ENTRY, OUTPUTS_PER_ENTRY};
use super::visibility::PartitionLog;
use super::{PipelineContext, control_runs, other_topics};

pub(super) async fn run(cx: &PipelineContext, feeder: &Feeder) -> Result<()> {
    let stored = feeder.read_back().await;
    let input = stored.unwrap_or_else(|| feeder.accepted());
    // Read the other topics before the output. In the opposite order, an input that moved from a
    // retry topic to the output between the two reads would appear to be consumed and lost.
    let others = other_topics::read(cx).await?;
    let output = cx.output_reader.read(cx).await?;
    for log in input.iter().chain(&output) {
        record(cx, log);
    }
    if !cx.output_reader.properties.holds_lines {
        require_ids(cx, &output)?;
    }
    if cx.config.declared.ordered {
        for log in &output {
            record_keys(cx, log);
        }
    }
    control_runs::record_outputs(cx, None, output);
    record_other_outputs(cx, others.logs);
    for entry in &others.diverted {
        cx.tasks.record(entry.to_op());
    }
    Ok(())
}

/// Records the other topics that are outputs too. In a control run, any of them may turn out to be one.
fn record_other_outputs(cx: &PipelineContext, mut topics: BTreeMap<String, Vec<PartitionLog>>) {
    let Some(control_runs) = cx.control_runs() else {
        return;
    };
    if !cx.is_control_run() {
        topics.retain(|name, _| control_runs.other_outputs.contains_key(name));
    }
    // Record a topic that does not exist as empty. Without an entry, it would count as not read.
    for name in control_runs.other_outputs.keys() {
        if !topics.contains_key(name) {
            let empty = PartitionRead {
                key: key(name, 0),
                ..PartitionRead::default()
            };
            cx.tasks.record(empty.to_op());
        }
    }
    for (name, logs) in topics {
        for log in &logs {
            record(cx, log);
        }
        control_runs::record_outputs(cx, Some(&name), logs);
    }
}

/// Fails if the output has committed records but none of them has an id, unless control runs replace
/// the ids.
pub(super) fn require_ids(cx: &PipelineContext, output: &[PartitionLog]) -> Result<()> {
    let is_required = cx.control_runs().is_none() || cx.subject.requires_ids();
    let has_ids = |log: &PartitionLog| !log.visible.is_empty() || !log.summary.blocked.is_empty();
    if is_required
        && !output.iter().any(has_ids)
        && let Some(sample) = output.iter().find_map(|log| log.summary.sample.as_ref())
    {
        bail!(
            "the output has no recognizable ids; one record's value is {sample:?}; --output-id does not select an id in it; {}",
            cx.log_tail()
        );
    }
    Ok(())
}

/// Records the visible records of `log` as polls, followed by its summary.
fn record(cx: &PipelineContext, log: &PartitionLog) {
    let summary = &log.summary;
    let mut process = cx.tasks.process(FINAL_READER);
    let mut info = ReadInfo {
        from: summary.log_start,
        hw: summary.hw,
        log_start: summary.log_start,
        is_final: true,
        ..ReadInfo::default()
    };
    for records in polls(&log.visible) {
        let poll = process.invoke("poll", Value::Poll(None));
        poll.complete(Outcome::Ok, |op| {
            let polled = (summary.key.clone(), records.clone());
            op.value = Value::Poll(Some([polled].into_iter().collect()));
            op.reads.insert(summary.key.clone(), info.clone());
        });
        if let Some((last_offset, _)) = records.last() {
            info.from = last_offset + 1;
        }
    }
    cx.tasks.record(summary.to_op());
}

/// Records the keys of the outputs in `log`. Some partitioners take an empty key for none, so it is left out.
fn record_keys(cx: &PipelineContext, log: &PartitionLog) {
    let id_and_key = |output: &Output| {
        let key = output.fields.get(Output::KEY).filter(|key| !key.is_empty());
        output.id.zip(key.cloned())
    };
    let records = Vec::from_iter(log.contents.iter().filter_map(id_and_key));
    for chunk in records.chunks(OUTPUTS_PER_ENTRY) {
        let entry = OutputKeys {
            partition: log.summary.key.clone(),
            records: chunk.to_vec(),
        };
        cx.tasks.record(entry.to_op());
    }
}

/// Splits pairs of offset and id into polls. The ids of one record stay together, because a poll that
/// repeats an offset replaces what was read there before.
fn polls(visible: &[(i64, i64)]) -> Vec<Vec<(i64, i64)>> {
    let mut polls: Vec<Vec<_>> = Vec::new();
    for record in visible.chunk_by(|(offset, _), (next_offset, _)| offset == next_offset) {
        match polls.last_mut() {
            Some(poll) if poll.len() < IDS_PER_ENTRY => poll.extend_from_slice(record),
            _ => polls.push(record.to_vec()),
        }
    }
    polls
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_with_several_ids_is_not_split_between_polls() {
        let visible = Vec::from_iter((0..1500).map(|id| (id / 7, id)));
        let polls = polls(&visible);
        assert_eq!(polls.concat(), visible);
        assert_eq!(polls[0].last(), Some(&(142, 1000)));
        assert_eq!(polls[1].first(), Some(&(143, 1001)));
    }
}
