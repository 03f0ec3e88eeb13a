//! Follows an unmodified application, and tells its workload what the faults need from it.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_nemesis::schedule::script::ApplicationState;

use super::MS;
use super::group::{ApplicationOrders, ApplicationReport, GroupTracker};

/// The default `auto.commit.interval.ms`. It is also the lower bound of the slowest commit
/// interval, because more frequent manual commits can hide an auto-commit timer.
const DEFAULT_COMMIT_INTERVAL_MS: u64 = 5_000;
const DEFAULT_START_MS: u64 = 15_000;
/// The other members learn of a rebalance at their next heartbeat, by default within 3 or 5 s.
const JOIN_MS: u64 = 6_000;
/// Time for a backlog to reach the application before a commit.
const BEFORE_COMMIT_NS: u64 = 500 * MS;
/// Covers the delay with which outputs and commits are observed.
const OBSERVATION_NS: u64 = 1_000 * MS;
/// A partition is frozen if its next commit is overdue by this much.
const OVERDUE_NS: u64 = 5_000 * MS;

impl GroupTracker {
    pub fn observe_application(&mut self, report: ApplicationReport) -> ApplicationOrders {
        self.note_ends(&report.ends);
        let application = self.application.get_or_insert_default();
        if report.outputs > application.report.outputs {
            application.output_ns = self.now_ns;
        }
        application.report = report;
        // The workload receives the pending feeds with this call, so its report does not include
        // them yet.
        application.report.awaits_backlog |= !application.orders.feeds.is_empty();
        application.report.is_sending_backlog |= !application.orders.feeds.is_empty();
        ApplicationOrders {
            silenced: application.orders.silenced.clone(),
            feeds: std::mem::take(&mut application.orders.feeds),
        }
    }

    /// Remembers the end offsets of the input until the group has committed them.
    fn note_ends(&mut self, ends: &BTreeMap<String, i64>) {
        let mut application = self.application.take().unwrap_or_default();
        let pending = &mut application.uncommitted_ends;
        if pending.back().is_some_and(|(_, last)| last == ends) {
            pending.pop_back();
        }
        pending.push_back((self.now_ns, ends.clone()));
        while let Some((time_ns, ends)) = pending.front()
            && self.uncommitted_below(ends) == 0
        {
            application.all_committed_ns = *time_ns;
            pending.pop_front();
        }
        self.application = Some(application);
    }

    fn application_report(&self) -> Option<&ApplicationReport> {
        Some(&self.application.as_ref()?.report)
    }

    /// Returns when the output was last seen to grow, or 0 if it never was.
    fn output_ns(&self) -> u64 {
        self.application
            .as_ref()
            .map_or(0, |application| application.output_ns)
    }

    fn commit_interval_ns(&self) -> u64 {
        self.application_report()
            .and_then(|report| report.commit_interval_ms)
            .unwrap_or(DEFAULT_COMMIT_INTERVAL_MS)
            .saturating_mul(MS)
    }

    /// Returns whether the output has grown just now, and well after the last disturbance.
    pub fn has_new_output(&self) -> bool {
        let output_ns = self.output_ns();
        output_ns > self.disturbed_ns + OBSERVATION_NS && output_ns + OBSERVATION_NS >= self.now_ns
    }

    /// Returns a partition that has a backlog and no commit since `since_ns`. An application that
    /// never commits has none.
    pub fn lagging(&self, since_ns: u64) -> Option<&str> {
        self.committed_since(0)?;
        let lagging = self.application_report()?.ends.iter().find(|(key, end)| {
            let committed = self
                .report
                .committed
                .get(*key)
                .map_or(0, |offset| *offset.max(&0));
            committed < **end && self.last_commit_ns(key) <= Some(since_ns)
        });
        lagging.map(|(key, _)| key.as_str())
    }

    /// Returns whether the application has not committed yet, although it did in the control runs.
    pub fn owes_first_commit(&self) -> bool {
        let is_expected =
            |report: &ApplicationReport| report.commit_interval_ms.is_some() && !report.lacks_part;
        self.application_report().is_some_and(is_expected) && self.committed_since(0).is_none()
    }

    /// Returns whether a commit is long overdue. Another fault could end that stall unnoticed.
    pub fn is_frozen(&self) -> bool {
        let overdue_ns = self
            .commit_interval_ns()
            .saturating_mul(2)
            .saturating_add(OVERDUE_NS);
        self.lagging(self.now_ns.saturating_sub(overdue_ns))
            .is_some()
    }

