//! A cluster node, which routes inputs to Raft, the active controller and the replicas.
//!
//! [`Node::step`] is the only entry point. The node also tracks all delayed requests, such as long
//! polls and `acks=all` writes, and their deadlines.

mod admin;
mod configs;
mod consumer_groups;
mod describe;
mod fetch;
mod forwarding;
mod group_entries;
mod groups;
mod keepalive;
mod leaderless;
mod lifecycle;
mod list_offsets;
mod metadata;
mod produce;
mod publishing;
mod quorum;
mod quorum_watch;
mod raft_effects;
mod recovered;
mod registers;
mod replicas;
mod shutdown;
mod tails;
mod tick_scheduler;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use self::consumer_groups::{ActiveCoordinator, PendingRequest};
use self::fetch::Fetches;
use self::forwarding::ForwardedRequest;
use self::group_entries::GroupEntries;
use self::groups::Group;
pub use self::groups::RecoveredGroup;
use self::keepalive::Keepalives;
use self::leaderless::Stores;
use self::lifecycle::Lifecycle;
use self::list_offsets::Listings;
use self::produce::Produces;
use self::publishing::PendingMetadata;
use self::quorum::Observer;
use self::quorum_watch::QuorumWatch;
use self::raft_effects::RaftId;
use self::registers::{Caller, Tables, Writes};
use self::tails::Tails;
use self::tick_scheduler::TickScheduler;
use super::bugs::Bug;
use super::config::NodeConfig;
use super::controller::Controller;
use super::errors::ErrorCode;
use super::ids::{
    Addr, CallId, ClusterId, ConnId, IoId, NodeId, Now, ReplicaId, RequestId, TopicId,
    TopicPartition,
};
use super::io::{CallError, Event, Input, IoResult, MetaKey, Op, Output};
use super::messages::describe::DescribeLogDirsRequest;
use super::messages::peer::{Entry, VoteRequest};
use super::messages::{ClientRequest, PeerRequest, PeerResponse, Request, Response};
use super::metadata::Image;
use super::raft::log::RaftLog;
use super::raft::{EntryRead, HardState, Raft, RaftTimers, SentAppend};
use super::replica::{Context, FollowerContacts, RecoveredLog, Replica, ReplicaEffect};

/// The state that a node recovers from disk at startup.
#[derive(Clone, Debug, Default)]
pub struct RecoveredState {
    /// Raft's term and vote.
    pub hard_state: HardState,
    /// The metadata log.
    pub entries: Vec<Entry>,
    /// The state of the per-partition Raft groups.
    pub groups: BTreeMap<ReplicaId, RecoveredGroup>,
    /// The replicas' logs.
    pub logs: BTreeMap<TopicPartition, RecoveredLog>,
    /// The broker epoch at the last clean shutdown, even if the broker has run since.
    pub clean_epoch: Option<u64>,
    /// The cluster ID stored on disk, or 0 if the node has not joined a cluster.
    pub cluster: ClusterId,
}

/// The destination of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Requester {
    conn: ConnId,
    id: RequestId,
}

/// The purpose of an outstanding call to a peer.
#[derive(Clone, Debug)]
enum CallContext {
    Vote {
        raft_id: RaftId,
        to: NodeId,
        request: VoteRequest,
    },
    Append {
        raft_id: RaftId,
        to: NodeId,
        sent: SentAppend,
    },
    /// A leader announcement to the controller.
    GroupLeader,
    /// A forwarded key-value request.
    KeyValue {
        caller: Caller,
        is_read: bool,
    },
    /// A request between leaderless replicas.
    Versions {
        tp: TopicPartition,
        number: u64,
    },
    Observe {
        target: NodeId,
    },
    Register {
        target: NodeId,
    },
    Heartbeat {
        target: NodeId,
    },
    ProducerIds {
        target: NodeId,
    },
    ForwardedRequest {
        id: u64,
    },
    Alter {
        replica_id: ReplicaId,
        base_epochs: (i32, i32),
    },
    Fetch {
        replica_id: ReplicaId,
        attempt: u64,
        leader: Addr,
    },
    /// A keepalive to a leader.
    Keepalive(Addr),
    /// A request forwarded to the group coordinator.
    ConsumerGroup(PendingRequest),
}

