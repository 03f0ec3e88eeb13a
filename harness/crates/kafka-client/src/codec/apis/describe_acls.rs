//! DescribeAcls: all access rules of a cluster (KIP-140, KIP-290).

use std::collections::BTreeSet;

use kafka_protocol::messages::{DescribeAclsRequest, DescribeAclsResponse};
use plimsoll_checkers::history::events::{Acl, ResourceKind};

use super::Versions;

pub(crate) const VERSIONS: Versions = (1, 3);

/// The value of each filter that matches everything.
const ANY: i8 = 1;
const PREFIXED: i8 = 4;
const ALLOW: i8 = 3;

pub(crate) fn request() -> DescribeAclsRequest {
    DescribeAclsRequest::default()
        .with_resource_type_filter(ANY)
        .with_resource_name_filter(None)
        .with_pattern_type_filter(ANY)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY)
}

/// Returns `None` after an error, as when the cluster has no authorizer.
pub(crate) fn response(response: &DescribeAclsResponse) -> Option<BTreeSet<Acl>> {
    if response.error_code != 0 {
        return None;
    }
    let mut acls = BTreeSet::new();
    for resource in &response.resources {
        acls.extend(resource.acls.iter().map(|entry| Acl {
            resource: resource_kind(resource.resource_type),
            name: resource.resource_name.to_string(),
            is_prefix: resource.pattern_type == PREFIXED,
            principal: entry.principal.to_string(),
            host: entry.host.to_string(),
            operation: operation(entry.operation),
            allows: entry.permission_type == ALLOW,
        }));
    }
    Some(acls)
}

fn resource_kind(code: i8) -> ResourceKind {
    match code {
        2 => ResourceKind::Topic,
        3 => ResourceKind::Group,
        4 => ResourceKind::Cluster,
        5 => ResourceKind::TransactionalId,
        _ => ResourceKind::Other,
    }
}

fn operation(code: i8) -> String {
    let name = match code {
        2 => "All",
        3 => "Read",
        4 => "Write",
        5 => "Create",
        6 => "Delete",
        7 => "Alter",
        8 => "Describe",
        9 => "ClusterAction",
        10 => "DescribeConfigs",
        11 => "AlterConfigs",
        12 => "IdempotentWrite",
        _ => return format!("operation {code}"),
    };
    name.to_owned()
}
