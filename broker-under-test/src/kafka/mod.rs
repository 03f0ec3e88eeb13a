//! The Kafka wire protocol: decodes requests into core messages and encodes the core's responses.

pub mod api;
pub(crate) mod apis;
pub mod decode;
pub mod encode;
mod missing_feature;
mod reader;
mod unsupported;

pub use apis::fetch::TopicNameLookup;
pub use missing_feature::{FeatureKind, MissingFeature};
pub use reader::WireError;
pub use unsupported::Unsupported;