/// The purpose of an outstanding storage operation.
#[derive(Clone, Debug)]
enum IoContext {
    HardState {
        raft_id: RaftId,
        version: u64,
    },
    Entries {
        raft_id: RaftId,
        last: u64,
        generation: u64,
    },
    /// A read of evicted Raft entries.
    GroupEntries {
        replica_id: ReplicaId,
        read: EntryRead,
    },
    /// A read that builds a partition's key-value table.
    Table {
        replica_id: ReplicaId,
        generation: u64,
    },
    /// A read that replays a leaderless replica's log.
    Store {
        replica_id: ReplicaId,
    },
    Checkpoint,
    /// The last sync of a clean shutdown.
    LastSync,
    /// The write of the clean shutdown marker.
    CleanShutdown,
    Append {
        replica_id: ReplicaId,
    },
    Truncate {
        replica_id: ReplicaId,
    },
    Clean {
        replica_id: ReplicaId,
    },
    /// A log management operation, such as creation or deletion, that needs no follow-up.
    Replica,
    LogSizes {
        requester: Requester,
        request: DescribeLogDirsRequest,
    },
    Read {
        fetch: u64,
    },
    /// One partition of a ListOffsets request.
    FindTime {
        key: u64,
        index: usize,
    },
    AdminRead {
        requester: Requester,
        leo: i64,
        hw: i64,
    },
}

/// The state machine of a broker, a controller or both.
#[derive(Debug)]
pub struct Node {
    config: NodeConfig,
    raft: Option<Raft>,
    controller: Option<Controller>,
    coordinator: Option<ActiveCoordinator>,
    observer: Observer,
    watch: QuorumWatch,
    lifecycle: Lifecycle,
    image: Image,
    /// The cluster ID stored on disk, or 0 if the node has not joined a cluster.
    cluster: ClusterId,
    replicas: BTreeMap<TopicPartition, Replica>,
    recovered: BTreeMap<TopicPartition, RecoveredLog>,
    /// The Raft groups of partitions in mode `raft`.
    groups: BTreeMap<TopicPartition, Group>,
    group_entries: GroupEntries,
    recovered_groups: BTreeMap<ReplicaId, RecoveredGroup>,
    /// The replicas of partitions in mode `quorum`.
    stores: Stores,
    tables: Tables,
    writes: Writes,
    requesters: BTreeMap<u64, Requester>,
    produces: Produces,
    fetches: Fetches,
    tails: Tails,
    keepalive: Keepalives,
    publishing: PendingMetadata,
    tick_scheduler: TickScheduler,
    listings: Listings,
    forwarded: BTreeMap<u64, ForwardedRequest>,
    calls: BTreeMap<CallId, CallContext>,
    ios: BTreeMap<IoId, IoContext>,
    next_id: u64,
    next_checkpoint_ms: u64,
    /// Whether a high watermark has fallen below its checkpoint. After a crash, that checkpoint would
    /// commit the records that have taken those offsets since.
    is_checkpoint_too_high: bool,
    /// Whether the metadata has caught up with this incarnation's registration.
    has_joined: bool,
    now: Now,
    /// A buffer for replica effects, reused to avoid allocations.
    effects: Vec<ReplicaEffect>,
    /// Whether a fatal error occurred. All further inputs are ignored.
    failed: bool,
}

