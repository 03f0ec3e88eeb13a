//! The Kafka wire protocol: decodes requests into core messages and encodes the core's responses.

pub mod api;
pub(crate) mod apis;
mod body;
pub mod decode;
pub mod encode;
mod missing_feature;
mod unsupported;
mod untrusted;

pub use apis::fetch::TopicNameLookup;
pub use body::WireError;
pub use missing_feature::{FeatureKind, MissingFeature};
pub use unsupported::Unsupported;
pub use untrusted::Untrusted;
