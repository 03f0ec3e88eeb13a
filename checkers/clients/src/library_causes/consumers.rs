//! Compares what the members of a group saw with their requests for records and offsets.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::calls::COMMITTED;
use plimsoll_checkers_core::history::error_code::OFFSET_OUT_OF_RANGE;
use plimsoll_checkers_core::history::member::{COMMIT, commit_offsets};
use plimsoll_checkers_core::history::request_log::{Api, Response};
use plimsoll_checkers_core::history::{History, Op};
use plimsoll_checkers_core::timeline::{Instances, Requests, SentRequest, Timeline};

use super::inference::Inference;
use super::{membership, rewind};
use crate::events::{last_polled_offset, member, offset_ranges, polled_records};
use crate::pairs;

/// Returns `None` unless the requests explain `violation`.
pub(super) fn infer(
    history: &History,
    timeline: &Timeline,
    violation: &Finding,
) -> Option<Inference> {
    let requests = &timeline.requests;
    let rules = Rules {
        history,
        instances: &timeline.instances,
        requests,
        violation,
    };
    if violation.cause.kind == CauseKind::StaleSeek {
        return rules.lookup_after_seek();
    }
    // The other rules also depend on what was not sent.
    if !requests.is_complete() {
        return None;
    }
    let events = || Vec::from_iter(violation.events(history));
    let unprompted_rewind = || rewind::unprompted(history, requests, violation);
    match violation.anomaly {
        Anomaly::CommitRegression => rules.stale_commit(),
        Anomaly::LostCommit => rules.stale_commit().or_else(|| rules.missing_commit()),
        Anomaly::WrongCommittedOffset => rules.missing_commit(),
        Anomaly::Redelivery => rules.commit_after_leave(),
        Anomaly::SpuriousEviction => membership::eviction(requests, &events()),
        Anomaly::RebalanceStorm => membership::storm(requests, &events()),
        Anomaly::StuckPartition => rules.failed_offset_fetch().or_else(|| rules.last_fetch()),
        Anomaly::StalledConsumers => rules.failed_offset_fetch_of_any_member(),
        Anomaly::PositionReset => rules
            .out_of_range()
            .or_else(|| rules.needless_lookup())
            .or_else(|| rules.failed_lookup())
            .or_else(unprompted_rewind),
        Anomaly::PositionRewind => rules
            .needless_lookup()
            .or_else(|| rules.failed_lookup())
            .or_else(|| rules.start_at_retried_commit())
            .or_else(unprompted_rewind),
        Anomaly::PositionSkip => rules.needless_lookup().or_else(|| rules.failed_lookup()),
        _ => None,
    }
}

/// The rules for one violation. Each returns `None` if it does not apply.
struct Rules<'a> {
    history: &'a History,
    instances: &'a Instances,
    requests: &'a Requests,
    violation: &'a Finding,
}

