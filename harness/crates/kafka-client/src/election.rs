//! Forces leader elections, as `kafka-leader-election --election-type unclean` does.

use std::time::{Duration, Instant};

use plimsoll_checkers::history::error_code;
use plimsoll_engine::net::error::TransportError;
use plimsoll_nemesis::faults::{ClusterView, FaultKind};
use plimsoll_nemesis::inject::{
    HealReport, InjectError, Injection, Nemesis, Targets, VerifiedFault,
};
use plimsoll_nemesis::schedule::PlannedFault;

use super::client::KafkaClient;
use crate::messages::{Request, Response};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_BACKOFF: Duration = Duration::from_millis(50);
/// Outlasts a controller failover.
const TIME_LIMIT: Duration = Duration::from_secs(30);

/// The nemesis for [`FaultKind::FORCE_ELECTION`]. It affects only the topic of its client.
pub struct ElectionNemesis {
    client: KafkaClient,
}

impl ElectionNemesis {
    /// Creates the nemesis.
    pub fn new(client: KafkaClient) -> Self {
        Self { client }
    }

    /// Forces an election in the offline partitions. The brokers are tried in turn, because some
    /// may be down, and with ZooKeeper only the controller accepts the request.
    async fn elect(&self, view: &ClusterView) -> Result<(), String> {
        let partitions = view.offline_partitions().map(|(_, number)| number);
        let request = Request::ForceElection(partitions.collect());
        let started = Instant::now();
        let mut error = String::new();
        let brokers =
            (0..self.client.nodes.len()).filter(|index| self.client.nodes[*index].is_broker);
        for node in brokers.cycle() {
            if started.elapsed() >= TIME_LIMIT {
                break;
            }
            let mut connection = self.client.connection(node);
            error = match connection.call(&request, REQUEST_TIMEOUT).await {
                Ok(Response::Elected { code: 0 }) => return Ok(()),
                Ok(Response::Elected { code }) => error_code::name(code),
                Ok(_) => return Err("unexpected response type".to_owned()),
                Err(error @ TransportError::Connection(_)) => error.to_string(),
                Err(error) => return Err(error.to_string()),
            };
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
        Err(format!("ElectLeaders failed: {error}"))
    }
}

impl Nemesis for ElectionNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::FORCE_ELECTION]
    }

    /// Sends nothing yet, so that the history has the start before any effect.
    fn start(
        &mut self,
        _: &PlannedFault,
        _: &ClusterView,
        _: &mut Targets,
    ) -> Result<bool, InjectError> {
        Ok(true)
    }

    fn inject(
        &mut self,
        _: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| InjectError::io("forcing an election", error))?;
        Ok(match runtime.block_on(self.elect(view)) {
            Ok(()) => Injection::Installed(VerifiedFault::forced_election(view)),
            Err(reason) => Injection::Skipped(reason),
        })
    }

    fn heal(&mut self, _: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
        Ok(HealReport::default())
    }
}
