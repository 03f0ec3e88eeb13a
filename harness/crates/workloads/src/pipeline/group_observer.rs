//! Discovers the subject's group, and records its committed offsets and members.

use plimsoll_checkers::history::pipeline::{
    CommittedOffsets, GroupMember, GroupState, Observation, Offsets,
};
use plimsoll_engine::session::{GroupReport, NodeIndex};
use plimsoll_kafka_client::messages::groups::{
    CoordinatorKey, GroupRequest, GroupResponse, MemberDescription,
};

use super::PipelineContext;
use super::pacing::{POLL_INTERVAL, SLOW_INTERVAL};

/// Unchanged offsets are recorded this often, because they can prove that a commit was lost.
const REPEAT_NS: u64 = 1_000_000_000;

pub(super) fn spawn(cx: &PipelineContext) {
    for node in cx.brokers() {
        cx.repeat(SLOW_INTERVAL, async move |cx| {
            if cx.observed.borrow().group.is_none() {
                discover(cx, node).await;
            }
        });
    }
    let mut recorded = CommittedOffsets::default();
    cx.repeat(POLL_INTERVAL, async move |cx| {
        if let Some((group, node)) = coordinator(cx) {
            observe_offsets(cx, node, &group, &mut recorded).await;
            observe_members(cx, node, &group).await;
            cx.back_off_if_stalled().await;
        }
    });
}

/// Returns whether a rebalance is in progress, in either protocol.
pub(super) fn is_rebalancing(state: &GroupState) -> bool {
    !matches!(state.state.as_str(), "Stable" | "Empty")
}

/// Iterates over the partitions that have an owner.
pub(super) fn owned(state: &GroupState) -> impl Iterator<Item = &String> {
    state.members.iter().flat_map(|member| &member.partitions)
}

/// Returns the subject's group and its coordinator, once both are known.
pub(super) fn coordinator(cx: &PipelineContext) -> Option<(String, NodeIndex)> {
    let observed = cx.observed.borrow();
    let group = observed.group.clone()?;
    let key = CoordinatorKey::Group(group.clone());
    Some((group, *observed.coordinators.get(&key)?))
}

/// Returns the groups that `node` coordinates.
pub(super) async fn list_groups(cx: &PipelineContext, node: NodeIndex) -> Option<Vec<String>> {
    match cx.input.group_call(node, GroupRequest::List).await? {
        GroupResponse::Groups(groups) => Some(groups),
        _ => None,
    }
}

/// Looks for a group that owns an input partition or has committed an offset for one.
async fn discover(cx: &PipelineContext, node: NodeIndex) {
    for group in list_groups(cx, node).await.unwrap_or_default() {
        let state = describe(cx, node, &group).await.unwrap_or_default();
        let committed = fetch_offsets(cx, node, &group).await.unwrap_or_default();
        let is_joining = !state.members.is_empty() && is_rebalancing(&state);
        let owns_input = owned(&state).any(|key| cx.is_input(key));
        let has_committed_input = committed.offsets.values().any(|offset| *offset > 0);
        let mut observed = cx.observed.borrow_mut();
        observed.listed_groups.insert(group.clone(), is_joining);
        if owns_input || has_committed_input {
            observed.group.get_or_insert(group);
        }
    }
}

/// Polls the committed offsets, and records them unless they only repeat those `recorded` a moment ago.
async fn observe_offsets(
    cx: &PipelineContext,
    node: NodeIndex,
    group: &str,
    recorded: &mut CommittedOffsets,
) {
    let Some(committed) = fetch_offsets(cx, node, group).await else {
        return;
    };
    cx.observed
        .borrow_mut()
        .committed
        .extend(committed.offsets.clone());
    for (key, offset) in &committed.offsets {
        cx.observed.borrow_mut().writes.note_commit(key, *offset);
    }
    let has_changed = committed.offsets != recorded.offsets;
    if has_changed {
        cx.observed.borrow_mut().last_commit_ns = committed.start_ns;
    }
    let is_repeat_due = committed.start_ns >= recorded.start_ns + REPEAT_NS;
    if has_changed || is_repeat_due {
        cx.tasks.record(committed.to_op());
        *recorded = committed;
    }
}

