//! Tests which requests count as asking for a feature that the broker lacks.

use bytes::Bytes;
use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::{
    AlterConfigsRequest, ApiKey, CreatePartitionsRequest, CreateTopicsRequest, DeleteGroupsRequest,
    DeleteRecordsRequest, GroupId, TopicName,
};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::requests::frame;
use crate::kafka::api::Api;
use crate::kafka::decode::{self, Decoded};
use crate::kafka::{MissingFeature, encode};

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

/// Returns the kind and name of each feature that the request lacks.
fn missing(request: Bytes) -> String {
    let features = match decode::request(request, &|_| None) {
        Ok((header, decoded)) => MissingFeature::in_request(&header, &decoded),
        Err(error) => Vec::from_iter(MissingFeature::in_error(&error)),
    };
    let each = features
        .iter()
        .map(|feature| format!("{:?} {}", feature.kind, feature.name));
    Vec::from_iter(each).join(", ")
}

fn delete_records(topic: &'static str) -> DeleteRecordsRequest {
    let topic = DeleteRecordsTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partitions(vec![DeleteRecordsPartition::default()]);
    DeleteRecordsRequest::default().with_topics(vec![topic])
}

#[test]
fn apis_and_versions_count_unless_they_are_negotiated_or_optional() {
    for (key, version, expected) in [
        (0, 2, "RemovedVersion Produce version 2"),
        (1, 3, "RemovedVersion Fetch version 3"),
        (9, 8, "Version OffsetFetch version 8"),
        (17, 1, "Api SaslHandshake"),
        (47, 0, "Api OffsetDelete"),
        (18, 99, ""),
        (71, 0, ""),
        (255, 0, ""),
    ] {
        let header = vec![0, key, 0, version, 0, 0, 0, 1, 0xff, 0xff];
        assert_eq!(missing(header.into()), expected);
    }
    let purge = delete_records("app-counts-repartition");
    assert_eq!(missing(frame(ApiKey::DeleteRecords, 2, &purge)), "");
}

#[test]
fn apis_that_clients_can_do_without_are_not_advertised() {
    let is_advertised =
        |key: ApiKey| Api::advertised().any(|(advertised, _, _)| advertised == key as i16);
    assert!(is_advertised(ApiKey::OffsetDelete));
    for key in [
        ApiKey::ConsumerGroupDescribe,
        ApiKey::DescribeCluster,
        ApiKey::DescribeTopicPartitions,
        ApiKey::GetTelemetrySubscriptions,
        // `kafka-topics.sh --describe` uses it if it can.
        ApiKey::ListPartitionReassignments,
    ] {
        assert!(!is_advertised(key), "{key:?}");
    }
}

#[test]
fn a_topic_setting_counts_unless_it_is_supported_or_simply_invalid() {
    for (name, value, expected) in [
        ("flush.ms", "1", "TopicSetting flush.ms"),
        ("a\nb", "1", "TopicSetting a\\nb"),
        (
            "max.message.bytes",
            "10000000",
            "TopicSetting max.message.bytes=10000000",
        ),
        ("max.message.bytes", "2000000", ""),
        ("segment.bytes", "10000000", ""),
        ("cleanup.policy", "burn", ""),
    ] {
        let setting = CreatableTopicConfig::default()
            .with_name(text(name))
            .with_value(Some(text(value)));
        let topic = CreatableTopic::default().with_configs(vec![setting]);
        let request = CreateTopicsRequest::default().with_topics(vec![topic]);
        assert_eq!(missing(frame(ApiKey::CreateTopics, 7, &request)), expected);
    }
}

/// Checks in every version that the response names the request's item, which is `orders`.
fn assert_refused(key: ApiKey, body: &impl Encodable) {
    let api = Api::from_key(key as i16).unwrap();
    for version in (0..9).filter(|version| api.supports(*version)) {
        let request = frame(key, version, body);
        assert_eq!(missing(request.clone()), format!("Api {key:?}"));
        let Ok((header, Decoded::Unsupported(request))) = decode::request(request, &|_| None)
        else {
            panic!("{key:?} version {version} was not refused")
        };
        let response = encode::refusal(&header, request).unwrap();
        assert!(String::from_utf8_lossy(&response).contains("orders"));
    }
}

#[test]
fn refused_admin_requests_get_an_error_for_each_item() {
    assert_refused(ApiKey::DeleteRecords, &delete_records("orders"));
    let topic = CreatePartitionsTopic::default().with_name(TopicName(text("orders")));
    let request = CreatePartitionsRequest::default().with_topics(vec![topic; 2]);
    assert_refused(ApiKey::CreatePartitions, &request);
    let resource = AlterConfigsResource::default()
        .with_resource_name(text("orders"))
        .with_configs(vec![AlterableConfig::default()]);
    let request = AlterConfigsRequest::default().with_resources(vec![resource; 2]);
    assert_refused(ApiKey::AlterConfigs, &request);
    let request = DeleteGroupsRequest::default().with_groups_names(vec![GroupId(text("orders"))]);
    assert_refused(ApiKey::DeleteGroups, &request);
}
