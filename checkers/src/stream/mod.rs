//! The log checker as a stream: every condition of a correct log held against events as they go by.
//!
//! It answers one question, whether there is anything to explain, in memory for what is open and not
//! for what has passed. A run in which it finds nothing, and whose end it knows, is valid: it looks
//! for everything that [`crate::check`] looks for, and where it cannot tell without the whole history
//! (a foreign recorder, transactions, a log read in parts long afterwards) it says so, and the whole
//! must be judged. A suspicion names the anomaly and the op; the checkers of the whole explain it.
//!
//! It comes first wherever a log is judged, and is enough for a run without anomalies. It also serves a
//! long run that is to stop at its first violation, and large files.

mod answer;
mod client;
mod cluster;
mod event;
mod finish;
mod firsts;
mod floors;
mod lags;
mod offsets;
mod ops;
mod order;
mod partition;
mod places;
mod reader;
mod reads;
mod reigns;
mod replicas;
mod scan;
mod service;
mod tally;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeMap;

pub use answer::{Streamed, Suspicion};
pub use event::{Answer, Event, Kind};
pub use reader::StreamReader;

use self::client::{Client, Doing};
use self::cluster::Cluster;
use self::lags::{Lags, Poll};
use self::partition::{Partition, Trouble};
use self::places::Places;
use self::reads::{Read, Shared};
use self::tally::Tally;
use self::values::Values;
use crate::facts::producers::ProducerInstances;
use crate::history::{Header, HistoryError, words};
use crate::promise::{Promise, Scope};

/// A read that did not say at its begin what it would read.
const NOWHERE: u32 = u32::MAX;
/// Processes that are followed from the first op on; each op allows a few more.
const PROCESSES: u64 = 1 << 12;

/// The stream's state.
pub struct LogStream {
    header: Option<Header>,
    keys: BTreeMap<String, u32>,
    names: Vec<String>,
    partitions: Vec<Partition>,
    places: Places,
    producers: ProducerInstances,
    clients: Vec<Client>,
    values: Values,
    tally: Tally,
    lags: Lags,
    cluster: Cluster,
    suspicions: Vec<Suspicion>,
    /// Events so far: the order in which ops begin and end.
    stamp: u64,
    index: Option<u64>,
    time: u64,
    /// Of the last line, which may lie before: a line that says none has this one.
    last_time: u64,
}

impl LogStream {
    /// A stream that has seen nothing but the header.
    pub fn new(header: Option<Header>) -> Self {
        let mut stream = Self {
            places: Places::new(header.as_ref()),
            producers: ProducerInstances::new(header.as_ref()),
            header,
            keys: BTreeMap::new(),
            names: Vec::new(),
            partitions: Vec::new(),
            clients: Vec::new(),
            values: Values::default(),
            tally: Tally::default(),
            lags: Lags::default(),
            cluster: Cluster::default(),
            suspicions: Vec::new(),
            stamp: 0,
            index: None,
            time: 0,
            last_time: 0,
        };
        if !stream.places.can_be_followed() {
            stream.give_up("more places than are followed");
        }
        match &stream.header {
            None => stream.give_up("a history without a header"),
            Some(header) if header.promise.linearizable_reads || header.promise.eventual => {
                stream.give_up("a promise about reads");
            }
            Some(_) => {}
        }
        stream
    }

    /// Everything suspicious so far, the first of each partition.
    pub fn suspicions(&self) -> &[Suspicion] {
        &self.suspicions
    }

    /// Whether a fault has taken hold.
    pub fn has_faults(&self) -> bool {
        !self.cluster.faults.windows.is_empty()
    }

    /// Whether nothing that follows can make the stream enough: a suspicion of the whole run, or one
    /// in every partition.
    pub fn is_given_up(&self) -> bool {
        let whole = |one: &Suspicion| one.key.is_empty();
        self.suspicions.iter().any(whole)
            || (!self.partitions.is_empty() && self.partitions.iter().all(|one| one.tainted))
    }

    /// The first suspicion that `promise` does not permit, if there is one. What needs the whole
    /// history is none.
    pub fn violation(&self, promise: &Promise) -> Option<&Suspicion> {
        // Where losses are permitted, offsets of lost records are used again, and only the whole can
        // tell that from anything worse.
        if promise.permits("lost-write", Scope::Any).is_some() {
            let sure = [
                "phantom-read",
                "G1a",
                "two-leaders",
                "int-nonmonotonic-poll",
            ];
            return self
                .suspicions
                .iter()
                .find(|one| one.anomaly.is_some_and(|a| sure.contains(&a)));
        }
        self.suspicions.iter().find(|one| {
            one.anomaly.is_some_and(|anomaly| {
                let scopes = [Scope::Any, Scope::Claims, Scope::Retried];
                scopes
                    .iter()
                    .all(|&scope| promise.permits(anomaly, scope).is_none())
            })
        })
    }

