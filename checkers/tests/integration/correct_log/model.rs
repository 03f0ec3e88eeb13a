//! A model of ISR replication with one partition on three nodes.

use plimsoll_checkers::guarantees::{Acks, FaultClasses, Flush, Guarantees, Replication, Settings};
use plimsoll_checkers::history::{
    Header, History, Op, OpType, Process, ReadInfo, SendMop, TopicInfo, Value,
};

use crate::rng::Rng;

pub const KEY: &str = "log-0";
pub const NODES: usize = 3;

#[derive(Clone, Default)]
struct Replica {
    /// (leader epoch, value) by offset.
    log: Vec<(i32, i64)>,
    hw: usize,
    /// This node's view of the leader epoch, which can be stale.
    epoch: i32,
    leader: usize,
    down: bool,
    partitioned: bool,
    incarnation: u64,
}

struct PendingSend {
    process: u64,
    value: i64,
    offset: usize,
    node: usize,
    epoch: i32,
}

pub struct Model {
    rng: Rng,
    acks: Acks,
    bug: bool,
    nodes: Vec<Replica>,
    epoch: i32,
    /// The least that a follower needs to join the ISR: the log end of the leader when its epoch began,
    /// or its high watermark before it last restarted.
    join_offset: usize,
    leader: usize,
    isr: Vec<usize>,
    waiting: Vec<PendingSend>,
    ops: Vec<Op>,
    next_process: u64,
    next_value: i64,
    /// Position of each consumer.
    consumers: [usize; 3],
}

impl Model {
    pub fn new(seed: u64, acks: Acks, bug: bool) -> Self {
        let node = Replica {
            incarnation: 1,
            ..Replica::default()
        };
        Self {
            rng: Rng::new(seed),
            acks,
            bug,
            nodes: vec![node; NODES],
            epoch: 0,
            join_offset: 0,
            leader: 0,
            isr: vec![0, 1, 2],
            waiting: Vec::new(),
            ops: Vec::new(),
            next_process: 0,
            next_value: 0,
            consumers: [0; 3],
        }
    }

    fn record(&mut self, process: u64, kind: OpType, f: &str, value: Value) -> &mut Op {
        let mut op = Op::new(Process::Client(process), kind, f, value);
        op.index = self.ops.len() as u64;
        op.time = op.index * 1_000_000;
        self.ops.push(op);
        self.ops.last_mut().expect("just pushed")
    }

    fn process(&mut self) -> u64 {
        self.next_process += 1;
        self.next_process
    }

    pub fn run(mut self, steps: usize) -> History {
        self.observe();
        for _ in 0..steps {
            self.step();
        }
        self.settle();
        self.final_reads();
        let settings = settings(self.acks);
        let header = Header {
            guarantees: Guarantees::resolve(&settings, KILLS, false),
            topics: [(KEY.to_owned(), topic())].into(),
            ..Header::new("model", 0)
        };
        History::new(Some(header), self.ops).expect("a well-formed history")
    }

    fn step(&mut self) {
        match self.rng.below(100) {
            0..30 => self.send(),
            30..60 => self.fetch(),
            60..80 => self.poll(),
            80..84 => self.fault(),
            84..88 => self.recover(),
            88..92 => self.shrink_or_expand(),
            92..95 => self.elect(),
            _ => self.time_out(),
        }
        self.advance();
    }

    /// Sends a record to a node that considers itself the leader.
    fn send(&mut self) {
        let leaders: Vec<usize> = (0..NODES)
            .filter(|&n| !self.nodes[n].down && self.nodes[n].leader == n)
            .collect();
        if leaders.is_empty() {
            return;
        }
        let node = leaders[self.rng.below(leaders.len())];
        let (process, value) = (self.process(), self.next_value);
        self.next_value += 1;
        self.send_op(process, OpType::Invoke, value, None);
        if self.acks == Acks::All && self.isr.len() < 2 && node == self.leader {
            return self.send_op(process, OpType::Fail, value, None);
        }
        let replica = &mut self.nodes[node];
        let offset = replica.log.len();
        replica.log.push((replica.epoch, value));
        let epoch = replica.epoch;
        let lost_reply = self.rng.with_percent_chance(5);
        match self.acks {
            _ if lost_reply => self.send_op(process, OpType::Info, value, None),
            Acks::All if !self.bug => self.waiting.push(PendingSend {
                process,
                value,
                offset,
                node,
                epoch,
            }),
            _ => self.send_op(process, OpType::Ok, value, Some(offset)),
        }
    }

    fn send_op(&mut self, process: u64, kind: OpType, value: i64, offset: Option<usize>) {
        let offset = offset.map(|offset| offset as i64);
        let key = KEY.to_owned();
        let acks = if self.acks == Acks::All { -1 } else { 1 };
        let mops = Value::Send(vec![SendMop { key, offset, value }]);
        self.record(process, kind, "send", mops).acks = Some(acks);
    }

