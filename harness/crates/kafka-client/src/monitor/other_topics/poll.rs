//! The requests of one round to one broker.
//!
//! Offsets are requested by topic name. They count only if the broker's own metadata shows the same
//! topic id and leader epoch before and after, so that a recreated topic is never mistaken for the
//! old one, however stale any broker's metadata is.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{Acl, TopicConfig};

use crate::messages::bulk::{
    BulkRequest, BulkResponse, ByPartition, EpochQuery, GroupOffsets, ListedGroup, QuorumState,
    QuotaValues,
};
use crate::messages::groups::{GroupRequest, GroupResponse};
use crate::messages::{ClusterMetadata, PartitionMetadata, Request, Response};

/// The most groups per round, if each needs a request of its own.
const UNBATCHED_GROUPS_MAX: usize = 3;

/// A broker did not respond.
pub(crate) struct Unreachable;

/// A connection to one broker.
pub(crate) trait Broker {
    /// Sends a request. Returns `None` if the broker does not support it.
    async fn ask(&mut self, request: Request) -> Result<Option<Response>, Unreachable>;
}

/// What to ask a broker in one round.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    /// The broker's id.
    pub broker: i32,
    /// The number of the round, which selects the groups if they cannot be read at once.
    pub round: usize,
    /// Whether to look for topics that the metadata hides.
    pub lists_stored_topics: bool,
    /// The partitions that the broker led in its last response.
    pub led: ByPartition<Target>,
    /// The partitions that had no leader, and of which it has the only replica.
    pub offline: ByPartition<Target>,
    /// The topics whose settings are due.
    pub settings: Vec<String>,
    /// The topics that most brokers have stopped listing.
    pub missing_topics: Vec<String>,
    /// The groups whose offsets to read even if the broker does not list them.
    pub known_groups: Vec<String>,
    /// The groups whose assignment to read.
    pub described_groups: Vec<String>,
    /// Whether to read the ACLs. At most one broker per round is asked for them.
    pub reads_acls: bool,
    /// The same for the client quotas.
    pub reads_quotas: bool,
    /// Whether to look for log directories that have failed.
    pub reads_log_dirs: bool,
    /// Whether to read the state of the controllers. At most one broker per round is asked for it.
    pub reads_quorum: bool,
}

/// A partition to read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Target {
    /// The leader epoch in the broker's last response.
    pub epoch: i32,
    /// The last known high watermark and its epoch.
    pub earlier: Option<(i64, i32)>,
    /// Whether a group stands still in it, which an open transaction can explain.
    pub has_stall: bool,
    /// Whether its topic became compacted during the watch. Its first record then counts as its start.
    pub became_compacted: bool,
}

/// What a leader reported about one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    pub target: Target,
    pub log_start: Option<i64>,
    pub high_watermark: Option<i64>,
    /// The last stable offset. It is read only if the target has a stall.
    pub stable_offset: Option<i64>,
    /// The last epoch up to the target's earlier one, and its end offset. It is read only if the high
    /// watermark proves nothing.
    pub epoch_end: Option<(i32, i64)>,
}

/// A list that a broker is not asked for in every round, and that the client may not be allowed to read.
#[derive(Debug, Default)]
pub(crate) enum Listing<T> {
    #[default]
    NotAsked,
    Withheld,
    Read(T),
}

/// The responses of one broker in one round.
#[derive(Debug, Default)]
pub(crate) struct Poll {
    pub readings: ByPartition<Reading>,
    /// The metadata after the readings.
    pub metadata: ClusterMetadata,
    pub stored_topics: Option<BTreeSet<String>>,
    /// The leader epoch and ELR of the partitions without a leader, and of some others.
    pub elr: ByPartition<(i32, Vec<i32>)>,
    /// The groups that the broker coordinates, if it listed them.
    pub groups: Option<BTreeMap<String, ListedGroup>>,
    pub commits: BTreeMap<String, GroupOffsets>,
    /// The assigned partitions, such as `orders-0`, of the described groups that are stable.
    pub assignments: BTreeMap<String, BTreeSet<String>>,
    /// The settings of the topics that were asked for. `None` if the broker withheld them.
    pub settings: BTreeMap<String, Option<TopicConfig>>,
    /// Those of the missing topics that the client may not describe, if the broker was asked.
    pub denied_topics: Option<BTreeSet<String>>,
    pub acls: Listing<BTreeSet<Acl>>,
    pub quotas: Listing<QuotaValues>,
    /// The log directories that have failed, if the broker was asked.
    pub offline_dirs: Vec<String>,
    /// The state of the controllers, if the broker was asked and can forward the question.
    pub quorum: Option<QuorumState>,
}

