//! Checks a watch: a run on a live cluster that others use and administer.

pub mod other_topics;
pub(crate) mod own_topic;
