//! Runs scenarios against two single-node clusters and a mirror, all in memory.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use plimsoll_checkers::history::{Header, History, Op};
use plimsoll_checkers::{Anomaly, AnyVerdict, Validity, check_all};
use plimsoll_engine::session::{
    Command, Driver, Event, FaultStep, InstanceEvent, NodeReport, Placement, ReplicaReport, Role,
    Session, plan_clients,
};
use plimsoll_kafka_client::messages::groups::GroupRequest;
use plimsoll_kafka_client::messages::records::{LogEntry, LogSlice};
use plimsoll_kafka_client::messages::{
    BrokerMetadata, ClusterMetadata, Fetched, Metadata, PartitionMetadata,
};
use plimsoll_nemesis::faults::{Fault, FaultKind, TargetRole, TargetSelector};
use plimsoll_nemesis::inject::VerifiedFault;
use plimsoll_nemesis::schedule::script::{
    Action, Condition, MirrorAction, MirrorState, Step, Wait,
};
use plimsoll_nemesis::schedule::{Script, StepSource};

use super::*;
use crate::log::{SendMode, SendPolicy};

const PARTITIONS: i32 = 2;
/// One more stays empty, and the group stands still on the last.
const TOPIC_PARTITIONS: i32 = PARTITIONS + 2;
const MIRROR: &str = "app-1";
const REMOTE: &str = "copied";

#[derive(Clone, Default)]
struct Log {
    start: i64,
    values: Vec<i64>,
}

impl Log {
    fn end(&self) -> i64 {
        self.values.len() as i64
    }

    fn read(&self, from: i64) -> Vec<(i64, i64)> {
        let all = (0..).zip(self.values.iter().copied());
        all.skip(from as usize).collect()
    }
}

/// Both nodes have the id 1.
#[derive(Default)]
struct Node {
    logs: [Log; TOPIC_PARTITIONS as usize],
    committed: BTreeMap<i32, i64>,
    /// Whether its records have lost their keys.
    lacks_keys: bool,
}

fn format(has_keys: bool) -> RecordFormat {
    RecordFormat {
        keys: if has_keys { NonZeroU32::new(8) } else { None },
        ..RecordFormat::default()
    }
}

fn broker() -> BrokerMetadata {
    let (host, port) = (String::new(), 0);
    BrokerMetadata { id: 1, host, port }
}

fn partitions() -> Vec<PartitionMetadata> {
    let partition = |partition| PartitionMetadata {
        partition,
        leader: 1,
        ..PartitionMetadata::default()
    };
    (0..TOPIC_PARTITIONS).map(partition).collect()
}

impl Node {
    fn log(&mut self, partition: i32) -> &mut Log {
        &mut self.logs[partition as usize]
    }

    fn append(&mut self, partition: i32, values: Vec<i64>) -> Response {
        let offset = self.log(partition).end();
        self.log(partition).values.extend(values);
        Response::Produced { code: 0, offset }
    }

    fn respond(&mut self, request: Request) -> Response {
        match request {
            Request::OnTopic(_, request) => self.respond(*request),
            Request::Metadata => Response::Metadata(Metadata {
                partitions: partitions(),
                ..Metadata::default()
            }),
            Request::Cluster { .. } => Response::Cluster(ClusterMetadata {
                brokers: vec![broker()],
                topics: [(REMOTE.to_owned(), partitions())].into(),
                ..ClusterMetadata::default()
            }),
            Request::DeleteTopic => {
                *self = Self::default();
                Response::TopicDeleted { code: 0 }
            }
            Request::CreateTopic(_) => Response::TopicCreated {
                code: 0,
                message: String::new(),
            },
            Request::Produce(produce) => self.append(produce.partition, vec![produce.value]),
            Request::ProduceBatch(produce) => {
                self.append(produce.partition, vec![0; produce.records.len()])
            }
            Request::DeleteRecords(partition, offset) => {
                let log = self.log(partition);
                log.start = if offset < 0 { log.end() } else { offset };
                let log_start = log.start;
                Response::RecordsDeleted { code: 0, log_start }
            }
            Request::LogStart(partition) => {
                Response::Offsets(vec![(partition, self.log(partition).start)])
            }
            Request::Fetch(fetch) => self.fetch(&fetch),
            Request::FetchLog(fetch) => self.fetch_log(&fetch),
            Request::Group(request) => Response::Group(self.coordinate(request)),
            other => panic!("{other:?}"),
        }
    }

