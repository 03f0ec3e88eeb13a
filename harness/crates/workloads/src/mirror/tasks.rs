//! The sequences of tasks that prepare a run, carry out the steps of its scenario, and end it.

use std::collections::VecDeque;

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::mirror::{
    GroupMoved, GroupResumed, MirrorFound, SourceRecreated, SourceTrimmed,
};
use plimsoll_engine::Workload;
use plimsoll_engine::session::{Phase, key};
use plimsoll_kafka_client::codec::Checkpoint;
use plimsoll_nemesis::schedule::script::MirrorAction;

use super::group::Offsets;
use super::orders::{Order, Progress};
use super::{Call, Cx, Lane, MS, MirrorWorkload, Reply};

/// A mirror that has copied nothing new for this long has flushed what it had fetched.
const QUIET_NS: u64 = 5_000 * MS;
/// A mirror has stalled if it copies nothing for this long, although both clusters serve. That outlasts
/// the timeouts and backoffs of its clients.
const STALL_NS_MIN: u64 = 120_000 * MS;
/// On a slow machine, a mirror gets this many times as long as its first start took.
const STALL_STARTUPS: u64 = 3;

#[derive(Clone, Debug)]
pub(super) enum Task {
    Send(Order),
    Await(State),
    Do(Effect),
}

#[derive(Clone, Debug)]
pub(super) enum State {
    /// Neither the producers nor the group have a request in flight.
    Idle,
    Committed,
    /// Every partition with records ends after these offsets.
    Longer(Offsets),
    /// Nothing has arrived for a while, counted from this time at the earliest.
    Quiet(u64),
    /// The mirror has copied all that it is going to.
    CaughtUpOrStalled,
    BackupRead,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Effect {
    PauseClients,
    ResumeClients,
    StartMirror,
    /// Ends the setup if the probes have arrived, and otherwise sends them again. A mirror that starts
    /// at the end of the log misses the first ones.
    CheckProbes,
    ReportTranslation,
    MoveGroup,
    RecordResumed,
    RecordRecreation,
    RewindBackup,
    CompleteStep,
    End,
}

/// The last wait for the mirror and the final read of the backup, which are part of the heal phase.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ending {
    since_ns: u64,
    /// The last time at which the mirror may have been unable to work.
    unhealthy_ns: u64,
    pub is_done: bool,
}

impl MirrorWorkload {
    /// A mirror may look for new topics and groups only every ten minutes, so both exist before it starts.
    pub(super) fn plan_setup(&self, exists: bool) -> VecDeque<Task> {
        let create = (!exists).then_some(Task::Send(Order::CreateSource { may_exist: false }));
        let start = [Task::Do(Effect::StartMirror), Task::Do(Effect::CheckProbes)];
        let tasks = create.into_iter().chain(self.prepare());
        tasks.chain(start).collect()
    }

    /// Returns the tasks that prepare a new source topic: they write and delete the padding, write
    /// the unprocessed records, and wait until the group has committed.
    ///
    /// A recreated topic gets the unprocessed records again. Otherwise the mirror's position would
    /// be beyond the end of their partition, and the mirror could detect the recreation from that.
    fn prepare(&self) -> Vec<Task> {
        let padded_partitions = if self.padding > 0 {
            self.topic.partitions
        } else {
            0
        };
        let padding = (0..padded_partitions)
            .flat_map(|partition| [Order::Pad(partition), Order::DeletePadding(partition)]);
        let unprocessed = self.standstill.into_iter().flat_map(|partition| {
            let values = self.arrivals.unprocessed_values();
            values.map(move |value| Order::WriteUnprocessed { partition, value })
        });
        let commit = [
            Task::Do(Effect::ResumeClients),
            Task::Await(State::Committed),
        ];
        padding
            .chain(unprocessed)
            .map(Task::Send)
            .chain(commit)
            .collect()
    }

    /// Runs tasks until one sends a request or has to wait.
    pub(super) fn next_task(&mut self, cx: &mut Cx) -> Option<Call> {
        self.replan(cx);
        while let Some(task) = self.tasks.front().cloned() {
            match task {
                Task::Send(order) => {
                    let call = self.call(&order, cx);
                    if call.is_none() {
                        self.steps
                            .report_obstacle(format!("{order:?}: the partition has no leader"), cx);
                    }
                    return call;
                }
                Task::Await(state) => {
                    if let Some(obstacle) = self.unmet(&state, cx) {
                        self.steps.report_obstacle(obstacle, cx);
                        return None;
                    }
                    self.tasks.pop_front();
                }
                Task::Do(effect) => {
                    self.tasks.pop_front();
                    self.apply(effect, cx);
                }
            }
        }
        None
    }

    /// Handles a reply, and returns whether the next request can follow at once.
    pub(super) fn task_reply(&mut self, reply: Reply, cx: &mut Cx) -> bool {
        let Some(Task::Send(order)) = self.tasks.pop_front() else {
            return false;
        };
        match self.complete(order, reply, cx) {
            Progress::Done => {}
            Progress::Continue(next) => self.tasks.push_front(Task::Send(next)),
            Progress::Retry(next, error) => {
                self.tasks.push_front(Task::Send(next));
                self.steps.report_obstacle(error, cx);
                return false;
            }
        }
        true
    }