impl Node {
    /// Creates a node from its recovered state. It stays idle until the first [`Input::Tick`].
    #[must_use]
    pub fn new(config: NodeConfig, recovered: RecoveredState, now: Now) -> Self {
        let timers = RaftTimers {
            election_timeout_ms: config.timers.election_timeout_ms,
            heartbeat_ms: config.timers.raft_heartbeat_ms,
        };
        let members: BTreeSet<NodeId> = config.controllers.keys().copied().collect();
        let seed = config.seed ^ u64::try_from(config.node_id).unwrap_or(0);
        let raft = config.is_controller().then(|| {
            Raft::new(
                config.node_id,
                members,
                timers,
                recovered.hard_state,
                RaftLog::new(recovered.entries),
                seed,
                now.mono_ms,
            )
            .with_bugs(config.bugs.clone())
        });
        Self {
            raft,
            controller: None,
            coordinator: None,
            observer: Observer::default(),
            watch: QuorumWatch::new(now.mono_ms),
            lifecycle: Lifecycle::new(recovered.clean_epoch),
            image: Image::default(),
            cluster: recovered.cluster,
            replicas: BTreeMap::new(),
            recovered: recovered.logs,
            groups: BTreeMap::new(),
            group_entries: GroupEntries::default(),
            recovered_groups: recovered.groups,
            stores: Stores::default(),
            tables: Tables::default(),
            writes: Writes::default(),
            requesters: BTreeMap::new(),
            produces: Produces::default(),
            fetches: Fetches::default(),
            tails: Tails::default(),
            keepalive: Keepalives::default(),
            publishing: PendingMetadata::default(),
            tick_scheduler: TickScheduler::default(),
            listings: Listings::default(),
            forwarded: BTreeMap::new(),
            calls: BTreeMap::new(),
            ios: BTreeMap::new(),
            next_id: 0,
            next_checkpoint_ms: now.mono_ms + config.timers.checkpoint_interval_ms,
            is_checkpoint_too_high: false,
            has_joined: false,
            now,
            effects: Vec::new(),
            failed: false,
            config,
        }
    }

    /// Processes one input and appends the resulting actions to `out`.
    pub fn step(&mut self, now: Now, input: Input, out: &mut Vec<Output>) {
        self.now = now;
        if self.failed {
            return;
        }
        if self.lifecycle.is_shutting_down {
            return self.step_during_shutdown(input, out);
        }
        match input {
            Input::Request { conn, id, body } => self.on_request(Requester { conn, id }, body, out),
            Input::Reply { call, result } => self.on_reply(call, result, out),
            Input::Io { id, done } => self.on_io(id, done, out),
            Input::Disconnected { conn } => self.forget_connection(conn),
            Input::Tick => self.tick(out),
            Input::Stop => self.stop(out),
        }
        if std::mem::take(&mut self.is_checkpoint_too_high) {
            self.checkpoint(out);
        }
    }

    /// Returns `true` once the node's metadata has caught up.
    ///
    /// Before that, it would report existing brokers and topics as missing, and some clients would
    /// drop them from their caches. Kafka brokers wait in the same way.
    #[must_use]
    pub fn is_ready_for_clients(&self) -> bool {
        self.has_joined
    }

    /// Returns the local replicas. Used by tests and the simulator.
    #[must_use]
    pub fn replicas(&self) -> &BTreeMap<TopicPartition, Replica> {
        &self.replicas
    }

    /// Returns the metadata applied on this node.
    #[must_use]
    pub fn image(&self) -> &Image {
        &self.image
    }