    fn fetch(&mut self, fetch: &Fetch) -> Response {
        let log = self.log(fetch.partition);
        Response::Fetched {
            code: i16::from(!(log.start..=log.end()).contains(&fetch.offset)),
            fetched: Fetched {
                high_watermark: log.end(),
                log_start: log.start,
                records: log.read(fetch.offset),
                next_offset: log.end(),
                ..Fetched::default()
            },
        }
    }

    fn fetch_log(&mut self, fetch: &Fetch) -> Response {
        let format = format(!self.lacks_keys);
        let log = self.log(fetch.partition);
        let entries = log.read(fetch.offset).into_iter().map(|(offset, value)| {
            let (transaction, record) = (None, format.record(value));
            (
                offset,
                LogEntry::Record {
                    transaction,
                    record,
                },
            )
        });
        Response::Log(LogSlice {
            high_watermark: log.end(),
            next_offset: log.end(),
            entries: entries.collect(),
            ..LogSlice::default()
        })
    }

    fn coordinate(&mut self, request: GroupRequest) -> GroupResponse {
        match request {
            GroupRequest::FindCoordinator(_) => GroupResponse::Coordinator(broker()),
            GroupRequest::Offsets { .. } => {
                GroupResponse::Offsets(self.committed.clone().into_iter().collect())
            }
            GroupRequest::Commit { offsets, .. } => {
                self.committed.extend(offsets);
                GroupResponse::Committed
            }
            other => panic!("{other:?}"),
        }
    }
}

#[derive(Default)]
struct Sites {
    primary: Node,
    backup: Node,
    has_started_mirror: bool,
    /// The target of the active kill.
    down: Option<String>,
    /// The source offset of each record in each partition of the backup.
    origins: BTreeMap<i32, Vec<i64>>,
    /// Whether the mirror commits the source's offsets on the backup as they are.
    skips_translation: bool,
    /// Whether it commits the ends of the backup's logs, so long ago that the group has passed them.
    translates_to_end: bool,
    /// Once it has copied this many records of a partition, it only translates offsets.
    stalls_after: Option<usize>,
    /// Whether it translates as if it had copied every record that the group has processed.
    extrapolates: bool,
    /// A partition for which it commits nothing.
    untranslated: Option<i32>,
    /// If set, it fetches every record at once, but writes only this often.
    flush_interval_ms: Option<u64>,
}

impl Sites {
    fn is_primary_down(&self) -> bool {
        self.down.as_deref() == Some("n1")
    }

    fn mirror(&mut self, now_ms: u64) {
        let is_due = match self.flush_interval_ms {
            Some(interval_ms) => now_ms.is_multiple_of(interval_ms),
            None => self.down.is_none(),
        };
        for partition in (0..TOPIC_PARTITIONS).filter(|_| self.has_started_mirror && is_due) {
            let (source, origins) = (
                self.primary.log(partition),
                self.origins.entry(partition).or_default(),
            );
            let position = origins.last().map_or(0, |last| last + 1).max(source.start);
            let start = source.start;
            if self.stalls_after.is_none_or(|count| origins.len() < count) {
                for (offset, value) in source.read(position) {
                    origins.push(offset);
                    self.backup.log(partition).values.push(value);
                }
            }
            let committed = self.primary.committed[&partition];
            let translated = if self.skips_translation {
                committed
            } else if self.extrapolates {
                committed - start
            } else {
                origins.iter().filter(|origin| **origin < committed).count() as i64
            };
            if self.translates_to_end {
                let end = self.backup.log(partition).end();
                self.backup.committed.entry(partition).or_insert(end);
            } else if self.untranslated != Some(partition) {
                self.backup.committed.insert(partition, translated);
            }
        }
    }

    fn poll(&self) -> Event {
        let replica = |partition| ReplicaReport {
            topic: "log".to_owned(),
            partition,
            role: "leader".to_owned(),
            leader: 1,
            isr: vec![1],
            replicas: vec![1],
            ..ReplicaReport::default()
        };
        let report = (!self.is_primary_down()).then(|| NodeReport {
            node_id: 1,
            partitions: (0..TOPIC_PARTITIONS).map(replica).collect(),
            ..NodeReport::default()
        });
        Event::Node { node: 0, report }
    }