    /// Number of a partition by its key.
    pub fn partition(&mut self, key: &str) -> u32 {
        if let Some(&number) = self.keys.get(key) {
            return number;
        }
        let number = self.partitions.len() as u32;
        let topic = self
            .header
            .as_ref()
            .and_then(|header| header.topics.get(key));
        let replicas = topic.map_or(0, |topic| usize::from(topic.replication_factor));
        let mut partition = Partition::new(self.places.names.len());
        partition.replication_factor = (replicas > 0).then_some(replicas);
        partition.cleanup = topic.and_then(|topic| topic.cleanup);
        partition.barrier = topic.and_then(|topic| topic.barrier);
        self.keys.insert(key.to_owned(), number);
        self.names.push(key.to_owned());
        self.partitions.push(partition);
        number
    }

    /// Number of the place at which a client lives, which its events carry.
    #[inline]
    pub fn place(&self, client: Option<&str>) -> u8 {
        self.places.of(client)
    }

    /// Index and time of the line before.
    fn last(&self) -> Option<(u64, u64)> {
        self.index.map(|index| (index, self.last_time))
    }

    /// Index and time of a line; an index never falls.
    fn order(&mut self, index: u64, time: u64) -> Result<(), String> {
        if self.index.is_some_and(|before| index <= before) {
            let before = self.index.unwrap_or(0);
            return Err(format!("index {index} does not follow index {before}"));
        }
        if time < self.time {
            self.give_up("times that go back");
        }
        self.index = Some(index);
        self.time = time.max(self.time);
        self.last_time = time;
        Ok(())
    }

    /// Takes one event that is no ok read.
    #[inline]
    pub fn step(&mut self, event: &Event, index: u64) -> Result<(), String> {
        self.stamp += 1;
        if event.process as usize >= self.clients.len() && !self.follow(event.process) {
            return Ok(());
        }
        match event.kind {
            Kind::SendInvoked | Kind::ReadInvoked => self.begin(event, index),
            Kind::SendOk | Kind::SendFailed | Kind::SendUnknown => self.end_send(event, index),
            Kind::ReadFailed | Kind::ReadOk => self.fail_read(event, index),
        }
    }

    /// Makes room for a process, unless its number is beyond all bounds: memory follows what was seen,
    /// not the numbers in it.
    #[cold]
    fn follow(&mut self, process: u32) -> bool {
        if u64::from(process) >= PROCESSES + 8 * self.stamp || process > values::MAX_PROCESSES {
            self.give_up("a process number beyond all bounds");
            return false;
        }
        self.clients.resize(process as usize + 1, Client::IDLE);
        true
    }

    #[inline]
    fn begin(&mut self, event: &Event, index: u64) -> Result<(), String> {
        let client = &mut self.clients[event.process as usize];
        if client.doing != Doing::Nothing {
            return Err(cannot_begin(event.process, client.doing));
        }
        let sends = event.kind == Kind::SendInvoked;
        client.doing = match sends {
            true => Doing::Sending,
            false => Doing::Reading,
        };
        client.partition = event.partition;
        client.value = event.value;
        client.placed = -1;
        client.barrier = event.barrier;
        client.unasked = event.acks == Some(0);
        client.place = event.place;
        client.producer = event.producer.filter(|_| !event.barrier);
        client.began = self.stamp;
        client.time = event.time;
        self.tally.attempted += u64::from(sends && !event.barrier);
        let Some(partition) = self.partitions.get_mut(event.partition as usize) else {
            self.give_up("reads that do not say at their begin what they will read");
            return Ok(());
        };
        client.floors = partition.floors;
        if partition.tainted {
            return Ok(());
        }
        if !sends {
            partition.begin_read(event);
            return Ok(());
        }
        if let Err(trouble) = partition.begin_send(event, &mut self.values) {
            self.taint(event.partition, index, trouble);
        }
        Ok(())
    }

    #[inline]
    fn end_send(&mut self, event: &Event, index: u64) -> Result<(), String> {
        let client = &mut self.clients[event.process as usize];
        if client.doing != Doing::Sending || client.barrier != event.barrier {
            return Err(cannot_end(event.process, client.doing));
        }
        if client.partition != event.partition || client.value != event.value {
            return Err("the completion's keys or values are not those of its invoke".to_owned());
        }
        client.doing = match event.kind {
            Kind::SendUnknown => Doing::Crashed,
            _ => Doing::Nothing,
        };
        if !event.barrier {
            match event.kind {
                Kind::SendOk if client.unasked => self.tally.unacknowledged += 1,
                Kind::SendOk => self.tally.acked(client.time, event.time),
                Kind::SendFailed => self.tally.failed += 1,
                _ => {}
            }
        }
        let Some(partition) = self.partitions.get_mut(event.partition as usize) else {
            return Ok(());
        };
        if !partition.tainted
            && let Err(trouble) =
                partition.end_send(event, client, &mut self.values, &mut self.tally)
        {
            self.taint(event.partition, index, trouble);
        }
        Ok(())
    }