    /// Replaces the tasks if the scenario asks for others, or if none are left. Every plan ends with an
    /// effect, so that the lane pauses before it repeats one.
    fn replan(&mut self, cx: &mut Cx) {
        let requested = self.steps.requested.take();
        if cx.phase() == Phase::Heal {
            self.plan_ending(cx);
        } else if let Some(action) = requested {
            self.tasks = self.plan(action, cx).into();
            self.tasks.push_back(Task::Do(Effect::CompleteStep));
        } else if self.tasks.is_empty() && self.startup_ns.is_none() {
            self.plan_probes(cx);
        } else if self.tasks.is_empty() {
            self.tasks = self.read_translation().into();
            self.tasks.push_back(Task::Do(Effect::ReportTranslation));
        }
    }

    fn plan(&self, action: MirrorAction, cx: &mut Cx) -> Vec<Task> {
        match action {
            MirrorAction::Failover => {
                let partitions = self.backup.remote_partitions().into_iter();
                let writes =
                    partitions.map(|partition| Task::Send(Order::WriteToBackup(partition)));
                std::iter::once(Task::Do(Effect::PauseClients))
                    .chain(writes)
                    .collect()
            }
            MirrorAction::MoveGroup => {
                let pause = vec![Task::Do(Effect::PauseClients)];
                [
                    pause,
                    self.read_translation(),
                    vec![Task::Do(Effect::MoveGroup)],
                ]
                .concat()
            }
            MirrorAction::ReadBackup => vec![
                Task::Await(State::Quiet(cx.now_ns)),
                Task::Do(Effect::RewindBackup),
                Task::Await(State::BackupRead),
            ],
            MirrorAction::TrimSource => self.plan_trim(cx),
            MirrorAction::RecreateSource => {
                let recreate = vec![
                    Task::Do(Effect::PauseClients),
                    Task::Await(State::Idle),
                    Task::Do(Effect::RecordRecreation),
                    Task::Send(Order::DeleteSource),
                    Task::Send(Order::CreateSource { may_exist: false }),
                ];
                let grow = vec![Task::Await(State::Longer(self.group.ends.clone()))];
                [recreate, self.prepare(), grow].concat()
            }
        }
    }

    /// A deletion is recorded first, because it may be applied without a response.
    fn plan_trim(&self, cx: &mut Cx) -> Vec<Task> {
        let mut tasks = Vec::new();
        for (&partition, &offset) in &self.group.committed {
            let key = key(&self.topic.name, partition);
            cx.record(SourceTrimmed { key, offset }.to_op());
            tasks.push(Task::Send(Order::Trim(partition, offset)));
        }
        tasks
    }

    fn plan_probes(&mut self, cx: &Cx) {
        let missing =
            (0..cx.settings.partitions).filter(|partition| !self.arrivals.has_probe(*partition));
        self.tasks = missing
            .map(|partition| Task::Send(Order::Probe(partition)))
            .collect();
        self.tasks.push_back(Task::Do(Effect::CheckProbes));
    }

    fn read_translation(&self) -> Vec<Task> {
        let synced = match self.translation.coordinator {
            Some(_) => Order::ReadSyncedOffsets,
            None => Order::FindCoordinator,
        };
        let topics = self
            .backup
            .topics()
            .filter(|topic| Checkpoint::is_topic(topic));
        let checkpoints = topics.map(|topic| Order::ReadCheckpoints(topic.to_owned()));
        checkpoints.chain([synced]).map(Task::Send).collect()
    }

    /// If the clusters do not recover, the run ends without the final read of the backup.
    fn plan_ending(&mut self, cx: &Cx) {
        let limit_ns = self.stall_ns() + cx.settings.settle_limit_ms * MS;
        let Some(ending) = &mut self.ending else {
            self.ending = Some(Ending {
                since_ns: cx.now_ns,
                unhealthy_ns: cx.now_ns,
                is_done: false,
            });
            self.tasks = VecDeque::from([
                Task::Await(State::CaughtUpOrStalled),
                Task::Do(Effect::RewindBackup),
                Task::Await(State::BackupRead),
                Task::Do(Effect::End),
            ]);
            return;
        };
        let is_healthy = self.log.is_idle()
            && cx.stats.active_faults == 0
            && !cx.cluster.is_under_replicated()
            && self.backup.is_current();
        if !is_healthy {
            ending.unhealthy_ns = cx.now_ns;
        }
        if cx.now_ns > ending.since_ns.max(self.arrivals.latest_ns) + limit_ns {
            ending.is_done = true;
            self.tasks.clear();
        }
    }

    fn stall_ns(&self) -> u64 {
        STALL_NS_MIN.max(STALL_STARTUPS * self.startup_ns.unwrap_or(0))
    }

