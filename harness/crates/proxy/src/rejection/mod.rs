//! Makes the responses of a broker that returns an error instead of applying a request.
//!
//! A read is forwarded and its response is edited, which keeps fetch sessions intact. The rejected part
//! of a write never reaches the broker. A request to which no broker could give the error is left alone.

mod reads;
#[cfg(test)]
mod tests;
mod writes;

pub(crate) use self::reads::reject_read;
pub(crate) use self::writes::RejectedWrite;
