//! Connects the bundled workloads to the simulated broker.

mod kafka;
mod registers;

pub use kafka::KafkaCodec;
pub use registers::KeyValueCodec;
