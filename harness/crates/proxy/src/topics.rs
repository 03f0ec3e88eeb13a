//! Lets the brokers create the topics that an application expects to exist.
//!
//! In production, a topic for dead letters was created long ago. In a test it is missing, and a library such as
//! franz-go does not ask a broker to create it. Its failed sends would then look like a bug.
//!
//! A client may also look a topic up in order to create it with settings of its own. So only a second lookup
//! of the same topic gets `allow_auto_topic_creation`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, MetadataRequest, TopicName};
use plimsoll_engine::mutex::lock;

use super::request::Request;

/// This library's producer always lets a broker create its topic. Its consumers in Kafka Streams keep looking
/// up internal topics, which Streams is about to create.
const JAVA_CLIENT: &str = "apache-kafka-java";

/// The topics that one instance has looked up, on any connection.
pub(super) type LookedUp = Arc<Mutex<BTreeSet<TopicName>>>;

/// The lookups of one connection.
pub(super) struct TopicLookups {
    earlier: LookedUp,
    is_java: bool,
}

impl TopicLookups {
    pub fn new(earlier: LookedUp) -> Self {
        Self {
            earlier,
            is_java: false,
        }
    }

    /// Returns what the broker gets in place of `frame`, or `None` if that needs no change.
    pub fn rewrite(&mut self, request: &Request, frame: &Bytes) -> Option<Bytes> {
        match request.api()? {
            ApiKey::ApiVersions => {
                let body = request.body::<ApiVersionsRequest>(frame)?;
                self.is_java |= body.client_software_name.as_str() == JAVA_CLIENT;
                None
            }
            ApiKey::Metadata if !self.is_java => {
                request.edit(frame, |body| self.allow_creation(body))
            }
            _ => None,
        }
    }

    /// Allows the creation of the topics in `lookup` if none of them is new. Returns whether it did.
    fn allow_creation(&self, lookup: &mut MetadataRequest) -> bool {
        let topics = lookup.topics.iter().flatten();
        let names = BTreeSet::from_iter(topics.filter_map(|topic| topic.name.clone()));
        if lookup.allow_auto_topic_creation || names.is_empty() {
            return false;
        }
        let mut earlier = lock(&self.earlier);
        lookup.allow_auto_topic_creation = names.is_subset(&earlier);
        earlier.extend(names);
        lookup.allow_auto_topic_creation
    }
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
    use kafka_protocol::protocol::{self, StrBytes};

    use super::*;

    fn send<R: protocol::Request>(
        lookups: &mut TopicLookups,
        version: i16,
        body: &R,
    ) -> Option<Bytes> {
        let frame = Request::parse(&[0; 8])
            .unwrap()
            .substitute(version, body)
            .unwrap();
        lookups.rewrite(&Request::parse(&frame).unwrap(), &frame)
    }

    fn may_create(lookups: &mut TopicLookups, topic: &'static str) -> bool {
        let name = TopicName(StrBytes::from_static_str(topic));
        let lookup = MetadataRequest::default()
            .with_topics(Some(vec![
                MetadataRequestTopic::default().with_name(Some(name)),
            ]))
            .with_allow_auto_topic_creation(false);
        send(lookups, 12, &lookup).is_some_and(|frame| {
            let sent = Request::parse(&frame)
                .unwrap()
                .body::<MetadataRequest>(&frame);
            sent == Some(lookup.with_allow_auto_topic_creation(true))
        })
    }

    #[test]
    fn the_second_lookup_of_a_topic_may_create_it() {
        let instance = LookedUp::default();
        assert!(!may_create(
            &mut TopicLookups::new(instance.clone()),
            "dead"
        ));
        let mut other_connection = TopicLookups::new(instance);
        assert!(may_create(&mut other_connection, "dead"));
        assert!(!may_create(&mut other_connection, "state"));
    }

    #[test]
    fn the_lookups_of_the_java_client_create_nothing() {
        let mut lookups = TopicLookups::new(LookedUp::default());
        let hello = ApiVersionsRequest::default().with_client_software_name(JAVA_CLIENT.into());
        assert_eq!(send(&mut lookups, 3, &hello), None);
        assert!(!may_create(&mut lookups, "state"));
        assert!(!may_create(&mut lookups, "state"));
    }
}