/// Sends the requests of one round. Returns `None` if the broker sent no metadata.
pub(crate) async fn poll(broker: &mut impl Broker, plan: &Plan) -> Option<Poll> {
    let mut poll = Poll {
        readings: read_partitions(broker, &plan.led).await.ok()?,
        ..Poll::default()
    };
    for (topic, readings) in read_offline(broker, &plan.offline).await.ok()? {
        poll.readings.entry(topic).or_default().extend(readings);
    }
    if plan.lists_stored_topics
        && let Ok(Some(BulkResponse::StoredTopics(names))) =
            bulk(broker, BulkRequest::StoredTopics).await
    {
        poll.stored_topics = names;
    }
    poll.metadata = match broker.ask(Request::Cluster { topics: true }).await {
        // A broker that is still starting lists nobody.
        Ok(Some(Response::Cluster(metadata))) if !metadata.brokers.is_empty() => metadata,
        _ => return None,
    };
    // The offsets are of use even if the remaining requests fail.
    let _ = read_remainder(broker, plan, &mut poll).await;
    Some(poll)
}

async fn read_remainder(
    broker: &mut impl Broker,
    plan: &Plan,
    poll: &mut Poll,
) -> Result<(), Unreachable> {
    read_elr(broker, poll).await?;
    read_groups(broker, plan, poll).await?;
    read_assignments(broker, plan, poll).await?;
    read_settings(broker, plan, poll).await?;
    if !plan.missing_topics.is_empty() {
        let request = BulkRequest::DeniedTopics(plan.missing_topics.clone());
        if let Some(BulkResponse::DeniedTopics(denied)) = bulk(broker, request).await? {
            poll.denied_topics = Some(denied);
        }
    }
    // Some brokers advertise these two requests, and close the connection when they get one.
    if plan.reads_acls {
        poll.acls = match bulk(broker, BulkRequest::Acls).await {
            Ok(Some(BulkResponse::Acls(Some(acls)))) => Listing::Read(acls),
            _ => Listing::Withheld,
        };
    }
    if plan.reads_quotas {
        poll.quotas = match bulk(broker, BulkRequest::Quotas).await {
            Ok(Some(BulkResponse::Quotas(Some(quotas)))) => Listing::Read(quotas),
            _ => Listing::Withheld,
        };
    }
    if plan.reads_log_dirs
        && let Some(BulkResponse::OfflineDirs(dirs)) =
            bulk(broker, BulkRequest::OfflineDirs).await?
    {
        poll.offline_dirs = dirs;
    }
    // This is last, because a broker that reaches no controller does not respond to it.
    if plan.reads_quorum {
        poll.quorum = match bulk(broker, BulkRequest::Quorum).await {
            Ok(Some(BulkResponse::Quorum(state))) => Some(state),
            Ok(_) => None,
            Err(Unreachable) => Some(QuorumState::Leaderless),
        };
    }
    Ok(())
}

