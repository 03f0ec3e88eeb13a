//! Tests of request decoding and response encoding across all supported versions.

mod consumer_groups;
mod malformed;
mod missing_features;
mod requests;
mod responses;
