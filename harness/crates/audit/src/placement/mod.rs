//! What follows from the sites of a cluster's controllers and replicas, whatever an incident's result.

pub(super) mod controllers;
mod facts;
mod replicas;
#[cfg(test)]
mod tests;
mod untested;

pub(super) use self::facts::{SiteFacts, SiteNode};
pub(super) use self::replicas::Replicas;
pub(super) use self::untested::{UntestedSite, spared_sites};
