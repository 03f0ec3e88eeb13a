//! Describes a cluster that spans sites: where its replicas are, and what a fault on a site did to writes.

mod drawing;
mod map;
mod recovery;

pub use map::{MappedNode, MappedSite, MirrorLink, SiteMap, SiteRole};
pub use recovery::SiteRecovery;
pub(crate) use recovery::section;

/// The CSS for [`SiteMap::drawing`], and for the tables whose cells have a line for each site.
pub const STYLESHEET: &str = include_str!("../../assets/sites.css");
