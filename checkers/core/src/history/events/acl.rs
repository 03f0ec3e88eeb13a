//! The access rules of a watched cluster.

use std::fmt;

use serde::{Deserialize, Serialize};

/// An ACL was added or removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AclChange {
    /// The rule.
    pub acl: Acl,
    /// Whether it is new, and not gone.
    pub is_added: bool,
}

/// A rule that allows or denies an operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Acl {
    /// The kind of resource that it is about.
    pub resource: ResourceKind,
    /// The name of the resource, or `*` for all.
    pub name: String,
    /// Whether it covers every resource whose name starts with `name`.
    pub is_prefix: bool,
    /// Whom it is about, such as `User:alice`.
    pub principal: String,
    /// The address of the clients that it is about, or `*` for all.
    pub host: String,
    /// Kafka's name for the operation, such as `Write`.
    pub operation: String,
    /// Whether it allows the operation, and does not deny it.
    pub allows: bool,
}

/// What an ACL can be about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ResourceKind {
    /// Topics.
    Topic,
    /// Consumer groups.
    Group,
    /// The cluster as a whole.
    Cluster,
    /// Transactional ids.
    TransactionalId,
    /// Anything that producers and consumers do not use, such as delegation tokens.
    Other,
}

impl Acl {
    /// Returns whether it is about the `resource` with this `name`.
    pub fn covers(&self, resource: ResourceKind, name: &str) -> bool {
        let has_name = if self.is_prefix {
            name.starts_with(&self.name)
        } else {
            self.name == name || self.name == "*"
        };
        self.resource == resource && has_name
    }
}

impl AclChange {
    /// Returns whether it can take the permission for `operation` away from some client.
    pub fn can_deny(&self, operation: &str) -> bool {
        let is_needed = [operation, "Describe", "All"].contains(&self.acl.operation.as_str());
        match (self.is_added, self.acl.allows) {
            // The first ACL of a resource ends `allow.everyone.if.no.acl.found` for it.
            (true, true) => true,
            (false, false) => false,
            (true, false) | (false, true) => is_needed,
        }
    }
}

/// Formats it as in "an ACL was added that denies User:alice Write on the topic orders".
impl fmt::Display for AclChange {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let acl = &self.acl;
        let action = match (self.is_added, acl.allows) {
            (true, true) => "added that allows",
            (true, false) => "added that denies",
            (false, true) => "removed that allowed",
            (false, false) => "removed that denied",
        };
        write!(out, "an ACL was {action} {}", acl.principal)?;
        if acl.host != "*" {
            write!(out, " at {}", acl.host)?;
        }
        write!(out, " {} on ", acl.operation)?;
        let kind = match acl.resource {
            ResourceKind::Topic => "topic",
            ResourceKind::Group => "group",
            ResourceKind::TransactionalId => "transactional id",
            ResourceKind::Other => "resource",
            ResourceKind::Cluster => return out.write_str("the cluster"),
        };
        let wildcard = if acl.is_prefix { "*" } else { "" };
        write!(out, "the {kind} {}{wildcard}", acl.name)
    }
}
