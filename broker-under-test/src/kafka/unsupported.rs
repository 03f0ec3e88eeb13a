//! Requests for features that require Apache Kafka. They get errors that clients do not retry.

use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::configs::Resource;

/// A request that the broker always refuses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unsupported {
    /// FindCoordinator for these transactional IDs.
    TransactionCoordinator(Vec<String>),
    /// InitProducerId with a transactional ID.
    TransactionalProducer,
    /// ConsumerGroupHeartbeat (KIP-848).
    ConsumerProtocol,
    /// DeleteRecords for these partitions.
    DeleteRecords(Vec<TopicPartition>),
    /// AlterConfigs for these resources. Its incremental successor is supported.
    AlterConfigs(Vec<Resource>),
    /// CreatePartitions for these topics.
    CreatePartitions(Vec<String>),
    /// DeleteGroups for these groups.
    DeleteGroups(Vec<String>),
}

impl Unsupported {
    /// Returns the error code of the response.
    #[must_use]
    pub fn error(&self) -> ErrorCode {
        match self {
            // librdkafka retries all but the two authorization errors until its timeout, and the
            // Java client discards the message of the other one.
            Self::TransactionCoordinator(_) | Self::TransactionalProducer => {
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            }
            _ => ErrorCode::UNSUPPORTED_VERSION,
        }
    }

    /// Returns the explanation for the client.
    #[must_use]
    pub fn message(&self) -> &'static str {
        match self {
            Self::TransactionCoordinator(_) | Self::TransactionalProducer => {
                "the built-in broker does not support transactions; use --system kafka"
            }
            Self::ConsumerProtocol => {
                "the built-in broker does not support group.protocol=consumer (KIP-848); use \
                 --system kafka"
            }
            _ => "the built-in broker does not support this API; use --system kafka",
        }
    }
}
