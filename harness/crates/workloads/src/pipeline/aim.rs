//! Helps the proxy to crash an application between a commit and an output that the commit has passed.
//!
//! The proxy sees both requests, but only the workload knows which input an output belongs to.

use std::time::{Duration, Instant};

use plimsoll_checkers::history::events::topic_of;
use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_nemesis::schedule::script::Feed;
use plimsoll_proxy::request_log::{Records, RequestPart};
use plimsoll_proxy::{AimTimes, InputQueries, InputQuery, Position};
use tokio::time::sleep;

use super::requests::input_ids;
use super::{PipelineConfig, PipelineContext};
use crate::PipelineKind;

/// How long a crash waits for an early commit if the control runs had none. Slow sends can still cause one.
const SHORT_SEARCH: Duration = Duration::from_secs(1);
/// How long it waits if they had some.
const LONG_SEARCH: Duration = Duration::from_secs(10);
/// How long a crash that is being aimed holds back a retry or a dead letter. The proxy holds all writes
/// alike, so a commit that waits only for the outputs would otherwise not overtake it.
const HANDOVER_HOLD: Duration = Duration::from_millis(400);

impl PipelineConfig {
    /// Returns how the proxy aims a crash, if the subject is an application whose outputs pass the proxy.
    pub fn aim_times(&self) -> Option<AimTimes> {
        let control_runs = self.control_runs.as_ref();
        let mut topics = Vec::from_iter(self.output.iter().map(|output| &output.name));
        topics.extend(
            control_runs
                .iter()
                .flat_map(|runs| runs.other_outputs.keys().chain(&runs.written_topics)),
        );
        if self.kind != PipelineKind::App || topics.is_empty() {
            return None;
        }
        let has_ids = topics.iter().any(|topic| self.has_outputs_with_ids(topic));
        Some(aim_times(control_runs, has_ids))
    }

    /// Returns whether the outputs in `topic` contain the ids of inputs. In any other topic, a
    /// number such as a count could be mistaken for the id of an old input.
    fn has_outputs_with_ids(&self, topic: &str) -> bool {
        let control_runs = self.control_runs.as_ref();
        if self.is_named_output(topic) {
            return control_runs.is_none_or(|runs| runs.has_ids);
        }
        let other = control_runs.and_then(|runs| runs.other_outputs.get(topic));
        other.is_some_and(|other| other.has_ids) || self.takes_inputs(topic)
    }

    /// Returns whether the application hands inputs to `topic`, as it does with retries and dead letters.
    fn takes_inputs(&self, topic: &str) -> bool {
        let is_taker = |runs: &ControlRuns| {
            runs.written_topics.contains(topic) && !runs.other_outputs.contains_key(topic)
        };
        !self.is_named_output(topic) && self.control_runs.as_ref().is_some_and(is_taker)
    }
}

fn aim_times(control_runs: Option<&ControlRuns>, has_ids: bool) -> AimTimes {
    let interval_ms = control_runs.and_then(|runs| runs.commit_interval_ms);
    let interval = Duration::from_millis(interval_ms.unwrap_or(0));
    if !has_ids {
        // No output can be recognized as late, so the first commit is as good as any.
        AimTimes {
            checks_outputs: SHORT_SEARCH,
            spares_commits: Duration::ZERO,
        }
    } else if control_runs.is_some_and(ControlRuns::has_early_commits) {
        AimTimes {
            checks_outputs: LONG_SEARCH.saturating_add(interval),
            spares_commits: LONG_SEARCH,
        }
    } else {
        // Let a commit pass without a crash only if the next commit is due before the search ends.
        AimTimes {
            checks_outputs: SHORT_SEARCH,
            spares_commits: SHORT_SEARCH.saturating_sub(interval),
        }
    }
}

/// Remembers that the inputs `ids` are in `partition`, from `base_offset` on.
pub(super) fn note_inputs(cx: &PipelineContext, partition: &str, base_offset: i64, ids: &[i64]) {
    if cx.config.kind != PipelineKind::App {
        return;
    }
    let positions = &mut cx.observed.borrow_mut().positions;
    for (id, offset) in ids.iter().zip(base_offset..) {
        let partition = partition.to_owned();
        positions.insert(*id, Position { partition, offset });
    }
}

/// Replies to the proxy's `queries` until the run ends.
pub(super) fn spawn(cx: &PipelineContext, mut queries: InputQueries) {
    let context = cx.clone();
    cx.tasks.spawn(async move {
        let mut first_query: Option<Instant> = None;
        let mut lacks_work = context
            .control_runs()
            .is_some_and(ControlRuns::has_early_commits);
        while let Some(InputQuery { parts, reply }) = queries.recv().await {
            // If the short search finds no early commit, send a deep backlog. A rare early commit
            // may need about as much input to recur as the control run had.
            if lacks_work && first_query.get_or_insert_with(Instant::now).elapsed() > SHORT_SEARCH {
                lacks_work = false;
                context
                    .observed
                    .borrow_mut()
                    .feeds
                    .push_back(Feed::DeepBacklog);
            }
            let inputs = parts.iter().flat_map(|part| inputs_of(&context, part));
            let inputs = Vec::from_iter(inputs);
            let mut topics = parts
                .iter()
                .filter_map(|part| part.request.produced().map(topic_of));
            let is_handover = topics.all(|topic| context.config.takes_inputs(topic));
            context.tasks.spawn(async move {
                if is_handover {
                    sleep(HANDOVER_HOLD).await;
                }
                // An error means that the connection has been closed.
                let _ = reply.send(inputs);
                Ok(())
            });
        }
        Ok(())
    });
}

/// Returns where the inputs are whose outputs `part` has.
fn inputs_of(cx: &PipelineContext, part: &RequestPart) -> Vec<Position> {
    let (Some(partition), Records::Encoded(batches)) = (&part.request.partition, &part.records)
    else {
        return Vec::new();
    };
    let topic = topic_of(partition);
    if !cx.config.has_outputs_with_ids(topic) {
        return Vec::new();
    }
    let ids = input_ids(cx, topic, batches).unwrap_or_default();
    let join = cx.join();
    let observed = cx.observed.borrow();
    let inputs = ids.into_iter().flat_map(|id| join.parts(id));
    let positions = inputs.filter_map(|id| observed.positions.get(&id));
    positions.cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_waits_long_only_for_an_application_that_is_known_to_commit_early() {
        for (has_ids, early_commits, interval_ms, spared_ms) in [
            (true, 0, 100, 900),
            (true, 0, 5_000, 0),
            (false, 0, 100, 0),
            (true, 1, 5_000, 10_000),
        ] {
            let control_runs = ControlRuns {
                early_commits,
                commit_interval_ms: Some(interval_ms),
                ..ControlRuns::default()
            };
            let times = aim_times(Some(&control_runs), has_ids);
            assert_eq!(times.spares_commits, Duration::from_millis(spared_ms));
            assert!(times.checks_outputs > times.spares_commits);
        }
    }
}
