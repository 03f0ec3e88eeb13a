//! Keeps the latest requests of a client library and their responses in memory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use plimsoll_checkers::explanation::{Api, Request as Entry, Response, Transcript};
use plimsoll_engine::mutex::lock;
use plimsoll_engine::system::Layout;

use super::frame::decode;
use super::messages::{self, Part};
use super::metadata_filter::MetadataFilter;
use super::request::Request;
use super::rules::Route;
use super::topic_names::TopicNames;

/// About 80 MB, and several times what a generated scenario sends.
const ENTRIES_MAX: usize = 100_000;
/// These change nothing, so they get entries only for the partitions in their responses.
const READS: [Api; 4] = [
    Api::Fetch,
    Api::ListOffsets,
    Api::OffsetFetch,
    Api::OffsetForLeaderEpoch,
];

/// Writes a transcript. Clones share it.
#[derive(Clone)]
pub struct Transcriber {
    origin: Instant,
    has_consumers: bool,
    names: TopicNames,
    metadata: Arc<Mutex<MetadataFilter>>,
    entries: Arc<Mutex<Entries>>,
}

/// Each entry has a number, which stays the same when older ones are dropped.
#[derive(Default)]
struct Entries {
    latest: VecDeque<Entry>,
    dropped: usize,
    has_undecoded: bool,
    /// By partition, the records of the latest entries that may have reached a broker.
    forwarded: BTreeMap<Option<String>, BTreeSet<i64>>,
}

impl Entries {
    fn push(&mut self, entry: Entry) -> usize {
        if self.latest.len() == ENTRIES_MAX {
            self.drop_oldest();
        }
        self.latest.push_back(entry);
        self.dropped + self.latest.len() - 1
    }

    fn drop_oldest(&mut self) {
        self.dropped += 1;
        if let Some(oldest) = self.latest.pop_front()
            && let Some(forwarded) = self.forwarded.get_mut(&oldest.partition)
        {
            for value in &oldest.fields.values {
                forwarded.remove(value);
            }
        }
    }

    fn get(&mut self, number: usize) -> Option<&mut Entry> {
        self.latest.get_mut(number.checked_sub(self.dropped)?)
    }

    fn forward(&mut self, number: usize) {
        let Some(entry) = self.get(number) else {
            return;
        };
        entry.is_forwarded = true;
        let (partition, values) = (entry.partition.clone(), entry.fields.values.clone());
        self.forwarded.entry(partition).or_default().extend(values);
    }

    /// Returns whether one of the entry's records has been forwarded.
    fn has_forwarded_record(&self, number: usize) -> bool {
        let position = number.checked_sub(self.dropped);
        let Some(entry) = position.and_then(|it| self.latest.get(it)) else {
            return false;
        };
        let mut values = entry.fields.values.iter();
        let forwarded = self.forwarded.get(&entry.partition);
        forwarded.is_some_and(|all| values.any(|it| all.contains(it)))
    }
}

impl Transcriber {
    pub fn new(origin: Instant, has_consumers: bool, layout: &Layout, names: TopicNames) -> Self {
        Self {
            origin,
            has_consumers,
            metadata: Arc::new(Mutex::new(MetadataFilter::new(layout, names.clone()))),
            names,
            entries: Arc::default(),
        }
    }

    pub fn transcript(&self) -> Transcript {
        let entries = lock(&self.entries);
        let mut requests = Vec::from_iter(entries.latest.iter().cloned());
        requests.sort_by_key(|it| it.sent_ns);
        Transcript {
            requests,
            has_gaps: entries.dropped > 0 || entries.has_undecoded,
        }
    }

    /// Notes a request, unless the transcript does not have its API.
    pub fn open(&self, route: &Route, request: &Request, frame: &Bytes) -> Option<OpenEntries> {
        let api = messages::api(request).filter(|it| self.has_consumers || !READS.contains(it))?;
        let parts = self.decoded(messages::request_parts(api, request, frame, &self.names));
        let mut open = OpenEntries {
            transcriber: self.clone(),
            common: Entry {
                sent_ns: self.time_ns(request.received),
                client: route.client.clone(),
                node: route.broker.clone(),
                api,
                ..Entry::default()
            },
            numbers: Vec::new(),
            asked: Vec::new(),
            last_response: None,
        };
        if READS.contains(&api) {
            open.asked = parts;
        } else if api != Api::Metadata
            || lock(&self.metadata).admit_request(&route.client, request.received)
        {
            parts.into_iter().for_each(|it| open.add(it));
        }
        Some(open)
    }

    fn decoded(&self, parts: Option<Vec<Part>>) -> Vec<Part> {
        lock(&self.entries).has_undecoded |= parts.is_none();
        let mut parts = parts.unwrap_or_default();
        for part in &mut parts {
            // A negative offset means that there is none.
            part.fields.offset = part.fields.offset.filter(|it| *it >= 0);
        }
        parts
    }

    fn time_ns(&self, time: Instant) -> u64 {
        let elapsed = time.saturating_duration_since(self.origin);
        u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX)
    }
}