    /// Lets a connected follower update its epoch, truncate to the common prefix and fetch records.
    fn fetch(&mut self) {
        let node = self.rng.below(NODES);
        if node == self.leader || !self.connected(node) || !self.connected(self.leader) {
            return;
        }
        let leader = self.nodes[self.leader].clone();
        let batch_size = 1 + self.rng.below(4);
        let replica = &mut self.nodes[node];
        replica.epoch = self.epoch;
        replica.leader = self.leader;
        let same = replica
            .log
            .iter()
            .zip(&leader.log)
            .take_while(|(a, b)| a == b)
            .count();
        replica.log.truncate(same);
        replica
            .log
            .extend(leader.log.iter().skip(same).take(batch_size));
        replica.hw = leader.hw.min(replica.log.len());
    }

    fn connected(&self, node: usize) -> bool {
        !self.nodes[node].down && !self.nodes[node].partitioned
    }

    /// Advances the leader's high watermark and acknowledges the sends below it.
    fn advance(&mut self) {
        let min_log_end = self
            .isr
            .iter()
            .map(|&n| self.common_prefix(n))
            .min()
            .unwrap_or(0);
        let enough = self.isr.len() >= 2 || self.acks != Acks::All;
        let leader = &mut self.nodes[self.leader];
        if enough && !leader.down {
            leader.hw = leader.hw.max(min_log_end.min(leader.log.len()));
        }
        let (hw, epoch, at) = (leader.hw, self.epoch, self.leader);
        let waiting = std::mem::take(&mut self.waiting);
        for send in waiting {
            if send.node == at && send.epoch == epoch && send.offset < hw {
                self.send_op(send.process, OpType::Ok, send.value, Some(send.offset));
            } else {
                self.waiting.push(send);
            }
        }
    }

    /// Returns the length of the prefix that `node` shares with the leader's log.
    fn common_prefix(&self, node: usize) -> usize {
        let leader = &self.nodes[self.leader].log;
        self.nodes[node]
            .log
            .iter()
            .zip(leader)
            .take_while(|(a, b)| a == b)
            .count()
    }

    fn poll(&mut self) {
        let (consumer, node) = (self.rng.below(3), self.rng.below(NODES));
        let from = self.consumers[consumer];
        let process = self.process();
        self.begin_poll(process, from).client = Some(format!("r{consumer}"));
        if self.nodes[node].down || from > self.nodes[node].log.len() {
            self.record(process, OpType::Fail, "poll", Value::Poll(None));
            return;
        }
        let max_records = 1 + self.rng.below(6);
        let next = self.read(process, node, from, max_records, false);
        self.consumers[consumer] = next;
    }

    fn begin_poll(&mut self, process: u64, from: usize) -> &mut Op {
        let op = self.record(process, OpType::Invoke, "poll", Value::Poll(None));
        let request = ReadInfo {
            from: from as i64,
            ..ReadInfo::default()
        };
        op.reads.insert(KEY.to_owned(), request);
        op
    }

    /// Completes a read and returns the next fetch offset.
    fn read(
        &mut self,
        process: u64,
        node: usize,
        from: usize,
        max_records: usize,
        is_final: bool,
    ) -> usize {
        let replica = &self.nodes[node];
        let to = replica.hw.min(from + max_records).max(from);
        let records = (from..to).map(|o| (o as i64, replica.log[o].1)).collect();
        let info = ReadInfo {
            from: from as i64,
            hw: replica.hw as i64,
            log_start: 0,
            replica: node as i32,
            incarnation: replica.incarnation,
            // A follower's watermark may fall when it learns of an epoch.
            leader_epoch: if replica.leader == node {
                replica.epoch
            } else {
                -1
            },
            is_final,
            ..ReadInfo::default()
        };
        let op = self.record(
            process,
            OpType::Ok,
            "poll",
            Value::Poll(Some([(KEY.to_owned(), records)].into_iter().collect())),
        );
        op.reads.insert(KEY.to_owned(), info);
        op.node = Some(format!("n{node}"));
        to
    }

    fn fault(&mut self) {
        let node = self.rng.below(NODES);
        if self.rng.with_percent_chance(50) {
            self.nodes[node].partitioned = true;
        } else {
            self.nodes[node].down = true;
        }
    }