    fn execute(&mut self, command: Command, backup_clients: &[ClientId]) -> Option<Event> {
        Some(match command {
            Command::Send {
                client, request, ..
            } => {
                let request: Request = *request.downcast().unwrap();
                let reply = match backup_clients.contains(&client) {
                    true => Ok(self.backup.respond(request)),
                    false if self.is_primary_down() => Err(ClientError::Failed("down".to_owned())),
                    false => Ok(self.primary.respond(request)),
                };
                Event::reply(client, reply)
            }
            Command::StartInstances => {
                self.has_started_mirror = true;
                Event::Instance(InstanceEvent {
                    instance: MIRROR.to_owned(),
                    is_spare: false,
                    incarnation: 1,
                    exit: None,
                })
            }
            Command::Inject { planned, view } => {
                let targets = planned.fault.selector().resolve(&view).unwrap();
                self.down = targets.first().cloned();
                let step = FaultStep::Installed(VerifiedFault {
                    targets,
                    ..VerifiedFault::default()
                });
                let id = planned.id;
                Event::Fault { id, step }
            }
            Command::Heal { id } => {
                self.down = None;
                let (started, report) = Default::default();
                let step = FaultStep::Healed { started, report };
                Event::Fault { id, step }
            }
            Command::WakeAt(_) => return None,
            other => panic!("{other:?}"),
        })
    }
}

fn node(name: &str) -> NodeInfo {
    NodeInfo {
        name: name.to_owned(),
        id: 1,
        is_broker: true,
        ..NodeInfo::default()
    }
}

fn settings() -> SessionSettings {
    let mut clients = plan_clients(4, Placement::Everywhere, 1);
    clients.retain(|client| client.role == Role::Producer);
    SessionSettings {
        seed: 1,
        topic: "log".to_owned(),
        partitions: PARTITIONS,
        nodes: vec![node("n1")],
        clients,
        rate: 100.0,
        time_limit_ms: 100_000,
        setup_limit_ms: 20_000,
        settle_limit_ms: 10_000,
    }
}

fn config() -> MirrorConfig {
    let log = LogConfig {
        topic: NewTopic {
            name: "log".to_owned(),
            partitions: TOPIC_PARTITIONS,
            replication_factor: 1,
            configs: Vec::new(),
            broker_racks: Vec::new(),
        },
        topic_exists: false,
        gets_first_id_alone: false,
        behavior: crate::log::ClientBehavior::EAGER,
        send: SendPolicy {
            mode: SendMode::Direct,
            acks: -1,
            retries: 0,
            idempotent: false,
            request_timeout_ms: 1000,
            format: format(true),
        },
        starts_settled: true,
        client_rack: None,
    };
    MirrorConfig {
        log,
        backup: vec![node("b1")],
        padding: 1000,
    }
}

fn script(actions: Vec<Action>) -> Script {
    let start = [
        wait(Condition::Mirror(MirrorState::CaughtUp)),
        wait(Condition::Acknowledged(200)),
    ];
    let steps = start
        .into_iter()
        .chain(actions)
        .enumerate()
        .map(|(number, action)| Step {
            number: number.to_string(),
            action,
        });
    Script::new(StepSource::Listed(steps.collect()))
}

/// Runs the steps in ticks of 5 ms. The mirror copies every 300 ms.
fn run(mut sites: Sites, actions: Vec<Action>) -> AnyVerdict {
    let workload = MirrorWorkload::new(config(), &settings());
    let backup_clients = workload.backup_clients();
    let mut session = Session::new(workload, settings(), script(actions));
    let (mut ops, mut events, mut commands) = (Vec::new(), Vec::new(), Vec::new());
    for now_ms in (0..200_000).step_by(5) {
        events.push(Event::Timer);
        if now_ms % 300 == 0 {
            sites.mirror(now_ms);
            events.push(sites.poll());
        }
        for event in events.drain(..) {
            session.step(now_ms * MS, event, &mut commands);
        }
        for command in commands.drain(..) {
            match command {
                Command::Record(op) => ops.push(Op {
                    index: ops.len() as u64,
                    time: now_ms * MS,
                    ..*op
                }),
                Command::Finished => {
                    let mut header = Header::new("test", 1);
                    session.describe(&mut header);
                    let history = History::new(Some(header), ops).unwrap();
                    return check_all(&session.checkers(), &history).unwrap();
                }
                other => events.extend(sites.execute(other, &backup_clients)),
            }
        }
    }
    panic!("the run does not end");
}

fn wait(condition: Condition) -> Action {
    Action::Wait(Wait {
        condition,
        partition: None,
        timeout: None,
        is_optional: false,
    })
}

