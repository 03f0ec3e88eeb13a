//! Validates produced batches and converts them to the topic's `compression.type`.
//!
//! This work is too slow for the single core thread, so it happens before a request reaches the
//! core. Small uncompressed batches skip this stage and are validated by the core.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use tokio::sync::Semaphore;

use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::client::{ProduceRequest, ProduceResult};
use crate::core::metadata::Image;
use crate::core::metadata::log_config::MESSAGE_BYTES;
use crate::record::batch::BatchHeader;
use crate::record::compression::Codec;
use crate::record::validation::{self, recompressed};

/// Requests up to this size are validated inline, which is faster than switching threads.
const INLINE_BYTES_MAX: usize = 16 << 10;
/// Requests above this size count as large, because they can decompress to many megabytes.
const LARGE_BYTES: usize = 256 << 10;
/// Concurrency limits for validating large and small requests.
const LARGE_CONCURRENCY: usize = 1;
const SMALL_CONCURRENCY: usize = 2;

/// Validates produce requests against the latest applied topic configurations.
#[derive(Debug)]
pub struct ProduceValidator {
    policies: RwLock<Arc<TopicPolicies>>,
    large: Semaphore,
    small: Semaphore,
}

type TopicPolicies = BTreeMap<Arc<str>, TopicPolicy>;

/// A topic's requirements for produced batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TopicPolicy {
    codec: Option<Codec>,
    /// `max.message.bytes`, applied to the batch before recompression.
    bytes_max: usize,
    /// Whether records need keys because the topic is compacted.
    with_keys: bool,
}

const DEFAULT_POLICY: TopicPolicy = TopicPolicy {
    codec: None,
    bytes_max: MESSAGE_BYTES,
    with_keys: false,
};

/// A produce request, split into accepted and rejected partitions.
pub struct ValidatedProduce {
    /// The partitions to pass to the core.
    pub request: ProduceRequest,
    /// Error results for the partitions with invalid records.
    pub rejected: Vec<ProduceResult>,
}

impl Default for ProduceValidator {
    fn default() -> Self {
        Self {
            policies: RwLock::default(),
            large: Semaphore::new(LARGE_CONCURRENCY),
            small: Semaphore::new(SMALL_CONCURRENCY),
        }
    }
}

impl ProduceValidator {
    /// Updates the topic policies from a metadata image.
    pub fn update(&self, image: &Image) {
        let policies = image.topics.iter().filter_map(|(name, topic)| {
            let log = &topic.config.log;
            let policy = TopicPolicy {
                codec: log.codec,
                bytes_max: log.max_message_bytes,
                with_keys: log.compaction_lag_ms.is_some(),
            };
            (policy != DEFAULT_POLICY).then(|| (name.clone(), policy))
        });
        let policies: TopicPolicies = policies.collect();
        let mut current = self
            .policies
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        if **current != policies {
            *current = Arc::new(policies);
        }
    }

    /// Validates and recompresses the batches of a request.
    pub async fn apply(&self, request: ProduceRequest) -> ValidatedProduce {
        let policies = Arc::clone(&self.policies.read().unwrap_or_else(PoisonError::into_inner));
        let is_expensive = |(tp, batch): &(TopicPartition, Bytes)| {
            let policy = policies.get(&tp.topic).copied().unwrap_or(DEFAULT_POLICY);
            let header = BatchHeader::parse_header(batch);
            policy.codec.is_some() || header.is_ok_and(|header| header.is_expensive_to_scan())
        };
        if !request.partitions.iter().any(is_expensive) {
            return ValidatedProduce {
                request,
                rejected: Vec::new(),
            };
        }
        let size = request.batch_bytes();
        if size <= INLINE_BYTES_MAX {
            return validate(request, &policies);
        }
        let permits = if size > LARGE_BYTES {
            &self.large
        } else {
            &self.small
        };
        let _permit = permits.acquire().await;
        let kept = request.clone();
        let work = tokio::task::spawn_blocking(move || validate(request, &policies));
        // If validation panicked, reject every partition.
        work.await.unwrap_or_else(|_| ValidatedProduce {
            rejected: kept
                .partitions
                .iter()
                .map(|(tp, _)| rejection(tp.clone(), "record validation failed".to_owned()))
                .collect(),
            request: ProduceRequest {
                partitions: Vec::new(),
                ..kept
            },
        })
    }
}

fn validate(mut request: ProduceRequest, policies: &TopicPolicies) -> ValidatedProduce {
    let mut rejected = Vec::new();
    request.partitions.retain_mut(|(tp, batch)| {
        let policy = policies.get(&tp.topic).copied().unwrap_or(DEFAULT_POLICY);
        match apply_policy(batch, policy) {
            Ok(changed) => {
                *batch = changed;
                true
            }
            Err(reason) => {
                rejected.push(rejection(tp.clone(), reason));
                false
            }
        }
    });
    ValidatedProduce { request, rejected }
}

/// Validates a batch and converts it to the topic's codec. A batch that fails the checks that the
/// core repeats is returned unchanged, so that the core picks the error code.
fn apply_policy(batch: &Bytes, policy: TopicPolicy) -> Result<Bytes, String> {
    if batch.len() > policy.bytes_max {
        return Ok(batch.clone());
    }
    let Ok(header) = validation::validate_produced(batch) else {
        return Ok(batch.clone());
    };
    if header.is_expensive_to_scan() {
        validation::check_records(&header, batch, policy.with_keys)
            .map_err(|error| error.to_string())?;
    }
    let converted = policy.codec.and_then(|codec| recompressed(batch, codec));
    Ok(converted.unwrap_or_else(|| batch.clone()))
}

fn rejection(tp: TopicPartition, reason: String) -> ProduceResult {
    ProduceResult {
        tp,
        error: ErrorCode::INVALID_RECORD,
        base_offset: -1,
        log_append_time_ms: -1,
        log_start: -1,
        message: Some(reason),
    }
}