async fn read_partitions(
    broker: &mut impl Broker,
    led: &ByPartition<Target>,
) -> Result<ByPartition<Reading>, Unreachable> {
    if led.is_empty() {
        return Ok(ByPartition::new());
    }
    let epochs = select(led, |_, _, target| Some(target.epoch));
    let starts = offsets(broker, BulkRequest::LogStarts(epochs.clone())).await?;
    let compacted = select(led, |_, _, target| {
        target.became_compacted.then_some(target.epoch)
    });
    let mut firsts = ByPartition::new();
    if !compacted.is_empty() {
        firsts = offsets(broker, BulkRequest::FirstRecords(compacted)).await?;
    }
    let watermarks = offsets(broker, BulkRequest::HighWatermarks(epochs)).await?;
    // The last stable offset is read after the high watermark, so that it can be the lower of the
    // two only if a transaction is open.
    let stalled = select(led, |_, _, target| target.has_stall.then_some(target.epoch));
    let mut stable = ByPartition::new();
    if !stalled.is_empty() {
        stable = offsets(broker, BulkRequest::StableOffsets(stalled)).await?;
    }
    let queries = select(led, |topic, index, target| {
        let (watermark, earlier) = target.earlier?;
        let has_kept_up = get(&watermarks, topic, index) >= Some(watermark);
        let current = target.epoch;
        (current > earlier || current == earlier && !has_kept_up)
            .then_some(EpochQuery { current, earlier })
    });
    let mut ends = ByPartition::new();
    if !queries.is_empty()
        && let Some(BulkResponse::EpochEnds(found)) =
            bulk(broker, BulkRequest::EpochEnds(queries)).await?
    {
        ends = found;
    }
    Ok(select(led, |topic, index, target| {
        Some(Reading {
            target: *target,
            log_start: get(&starts, topic, index).max(get(&firsts, topic, index)),
            high_watermark: get(&watermarks, topic, index),
            stable_offset: get(&stable, topic, index),
            epoch_end: ends
                .get(topic)
                .and_then(|by_partition| by_partition.get(&index))
                .copied(),
        })
    }))
}

/// Finds the only replicas that have returned with a shorter log. Kafka may not elect one whose
/// directory id has changed (KIP-858), so there is no leader to ask.
async fn read_offline(
    broker: &mut impl Broker,
    offline: &ByPartition<Target>,
) -> Result<ByPartition<Reading>, Unreachable> {
    if offline.is_empty() {
        return Ok(ByPartition::new());
    }
    let epochs = select(offline, |_, _, target| Some(target.epoch));
    let ends = offsets(broker, BulkRequest::LogEnds(epochs)).await?;
    Ok(select(offline, |topic, index, target| {
        let ((watermark, epoch), end) = target.earlier.zip(get(&ends, topic, index))?;
        (end < watermark && epoch <= target.epoch).then_some(Reading {
            target: *target,
            log_start: None,
            high_watermark: None,
            stable_offset: None,
            epoch_end: Some((epoch, end)),
        })
    }))
}

/// Reads the ELRs that decide whether the next election is clean.
async fn read_elr(broker: &mut impl Broker, poll: &mut Poll) -> Result<(), Unreachable> {
    let awaits_election =
        |partition: &PartitionMetadata| partition.leader < 0 && partition.replicas.len() > 1;
    let topics = poll.metadata.topics.iter();
    let offline = topics.filter(|(_, partitions)| partitions.iter().any(awaits_election));
    let names = Vec::from_iter(offline.map(|(name, _)| name.clone()));
    if !names.is_empty()
        && let Some(BulkResponse::EligibleLeaders(elr)) =
            bulk(broker, BulkRequest::EligibleLeaders(names)).await?
    {
        poll.elr = elr;
    }
    Ok(())
}

async fn read_groups(
    broker: &mut impl Broker,
    plan: &Plan,
    poll: &mut Poll,
) -> Result<(), Unreachable> {
    let Some(BulkResponse::Groups(Some(listed))) = bulk(broker, BulkRequest::Groups).await? else {
        return Ok(());
    };
    let groups = BTreeSet::from_iter(listed.keys().chain(&plan.known_groups).cloned());
    let groups = Vec::from_iter(groups);
    poll.groups = Some(listed);
    if groups.is_empty() {
        return Ok(());
    }
    let batched = bulk(broker, BulkRequest::Commits(groups.clone())).await?;
    if let Some(BulkResponse::Commits(commits)) = batched {
        poll.commits = commits;
        return Ok(());
    }
    for group in take_turns(&groups, plan.round) {
        let response = bulk(broker, BulkRequest::GroupCommits(group)).await?;
        if let Some(BulkResponse::Commits(commits)) = response {
            poll.commits.extend(commits);
        }
    }
    Ok(())
}

