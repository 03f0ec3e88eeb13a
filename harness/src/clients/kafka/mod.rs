//! Kafka's wire protocol as a client speaks it: versions agreed upon with each
//! node, requests encoded by the kafka-protocol crate, responses read by hand
//! with every count checked against the bytes that are left, since a broken
//! broker may send anything.

mod apis;
mod batch;
mod encode;
mod reader;

pub use apis::api_versions::{self, Offer};
pub use apis::{Api, Need};
pub use batch::{encode_batch, number, read_batches};
pub use encode::{Asking, encode};
pub use reader::{Malformed, Reader};

use super::{Request, Response};

/// The replica id of a tool that looks: followers answer it too.
const LOOKING: i32 = -2;

/// Reads the response to a request; the length in front is already gone.
pub fn decode(
    request: &Request,
    version: i16,
    topic: &str,
    correlation: i32,
    frame: &[u8],
) -> Result<Response, Malformed> {
    let mut reader = Reader::of_response(frame, correlation)?;
    apis::decode(request, topic, version, &mut reader)
}

#[cfg(test)]
mod tests;