    /// Returns the default timeout of a step that waits for a commit, in milliseconds. It outlasts the
    /// time after which the checker calls a partition stuck.
    pub fn progress_timeout_ms(&self) -> u64 {
        (self.commit_interval_ns() / MS)
            .saturating_mul(2)
            .saturating_add(45_000)
    }

    /// Returns the time in which an instance that is able to start has joined its group, in milliseconds.
    pub fn start_timeout_ms(&self) -> u64 {
        self.application_report()
            .and_then(|report| report.start_ms)
            .unwrap_or(DEFAULT_START_MS)
            .saturating_mul(2)
            .saturating_add(JOIN_MS)
    }

    /// Describes the application if it is not in `state`. The step began at `since_ns`, and the last
    /// fault at `fault_ns`.
    pub fn unmet(&self, state: ApplicationState, since_ns: u64, fault_ns: u64) -> Option<String> {
        let unless = |holds: bool, state: &str| (!holds).then(|| state.to_owned());
        match state {
            ApplicationState::Processing => self.not_processing(since_ns),
            ApplicationState::Progress | ApplicationState::InputsCommitted if self.lacks_part() => {
                unless(self.output_ns() > since_ns, "there is no new output")
            }
            ApplicationState::InputsCommitted => self.uncommitted_input(since_ns),
            ApplicationState::Progress => self
                .lagging(since_ns)
                .map(|key| format!("{key} has no new commit")),
            ApplicationState::Rebalancing => {
                unless(self.changed_ns > fault_ns, "the members have not changed")
            }
            ApplicationState::Rebalanced => self.unbalanced(),
            ApplicationState::BeforeCommit => {
                unless(self.is_commit_due(since_ns), "no commit is due")
            }
            // An earlier commit may cover only the inputs from before the step.
            ApplicationState::CommitInterval
                if self.has_committed_all_since(since_ns + OBSERVATION_NS) =>
            {
                None
            }
            ApplicationState::CommitInterval => {
                self.unless_passed(self.commit_interval_ns(), since_ns)
            }
            ApplicationState::SlowestCommit => {
                self.unless_passed(self.slowest_commit_ns(), since_ns)
            }
            ApplicationState::BacklogWritten => {
                unless(!self.is_sending_backlog(), "it is still being sent")
            }
            ApplicationState::BacklogFetched => {
                unless(!self.awaits_backlog(), "no instance has fetched it")
            }
            ApplicationState::FirstBatch => {
                let report = self.application_report();
                let is_open =
                    self.is_sending_backlog() || report.is_some_and(|report| report.awaits_batch);
                unless(!is_open, "none of it is committed")
            }
            ApplicationState::Idle => {
                let is_quiet = self.output_ns().max(since_ns) + OBSERVATION_NS <= self.now_ns;
                unless(is_quiet, "the output is still growing")
            }
        }
    }

    /// Describes the instances, unless all that own a partition have worked since `since_ns`.
    fn not_processing(&self, since_ns: u64) -> Option<String> {
        let working = self.working();
        let instances = self.instances();
        let idle_owner = self
            .report
            .members
            .iter()
            .filter(|member| !member.partitions.is_empty())
            .filter_map(|member| member.instance.as_ref())
            .find(|instance| instances.contains(instance) && !working.contains(instance));
        if let Some(idle) = idle_owner {
            return Some(format!("{idle} has not committed"));
        }
        // The probes of the startup are not yet a steady load.
        let has_news = self.committed_since(since_ns).is_some() || self.output_ns() > since_ns;
        (working.is_empty() || !has_news)
            .then(|| "no instance has committed or written an output".to_owned())
    }

    /// Returns whether the next periodic commit is about to happen, for a step that began at `since_ns`.
    fn is_commit_due(&self, since_ns: u64) -> bool {
        let interval_ns = self.commit_interval_ns();
        if interval_ns < 2 * BEFORE_COMMIT_NS {
            return true;
        }
        // No commit has come on schedule, so waiting longer would not help.
        if self.now_ns - since_ns > interval_ns.saturating_mul(2) {
            return true;
        }
        let last_ns = self
            .report
            .committed
            .keys()
            .filter_map(|key| self.last_commit_ns(key))
            .max();
        last_ns.is_some_and(|last_ns| {
            (self.now_ns - last_ns) % interval_ns + BEFORE_COMMIT_NS >= interval_ns
        })
    }