async fn read_assignments(
    broker: &mut impl Broker,
    plan: &Plan,
    poll: &mut Poll,
) -> Result<(), Unreachable> {
    for group in take_turns(&plan.described_groups, plan.round) {
        // The request for the protocol that the group does not use finds no members.
        for request in [
            GroupRequest::DescribeClassic(group.clone()),
            GroupRequest::DescribeConsumer(group.clone()),
        ] {
            let response = broker.ask(Request::Group(request)).await?;
            if let Some(Response::Group(GroupResponse::Described(description))) = response
                && description.state == "Stable"
            {
                let members = description.members.into_iter();
                let partitions = members.flat_map(|member| member.partitions);
                poll.assignments.insert(group.clone(), partitions.collect());
                break;
            }
        }
    }
    Ok(())
}

/// Returns the few `groups` whose turn it is in this `round`.
fn take_turns(groups: &[String], round: usize) -> Vec<String> {
    let first = round * UNBATCHED_GROUPS_MAX % groups.len().max(1);
    let rotated = groups[first..].iter().chain(&groups[..first]);
    rotated.take(UNBATCHED_GROUPS_MAX).cloned().collect()
}

/// Reads the settings that are due, and those that decide whether an election was permitted.
async fn read_settings(
    broker: &mut impl Broker,
    plan: &Plan,
    poll: &mut Poll,
) -> Result<(), Unreachable> {
    let mut topics = BTreeSet::from_iter(plan.settings.iter().cloned());
    topics.extend(after_suspect_elections(plan, poll));
    if topics.is_empty() {
        return Ok(());
    }
    let request = Request::TopicConfigs(topics.iter().cloned().collect());
    let mut configs = match broker.ask(request).await? {
        Some(Response::TopicConfigs(configs)) => configs,
        _ => BTreeMap::new(),
    };
    for topic in topics {
        let config = configs.remove(&topic);
        poll.settings.insert(topic, config);
    }
    Ok(())
}

/// Returns the topics in which the broker has just become the only in-sync replica and the leader,
/// or leads with a log that is too short.
fn after_suspect_elections(plan: &Plan, poll: &Poll) -> Vec<String> {
    let is_suspect = |topic: &str, partition: &PartitionMetadata| {
        let index = partition.partition;
        let led = plan.led.get(topic);
        if !led.is_some_and(|led| led.contains_key(&index)) {
            return partition.isr.len() == 1 && partition.replicas.len() > 1;
        }
        let readings = poll.readings.get(topic);
        let reading = readings.and_then(|readings| readings.get(&index));
        let ends = reading.and_then(|reading| reading.epoch_end.zip(reading.target.earlier));
        ends.is_some_and(|((_, epoch_end), (high_watermark, _))| epoch_end < high_watermark)
    };
    let mut topics = Vec::new();
    for (topic, partitions) in &poll.metadata.topics {
        // Brokers that report no leader epochs never have a partition in the plan.
        let mut led = partitions
            .iter()
            .filter(|partition| partition.leader == plan.broker && partition.leader_epoch > 0);
        if led.any(|partition| is_suspect(topic, partition)) {
            topics.push(topic.clone());
        }
    }
    topics
}

async fn bulk(
    broker: &mut impl Broker,
    request: BulkRequest,
) -> Result<Option<BulkResponse>, Unreachable> {
    Ok(match broker.ask(Request::Bulk(request)).await? {
        Some(Response::Bulk(response)) => Some(response),
        _ => None,
    })
}

async fn offsets(
    broker: &mut impl Broker,
    request: BulkRequest,
) -> Result<ByPartition<i64>, Unreachable> {
    Ok(match bulk(broker, request).await? {
        Some(BulkResponse::Offsets(offsets)) => offsets,
        _ => ByPartition::new(),
    })
}

/// Returns a partition's offset. Brokers send -1 if they have none.
fn get(offsets: &ByPartition<i64>, topic: &str, index: i32) -> Option<i64> {
    let offset = *offsets.get(topic)?.get(&index)?;
    (offset >= 0).then_some(offset)
}

/// Maps each partition to a new value, and leaves out those without one.
pub(super) fn select<T, U>(
    topics: &ByPartition<T>,
    map: impl Fn(&str, i32, &T) -> Option<U>,
) -> ByPartition<U> {
    let mut selected = ByPartition::new();
    for (topic, partitions) in topics {
        let values = partitions.iter();
        let values = values.filter_map(|(index, old)| Some((*index, map(topic, *index, old)?)));
        let values = BTreeMap::from_iter(values);
        if !values.is_empty() {
            selected.insert(topic.clone(), values);
        }
    }
    selected
}
