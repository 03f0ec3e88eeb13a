//! Forces leader elections in the simulated cluster, with the request that an operator would send.

use plimsoll_broker::core::errors::ErrorCode;
use plimsoll_broker::core::ids::{ConnId, NodeId, TopicPartition};
use plimsoll_broker::core::messages::elect_leaders::{ElectLeadersRequest, Election};
use plimsoll_broker::core::messages::{ClientRequest, ClientResponse, Request, Response};
use plimsoll_broker::simulation::{ClientEvent, Cluster};
use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::inject::VerifiedFault;

use crate::session::{Event, FaultStep};

/// Outlasts a controller failover. The broker retries until then.
const TIMEOUT_MS: u64 = 30_000;

/// An ElectLeaders request in flight.
pub struct PendingElection {
    id: u64,
    conn: ConnId,
    verified: VerifiedFault,
}

impl PendingElection {
    /// Sends the request of fault `id` to `broker`.
    pub fn start(cluster: &mut Cluster, broker: NodeId, id: u64, view: &ClusterView) -> Self {
        let offline = view.offline_partitions();
        let request = ClientRequest::ElectLeaders(ElectLeadersRequest {
            election: Election::Unclean,
            partitions: Some(
                offline
                    .map(|(topic, number)| TopicPartition::new(topic, number))
                    .collect(),
            ),
            timeout_ms: TIMEOUT_MS,
        });
        let conn = cluster.attach(broker);
        cluster.request(conn, 1, Request::Client(request));
        let verified = VerifiedFault::forced_election(view);
        Self { id, conn, verified }
    }

    /// Returns the result if `event` ends the request.
    pub fn finish(&self, event: &ClientEvent) -> Option<Event> {
        let has_leader = |code| matches!(code, ErrorCode::NONE | ErrorCode::ELECTION_NOT_NEEDED);
        let error = match event {
            ClientEvent::Response(
                conn,
                _,
                Some(Response::Client(ClientResponse::ElectLeaders(response))),
            ) if *conn == self.conn => {
                let failed = response
                    .results
                    .iter()
                    .find(|result| !has_leader(result.error));
                failed.map(|result| result.message.clone().unwrap_or_default())
            }
            ClientEvent::Closed(conn) if *conn == self.conn => Some("connection lost".to_owned()),
            _ => return None,
        };
        let step = match error {
            None => FaultStep::Installed(self.verified.clone()),
            Some(reason) => FaultStep::Skipped { reason },
        };
        Some(Event::Fault { id: self.id, step })
    }
}