    /// Returns whether there was a commit since `since_ns`, and one in each partition with a backlog.
    fn has_committed_all_since(&self, since_ns: u64) -> bool {
        self.committed_since(since_ns).is_some() && self.lagging(since_ns).is_none()
    }

    fn slowest_commit_ns(&self) -> u64 {
        let slowest_ms = self
            .application_report()
            .and_then(|report| report.slowest_commit_ms);
        slowest_ms
            .unwrap_or(0)
            .max(DEFAULT_COMMIT_INTERVAL_MS)
            .saturating_mul(MS)
    }

    fn awaits_backlog(&self) -> bool {
        self.application.as_ref().is_some_and(|application| {
            application.report.awaits_backlog || !application.orders.feeds.is_empty()
        })
    }

    /// Describes an input from before `since_ns` that is not committed, unless the application never commits.
    fn uncommitted_input(&self, since_ns: u64) -> Option<String> {
        let commits = self.committed_since(0).is_some() || self.owes_first_commit();
        let application = self.application.as_ref();
        if !commits || application.is_some_and(|it| it.all_committed_ns > since_ns) {
            return None;
        }
        let oldest_ends = application.and_then(|it| it.uncommitted_ends.front());
        let mut ends = oldest_ends.into_iter().flat_map(|(_, ends)| ends);
        let behind = ends.find(|(partition, end)| self.committed_offset(partition) < **end);
        Some(match behind {
            Some((partition, end)) => format!("{partition} is not committed up to offset {end}"),
            None => "the end of the input is not known".to_owned(),
        })
    }

    fn lacks_part(&self) -> bool {
        self.application_report()
            .is_some_and(|report| report.lacks_part)
    }

    fn is_sending_backlog(&self) -> bool {
        self.application.as_ref().is_some_and(|application| {
            application.report.is_sending_backlog || !application.orders.feeds.is_empty()
        })
    }

    /// Describes the wait, unless enough time has passed since `since_ns` for a commit at this interval.
    /// That is 120% of the interval, plus twice the delay with which commits are observed.
    fn unless_passed(&self, interval_ns: u64, since_ns: u64) -> Option<String> {
        let due_ns = since_ns.saturating_add(interval_ns + interval_ns / 5 + 2 * OBSERVATION_NS);
        (self.now_ns < due_ns).then(|| "the interval has not passed".to_owned())
    }

