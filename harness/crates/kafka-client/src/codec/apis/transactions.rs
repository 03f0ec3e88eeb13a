//! AddPartitionsToTxn, EndTxn, and the transactional forms of InitProducerId and Produce.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, EndTxnRequest, EndTxnResponse,
    TransactionalId,
};
use kafka_protocol::protocol::{Encodable, StrBytes};
use kafka_protocol::records;

use super::{Api, Versions, first, init_producer_id, produce, topic_name};
use crate::codec::framing::RequestContext;
use crate::codec::reader::{Malformed, Reader};
use crate::codec::response::message;
use crate::messages::Response;
use crate::messages::records::Record;
use crate::messages::transactions::{TransactionRequest, TransactionalProducer};

pub(crate) const VERSIONS: Versions = (0, 2);
const REPLICATION_TIMEOUT_MS: i32 = 10_000;

pub(crate) fn api(request: &TransactionRequest) -> Api {
    match request {
        TransactionRequest::Init(_) => Api::InitProducerId,
        TransactionRequest::AddPartition(..) => Api::AddPartitionsToTxn,
        TransactionRequest::Produce(..) => Api::Produce,
        TransactionRequest::Commit(_) | TransactionRequest::Abort(_) => Api::EndTxn,
    }
}

pub(crate) fn encode(
    request: &TransactionRequest,
    context: RequestContext<'_>,
    out: &mut BytesMut,
    version: i16,
) -> anyhow::Result<()> {
    match request {
        TransactionRequest::Init(name) => init_producer_id::request()
            .with_transactional_id(Some(transactional_id(name)))
            .encode(out, version),
        TransactionRequest::AddPartition(producer, partition) => {
            let topic = AddPartitionsToTxnTopic::default()
                .with_name(topic_name(context.topic))
                .with_partitions(vec![*partition]);
            AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(transactional_id(&producer.name))
                .with_v3_and_below_producer_id(producer.id.into())
                .with_v3_and_below_producer_epoch(producer.epoch)
                .with_v3_and_below_topics(vec![topic])
                .encode(out, version)
        }
        TransactionRequest::Produce(producer, partition, records) => {
            let batch = batch(producer, records, context.timestamp_ms)?;
            produce::with_batch(context.topic, *partition, batch)
                .with_transactional_id(Some(transactional_id(&producer.name)))
                .with_acks(-1)
                .with_timeout_ms(REPLICATION_TIMEOUT_MS)
                .encode(out, version)
        }
        TransactionRequest::Commit(producer) | TransactionRequest::Abort(producer) => {
            EndTxnRequest::default()
                .with_transactional_id(transactional_id(&producer.name))
                .with_producer_id(producer.id.into())
                .with_producer_epoch(producer.epoch)
                .with_committed(matches!(request, TransactionRequest::Commit(_)))
                .encode(out, version)
        }
    }
}

fn batch(
    producer: &TransactionalProducer,
    records: &[Record],
    timestamp_ms: i64,
) -> anyhow::Result<Bytes> {
    let header = |(name, value): &(String, Vec<u8>)| {
        (
            StrBytes::from_string(name.clone()),
            Some(value.clone().into()),
        )
    };
    let convert = |(record, sequence): (&Record, i32)| records::Record {
        transactional: true,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: records::NO_PARTITION_LEADER_EPOCH,
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        timestamp_type: records::TimestampType::Creation,
        offset: sequence.into(),
        sequence,
        timestamp: timestamp_ms,
        key: record.key.clone().map(Bytes::from),
        value: record.value.clone().map(Bytes::from),
        headers: record.headers.iter().map(header).collect(),
    };
    let options = records::RecordEncodeOptions {
        version: 2,
        compression: records::Compression::None,
    };
    let converted = Vec::from_iter(records.iter().zip(0..).map(convert));
    let mut batch = BytesMut::new();
    records::RecordBatchEncoder::encode(&mut batch, &converted, &options)?;
    Ok(batch.freeze())
}

fn transactional_id(name: &str) -> TransactionalId {
    TransactionalId(StrBytes::from_string(name.to_owned()))
}

/// `reader` is at the end of the correlation id in `frame`.
pub(crate) fn decode(
    request: &TransactionRequest,
    frame: &[u8],
    reader: &mut Reader<'_>,
    version: i16,
) -> Result<Response, Malformed> {
    let code = match request {
        TransactionRequest::Init(_) => {
            return Ok(init_producer_id::response(&message(frame, version)?));
        }
        TransactionRequest::Produce(..) => return produce::response(reader),
        TransactionRequest::AddPartition(..) => {
            let response: AddPartitionsToTxnResponse = message(frame, version)?;
            let empty = "the AddPartitionsToTxn response has no partition";
            let topic = first(response.results_by_topic_v3_and_below, empty)?;
            first(topic.results_by_partition, empty)?.partition_error_code
        }
        TransactionRequest::Commit(_) | TransactionRequest::Abort(_) => {
            message::<EndTxnResponse>(frame, version)?.error_code
        }
    };
    Ok(Response::Transaction { code })
}