/// Polls the group's state, records any change, and reports it to the session for the faults that wait on it.
async fn observe_members(cx: &PipelineContext, node: NodeIndex, group: &str) {
    if let Some(state) = describe(cx, node, group).await
        && cx.group_state().as_ref() != Some(&state)
    {
        cx.tasks.record(state.to_op());
        cx.observed.borrow_mut().state = Some(state);
    }
    let state = cx.group_state();
    let is_rebalancing = state.as_ref().is_some_and(is_rebalancing);
    let report = GroupReport {
        coordinator: Some(cx.tasks.settings().nodes[targeted_coordinator(cx, node)].id),
        is_rebalancing,
        members: state.unwrap_or_default().members,
        committed: cx.committed(),
    };
    let now_ns = cx.tasks.now_ns();
    cx.tasks
        .with_cluster(move |cluster| cluster.observe_group(report, now_ns))
        .await;
    cx.observed.borrow_mut().is_reported = true;
}

/// Returns the broker that `--fault-target coordinator` hits. The coordinators of the group and of the
/// transactions take turns of one second.
fn targeted_coordinator(cx: &PipelineContext, group_coordinator: NodeIndex) -> NodeIndex {
    let coordinators = Vec::from_iter(cx.observed.borrow().coordinators.values().copied());
    if coordinators.is_empty() {
        return group_coordinator;
    }
    let second = usize::try_from(cx.tasks.now_ns() / 1_000_000_000).unwrap_or(0);
    coordinators[second % coordinators.len()]
}

async fn fetch_offsets(
    cx: &PipelineContext,
    node: NodeIndex,
    group: &str,
) -> Option<CommittedOffsets> {
    let start_ns = cx.tasks.now_ns();
    // Open transactions hide the stable offsets, so they are requested only if they are needed.
    let require_stable = cx.subject.has_checked_commits();
    let mut offsets = Offsets::new();
    for topic in cx.inputs.iter() {
        offsets.extend(topic.committed(node, group, require_stable).await?);
    }
    if offsets.is_empty() {
        return None;
    }
    Some(CommittedOffsets {
        group: group.to_owned(),
        node: cx.node_name(node),
        start_ns,
        offsets,
    })
}

/// Returns the state of a group, whichever protocol it uses.
async fn describe(cx: &PipelineContext, node: NodeIndex, group: &str) -> Option<GroupState> {
    let mut requests = [
        GroupRequest::DescribeClassic,
        GroupRequest::DescribeConsumer,
    ];
    // Only a KIP-848 group has an epoch.
    if cx.group_state().is_some_and(|state| state.epoch.is_some()) {
        requests.reverse();
    }
    for request in requests {
        // DescribeGroups reports a KIP-848 group as dead.
        if let GroupResponse::Described(found) =
            cx.input.group_call(node, request(group.to_owned())).await?
            && found.state != "Dead"
        {
            let mut members: Vec<_> = found
                .members
                .into_iter()
                .map(|member| identify(cx, member))
                .collect();
            members.sort_by(|a, b| a.id.cmp(&b.id));
            return Some(GroupState {
                group: group.to_owned(),
                state: found.state,
                epoch: found.epoch,
                members,
            });
        }
    }
    None
}

/// Finds the instance of a member by its address, or else by its client id.
fn identify(cx: &PipelineContext, mut member: MemberDescription) -> GroupMember {
    let by_host = cx.instances.by_host(&member.host);
    let instance = by_host.or_else(|| cx.instances.get(&member.client_id));
    member.partitions.sort();
    GroupMember {
        id: member.id,
        instance: instance.map(|instance| instance.name().to_owned()),
        partitions: member.partitions,
    }
}