    fn fail_read(&mut self, event: &Event, index: u64) -> Result<(), String> {
        let asked = self.end_read(event)?;
        let is_final = self.clients[event.process as usize].barrier;
        let Some(partition) = self.partitions.get_mut(asked as usize) else {
            return Ok(());
        };
        if !partition.tainted
            && let Err(trouble) = partition.refuse_read(event, asked, is_final)
        {
            self.taint(asked, index, trouble);
        }
        Ok(())
    }

    /// Ends the read of a process; the partition that it had asked for comes back.
    #[inline]
    fn end_read(&mut self, event: &Event) -> Result<u32, String> {
        let client = &mut self.clients[event.process as usize];
        if client.doing != Doing::Reading {
            return Err(cannot_end(event.process, client.doing));
        }
        client.doing = Doing::Nothing;
        Ok(client.partition)
    }

    /// Takes one ok read with its records.
    #[inline]
    pub fn step_read(
        &mut self,
        event: &Event,
        index: u64,
        answer: &Answer,
        records: &[(i64, i64)],
    ) -> Result<(), String> {
        self.stamp += 1;
        if event.process as usize >= self.clients.len() && !self.follow(event.process) {
            return Ok(());
        }
        let asked = self.end_read(event)?;
        self.tally.reads += 1;
        let Some(partition) = self.partitions.get_mut(event.partition as usize) else {
            return Ok(());
        };
        if partition.tainted {
            return Ok(());
        }
        let client = &self.clients[event.process as usize];
        let began_ns = client.time;
        let read = Read {
            process: event.process,
            number: event.partition,
            answer,
            records,
            began: client.began,
            ended: self.stamp,
            time: event.time,
            acked: client.floors.acked,
            key: client.floors.key,
            place: event.place,
        };
        let read = match asked == event.partition && client.place == event.place {
            true => partition.end_read(
                &read,
                &mut Shared {
                    clients: &mut self.clients,
                    values: &mut self.values,
                    tally: &mut self.tally,
                },
            ),
            false => Err(Trouble::Beyond("a read whose ends do not agree")),
        };
        match read {
            Ok(position) if !answer.is_final => self.lags.poll(
                &Poll {
                    process: event.process,
                    partition: event.partition,
                    position,
                    began: began_ns,
                    ended: event.time,
                },
                |number| &self.partitions[number as usize].firsts,
                |number| &self.names[number as usize],
            ),
            Ok(_) => {}
            Err(trouble) => self.taint(event.partition, index, trouble),
        }
        Ok(())
    }

    #[cold]
    fn taint(&mut self, number: u32, index: u64, trouble: Trouble) {
        let number = number as usize;
        self.partitions[number].tainted = true;
        let key = self.names[number].clone();
        match trouble {
            Trouble::Anomaly(anomaly, offset, value) => {
                let value = words::shown(value);
                let sentence = format!("{anomaly} in {key} at offset {offset} (value {value})");
                self.suspect(Some(anomaly), &key, index, &sentence);
            }
            Trouble::Beyond(what) => self.suspect(None, &key, index, what),
        }
    }

    #[cold]
    fn give_up(&mut self, what: &str) {
        let index = self.index.unwrap_or(0);
        if !self.suspicions.iter().any(|one| one.sentence == what) {
            self.suspect(None, "", index, what);
        }
    }

    fn suspect(&mut self, anomaly: Option<&'static str>, key: &str, op: u64, sentence: &str) {
        self.suspicions.push(Suspicion {
            anomaly,
            key: key.to_owned(),
            op,
            sentence: sentence.to_owned(),
        });
    }
}

fn cannot_begin(process: u32, doing: Doing) -> String {
    match doing {
        Doing::Crashed => format!("process {process} goes on after an indeterminate op"),
        _ => format!("process {process} begins an op while another of its ops is open"),
    }
}

fn cannot_end(process: u32, doing: Doing) -> String {
    match doing {
        Doing::Nothing | Doing::Crashed => {
            format!("process {process} completes an op that it has not begun")
        }
        _ => format!("process {process} completes another kind of op than its open one"),
    }
}

/// A process as the stream follows it; one beyond all bounds is given up by its number.
fn client_number(process: u64) -> u32 {
    u32::try_from(process).unwrap_or(u32::MAX)
}

/// An error of the stream at a line.
fn at_line(line: u64) -> impl Fn(String) -> HistoryError {
    move |reason| HistoryError::new(line, reason)
}
