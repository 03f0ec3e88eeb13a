//! Reads and replaces the error codes of responses.

use std::fmt;

use bytes::Bytes;
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, ApiKey, EndTxnResponse, FetchResponse,
    HeartbeatResponse, OffsetCommitResponse, ProduceResponse, TxnOffsetCommitResponse,
};
use plimsoll_checkers::history::error_code;
use plimsoll_nemesis::faults::ErrorCode;

use super::frame::edit;
use super::request::Request;

/// What the broker responded.
#[derive(Default)]
pub(crate) struct Outcome {
    /// One error code per partition or response. Empty if the response was not decoded.
    codes: Vec<i16>,
    /// The partition and base offset of each produced batch.
    offsets: Vec<(i32, i64)>,
}

impl Outcome {
    pub fn read(request: &Request, response: &Bytes) -> Self {
        let mut outcome = Self::default();
        outcome.visit(request, response, None);
        outcome
    }

    /// Returns the first error in the response.
    pub fn error(&self) -> Option<i16> {
        self.codes.iter().copied().find(|code| *code != 0)
    }

    /// Returns whether the response was decoded and has no error.
    pub fn is_accepted(&self) -> bool {
        !self.codes.is_empty() && self.error().is_none()
    }

    /// Collects the results. With `error`, also returns the response with each of them failed.
    fn visit(
        &mut self,
        request: &Request,
        frame: &Bytes,
        error: Option<ErrorCode>,
    ) -> Option<Bytes> {
        let code = error.map_or(0, |error| error as i16);
        // The response types have the same structure, but share no trait.
        macro_rules! each_result {
            ($type:ty, |$response:ident| $results:expr, $field:ident $(, |$result:ident| $also:expr)?) => {
                edit(frame, request.version, |$response: &mut $type| {
                    for result in $results {
                        self.codes.push(result.$field);
                        $(let $result = &mut *result; $also;)?
                        result.$field = code;
                    }
                    error.is_some() && !self.codes.is_empty()
                })
            };
        }
        match request.api()? {
            // Kafka also keeps the offset when a Produce request fails after the append.
            ApiKey::Produce => each_result!(
                ProduceResponse,
                |r| r
                    .responses
                    .iter_mut()
                    .flat_map(|t| &mut t.partition_responses),
                error_code,
                |p| self.offsets.push((p.index, p.base_offset))
            ),
            ApiKey::Fetch => each_result!(
                FetchResponse,
                |r| r.responses.iter_mut().flat_map(|t| &mut t.partitions),
                error_code,
                |p| *p = PartitionData::default()
                    .with_partition_index(p.partition_index)
                    .with_high_watermark(-1)
            ),
            ApiKey::OffsetCommit => each_result!(
                OffsetCommitResponse,
                |r| r.topics.iter_mut().flat_map(|t| &mut t.partitions),
                error_code
            ),
            ApiKey::TxnOffsetCommit => each_result!(
                TxnOffsetCommitResponse,
                |r| r.topics.iter_mut().flat_map(|t| &mut t.partitions),
                error_code
            ),
            // Only brokers send later versions (KIP-890).
            ApiKey::AddPartitionsToTxn => each_result!(
                AddPartitionsToTxnResponse,
                |r| r
                    .results_by_topic_v3_and_below
                    .iter_mut()
                    .flat_map(|t| &mut t.results_by_partition),
                partition_error_code
            ),
            // A failed response does not reveal the next producer epoch.
            ApiKey::EndTxn => each_result!(EndTxnResponse, |r| [r], error_code, |r| *r =
                EndTxnResponse::default()),
            ApiKey::AddOffsetsToTxn => each_result!(AddOffsetsToTxnResponse, |r| [r], error_code),
            ApiKey::Heartbeat => each_result!(HeartbeatResponse, |r| [r], error_code),
            _ => None,
        }
    }
}

/// Returns `response` with every result replaced by `error`, or `None` if it has no known results.
pub(crate) fn with_error(request: &Request, response: &Bytes, error: ErrorCode) -> Option<Bytes> {
    Outcome::default().visit(request, response, Some(error))
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.error() {
            Some(code) => return write!(f, "the broker responded with {}", error_code::name(code)),
            None if self.codes.is_empty() => return f.write_str("the broker responded"),
            None => f.write_str("the broker accepted it")?,
        }
        for (partition, offset) in &self.offsets {
            write!(f, " (partition {partition}, offset {offset})")?;
        }
        Ok(())
    }
}