    fn on_request(&mut self, requester: Requester, body: Request, out: &mut Vec<Output>) {
        match body {
            Request::Client(ClientRequest::Produce(request)) => {
                self.produce(requester, request, out)
            }
            Request::Client(ClientRequest::Fetch(request)) => {
                self.fetch(requester, false, request, out)
            }
            Request::Client(ClientRequest::ListOffsets(queries)) => {
                self.list_offsets(requester, queries, out);
            }
            Request::Client(ClientRequest::OffsetForLeaderEpoch(queries)) => {
                self.epoch_ends(requester, queries, out);
            }
            Request::Client(ClientRequest::Metadata(request)) => {
                self.metadata(requester, &request, out);
            }
            Request::Client(
                request @ (ClientRequest::CreateTopics(_)
                | ClientRequest::DeleteTopics(_)
                | ClientRequest::AlterConfigs(_)
                | ClientRequest::ElectLeaders(_)),
            ) => self.forward_to_controller(Some(requester), request, out),
            Request::Client(ClientRequest::DescribeConfigs(request)) => {
                self.describe_configs(requester, request, out);
            }
            Request::Client(ClientRequest::DescribeLogDirs(request)) => {
                self.describe_log_dirs(requester, request, out);
            }
            Request::Client(ClientRequest::InitProducerId) => self.init_producer_id(requester, out),
            Request::Client(ClientRequest::FindCoordinator(groups)) => {
                self.find_coordinator(requester, groups, out);
            }
            Request::Client(ClientRequest::ConsumerGroup(request)) => {
                let is_peer = false;
                self.on_consumer_group_request(Caller { requester, is_peer }, request, out);
            }
            Request::Peer(PeerRequest::ConsumerGroup(request)) => {
                let is_peer = true;
                self.on_consumer_group_request(Caller { requester, is_peer }, request, out);
            }
            Request::Peer(PeerRequest::Fetch(request)) => self.fetch(requester, true, request, out),
            Request::Peer(PeerRequest::Keepalive(follower)) => {
                self.on_keepalive(requester, follower, out)
            }
            Request::Peer(PeerRequest::KeyValue(request)) => {
                let is_peer = true;
                self.on_register_request(Caller { requester, is_peer }, request, out);
            }
            Request::Peer(PeerRequest::Versions(replica_id, request)) => {
                let token = self.token(requester);
                self.on_versions_request(token, &replica_id, request, out);
            }
            Request::Peer(PeerRequest::GroupVote(group, request)) => {
                let token = self.token(requester);
                self.with_raft_instance(&RaftId::Group(group), out, |raft, now, fx| {
                    raft.on_vote_request(token, &request, now, fx);
                });
            }
            Request::Peer(PeerRequest::GroupAppend(group, request)) => {
                let token = self.token(requester);
                self.with_raft_instance(&RaftId::Group(group), out, |raft, now, fx| {
                    raft.on_append_request(token, request, now, fx);
                });
            }
            Request::Peer(request) => self.on_quorum_request(requester, request, out),
            Request::Register(request) => {
                let is_peer = false;
                self.on_register_request(Caller { requester, is_peer }, request, out);
            }
            Request::Admin(request) => self.on_admin_request(requester, request, out),
        }
    }

    fn on_reply(
        &mut self,
        call: CallId,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        let Some(context) = self.calls.remove(&call) else {
            return;
        };
        match context {
            CallContext::Vote {
                raft_id,
                to,
                request,
            } => self.on_vote_reply(&raft_id, to, &request, result, out),
            CallContext::Append { raft_id, to, sent } => {
                if sent.has_entries {
                    self.on_entries_delivered(&raft_id, to);
                }
                self.on_append_reply(&raft_id, to, sent, result, out);
            }
            CallContext::GroupLeader => {}
            CallContext::KeyValue { caller, is_read } => {
                Self::on_register_forwarded(caller, is_read, result, out);
            }
            CallContext::Versions { tp, number } => {
                self.on_versions_reply(&tp, number, result, out);
            }
            CallContext::Observe { target } => self.on_observe_reply(target, result, out),
            CallContext::Register { target } => self.on_register_reply(target, result, out),
            CallContext::Heartbeat { target } => self.on_heartbeat_reply(target, result, out),
            CallContext::ProducerIds { target } => self.on_producer_ids(target, result, out),
            CallContext::ForwardedRequest { id } => self.on_forwarded_reply(id, result, out),
            CallContext::Alter {
                replica_id,
                base_epochs,
            } => self.on_alter_reply(&replica_id, base_epochs, result, out),
            CallContext::Fetch {
                replica_id,
                attempt,
                leader,
            } => {
                self.on_poll_finished(&leader);
                self.on_fetch_reply(&replica_id, attempt, result, out);
            }
            CallContext::Keepalive(leader) => self.on_keepalive_reply(&leader),
            CallContext::ConsumerGroup(pending) => pending.relay(result, out),
        }
    }

