//! The interface between the run lifecycle and a data model.

use plimsoll_checkers::Checker;
use plimsoll_checkers::history::{Header, Model};

use super::config::SessionSettings;
use super::context::Context;
use super::messages::ClientId;
use super::node::NodeIndex;
use super::placement::Side;
use super::workload_steps::WorkloadSteps;
use crate::client::ClientError;

/// Generates operations, performs the final read and chooses the checkers.
///
/// A workload is a state machine without I/O, so that it can also run in virtual time. It must
/// record an invocation before sending its request, keep at most one request in flight per client,
/// and take a [new process number](Context::new_process) after an indeterminate operation.
///
/// If each operation is a single request, use the ready-made `GeneratedWorkload` instead.
pub trait Workload: 'static {
    /// The requests that the workload sends through its client.
    type Request: Send + 'static;
    /// The responses to those requests.
    type Response: Send + 'static;

    /// Returns the checkers. It is called once, after the run.
    fn checkers(&mut self) -> Vec<Box<dyn Checker>>;

    /// Adds what the checkers need to the history's header. The default permits any operation.
    fn describe(&self, header: &mut Header) {
        header.model = Some(Model::Custom);
    }

    /// Returns the network location of each client id. Higher ids are never partitioned.
    fn client_sides(&self, settings: &SessionSettings) -> Vec<Side> {
        settings.clients.iter().map(|client| client.side).collect()
    }

    /// Returns the part of the workload that performs steps of its own, if it has any.
    fn steps(&mut self) -> Option<&mut dyn WorkloadSteps> {
        None
    }

    /// Starts the work of [`Context::phase`], which has just begun.
    fn on_phase(&mut self, cx: &mut Context<Self::Request>);

    /// Handles the result of a request.
    fn on_response(
        &mut self,
        client: ClientId,
        result: Result<Self::Response, ClientError>,
        cx: &mut Context<Self::Request>,
    );

    /// Handles the expiry of a [client's timer](super::TimerKind::Client).
    fn on_timer(&mut self, client: ClientId, cx: &mut Context<Self::Request>);

    /// Handles an update of [`Context::cluster`].
    fn on_observation(&mut self, _cx: &mut Context<Self::Request>) {}

    /// Starts the operations that are due. It is called after every event. Once the final read is
    /// complete or the settle limit has passed, the workload must call [`Context::finish`].
    fn advance(&mut self, cx: &mut Context<Self::Request>);

    /// Returns whether setup is complete.
    fn is_ready(&self, cx: &Context<Self::Request>) -> bool;

    /// Explains why setup timed out, and names the node whose log may show the cause.
    fn setup_error(&self, cx: &Context<Self::Request>) -> (String, Option<NodeIndex>);

    /// Returns whether no operation is open. The heal phase waits for this.
    fn is_idle(&self) -> bool;

    /// Completes all open operations with the error `reason`, because the harness has failed.
    fn abandon(&mut self, reason: &str, cx: &mut Context<Self::Request>);
}
