//! The requests of a transactional producer (KIP-98).

use super::records::Record;

/// The producer of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionalProducer {
    /// Its `transactional.id`.
    pub name: String,
    /// The ID that [`TransactionRequest::Init`] has returned.
    pub id: i64,
    /// The epoch that came with that ID.
    pub epoch: i16,
}

/// One step of a transaction. `Produce` goes to a leader, and the others go to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionRequest {
    /// Starts a new epoch of the producer with this `transactional.id`.
    Init(String),
    /// Adds a partition of the topic to the transaction.
    AddPartition(TransactionalProducer, i32),
    /// Appends records to a partition of the topic with `acks=all`. It must be the only batch of its epoch there.
    Produce(TransactionalProducer, i32, Vec<Record>),
    /// Commits the transaction.
    Commit(TransactionalProducer),
    /// Aborts the transaction.
    Abort(TransactionalProducer),
}