fn kill(role: TargetRole) -> Action {
    Action::Inject {
        fault: Fault::on_nodes(FaultKind::Kill, TargetSelector::new(role, 0)).unwrap(),
        name: None,
        lasts: None,
        is_optional: false,
    }
}

fn failover() -> Vec<Action> {
    vec![
        wait(Condition::Mirror(MirrorState::OffsetsSynced)),
        kill(TargetRole::All),
        Action::Mirror(MirrorAction::Failover),
        Action::Mirror(MirrorAction::MoveGroup),
        Action::Mirror(MirrorAction::ReadBackup),
    ]
}

fn while_stopped(action: Option<MirrorAction>) -> Vec<Action> {
    let mut steps = vec![kill(TargetRole::App), wait(Condition::Acknowledged(200))];
    steps.extend(action.map(Action::Mirror));
    steps.push(Action::Heal(None));
    steps.push(wait(Condition::Mirror(MirrorState::CaughtUp)));
    steps
}

#[test]
fn a_mirror_that_catches_up_loses_nothing() {
    let verdict = run(Sites::default(), while_stopped(None));
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.totals().lost_acked, Some(0));
}

#[test]
fn a_failover_is_measured() {
    let verdict = run(Sites::default(), failover());
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert!(verdict.totals().unavailable_ms < verdict.totals().reads_unavailable_ms);
}

#[test]
fn offsets_that_are_not_translated_skip_records() {
    let sites = Sites {
        skips_translation: true,
        ..Sites::default()
    };
    assert_eq!(
        run(sites, failover()).violations(),
        [Anomaly::SkippedRecord]
    );
}

#[test]
fn stale_offsets_at_the_end_of_the_backup_skip_records() {
    let sites = Sites {
        translates_to_end: true,
        ..Sites::default()
    };
    assert_eq!(
        run(sites, failover()).violations(),
        [Anomaly::SkippedRecord]
    );
}

#[test]
fn only_a_mirror_that_is_behind_shows_that_it_extrapolates_offsets() {
    for (stalls_after, extrapolates, violations) in [
        (None, true, &[][..]),
        (Some(350), false, &[][..]),
        (Some(350), true, &[Anomaly::SkippedRecord][..]),
    ] {
        let sites = Sites {
            stalls_after,
            extrapolates,
            ..Sites::default()
        };
        let mut steps = vec![
            wait(Condition::Mirror(MirrorState::OffsetsTranslated)),
            wait(Condition::Acknowledged(800)),
        ];
        steps.extend(failover());
        let verdict = run(sites, steps);
        assert_eq!(verdict.violations(), violations, "{verdict:#?}");
        assert_ne!(verdict.valid(), Validity::Unknown, "{verdict:#?}");
    }
}

#[test]
fn unprocessed_records_without_a_translated_offset_are_not_skipped() {
    let sites = Sites {
        untranslated: Some(TOPIC_PARTITIONS - 1),
        ..Sites::default()
    };
    // The wait for synced offsets would time out.
    let verdict = run(sites, failover().split_off(1));
    assert_eq!(verdict.valid(), Validity::Unknown, "{verdict:#?}");
    assert!(verdict.reason().unwrap().contains("translated no offset"));
}

#[test]
fn retention_overtakes_a_stopped_mirror() {
    let verdict = run(
        Sites::default(),
        while_stopped(Some(MirrorAction::TrimSource)),
    );
    assert_eq!(verdict.permitted(), [Anomaly::SourceGap]);
    assert!(verdict.reason().unwrap().contains("printed no log"));
}

#[test]
fn a_mirror_that_keeps_its_position_skips_the_start_of_a_recreated_topic() {
    let steps = while_stopped(Some(MirrorAction::RecreateSource));
    assert_eq!(
        run(Sites::default(), steps).violations(),
        [Anomaly::MirrorHole]
    );
}

#[test]
fn copies_without_their_keys_are_found() {
    let mut sites = Sites::default();
    sites.backup.lacks_keys = true;
    assert_eq!(
        run(sites, while_stopped(None)).violations(),
        [Anomaly::ChangedKey]
    );
}

#[test]
fn records_that_a_mirror_has_yet_to_flush_are_not_lost() {
    let sites = Sites {
        flush_interval_ms: Some(9_000),
        ..Sites::default()
    };
    let verdict = run(sites, failover());
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:#?}");
    assert_eq!(verdict.totals().lost_acked, Some(0));
}