/// The entries of a request that may still get a response.
pub struct OpenEntries {
    transcriber: Transcriber,
    /// What its entries share.
    common: Entry,
    /// The partition and number of each entry.
    numbers: Vec<(Option<String>, usize)>,
    /// The parts of a read.
    asked: Vec<Part>,
    /// The client gets the broker's own response unless a fault replaces it, so its parts are kept.
    last_response: Option<(Bytes, Vec<Part>)>,
}

impl OpenEntries {
    /// Notes that the request may reach the broker.
    pub fn forwarded(&mut self) {
        self.common.is_forwarded = true;
        let mut entries = lock(&self.transcriber.entries);
        for (_, number) in &self.numbers {
            entries.forward(*number);
        }
    }

    /// Notes that the request, which a fault has held, is now sent to the broker.
    pub fn released(&self) {
        let time_ns = self.transcriber.time_ns(Instant::now());
        self.update(None, |entry| entry.released_ns = Some(time_ns));
    }

    /// Returns whether a broker may have received one of its records in an earlier request.
    pub fn is_retry(&self) -> bool {
        let entries = lock(&self.transcriber.entries);
        let mut numbers = self.numbers.iter();
        numbers.any(|(_, number)| entries.has_forwarded_record(*number))
    }

    /// Notes the response of the broker.
    pub fn responded(&mut self, request: &Request, frame: &Bytes) {
        self.note(request, frame, |entry| &mut entry.response);
    }

    /// Notes the response that the client is about to get.
    pub fn received(&mut self, request: &Request, frame: &Bytes) {
        if self.common.api == Api::Metadata {
            self.add_changes(request, frame);
        }
        self.note(request, frame, |entry| &mut entry.received);
    }

    /// Adds what the Metadata response in `frame` tells the client for the first time.
    fn add_changes(&self, request: &Request, frame: &Bytes) {
        let original = self.last_response.as_ref().map_or(frame, |it| &it.0);
        let (Some(original), Some(received)) = (
            decode(original, request.version),
            decode(frame, request.version),
        ) else {
            return;
        };
        let time_ns = self.transcriber.time_ns(Instant::now());
        let mut filter = lock(&self.transcriber.metadata);
        let originals = Vec::from_iter(filter.topics(&original).into_values().flatten());
        // A topic has no part of its own unless it has an error.
        let success = Part::default();
        for part in filter.changes(&self.common.client, &received) {
            let original = originals.iter().find(|it| it.partition == part.partition);
            lock(&self.transcriber.entries).push(Entry {
                response: Some(response(original.unwrap_or(&success), time_ns)),
                received: Some(response(&part, time_ns)),
                partition: part.partition,
                ..self.common.clone()
            });
        }
    }

    fn note(
        &mut self,
        request: &Request,
        frame: &Bytes,
        field: fn(&mut Entry) -> &mut Option<Response>,
    ) {
        let (transcriber, api) = (&self.transcriber, self.common.api);
        let parts = match self.last_response.take() {
            Some((last, parts)) if last.as_ptr_range() == frame.as_ptr_range() => parts,
            _ => transcriber.decoded(messages::response_parts(
                api,
                request,
                frame,
                &transcriber.names,
            )),
        };
        let time_ns = transcriber.time_ns(Instant::now());
        for part in &parts {
            let has_entry = |(it, _): &(Option<String>, usize)| {
                part.partition.is_none() || *it == part.partition
            };
            // A Metadata request without an entry was left out on purpose.
            if api != Api::Metadata && !self.numbers.iter().any(has_entry) {
                let asked = self.asked.iter().find(|it| it.partition == part.partition);
                self.add(Part {
                    partition: part.partition.clone(),
                    fields: asked.map(|it| it.fields.clone()).unwrap_or_default(),
                    code: 0,
                });
            }
            self.update(part.partition.as_ref(), |entry| {
                *field(entry) = Some(response(part, time_ns))
            });
        }
        self.last_response = Some((frame.clone(), parts));
    }

    fn add(&mut self, part: Part) {
        let number = lock(&self.transcriber.entries).push(Entry {
            partition: part.partition.clone(),
            fields: part.fields,
            ..self.common.clone()
        });
        self.numbers.push((part.partition, number));
    }

    /// Changes the entry of `partition`, or else all of them.
    fn update(&self, partition: Option<&String>, change: impl Fn(&mut Entry)) {
        let mut entries = lock(&self.transcriber.entries);
        for (own, number) in &self.numbers {
            if (partition.is_none() || partition == own.as_ref())
                && let Some(entry) = entries.get(*number)
            {
                change(entry);
            }
        }
    }
}

fn response(part: &Part, time_ns: u64) -> Response {
    Response {
        time_ns,
        error: ResponseError::try_from_code(part.code).map(|it| (part.code, name(it))),
        fields: part.fields.clone(),
    }
}

/// Returns the name that Kafka's documentation uses, such as `REQUEST_TIMED_OUT`.
fn name(error: ResponseError) -> String {
    let mut name = String::new();
    for letter in error.to_string().chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}
