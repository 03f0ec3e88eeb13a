//! Converts history operations to streaming events.

use plimsoll_checkers_core::coverage::failed_restart;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::events::{
    FaultEvent, FaultPhase, HarnessFailed, InstanceExit, MissingFeature, ProducerFailed,
    ScenarioIncomplete, Settled, Stopped, TopicChange, TopicDeleted, TopicWrite,
};
use plimsoll_checkers_core::history::{Observation, Op, OpError, OpType, Process};

use super::event::{Event, EventKind, FetchResponse};
use super::{LogStream, NO_PARTITION, client_number};

impl LogStream {
    /// Processes one operation. Unsupported operations, such as transactions, raise a suspicion.
    ///
    /// # Errors
    /// Returns an error if the index does not increase, if the process cannot invoke an operation
    /// now, or if a completion does not match its open operation.
    pub fn push(&mut self, op: &Op) -> Result<(), OpError> {
        self.advance(op.index, op.time)?;
        let Process::Client(process) = op.process else {
            self.nemesis(op);
            return Ok(());
        };
        let sends = op.value.sends();
        match op.f.as_str() {
            "send" | "barrier" if sends.len() == 1 => self.push_send(op, process),
            "poll" if op.value.polls() && op.reads.len() <= 1 => self.push_poll(op, process),
            "poll" if op.kind != OpType::Ok => self.push_poll(op, process),
            _ => {
                self.require_full_check("an operation that is not a single send or poll");
                Ok(())
            }
        }
    }

    fn push_send(&mut self, op: &Op, process: u64) -> Result<(), OpError> {
        let Some(send) = op.value.sends().first() else {
            return Ok(());
        };
        let event = Event {
            time: op.time,
            process: client_number(process),
            partition: self.partition(&send.key),
            kind: match op.kind {
                OpType::Invoke => EventKind::SendInvoked,
                OpType::Ok => EventKind::SendOk,
                OpType::Fail => EventKind::SendFailed,
                OpType::Info => EventKind::SendUnknown,
            },
            acks: op.acks.and_then(|acks| i8::try_from(acks).ok()),
            barrier: op.f == "barrier",
            any_replica: false,
            location: self.location(op.client.as_deref()),
            producer: self.producers.lookup(process, op.client.as_deref()),
            attempts: op
                .attempts
                .as_ref()
                .map_or(1, |attempts| attempts.len().min(65_535) as u16),
            value: send.value,
            offset: send.offset.unwrap_or(-1),
        };
        self.collect((op.index, &event, op.node.as_deref()), None);
        self.step(&event, op.index)
    }

    fn push_poll(&mut self, op: &Op, process: u64) -> Result<(), OpError> {
        let fetch = op.reads.iter().next();
        let mut event = Event {
            time: op.time,
            process: client_number(process),
            partition: fetch.map_or(NO_PARTITION, |(key, _)| self.partition(key)),
            kind: match op.kind {
                OpType::Invoke => EventKind::ReadInvoked,
                OpType::Ok => EventKind::ReadOk,
                OpType::Fail | OpType::Info => EventKind::ReadFailed,
            },
            acks: None,
            barrier: fetch.is_some_and(|(_, info)| info.is_final),
            any_replica: fetch.is_some_and(|(_, info)| info.any_replica),
            location: self.location(op.client.as_deref()),
            producer: None,
            attempts: 1,
            value: 0,
            offset: -1,
        };
        if op.kind != OpType::Ok {
            self.collect((op.index, &event, None), None);
            return self.step(&event, op.index);
        }
        // A rebalance during the poll may have moved its position.
        let known_fetch = if op.extra.contains_key("rebalance-log") {
            None
        } else {
            fetch
        };
        let Some((key, info)) = known_fetch else {
            self.require_full_check("a read without a known fetch offset");
            event.kind = EventKind::ReadFailed;
            return self.step(&event, op.index);
        };
        let response = FetchResponse {
            from: info.from,
            hw: info.hw,
            replica: info.replica,
            incarnation: info.incarnation,
            leader_epoch: info.leader_epoch,
            is_final: info.is_final,
        };
        let polled = op.value.polled();
        if polled.is_some_and(|polled| polled.keys().any(|other| other != key)) {
            self.require_full_check("an operation that is not a single send or poll");
        }
        let records = polled
            .and_then(|polled| polled.get(key))
            .map_or(&[][..], Vec::as_slice);
        let line = (op.index, &event, op.node.as_deref());
        self.collect(line, Some((&response, records)));
        self.step_read(&event, op.index, &response, records)
    }

    fn keep_status(&mut self, op: &Op) {
        let was_injected = |op: &Op| match FaultEvent::from_op(op)?.phase {
            FaultPhase::Installed { .. } => Some(true),
            FaultPhase::Skipped { .. } => Some(false),
            FaultPhase::Started | FaultPhase::Healed { .. } => None,
        };
        let outcome = was_injected(op);
        let is_alike = |kept: &Op| kept.f == op.f && was_injected(kept) == outcome;
        if (Stopped::is(op) || outcome.is_some()) && !self.status_ops.iter().any(is_alike) {
            self.status_ops.push(op.clone());
        }
    }

    fn nemesis(&mut self, op: &Op) {
        self.keep_status(op);
        if ScenarioIncomplete::is(op) {
            self.require_full_check("a scenario that did not finish");
        }
        if failed_restart(op).is_some() {
            self.require_full_check("a node that did not restart");
        }
        if MissingFeature::is(op) {
            self.require_full_check("a request for a feature that the broker lacks");
        }
        if HarnessFailed::is(op) {
            self.require_full_check("a run in which the harness failed");
        }
        if TopicDeleted::is(op)
            || TopicChange::from_op(op).is_some_and(|change| change.ends_topic())
        {
            self.require_full_check("a topic that was deleted");
        }
        if InstanceExit::from_op(op).is_some_and(|exit| exit.is_crash()) {
            self.require_full_check("a client that crashed");
        }
        if ProducerFailed::is(op) {
            self.require_full_check("a producer that reported a fatal error");
        }
        if TopicWrite::is(op) {
            self.require_full_check("topics that change");
        }

        self.cluster.observe(op, &mut self.tally.acks);
        if let Some(result) = Settled::from_op(op) {
            self.cluster.settled = Some((op.time, result.settled));
            for (key, left) in result.replicas_left {
                let number = self.partition(&key);
                if let Some(partition) = self.partitions.get_mut(number as usize) {
                    partition.replication_factor = Some(left);
                }
            }
            if !result.two_leaders.is_empty() {
                self.suspect(
                    Some(Anomaly::TwoLeaders),
                    "",
                    op.index,
                    "a broker claims leadership in an old epoch",
                );
            }
        }
    }
}