    fn on_io(&mut self, id: IoId, done: IoResult, out: &mut Vec<Output>) {
        let Some(context) = self.ios.remove(&id) else {
            return;
        };
        let ignores_error = matches!(context, IoContext::Append { .. })
            && self.config.bugs.has(Bug::AppendAfterIoError);
        if let IoResult::Failed(error) = &done
            && !ignores_error
        {
            self.failed = true;
            let message = format!(
                "{error}. Acknowledged writes are on disk; repair the disk or free up space, then \
                 restart the broker"
            );
            out.push(Output::Event(Event::Fatal(message)));
            return;
        }
        match context {
            IoContext::HardState { raft_id, version } => {
                self.with_raft_instance(&raft_id, out, |raft, now, fx| {
                    raft.hard_state_saved(version, now, fx);
                });
            }
            IoContext::Entries {
                raft_id,
                last,
                generation,
            } => {
                self.with_raft_instance(&raft_id, out, |raft, _, fx| {
                    raft.entries_saved(last, generation, fx);
                });
            }
            IoContext::GroupEntries { replica_id, read } => {
                self.on_entries_read(replica_id, read, done, out);
            }
            IoContext::Table {
                replica_id,
                generation,
            } => self.on_table_read(&replica_id, generation, done, out),
            IoContext::Store { replica_id } => self.on_store_read(&replica_id, done, out),
            IoContext::Checkpoint | IoContext::Replica => {}
            IoContext::LastSync => self.save_clean_shutdown(out),
            IoContext::CleanShutdown => out.push(Output::Event(Event::MayStop)),
            IoContext::LogSizes { requester, request } => {
                self.on_log_sizes(requester, &request, done, out);
            }
            IoContext::Append { replica_id } => {
                self.with_same_replica(&replica_id, out, |replica, ctx, fx| {
                    replica.on_appended(ctx, fx)
                });
            }
            IoContext::Truncate { replica_id } => {
                let (producers, is_complete) = match done {
                    IoResult::Truncated {
                        producers,
                        is_complete,
                    } => (producers, is_complete),
                    _ => (None, true),
                };
                self.with_same_replica(&replica_id, out, |replica, ctx, fx| {
                    replica.on_truncated(ctx, producers, is_complete, fx);
                });
            }
            IoContext::Clean { replica_id } => {
                if let IoResult::Cleaned { start } = done {
                    self.with_same_replica(&replica_id, out, |replica, _, fx| {
                        replica.on_cleaned(start, fx);
                    });
                }
            }
            IoContext::FindTime { key, index } => self.on_found_time((key, index), done, out),
            IoContext::Read { fetch } => self.on_read(fetch, done, out),
            IoContext::AdminRead { requester, leo, hw } => {
                self.on_admin_read(requester, leo, hw, done, out);
            }
        }
    }

    fn tick(&mut self, out: &mut Vec<Output>) {
        let now_ms = self.now.mono_ms;
        out.push(Output::WakeAt(now_ms + self.config.timers.tick_ms));
        if self.config.is_broker {
            self.tick_lifecycle(out);
        }
        self.with_raft(out, |raft, now, fx| raft.tick(now, fx));
        self.with_controller(out, |controller, now, fx| controller.tick(now, fx));
        self.tick_coordinator(out);
        self.tick_observer(out);
        self.watch_quorum(out);
        if self.config.is_broker {
            self.publish(out);
            self.tick_keepalives(out);
            self.tick_replicas(out);
            self.tick_groups(out);
            self.tick_stores(out);
            self.tick_tables(out);
            self.expire_register_writes(out);
            self.tick_forwarding(out);
            self.expire_produces(out);
            self.expire_fetches(out);
            if now_ms >= self.next_checkpoint_ms {
                self.next_checkpoint_ms = now_ms + self.config.timers.checkpoint_interval_ms;
                self.checkpoint(out);
            }
        }
    }

