//! Follows one request through the proxy, and reports it when it arrives and when it ends.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use bytes::Bytes;
use plimsoll_checkers::history::request_log::{Api, Fields, Request as Entry, Response};
use plimsoll_engine::mutex::lock;

use super::messages::{self, AskedPart, Part};
use super::scope::{READS, WITHOUT_RESPONSE};
use super::shared::Shared;
use crate::frame::decode;
use crate::request::Request;
use crate::request_log::{Records, RequestEvent, RequestPart, Stage};

/// The last fetch offset of each partition on a connection. An incremental fetch does not repeat it
/// (KIP-227).
pub(super) type FetchOffsets = Arc<Mutex<BTreeMap<String, i64>>>;

/// A request that has not ended yet. Dropping it reports its end, with whatever is known by then.
pub(crate) struct Recording {
    shared: Arc<Shared>,
    fetch_offsets: FetchOffsets,
    sent: Instant,
    /// When its client's connection was closed, if the request outlives that.
    abandoned_ns: Option<u64>,
    /// Whether the client got a response.
    is_answered: bool,
    /// What its entries share.
    common: Entry,
    entries: Vec<RequestPart>,
    /// The parts of a read. Each becomes an entry only if the response has something for it.
    asked: Vec<Part>,
    /// The client gets the broker's own response unless a fault replaces it, so that is decoded only once.
    last_response: Option<DecodedResponse>,
}

struct DecodedResponse {
    frame: Bytes,
    parts: Vec<Part>,
}

impl Recording {
    /// Reports the arrival of a request, which has no `parts` if it could not be decoded.
    pub(super) fn begin(
        shared: Arc<Shared>,
        fetch_offsets: FetchOffsets,
        common: Entry,
        sent: Instant,
        parts: Option<Vec<AskedPart>>,
    ) -> Self {
        let mut recording = Self {
            shared,
            fetch_offsets,
            sent,
            abandoned_ns: None,
            is_answered: false,
            common,
            entries: Vec::new(),
            asked: Vec::new(),
            last_response: None,
        };
        match parts {
            Some(parts) => recording.add_asked(parts),
            None => recording.mark_unreadable(),
        }
        recording.report(Stage::Sent, recording.entries.clone());
        // The report above says that the request may have been forwarded, because it is the only
        // entry if the run ends before the request does. From here on, track whether the request
        // really is forwarded.
        recording.common.is_forwarded = false;
        recording.update(None, |entry| entry.is_forwarded = false);
        recording
    }

    fn add_asked(&mut self, parts: Vec<AskedPart>) {
        let api = self.common.api;
        if READS.contains(&api) || self.shared.scope.has_only_failures(api) {
            self.asked = parts.into_iter().map(|asked| asked.part).collect();
        } else if api != Api::Metadata || self.is_metadata_due() {
            for AskedPart { part, records } in parts {
                self.add(part.partition, part.fields, records);
            }
        }
        if api == Api::Fetch {
            let offset = |part: &Part| part.partition.clone().zip(part.fields.offset);
            lock(&self.fetch_offsets).extend(self.asked.iter().filter_map(offset));
        }
    }

    fn is_metadata_due(&self) -> bool {
        self.shared.scope.has_every_request()
            || lock(&self.shared.metadata).admit_request(&self.common.client, self.sent)
    }

    /// Returns whether a broker may have received one of its records in an earlier request.
    pub fn is_retry(&self) -> bool {
        let mut entries = self.entries.iter();
        entries.any(|entry| self.shared.was_forwarded(&entry.request))
    }

    /// Returns what is known of it so far.
    pub fn parts(&self) -> Vec<RequestPart> {
        self.entries.clone()
    }

    /// Returns whether there is more to record once the request has been forwarded.
    pub fn awaits_response(&self) -> bool {
        let has_no_acks = |entry: &RequestPart| entry.request.fields.acks == Some(0);
        let api = self.common.api;
        let is_noted = !WITHOUT_RESPONSE.contains(&api) || self.shared.scope.has_only_failures(api);
        is_noted && !self.entries.iter().any(has_no_acks)
    }

    /// Notes that the request may reach the broker.
    pub fn forwarded(&mut self) {
        self.forward_except(&[]);
    }

    /// Notes that the request may reach the broker, without the partitions in the response `errors`.
    pub fn partly_forwarded(&mut self, request: &Request, errors: &Bytes) {
        let rejected =
            messages::response_parts(self.common.api, request, errors, &self.shared.names);
        self.forward_except(&rejected.unwrap_or_default());
    }

    fn forward_except(&mut self, rejected: &[Part]) {
        self.common.is_forwarded = true;
        for entry in self.entries.iter_mut().map(|entry| &mut entry.request) {
            if rejected
                .iter()
                .all(|part| part.partition != entry.partition)
            {
                entry.is_forwarded = true;
                self.shared.note_forwarded(entry);
            }
        }
    }

    /// Notes that a fault closes the client's connection, and will send the request later.
    pub fn held(&mut self) {
        self.forwarded();
        self.abandoned_ns = Some(self.elapsed_ns());
    }

    /// Notes that a held request is now sent to the broker.
    pub fn released(&mut self) {
        let time_ns = self.elapsed_ns();
        self.update(None, |entry| entry.released_ns = Some(time_ns));
    }

    /// Notes the response of the broker.
    pub fn responded(&mut self, request: &Request, frame: &Bytes) {
        self.note(request, frame, |entry| &mut entry.response);
    }

