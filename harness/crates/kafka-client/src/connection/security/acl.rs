//! Turns an authorization error into the ACL that is missing and the command that grants it.

use plimsoll_checkers::history::error_code::{
    CLUSTER_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED,
};

use super::{Security, certificate};
use crate::messages::groups::{CoordinatorKey, GroupRequest, GroupResponse};
use crate::messages::{ConfigResource, Request, Response};

/// What an ACL applies to.
#[derive(Clone, Copy, Debug)]
pub enum AclResource<'a> {
    /// The cluster as a whole.
    Cluster,
    /// The topic with this name.
    Topic(&'a str),
    /// The consumer group with this id.
    Group(&'a str),
}

impl Security {
    /// Says that the principal may not perform `operation`, such as `Write`, and how to allow it.
    pub fn missing_acl(&self, operation: &str, resource: AclResource<'_>) -> String {
        let (resource, option) = match resource {
            AclResource::Cluster => ("the cluster".to_owned(), "--cluster".to_owned()),
            AclResource::Topic(name) => named("topic", name),
            AclResource::Group(name) => named("group", name),
        };
        let principal = format!("User:{}", self.principal());
        format!(
            "missing ACL: {principal} may not {operation} {resource}. An administrator can allow it:\n  \
             kafka-acls.sh --bootstrap-server HOST:PORT --command-config admin.properties \
             --add --allow-principal '{principal}' --operation {operation} {option}"
        )
    }

    /// Explains a response that denies a request without which a run cannot work.
    pub(in crate::connection) fn denial(
        &self,
        request: &Request,
        response: &Response,
        topic: &str,
    ) -> Option<String> {
        self.0.as_ref()?;
        let (operation, resource) = denied(request, response, topic)?;
        Some(self.missing_acl(operation, resource))
    }

    /// Returns the name under Kafka's default mapping, or a placeholder if only the broker knows it.
    fn principal(&self) -> String {
        let identity = self.tls().and_then(|tls| tls.identity.as_ref());
        let name = match (self.sasl(), identity) {
            (Some(sasl), _) => sasl.options.get("username").map(str::to_owned),
            (None, Some(identity)) => identity.chain.first().and_then(certificate::subject),
            (None, None) => Some("ANONYMOUS".to_owned()),
        };
        name.unwrap_or_else(|| "TOKEN_SUBJECT".to_owned())
    }
}

/// The names that plimsoll generates differ in each run, so their ACL has to be for the prefix.
fn named(kind: &str, name: &str) -> (String, String) {
    let option = if name.starts_with("plimsoll-") {
        format!("--{kind} plimsoll- --resource-pattern-type prefixed")
    } else {
        format!("--{kind} {name}")
    };
    (format!("{kind} {name}"), option)
}

fn denied<'a>(
    request: &'a Request,
    response: &Response,
    topic: &'a str,
) -> Option<(&'static str, AclResource<'a>)> {
    let (code, operation) = match (request, response) {
        (_, Response::Metadata(metadata)) => (metadata.code, "Describe"),
        (_, Response::TopicCreated { code, .. }) => (*code, "Create"),
        (_, Response::Produced { code, .. } | Response::ProducerId { code, .. }) => {
            (*code, "Write")
        }
        (_, Response::Fetched { code, .. }) => (*code, "Read"),
        (_, Response::Log(slice)) => (slice.code, "Read"),
        (Request::DescribeConfigs(ConfigResource::Topic), Response::Configs { code, .. }) => {
            (*code, "DescribeConfigs")
        }
        (
            Request::Group(request),
            Response::Group(GroupResponse::Error(GROUP_AUTHORIZATION_FAILED)),
        ) => return Some(("Describe", AclResource::Group(group(request)?))),
        _ => return None,
    };
    // Create and Write on the topic also grant what the broker denied on the cluster.
    matches!(
        code,
        TOPIC_AUTHORIZATION_FAILED | CLUSTER_AUTHORIZATION_FAILED
    )
    .then_some((operation, AclResource::Topic(topic)))
}

fn group(request: &GroupRequest) -> Option<&str> {
    match request {
        GroupRequest::FindCoordinator(CoordinatorKey::Group(group))
        | GroupRequest::Offsets { group, .. }
        | GroupRequest::Commit { group, .. }
        | GroupRequest::Evict { group, .. }
        | GroupRequest::DescribeClassic(group)
        | GroupRequest::DescribeConsumer(group) => Some(group),
        GroupRequest::List | GroupRequest::FindCoordinator(_) => None,
    }
}