    fn checkpoint(&mut self, out: &mut Vec<Output>) {
        let marks: Vec<(&TopicPartition, TopicId, i64)> = self
            .replicas
            .iter()
            .map(|(tp, replica)| (tp, replica.topic_id(), replica.high_watermark()))
            .collect();
        if marks.is_empty() {
            return;
        }
        let bytes = Bytes::from(postcard::to_stdvec(&marks).unwrap_or_default());
        let key = MetaKey::HighWatermarks;
        self.io(IoContext::Checkpoint, Op::SaveMeta { key, bytes }, out);
    }

    fn forget_connection(&mut self, conn: ConnId) {
        self.fetches.forget(conn);
        if let Some(coordinator) = &mut self.coordinator {
            coordinator.forget(conn);
        }
        self.requesters
            .retain(|_, requester| requester.conn != conn);
        self.observer
            .waiting
            .retain(|waiting| waiting.requester.conn != conn);
    }

    fn allocate_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    fn token(&mut self, requester: Requester) -> u64 {
        let token = self.allocate_id();
        self.requesters.insert(token, requester);
        token
    }

    fn io(&mut self, context: IoContext, op: Op, out: &mut Vec<Output>) {
        let id = self.allocate_id();
        self.ios.insert(id, context);
        out.push(Output::Io { id, op });
    }

    fn call(
        &mut self,
        to: Addr,
        context: CallContext,
        body: PeerRequest,
        timeout_ms: u64,
        out: &mut Vec<Output>,
    ) {
        let call = self.allocate_id();
        self.calls.insert(call, context);
        out.push(Output::Call {
            to,
            call,
            body,
            timeout_ms,
        });
    }

    /// Returns the quorum leader known to this node.
    fn controller_leader(&self) -> Option<NodeId> {
        match &self.raft {
            Some(raft) => raft.leader(),
            None => self.observer.leader,
        }
    }

    /// Returns the controller to contact. A learner that knows no leader tries each in turn.
    fn controller_target(&mut self) -> Option<(NodeId, Addr)> {
        let node = match (self.controller_leader(), &self.raft) {
            (Some(leader), _) => leader,
            (None, Some(_)) => return None,
            (None, None) => self.observer.next_round_robin(&self.config.controllers)?,
        };
        self.config
            .controllers
            .get(&node)
            .map(|addr| (node, addr.clone()))
    }

    fn context(&self) -> Context<'_> {
        context(
            self.now,
            &self.config,
            &self.lifecycle,
            &self.image,
            &self.keepalive.contacts,
        )
    }

    /// Returns the error code for a partition that has no local replica.
    fn missing_partition_error(&self, tp: &TopicPartition) -> ErrorCode {
        if self.image.partition(tp).is_some() {
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        } else {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        }
    }
}

/// Builds the read-only context for a replica step.
fn context<'a>(
    now: Now,
    config: &'a NodeConfig,
    lifecycle: &Lifecycle,
    image: &'a Image,
    contacts: &'a FollowerContacts,
) -> Context<'a> {
    Context {
        now,
        node: config.node_id,
        broker_epoch: lifecycle.broker_epoch(),
        lease_until_ms: lifecycle.lease_until_ms(),
        timers: &config.timers,
        lag_max_messages: if config.bugs.has(Bug::LagMaxMessagesBurst) {
            Some(1)
        } else {
            config.replica_lag_max_messages
        },
        bugs: &config.bugs,
        image,
        contacts,
    }
}

fn reply(requester: Requester, body: Response) -> Output {
    Output::Reply {
        conn: requester.conn,
        id: requester.id,
        body: Some(body),
    }
}

#[cfg(test)]
mod tests;