    fn recover(&mut self) {
        let node = self.rng.below(NODES);
        let replica = &mut self.nodes[node];
        if replica.down {
            replica.incarnation += 1;
            if node == self.leader {
                // Kafka starts a new epoch here, so a follower cannot join the ISR at a stale watermark.
                self.join_offset = self.join_offset.max(replica.hw);
            }
            // The checkpointed high watermark can be stale.
            replica.hw = replica.hw.saturating_sub(self.rng.below(3));
        }
        let replica = &mut self.nodes[node];
        (replica.down, replica.partitioned) = (false, false);
        if node == self.leader {
            replica.leader = node;
        }
    }

    fn shrink_or_expand(&mut self) {
        let node = self.rng.below(NODES);
        if node == self.leader || !self.connected(self.leader) {
            return;
        }
        // A new leader's watermark may lie below what was committed before it.
        let caught_up = self.common_prefix(node)
            >= self.nodes[self.leader].hw.max(self.join_offset)
            && self.nodes[node].epoch == self.epoch
            && self.connected(node);
        if self.isr.contains(&node) {
            let lags = !self.connected(node)
                || self.common_prefix(node) < self.nodes[self.leader].log.len();
            if lags {
                self.isr.retain(|&member| member != node);
            }
        } else if caught_up {
            self.isr.push(node);
        }
    }

    /// Moves leadership to a live member of the ISR.
    fn elect(&mut self) {
        if self.connected(self.leader) && !self.rng.with_percent_chance(20) {
            return;
        }
        let live: Vec<usize> = self
            .isr
            .iter()
            .copied()
            .filter(|&n| n != self.leader && self.connected(n))
            .collect();
        if live.is_empty() {
            return;
        }
        let chosen = live[self.rng.below(live.len())];
        let old = self.leader;
        self.epoch += 1;
        self.join_offset = self.nodes[chosen].log.len();
        self.leader = chosen;
        if !self.connected(old) {
            self.isr.retain(|&member| member != old);
        } else {
            // The old leader steps down immediately, and truncates on its next fetch.
            self.nodes[old].leader = chosen;
            self.nodes[old].epoch = self.epoch;
        }
        self.nodes[chosen].leader = chosen;
        self.nodes[chosen].epoch = self.epoch;
        self.observe();
    }

    /// Records the current leader, as the monitor would.
    fn observe(&mut self) {
        let state = serde_json::json!({"key": KEY, "role": "leader", "leader": self.leader, "leader_epoch": self.epoch, "isr": self.isr});
        let report =
            serde_json::json!({"node": format!("n{}", self.leader), "partitions": [state]});
        self.record(0, OpType::Info, "observe", Value::Other(report))
            .process = Process::Nemesis;
    }

    /// Times out a random pending send.
    fn time_out(&mut self) {
        if self.waiting.is_empty() {
            return;
        }
        let index = self.rng.below(self.waiting.len());
        let send = self.waiting.swap_remove(index);
        self.send_op(send.process, OpType::Info, send.value, None);
    }

    fn settle(&mut self) {
        for node in 0..NODES {
            (self.nodes[node].down, self.nodes[node].partitioned) = (false, false);
        }
        let leader = self.leader;
        self.nodes[leader].leader = leader;
        while !self.waiting.is_empty() {
            self.time_out();
        }
        let process = self.process();
        let barrier = |offset| {
            let key = KEY.to_owned();
            Value::Send(vec![SendMop {
                key,
                offset,
                value: -1,
            }])
        };
        self.record(process, OpType::Invoke, "barrier", barrier(None))
            .acks = Some(-1);
        let offset = self.nodes[leader].log.len();
        self.nodes[leader].log.push((self.epoch, -1));
        self.isr = vec![0, 1, 2];
        let leader_log = self.nodes[leader].log.clone();
        for node in 0..NODES {
            self.nodes[node].log.clone_from(&leader_log);
            self.nodes[node].hw = leader_log.len();
        }
        self.record(process, OpType::Ok, "barrier", barrier(Some(offset as i64)))
            .acks = Some(-1);
    }

    fn final_reads(&mut self) {
        for node in 0..NODES {
            let end = self.nodes[node].log.len();
            let mut from = 0;
            while from < end {
                let process = self.process();
                self.begin_poll(process, from);
                from = self.read(process, node, from, 7, true);
            }
        }
    }
}

const KILLS: FaultClasses = FaultClasses {
    process: true,
    disk: false,
    only_unsynced: false,
    forced_election: false,
};

fn topic() -> TopicInfo {
    TopicInfo {
        replication_factor: NODES as u16,
        ..TopicInfo::default()
    }
}

pub fn settings(acks: Acks) -> Settings {
    Settings {
        acks,
        min_insync: if acks == Acks::All { 2 } else { 1 },
        replication_factor: NODES as u16,
        unclean_elections: false,
        flush: Flush::Never,
        elr: false,
        idempotent: false,
        retries: 0,
        max_in_flight: None,
        mode: Replication::Isr,
    }
}