    /// Describes what is in the way, unless the run is in `state`.
    fn unmet(&self, state: &State, cx: &Cx) -> Option<String> {
        let quiet_ns = |since_ns: u64| cx.now_ns - since_ns.max(self.arrivals.latest_ns);
        let (holds, obstacle) = match state {
            State::Idle => (
                self.log.is_idle() && !self.is_busy[Lane::Group as usize],
                "a send has no result yet",
            ),
            State::Committed => (
                !self.group.committed.is_empty(),
                self.group
                    .last_error
                    .as_deref()
                    .unwrap_or("the group has not committed"),
            ),
            State::Longer(before) => (
                (0..cx.settings.partitions)
                    .all(|partition| self.group.ends.get(&partition) > before.get(&partition)),
                "the new topic is not yet longer than the old one",
            ),
            // A mirror that writes in large batches may hold records back, so wait longer than its
            // longest pause so far.
            State::Quiet(since_ns) => (
                quiet_ns(*since_ns) >= self.arrivals.pause_ns_max + QUIET_NS,
                "the backup is still growing",
            ),
            State::CaughtUpOrStalled => {
                let limit_ns = if self.arrivals.has_ends() {
                    QUIET_NS
                } else {
                    self.stall_ns()
                };
                let is_complete = self.log.is_idle() && self.arrivals.is_complete();
                let has_stopped = self
                    .ending
                    .is_some_and(|ending| quiet_ns(ending.unhealthy_ns) >= limit_ns);
                (
                    self.backup.is_read() || is_complete || has_stopped,
                    "the mirror is behind",
                )
            }
            State::BackupRead => (
                self.backup.is_read(),
                "a partition of the backup cannot be read",
            ),
        };
        (!holds).then(|| obstacle.to_owned())
    }

    fn apply(&mut self, effect: Effect, cx: &mut Cx) {
        match effect {
            Effect::PauseClients => self.log.set_paused(true),
            Effect::ResumeClients => self.resume_clients(),
            Effect::StartMirror => {
                self.started_ns = Some(cx.now_ns);
                cx.start_instances();
            }
            Effect::CheckProbes => self.check_probes(cx),
            Effect::ReportTranslation => {
                // A mirror that starts at the end of the log has not copied the unprocessed records.
                let mut partitions = Vec::from_iter(0..cx.settings.partitions);
                if self.arrivals.has_unprocessed() {
                    partitions.extend(self.standstill);
                }
                let covers = |offsets: &Offsets| {
                    partitions
                        .iter()
                        .all(|partition| offsets.contains_key(partition))
                };
                self.steps.has_checkpoints = covers(&self.translation.checkpoints);
                self.steps.has_synced_offsets = covers(&self.translation.synced);
            }
            Effect::MoveGroup => self.move_group(cx),
            Effect::RecordResumed => cx.record(GroupResumed {}.to_op()),
            Effect::RecordRecreation => cx.record(SourceRecreated {}.to_op()),
            Effect::RewindBackup => self.backup.rewind(),
            Effect::CompleteStep => self.steps.obstacle = None,
            Effect::End => {
                self.ending = self.ending.map(|ending| Ending {
                    is_done: true,
                    ..ending
                })
            }
        }
    }

    /// Without padding, the group starts at the first offset.
    fn resume_clients(&mut self) {
        if self.padding == 0 {
            for partition in 0..self.topic.partitions {
                self.group.start_at(partition, 0);
            }
        }
        self.log.set_paused(false);
    }

    fn check_probes(&mut self, cx: &mut Cx) {
        let has_all =
            (0..cx.settings.partitions).all(|partition| self.arrivals.has_probe(partition));
        if !has_all {
            return;
        }
        let Some(remote_topic) = self.backup.remote_topic.clone() else {
            return;
        };
        self.startup_ns = self.started_ns.map(|ns| cx.now_ns - ns);
        let unprocessed = self.standstill.map(|_| self.arrivals.unprocessed_values());
        let found = MirrorFound {
            primary: cx
                .settings
                .brokers()
                .map(|broker| broker.name.clone())
                .collect(),
            replicas: self.backup.replicas(&remote_topic),
            remote_topic,
            group: self.group.id.clone(),
            unprocessed: unprocessed.into_iter().flatten().collect(),
            record_keys: self.format.keys,
        };
        cx.record(found.to_op());
    }

    fn move_group(&mut self, cx: &mut Cx) {
        let remote = self.backup.remote_topic.as_deref().unwrap_or_default();
        let named = |topic: &str, offsets: &Offsets| {
            let offsets = offsets.iter();
            offsets
                .map(|(partition, offset)| (key(topic, *partition), *offset))
                .collect()
        };
        let moved = GroupMoved {
            committed: named(&self.topic.name, &self.group.committed),
            synced: named(remote, &self.translation.synced),
            checkpoints: named(remote, &self.translation.checkpoints),
        };
        cx.record(moved.to_op());
        if !moved.translated().is_empty() {
            self.tasks.push_front(Task::Do(Effect::RecordResumed));
        }
        for (&partition, &offset) in self.translation.offsets() {
            self.tasks
                .push_front(Task::Send(Order::ResumeGroup(partition, offset)));
        }
    }
}
