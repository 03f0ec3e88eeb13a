//! Checks members that run random programs of calls (`churn=calls`) against a model of each one.
//!
//! Such members skip and repeat records on purpose, so the other checks of a group do not apply. Where
//! correct libraries differ, the model holds every possible state, or the adapter declares an [`Ability`].

mod auto_commits;
mod commits;
mod liveness;
mod member;
mod position;
mod sends;
mod shared;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Family, Finding, Property};
use plimsoll_checkers_core::history::calls::{
    Ability, CallSettings, ConsumerCall, ProgramsEnded, TopicResize,
};
use plimsoll_checkers_core::history::member::{
    ASSIGNED, COMMIT, CONNECT, DISCONNECT, GroupSettings,
};
use plimsoll_checkers_core::history::{HistoryError, Observation, Op, OpType};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::verdict::Unit;
use strum::VariantNames;

use self::member::Member;
use self::shared::Shared;
use super::{stuck_partition, two_owners, unowned_partition};
use crate::events::{self, MalformedValue, POLL, for_each_event, parse_value, polled_count};
use crate::{Facts, PipelineVerdict, fencing};

pub(super) fn check(
    facts: &Facts<'_>,
    settings: GroupSettings,
    calls: CallSettings,
    verdict: &mut PipelineVerdict,
) -> Result<(), HistoryError> {
    let mut replay = Replay {
        shared: Shared::new(facts, settings, calls),
        members: BTreeMap::new(),
        findings: two_owners::check_descriptions(facts),
    };
    for_each_event(facts.history, |op, partner| replay.apply(op, partner))?;
    replay
        .findings
        .extend(replay.shared.check_observed_commits());
    replay
        .findings
        .extend(replay.shared.check_reported_commits());
    declare_anomalies(verdict);
    for mut finding in replay.findings {
        if !finding.anomaly.has(Property::UnrelatedToLoss) {
            finding = facts.permit_if_broker_loss(finding);
        }
        if finding.anomaly.has(Property::WaitsForLeader) {
            finding = fencing::leave_undecided_if_fenced(facts, finding);
        }
        verdict.add(finding);
    }
    report_coverage(facts, verdict);
    Ok(())
}

fn declare_anomalies(verdict: &mut PipelineVerdict) {
    verdict.checked_family(Family::ConsumerCalls);
    verdict.checked(Anomaly::ClientCrash, "a member's process exited by itself");
    verdict.checked(Anomaly::TwoOwners, two_owners::DEFINITION);
    verdict.checked(Anomaly::UnownedPartition, unowned_partition::DEFINITION);
    verdict.checked(Anomaly::StuckPartition, stuck_partition::DEFINITION);
}

struct Replay<'a> {
    shared: Shared<'a>,
    /// The latest incarnation of each instance.
    members: BTreeMap<&'a str, Member<'a>>,
    findings: Vec<Finding>,
}

impl<'a> Replay<'a> {
    fn apply(&mut self, op: &'a Op, partner: &'a Op) -> Result<(), MalformedValue> {
        let name = events::member(op);
        let shared = &mut self.shared;
        if let Some(resize) = TopicResize::from_op(op) {
            shared.resize(resize);
        } else if ProgramsEnded::is(op) {
            let members = self.members.values();
            let blocked = members.filter_map(|member| liveness::blocked_call(shared, member, op));
            self.findings.extend(blocked);
        } else if (op.f.as_str(), op.kind) == (CONNECT, OpType::Ok) {
            self.members.insert(name, Member::new(op, parse_value(op)?));
        } else if let Some(member) = self.members.get_mut(name) {
            member.apply(shared, op, partner, &mut self.findings)?;
            if op.f == POLL && op.kind != OpType::Invoke {
                let stalls = liveness::stalls(shared, &mut self.members, op);
                self.findings.extend(stalls);
            } else if op.f == ASSIGNED {
                liveness::note_owner(&mut self.members, name);
            } else if op.f == DISCONNECT {
                member.leave();
            }
        }
        Ok(())
    }
}

/// Says which calls the run tested, and makes it unknown if that is none.
fn report_coverage(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let history = facts.history;
    let names = ConsumerCall::MEMBERSHIP.into_iter();
    let names = names.chain(ConsumerCall::LOCAL).chain([COMMIT]);
    let counts =
        Vec::from_iter(names.map(|name| (name, history.ok_operations(name).count() as u64)));
    let unused: Vec<&str> = counts
        .iter()
        .filter(|(_, count)| *count == 0)
        .map(|(name, _)| *name)
        .collect();
    if !unused.is_empty() {
        let unused = unused.join(", ");
        verdict.note(format!("This run did not test these calls: {unused}"));
    }
    // Every member of a group subscribes once and commits.
    let connects = facts.timeline.members.connections().count() as u64;
    let is_routine = |&(name, count): &(&str, u64)| {
        count == 0 || name == COMMIT || (name == "subscribe" && count <= connects)
    };
    if counts.iter().all(is_routine) {
        verdict.add_not_tested(Reason::OnlyRoutineCalls);
    }
    let lacking = lacking_abilities(facts).join(", ");
    if !lacking.is_empty() {
        verdict.note(format!(
            "The client lacks these features, so they were not tested: {lacking}"
        ));
    }
    let polls = history
        .ok_operations(POLL)
        .filter_map(|poll| poll.completion);
    let polls = polls.filter(|op| facts.is_instance(events::member(op)));
    let records: u64 = polls.map(polled_count).sum();
    if records == 0 {
        verdict.add_not_tested(Reason::NothingReceived);
    }
    let ended = history.observations::<ProgramsEnded>().next();
    if let Some((_, ended)) = ended.filter(|(_, ended)| !ended.pending.is_empty()) {
        let pending = ended.pending.join(", ");
        verdict.add_not_tested(Reason::PendingMembers { pending });
    }
    let calls: u64 = counts.iter().map(|(_, count)| count).sum();
    let resizes = history.observations::<TopicResize>().count() as u64;
    verdict.counts.processed = Some(records);
    verdict.metric("topic changes", Some(resizes), Unit::Count);
    let [calls, records] = [calls, records].map(with_separators);
    verdict.set_summary(format!(
        "The members made {calls} calls besides polls, and received {records} records."
    ));
}

fn lacking_abilities(facts: &Facts<'_>) -> Vec<&'static str> {
    let library = facts.timeline.members.library();
    let supports = library.map_or(&[][..], |library| &library.supports);
    let is_supported = |ability: &str| supports.iter().any(|name| name == ability);
    Ability::VARIANTS
        .iter()
        .copied()
        .filter(|ability| !is_supported(ability))
        .collect()
}