impl<'a> Rules<'a> {
    /// Iterates over the requests of one type about the violation's partition.
    fn requests(&self, api: Api) -> impl DoubleEndedIterator<Item = &'a SentRequest> {
        let key = &self.violation.key;
        self.requests
            .iter()
            .filter(move |request| request.api == api && request.is_about(key))
    }

    /// Returns the commits for the partition that were sent until `time_ns`, and that the broker accepted.
    fn accepted_commits(&self, time_ns: u64) -> Vec<&'a SentRequest> {
        self.requests(Api::OffsetCommit)
            .filter(|commit| commit.is_accepted() && commit.sent_ns <= time_ns)
            .collect()
    }

    /// Looks for a commit that lowered the offset between the events that show the rollback.
    fn stale_commit(&self) -> Option<Inference> {
        let times_ns = || self.violation.events(self.history).map(|op| op.time);
        let from_ns = times_ns().min()?;
        let to_ns = times_ns().max()?;
        let commits = self.accepted_commits(to_ns);
        let response_ns =
            |commit: &SentRequest| commit.response.as_ref().map(|response| response.time_ns);
        let (newer, stale) = pairs(&commits).rfind(|(newer, stale)| {
            stale.fields.offset < newer.fields.offset
                && response_ns(newer) <= Some(stale.sent_ns)
                && response_ns(stale) >= Some(from_ns)
                // The coordinator must fence an older generation.
                && stale.fields.generation >= newer.fields.generation
        })?;
        if self.was_misled(newer, stale) {
            return None;
        }
        let kind = if self.is_late_retry(newer, stale) {
            CauseKind::ReorderedCommits
        } else {
            CauseKind::StaleCommit
        };
        Some(Inference::in_client(kind).citing([newer.position, stale.position]))
    }

    /// Returns whether `stale` repeats a commit of the same generation that had failed before the `newer` one.
    fn is_late_retry(&self, newer: &SentRequest, stale: &SentRequest) -> bool {
        self.requests(Api::OffsetCommit).any(|first| {
            first.position < newer.position
                && !first.is_acknowledged()
                && first.client == stale.client
                && first.fields.offset == stale.fields.offset
                && first.fields.generation == stale.fields.generation
        })
    }

    /// Looks for a new owner that started at the offset of a commit whose retry had replaced a later one.
    fn start_at_retried_commit(&self) -> Option<Inference> {
        if self.violation.cause.kind != CauseKind::AfterAssignment {
            return None;
        }
        let poll = self.violation.events(self.history).last()?;
        let &(start, _) = polled_records(poll, &self.violation.key).first()?;
        let commits = self.accepted_commits(poll.time);
        let (newer, stale) =
            pairs(&commits).rfind(|(newer, stale)| stale.fields.offset < newer.fields.offset)?;
        if stale.fields.offset != Some(start) || !self.is_late_retry(newer, stale) {
            return None;
        }
        let inference = Inference::in_client(CauseKind::ReorderedCommits);
        Some(inference.citing([newer.position, stale.position]))
    }

    /// Returns whether the sender of the `stale` commit was told a lower offset after the `newer` one.
    fn was_misled(&self, newer: &SentRequest, stale: &SentRequest) -> bool {
        self.requests(Api::OffsetFetch)
            .filter(|fetch| fetch.client == stale.client)
            .filter_map(|fetch| fetch.received.as_ref())
            .filter(|response| (newer.sent_ns..=stale.sent_ns).contains(&response.time_ns))
            .any(|response| {
                response.error.is_none() && response.fields.offset < newer.fields.offset
            })
    }

    /// Follows the acknowledged commit that a later read of the committed offset did not show.
    fn missing_commit(&self) -> Option<Inference> {
        let (ack, read) = self.violation.first_and_last(self.history)?;
        let mut calls = self.history.ok_operations(COMMIT);
        let call = calls.find(|call| call.completion.is_some_and(|op| op.index == ack.index))?;
        let mut offsets = commit_offsets(&call.invocation.value)?.into_iter();
        let (_, offset) = offsets.find(|(key, _)| *key == self.violation.key)?;
        if !self.requests.has_client(member(ack)) {
            return None;
        }
        // A library need not repeat an offset that any member has committed.
        let commits: Vec<&SentRequest> = self
            .requests(Api::OffsetCommit)
            .filter(|commit| commit.sent_ns <= read.time && commit.may_be_accepted())
            .collect();
        let Some(index) = commits
            .iter()
            .rposition(|commit| commit.fields.offset == Some(offset))
        else {
            return Some(Inference::in_client(CauseKind::MisreportedCommit));
        };
        let commit = commits[index];
        let is_lowered = commits[index..]
            .iter()
            .any(|later| later.fields.offset < Some(offset));
        if is_lowered || !commit.is_accepted() {
            return None;
        }
        Some(Inference::of(CauseKind::AcceptedCommit).citing([commit.position]))
    }

    /// Looks for a rejected commit after the LeaveGroup that ended a member's ownership of the partition.
    fn commit_after_leave(&self) -> Option<Inference> {
        if !matches!(
            self.violation.cause.kind,
            CauseKind::UncommittedRevocation | CauseKind::CommitAfterLeave
        ) {
            return None;
        }
        let revoked = self.violation.events(self.history).next()?;
        let own: Vec<_> = self
            .requests
            .iter()
            .filter(|request| request.is_from(revoked))
            .collect();
        let assigned = own.iter().rposition(|request| {
            request.api == Api::SyncGroup && request.sent_ns <= revoked.time
        })?;
        let mut generation = own[assigned..]
            .iter()
            .take_while(|request| request.api != Api::JoinGroup);
        let leave = generation.find(|request| request.api == Api::LeaveGroup)?;
        let commit = generation.find(|request| {
            request.api == Api::OffsetCommit && request.is_about(&self.violation.key)
        })?;
        let is_rejected = commit.response.as_ref()?.error.is_some();
        is_rejected.then(|| {
            Inference::in_client(CauseKind::CommitAfterLeave)
                .citing([leave.position, commit.position])
        })
    }

    /// Looks for a seek whose ListOffsets request failed, and that the member did not repeat.
    fn failed_lookup(&self) -> Option<Inference> {
        if self.violation.cause.kind != CauseKind::AfterSeek {
            return None;
        }
        let (seek, poll) = self.violation.first_and_last(self.history)?;
        let last = self
            .requests(Api::ListOffsets)
            .rfind(|lookup| lookup.is_from(poll) && lookup.sent_ns <= poll.time)?;
        let response = last.received.as_ref()?;
        let has_failed = response.error.is_some() && response.time_ns >= seek.time;
        has_failed.then(|| Inference::of(CauseKind::FailedLookup).citing([last.position]))
    }

    /// Returns the member's last ListOffsets request at whose result the records of `poll` start or continue.
    fn followed_lookup(&self, poll: &Op) -> Option<&'a SentRequest> {
        let records = polled_records(poll, &self.violation.key);
        // A member that merely reads past the result has ignored it.
        let is_target = |response: &Response| {
            offset_ranges(records).any(|offsets| Some(*offsets.start()) == response.fields.offset)
        };
        self.requests(Api::ListOffsets)
            .filter(|lookup| lookup.is_from(poll) && lookup.sent_ns <= poll.time)
            .rfind(|lookup| lookup.received.as_ref().is_some_and(is_target))
    }

    /// Looks for a lookup after the replaced seek to whose result the member then jumped.
    fn lookup_after_seek(&self) -> Option<Inference> {
        let (seek, poll) = self.violation.first_and_last(self.history)?;
        let lookup = self.followed_lookup(poll)?;
        (lookup.sent_ns >= seek.time)
            .then(|| Inference::of(CauseKind::StaleLookup).citing([lookup.position]))
    }

    /// Looks for a jump to the result of a lookup that no response had called for. The lookup that it
    /// repeats need not be that of a seek, because an assignment without a committed offset has one too.
    fn needless_lookup(&self) -> Option<Inference> {
        // A member that starts in the wrong place had good reason to look something up.
        if self.violation.cause.kind == CauseKind::AfterAssignment {
            return None;
        }
        let poll = self.violation.events(self.history).last()?;
        let lookup = self.followed_lookup(poll)?;
        let result = lookup.received.as_ref()?;
        let own = self.responses_about_position(poll);
        let previous = own.iter().rfind(|other| other.position < lookup.position)?;
        let had_position = matches!(previous.api, Api::Fetch | Api::ListOffsets)
            && previous.received_error().is_none();
        let fetches = own
            .iter()
            .filter(|other| other.api == Api::Fetch && other.sent_ns >= result.time_ns);
        let offsets = Vec::from_iter(fetches.filter_map(|fetch| fetch.fields.offset));
        // If the member went back later, that is the jump, and this lookup has nothing to do with it.
        let has_followed = offsets.first().copied() == result.fields.offset && offsets.is_sorted();
        (had_position && has_followed)
            .then(|| Inference::of(CauseKind::StaleLookup).citing([lookup.position]))
    }

    /// Returns the answered requests until `poll` whose responses can move its member in the partition.
    fn responses_about_position(&self, poll: &Op) -> Vec<&'a SentRequest> {
        let can_move = |request: &SentRequest| match request.api {
            Api::Fetch | Api::ListOffsets | Api::OffsetForLeaderEpoch => true,
            Api::OffsetFetch => !self.is_for_application(request),
            _ => false,
        };
        self.requests
            .iter()
            .filter(|request| request.is_from(poll) && request.sent_ns <= poll.time)
            // An error of the whole request has no partition.
            .filter(|request| {
                let is_failure = request.partition.is_none() && request.received_error().is_some();
                is_failure || (request.is_about(&self.violation.key) && request.received.is_some())
            })
            .filter(|request| can_move(request))
            .collect()
    }

    /// Looks for the error that makes a member reset its position, between the two polls that show the jump.
    fn out_of_range(&self) -> Option<Inference> {
        let (previous, poll) = self.violation.first_and_last(self.history)?;
        let is_cause = |response: &Response| {
            (previous.time..=poll.time).contains(&response.time_ns)
                && response.error == Some(OFFSET_OUT_OF_RANGE)
        };
        let fetch = self
            .requests(Api::Fetch)
            .rfind(|fetch| fetch.is_from(poll) && fetch.received.as_ref().is_some_and(is_cause))?;
        Some(Inference::of(CauseKind::OutOfRange).citing([fetch.position]))
    }

    /// Looks for a new owner that did not learn where to start.
    fn failed_offset_fetch(&self) -> Option<Inference> {
        let poll = self.violation.events(self.history).last()?;
        let key = Some(self.violation.key.as_str());
        self.last_failed_offset_fetch(poll.client.as_deref()?, key, poll.time)
    }

    /// Looks for any member that did not learn where to start. A stall of the whole group names neither a
    /// member nor a partition.
    fn failed_offset_fetch_of_any_member(&self) -> Option<Inference> {
        let end_ns = self.violation.events(self.history).last()?.time;
        let requests = self.requests.iter();
        let mut clients = BTreeSet::from_iter(requests.map(|request| request.client.as_str()));
        // A member that has ended has a reason to ask no further.
        clients.retain(|client| !self.instances.has_ended(client, end_ns));
        let mut clients = clients.into_iter();
        clients.find_map(|client| self.last_failed_offset_fetch(client, None, end_ns))
    }

    /// Cites an OffsetFetch that failed, if `client` neither repeated it nor fetched records until `end_ns`.
    /// A `key` limits that to one partition.
    fn last_failed_offset_fetch(
        &self,
        client: &str,
        key: Option<&str>,
        end_ns: u64,
    ) -> Option<Inference> {
        let is_about_key = |request: &SentRequest| key.is_none_or(|key| request.is_about(key));
        let is_relevant = |request: &SentRequest| match request.api {
            // An error of the whole request has no partition.
            Api::OffsetFetch => {
                (request.partition.is_none() || is_about_key(request))
                    && !self.is_for_application(request)
            }
            Api::Fetch => is_about_key(request),
            _ => false,
        };
        let last = self.requests.iter().rfind(|request| {
            request.client == client && request.sent_ns <= end_ns && is_relevant(request)
        })?;
        let has_failed = last.api == Api::OffsetFetch && last.received_error().is_some();
        has_failed.then(|| Inference::of(CauseKind::OffsetFetchError).citing([last.position]))
    }

    /// Returns whether a call of `committed` can have sent this OffsetFetch. Its response goes to the
    /// application, and does not tell the library where to start.
    fn is_for_application(&self, request: &SentRequest) -> bool {
        self.history.operations().any(|call| {
            let end_ns = call.completion.map_or(u64::MAX, |op| op.time);
            call.f() == COMMITTED
                && request.is_from(call.invocation)
                && (call.invocation.time..=end_ns).contains(&request.sent_ns)
        })
    }

    /// Compares the owner's last Fetch response with the last record that any member received.
    fn last_fetch(&self) -> Option<Inference> {
        let (first, poll) = self.violation.first_and_last(self.history)?;
        if !self.requests.has_client(member(poll)) {
            return None;
        }
        let delivered = self
            .history
            .ops()
            .iter()
            .take_while(|op| op.index <= poll.index)
            .filter(|op| op.f == poll.f)
            .filter_map(|op| last_polled_offset(op, &self.violation.key))
            .max();
        // A library may discard what it fetched before a rebalance, a pause or a seek.
        let from_ns = if first.f == poll.f { 0 } else { first.time };
        let fetch = self.requests(Api::Fetch).rfind(|fetch| {
            fetch.is_from(poll)
                && (from_ns..=poll.time).contains(&fetch.sent_ns)
                && fetch.received.is_some()
        });
        let is_new = |end: i64| delivered.is_none_or(|delivered| end.saturating_sub(1) > delivered);
        let kind = match fetch.and_then(|fetch| fetch.received.as_ref()) {
            Some(response) if response.error.is_some() => CauseKind::FetchError,
            Some(response) if response.fields.end_offset.is_some_and(is_new) => {
                CauseKind::FetchedNotDelivered
            }
            // No response explains the stall. A cause that the member's own calls suggest is more specific
            // than the absence of a fetch.
            _ => self
                .violation
                .cause
                .kind
                .known()
                .unwrap_or(CauseKind::NeverFetched),
        };
        Some(Inference::of(kind).citing(fetch.map(|fetch| fetch.position)))
    }
}
