//! The client of the key-value workloads, for every bundled protocol.

use std::time::Duration;

use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::system::NodeSpec;
use plimsoll_engine::{Client, ClientError, NodeRole};
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::messages::{NewTopic, Request};

use super::registers::RegisterConnection;
use crate::clients::registers::{
    RegisterOp, RegisterRequest, RegisterResponse, RegisterSettings, StoreProtocol, protocol,
    protocol_for_roles,
};
use crate::key_value::topic_creation_result;

const ROLE_TIMEOUT: Duration = Duration::from_millis(400);

/// Sends key-value requests in one of the bundled protocols.
pub struct KeyValueClient {
    /// The wire protocol.
    pub protocol: StoreProtocol,
    /// The keyspace and consistency levels.
    pub settings: RegisterSettings,
    /// The client port of every node.
    pub port: u16,
    /// The topic in which the built-in broker stores keys, and the client that creates it.
    pub topic: Option<(KafkaClient, NewTopic)>,
}

/// The connections to one node, each opened on first use.
pub struct NodeConnections {
    node: NodeSpec,
    requests: RegisterConnection,
    roles: RegisterConnection,
}

impl Client for KeyValueClient {
    type Request = RegisterRequest;
    type Response = RegisterResponse;
    type Connection = NodeConnections;

    const SELF_MANAGED: bool = true;

    async fn connect(&self, node: &NodeSpec) -> anyhow::Result<NodeConnections> {
        let open = |protocol| RegisterConnection::new(protocol, node.socket(self.port));
        Ok(NodeConnections {
            node: node.clone(),
            requests: open(protocol(self.protocol, &self.settings)),
            roles: open(protocol_for_roles(self.protocol, &self.settings)),
        })
    }

    async fn invoke(
        &self,
        connections: &mut NodeConnections,
        request: RegisterRequest,
        timeout: Duration,
    ) -> Result<RegisterResponse, ClientError> {
        if let (RegisterOp::Create { .. }, Some((kafka, topic))) = (&request.op, &self.topic) {
            let mut connection = kafka.connect(&connections.node).await?;
            let response = kafka
                .invoke(
                    &mut connection,
                    Request::CreateTopic(topic.clone()),
                    timeout,
                )
                .await?;
            return Ok(topic_creation_result(response));
        }
        connections
            .requests
            .call(&request, timeout)
            .await
            .map_err(TransportError::into_client_error)
    }

    async fn role(&self, connections: &mut NodeConnections) -> Result<NodeRole, ClientError> {
        let request = RegisterRequest {
            key: String::new(),
            op: RegisterOp::Role,
        };
        let response = connections.roles.call(&request, ROLE_TIMEOUT).await;
        match response.map_err(TransportError::into_client_error)? {
            // ZooKeeper reports no epoch while it is not serving.
            RegisterResponse::Role { is_leader, epoch }
                if epoch.is_some() || self.protocol != StoreProtocol::Zookeeper =>
            {
                let epoch = epoch.unwrap_or(0);
                Ok(if is_leader {
                    NodeRole::Leader(epoch)
                } else {
                    NodeRole::Follower(epoch)
                })
            }
            _ => Err(ClientError::Failed("the node reports no role".to_owned())),
        }
    }
}
