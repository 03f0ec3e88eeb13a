//! Reports the clients' requests that a check depends on, and the responses that reach them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use kafka_protocol::messages::{
    AlterConfigsRequest, ApiKey, DeleteTopicsResponse, IncrementalAlterConfigsRequest,
    ProduceRequest, ProduceResponse,
};
use plimsoll_checkers::history::events::RequestSent;
use plimsoll_spec::options::config_names::UNCLEAN_ELECTIONS;
use plimsoll_workloads::external::{Batch, Partition, Traffic};
use tokio::sync::mpsc::UnboundedSender;

use super::frame::decode;
use super::request::Request;

/// The `resource_type` of a topic in a request that alters configurations.
const TOPIC_RESOURCE: i8 = 2;
/// The requests that a client may send to any broker.
const DISCOVERY: [ApiKey; 4] = [
    ApiKey::ApiVersions,
    ApiKey::Metadata,
    ApiKey::FindCoordinator,
    ApiKey::InitProducerId,
];

#[derive(Clone)]
pub struct Recorder {
    traffic: UnboundedSender<Traffic>,
    next_id: Arc<AtomicU64>,
}

/// A request whose response matters.
pub enum OpenRequest {
    Produce(OpenProduce),
    DeleteTopics(Recorder),
}

/// A recorded request. Dropping it reports its results, of which there are none without a response.
pub struct OpenProduce {
    recorder: Recorder,
    id: u64,
    results: BTreeMap<Partition, (i16, i64)>,
}

impl Recorder {
    pub fn new(traffic: UnboundedSender<Traffic>) -> Self {
        Self {
            traffic,
            next_id: Arc::default(),
        }
    }

    /// Reports a request to `broker`. Returns it if its response matters.
    pub fn record(&self, broker: &str, request: &Request, frame: &Bytes) -> Option<OpenRequest> {
        let api = request.api()?;
        if !matches!(api, ApiKey::Produce | ApiKey::Fetch) {
            self.report(Traffic::Other(RequestSent {
                node: broker.to_owned(),
                is_discovery: DISCOVERY.contains(&api),
            }));
        }
        match api {
            ApiKey::Produce => match request.body(frame).and_then(batches) {
                Some((acks, batches)) => {
                    return self
                        .produce(broker, acks, batches)
                        .map(OpenRequest::Produce);
                }
                None => self.report(Traffic::Undecodable),
            },
            ApiKey::DeleteTopics => return Some(OpenRequest::DeleteTopics(self.clone())),
            ApiKey::Fetch => self.report(Traffic::Fetch(broker.to_owned())),
            ApiKey::AlterConfigs => {
                for it in request.body::<AlterConfigsRequest>(frame)?.resources {
                    let settings = it.configs.iter().map(|it| it.name.as_str());
                    self.report_election_switch(it.resource_type, &it.resource_name, settings);
                }
            }
            ApiKey::IncrementalAlterConfigs => {
                let body = request.body::<IncrementalAlterConfigsRequest>(frame)?;
                for it in body.resources {
                    let settings = it.configs.iter().map(|it| it.name.as_str());
                    self.report_election_switch(it.resource_type, &it.resource_name, settings);
                }
            }
            _ => {}
        }
        None
    }

    fn produce(&self, broker: &str, acks: i16, batches: Vec<Batch>) -> Option<OpenProduce> {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        self.report(Traffic::Request {
            id,
            node: broker.to_owned(),
            acks,
            batches,
        });
        let open = OpenProduce {
            recorder: self.clone(),
            id,
            results: BTreeMap::new(),
        };
        (acks != 0).then_some(open)
    }

    /// Reports a change of a resource's `settings` if it concerns unclean elections.
    fn report_election_switch<'a>(
        &self,
        resource_type: i8,
        name: &str,
        mut settings: impl Iterator<Item = &'a str>,
    ) {
        if settings.any(|it| it == UNCLEAN_ELECTIONS) {
            let topic = (resource_type == TOPIC_RESOURCE).then(|| name.to_owned());
            self.report(Traffic::ElectionSwitch(topic));
        }
    }

    /// Reports the deletions that succeeded. Only the monitor can tell what became of the others.
    fn report_deletions(&self, request: &Request, response: &Bytes) {
        let response = decode::<DeleteTopicsResponse>(response, request.version);
        let results = response.iter().flat_map(|it| &it.responses);
        let deleted = results.filter(|it| it.error_code == 0);
        for name in deleted.filter_map(|it| it.name.as_ref()) {
            self.report(Traffic::Deletion(name.to_string()));
        }
    }

    fn report(&self, traffic: Traffic) {
        // The receiver is gone only while the cluster stops.
        let _ = self.traffic.send(traffic);
    }
}

fn batches(request: ProduceRequest) -> Option<(i16, Vec<Batch>)> {
    let mut batches = Vec::new();
    for topic in request.topic_data {
        for data in topic.partition_data {
            batches.push(Batch::new(
                (topic.name.to_string(), data.index),
                &data.records?,
            )?);
        }
    }
    Some((request.acks, batches))
}

impl OpenRequest {
    /// Reports `response`. Call it before the client can see it, and ask for a check.
    pub fn complete(self, request: &Request, response: &Bytes) {
        match self {
            Self::Produce(produce) => produce.complete(request, response),
            Self::DeleteTopics(recorder) => recorder.report_deletions(request, response),
        }
    }
}

impl OpenProduce {
    fn complete(mut self, request: &Request, response: &Bytes) {
        let response = decode::<ProduceResponse>(response, request.version);
        for topic in response.iter().flat_map(|it| &it.responses) {
            for it in &topic.partition_responses {
                self.results.insert(
                    (topic.name.to_string(), it.index),
                    (it.error_code, it.base_offset),
                );
            }
        }
        if self.results.is_empty() {
            self.recorder.report(Traffic::Undecodable);
        }
    }
}

impl Drop for OpenProduce {
    fn drop(&mut self) {
        let results = std::mem::take(&mut self.results);
        self.recorder.report(Traffic::Response {
            id: self.id,
            results,
        });
    }
}