    /// Ends the request with the response that the client is about to get. Call it before the
    /// response is sent, because the client may ask for a check of the history as soon as it has
    /// the response.
    pub fn received(mut self, request: &Request, frame: &Bytes) {
        self.is_answered = true;
        let original = self.last_response.as_ref().map(|last| last.frame.clone());
        self.note(request, frame, |entry| &mut entry.received);
        if self.common.api == Api::Metadata {
            self.add_metadata_changes(request, original.as_ref().unwrap_or(frame), frame);
        }
    }

    /// Adds what the Metadata response `received` tells the client for the first time, or else the
    /// errors that a fault has repeated.
    fn add_metadata_changes(&mut self, request: &Request, original: &Bytes, received: &Bytes) {
        let version = request.version;
        let (Some(original), Some(received)) =
            (decode(original, version), decode(received, version))
        else {
            return;
        };
        let time_ns = self.elapsed_ns();
        let mut filter = lock(&self.shared.metadata);
        let originals = Vec::from_iter(filter.topics(&original).into_values().flatten());
        // A topic has no part of its own unless it has an error.
        let success = Part::default();
        let mut parts = filter.changes(&self.common.client, &received);
        if parts.is_empty() && self.shared.scope.has_every_failure() {
            let told = filter.topics(&received).into_values().flatten();
            parts.extend(told.filter(|part| part.code != 0 && !originals.contains(part)));
        }
        for part in parts {
            let original = originals
                .iter()
                .find(|other| other.partition == part.partition);
            let request = Entry {
                response: Some(response(original.unwrap_or(&success), time_ns)),
                received: Some(response(&part, time_ns)),
                partition: part.partition,
                ..self.common.clone()
            };
            let records = Records::None;
            self.entries.push(RequestPart { request, records });
        }
    }

    /// Puts each part of the response in `frame` into the `field` of its entry.
    fn note(
        &mut self,
        request: &Request,
        frame: &Bytes,
        field: fn(&mut Entry) -> &mut Option<Response>,
    ) {
        let Some(parts) = self.response_parts(request, frame) else {
            return self.mark_unreadable();
        };
        let time_ns = self.elapsed_ns();
        for part in &parts {
            // A Metadata request without an entry was left out on purpose.
            if self.common.api != Api::Metadata && !self.has_entry(part) {
                let fields = self.asked_fields(part);
                self.add(part.partition.clone(), fields, Records::None);
            }
            self.update(part.partition.as_ref(), |entry| {
                *field(entry) = Some(response(part, time_ns));
            });
        }
        let frame = frame.clone();
        self.last_response = Some(DecodedResponse { frame, parts });
    }

    fn response_parts(&mut self, request: &Request, frame: &Bytes) -> Option<Vec<Part>> {
        if let Some(last) = self.last_response.take()
            && last.frame.as_ptr_range() == frame.as_ptr_range()
        {
            return Some(last.parts);
        }
        let mut parts =
            messages::response_parts(self.common.api, request, frame, &self.shared.names)?;
        if parts.is_empty() && self.entries.is_empty() && self.shared.scope.has_every_request() {
            parts.push(Part::default());
        }
        Some(parts)
    }

    /// A part without a partition concerns all entries.
    fn has_entry(&self, part: &Part) -> bool {
        let mut entries = self.entries.iter();
        entries.any(|entry| part.partition.is_none() || entry.request.partition == part.partition)
    }

    /// Returns what the request said about the partition of a `part` of its response.
    fn asked_fields(&self, part: &Part) -> Fields {
        if let Some(asked) = self
            .asked
            .iter()
            .find(|asked| asked.partition == part.partition)
        {
            return asked.fields.clone();
        }
        let mut fields = Fields::default();
        if let (Api::Fetch, Some(partition)) = (self.common.api, &part.partition) {
            fields.offset = lock(&self.fetch_offsets).get(partition).copied();
        }
        fields
    }

    fn mark_unreadable(&mut self) {
        if self.entries.is_empty() {
            self.add(None, Fields::default(), Records::None);
        }
        self.update(None, |entry| entry.is_unreadable = true);
    }

    fn add(&mut self, partition: Option<String>, fields: Fields, records: Records) {
        let request = Entry {
            partition,
            fields,
            ..self.common.clone()
        };
        self.entries.push(RequestPart { request, records });
    }

    /// Changes the entry of `partition`, or else all of them.
    fn update(&mut self, partition: Option<&String>, change: impl Fn(&mut Entry)) {
        for entry in self.entries.iter_mut().map(|entry| &mut entry.request) {
            if partition.is_none() || partition == entry.partition.as_ref() {
                change(entry);
            }
        }
    }

    fn elapsed_ns(&self) -> u64 {
        u64::try_from(self.sent.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    fn report(&self, stage: Stage, mut parts: Vec<RequestPart>) {
        if parts.is_empty() && self.shared.scope.has_every_request() {
            let (request, records) = (self.common.clone(), Records::None);
            parts.push(RequestPart { request, records });
        }
        self.shared.report(RequestEvent {
            id: self.common.id,
            stage,
            sent: self.sent,
            parts,
        });
    }
}

impl Drop for Recording {
    fn drop(&mut self) {
        if self.entries.is_empty() && !self.is_answered && self.shared.scope.has_every_failure() {
            self.add(None, Fields::default(), Records::None);
        }
        let ended_ns = self.abandoned_ns.unwrap_or_else(|| self.elapsed_ns());
        self.common.ended_ns = ended_ns;
        self.update(None, |entry| entry.ended_ns = ended_ns);
        let parts = std::mem::take(&mut self.entries);
        self.report(Stage::Ended, parts);
    }
}

fn response(part: &Part, time_ns: u64) -> Response {
    Response {
        time_ns,
        error: (part.code != 0).then_some(part.code),
        fields: part.fields.clone(),
    }
}