    fn unbalanced(&self) -> Option<String> {
        let members = &self.report.members;
        let silenced = |name: &str| {
            self.application
                .iter()
                .any(|application| application.orders.silenced.contains(name))
        };
        let expected = BTreeSet::from_iter(self.running().filter(|name| !silenced(name)));
        let found: Option<BTreeSet<_>> = members
            .iter()
            .map(|member| member.instance.as_deref())
            .collect();
        // If the instances share an address, only the number of members is known.
        let is_complete = found.map_or(members.len() >= expected.len(), |found| found == expected);
        (self.report.is_rebalancing || !is_complete)
            .then(|| format!("it has {} members", members.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::GroupReport;

    const SECOND: u64 = 1_000 * MS;

    #[test]
    fn a_commit_is_due_only_an_interval_after_an_earlier_one() {
        let mut group = GroupTracker::default();
        for (ms, offset, is_due) in [(1_000, -1, false), (4_000, 5, false), (8_600, 5, true)] {
            let report = GroupReport {
                committed: [("input-0".to_owned(), offset)].into(),
                ..GroupReport::default()
            };
            group.observe(report, ms * MS);
            assert_eq!(
                group.unmet(ApplicationState::BeforeCommit, 0, 0).is_none(),
                is_due,
                "at {ms} ms"
            );
        }
    }

    #[test]
    fn a_report_from_before_a_step_does_not_turn_back_its_time() {
        let mut group = GroupTracker::default();
        let step_ns = 2 * SECOND;
        group.now_ns = step_ns;
        let report = GroupReport {
            committed: [("input-0".to_owned(), 5)].into(),
            ..GroupReport::default()
        };
        group.observe(report, step_ns - MS);
        let unmet = group.unmet(ApplicationState::BeforeCommit, step_ns, 0);
        assert_eq!(unmet.as_deref(), Some("no commit is due"));
    }

    #[test]
    fn a_commit_ends_the_wait_for_a_commit_interval_unless_it_came_at_once() {
        for (commit_ms, now_ms, is_over) in [
            (500, 3_000, false),
            (500, 8_000, true),
            (2_000, 2_000, true),
        ] {
            let mut group = GroupTracker::default();
            let report = GroupReport {
                committed: [("input-0".to_owned(), 5)].into(),
                ..GroupReport::default()
            };
            group.observe(report, commit_ms * MS);
            group.now_ns = now_ms * MS;
            let unmet = group.unmet(ApplicationState::CommitInterval, 0, 0);
            assert_eq!(unmet.is_none(), is_over, "at {now_ms} ms");
        }
    }

    #[test]
    fn only_the_inputs_from_before_the_step_have_to_be_committed() {
        let offsets = |offset| BTreeMap::from([("input-0".to_owned(), offset)]);
        let mut group = GroupTracker::default();
        // The step begins at 2 s, so the report at 1 s may lack some of those inputs.
        for (second, committed, end, expected) in [
            (1, 5, 5, Some("the end of the input is not known")),
            (3, 5, 9, Some("input-0 is not committed up to offset 9")),
            (4, 8, 12, Some("input-0 is not committed up to offset 9")),
            (5, 9, 15, None),
        ] {
            let report = GroupReport {
                committed: offsets(committed),
                ..GroupReport::default()
            };
            group.observe(report, second * SECOND);
            group.observe_application(ApplicationReport {
                ends: offsets(end),
                ..Default::default()
            });
            let unmet = group.unmet(ApplicationState::InputsCommitted, 2 * SECOND, 0);
            assert_eq!(unmet.as_deref(), expected, "at {second} s");
        }
    }

    #[test]
    fn only_an_application_that_commits_is_awaited() {
        for (commit_interval_ms, is_met) in [(None, true), (Some(500), false)] {
            let mut group = GroupTracker::default();
            group.now_ns = SECOND;
            group.observe_application(ApplicationReport {
                ends: [("input-0".to_owned(), 5)].into(),
                commit_interval_ms,
                ..Default::default()
            });
            let unmet = group.unmet(ApplicationState::InputsCommitted, 0, 0);
            assert_eq!(unmet.is_none(), is_met);
        }
    }

    #[test]
    fn a_first_commit_is_owed_only_by_an_application_that_is_known_to_commit() {
        for (commit_interval_ms, offset, is_owed) in [
            (Some(500), -1, true),
            (Some(500), 5, false),
            (None, -1, false),
        ] {
            let mut group = GroupTracker::default();
            let report = GroupReport {
                committed: [("input-0".to_owned(), offset)].into(),
                ..GroupReport::default()
            };
            group.observe(report, SECOND);
            group.observe_application(ApplicationReport {
                commit_interval_ms,
                ..Default::default()
            });
            assert_eq!(group.owes_first_commit(), is_owed, "at offset {offset}");
        }
    }

    #[test]
    fn a_join_that_lacks_a_part_makes_progress_without_a_commit() {
        let offsets = |offset| BTreeMap::from([("input-0".to_owned(), offset)]);
        for (lacks_part, outputs, has_progressed) in
            [(true, 2, true), (true, 1, false), (false, 2, false)]
        {
            let mut group = GroupTracker::default();
            let report = GroupReport {
                committed: offsets(5),
                ..GroupReport::default()
            };
            group.observe(report, SECOND);
            for (second, outputs) in [(1, 1), (3, outputs)] {
                group.now_ns = second * SECOND;
                group.observe_application(ApplicationReport {
                    ends: offsets(20),
                    outputs,
                    lacks_part,
                    ..Default::default()
                });
            }
            let unmet = group.unmet(ApplicationState::Progress, 2 * SECOND, 0);
            assert_eq!(unmet.is_none(), has_progressed, "{lacks_part} {outputs}");
        }
    }

    #[test]
    fn only_a_partition_with_a_backlog_and_no_recent_commit_is_frozen() {
        let offsets = |a, b| BTreeMap::from([("input-0".to_owned(), a), ("input-1".to_owned(), b)]);
        for (second_end, is_frozen) in [(5, false), (9, true)] {
            let mut group = GroupTracker::default();
            for (second, first) in [(1, 5), (30, 9)] {
                let report = GroupReport {
                    committed: offsets(first, 5),
                    ..GroupReport::default()
                };
                group.observe(report, second * SECOND);
            }
            group.observe_application(ApplicationReport {
                ends: offsets(20, second_end),
                ..Default::default()
            });
            assert_eq!(group.is_frozen(), is_frozen);
            assert_eq!(
                group
                    .unmet(ApplicationState::Progress, 2 * SECOND, 0)
                    .is_some(),
                is_frozen
            );
        }
    }
}
