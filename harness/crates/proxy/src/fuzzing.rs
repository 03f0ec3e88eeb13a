//! Passes arbitrary messages through the proxy without a socket, for the fuzz targets.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use plimsoll_engine::system::Layout;
use plimsoll_nemesis::faults::{Api, RequestAction, RequestFault, TargetSelector};
use tokio::runtime::{Builder, Runtime};

use super::aim::CrashAim;
use super::frame::FrameReader;
use super::leaders::LeaderHistory;
use super::recorder::{Recorder, Scope};
use super::relay::Connection;
use super::rewrite::Endpoints;
use super::rules::{LOCAL_CLIENTS, Route, Rule, Rules};
use super::tap::Tap;

const SCOPES: [Scope; 3] = [
    Scope::Fixture,
    Scope::Application,
    Scope::Library {
        has_consumers: true,
    },
];
/// The faults that edit messages, and never wait.
const FAULTS: [Option<RequestAction>; 4] = [
    None,
    Some(RequestAction::RejectRequest),
    Some(RequestAction::ErrorResponse),
    Some(RequestAction::StaleMetadata),
];
const PORT: u16 = 9092;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_current_thread()
        .enable_time()
        .build()
        .expect("a runtime")
});

/// Relays a request and then a response, each without its length, and returns the number of events that
/// the recorder reported.
///
/// `variant` selects whose requests are recorded, a fault, its error and its partitions.
pub fn relay(variant: u8, request: &[u8], response: &[u8]) -> usize {
    let variant = usize::from(variant);
    let layout = Layout::new(1, 0);
    let tap = Tap {
        rules: Rules::default(),
        route: Route {
            client: LOCAL_CLIENTS.to_owned(),
            broker: layout.nodes[0].name.clone(),
        },
        leaders: LeaderHistory::default(),
        recorder: Recorder::default(),
        aim: CrashAim::default(),
    };
    tap.recorder
        .start(SCOPES[variant % SCOPES.len()], BTreeMap::new());
    let events = tap.recorder.events();
    if let Some(fault) = fault(variant / SCOPES.len(), request) {
        tap.rules.lock().insert(0, Rule::new(fault, layout.names()));
    }
    let endpoints = Endpoints::new(&layout, PORT);
    RUNTIME.block_on(async {
        let connection = Connection::new(&endpoints, Some(&tap));
        // Each direction ends with an error when its input does.
        let _ = connection
            .copy_requests(&framed(request)[..], tokio::io::sink())
            .await;
        let response = framed(response);
        let mut from_broker = FrameReader::new(&response[..]);
        let _ = connection
            .copy_responses(&mut from_broker, tokio::io::sink())
            .await;
    });
    events.len()
}

fn fault(variant: usize, request: &[u8]) -> Option<RequestFault> {
    let action = FAULTS[variant % FAULTS.len()]?;
    let key = i16::from_be_bytes(*request.first_chunk()?);
    let api = Api::ALL.into_iter().find(|api| *api as i16 == key)?;
    let mut fault = RequestFault::once(action, TargetSelector::default());
    fault.apis = vec![api];
    let choice = variant / FAULTS.len();
    if action == RequestAction::RejectRequest {
        let errors = api.errors().rejections();
        fault.error = errors.get(choice / 2).copied();
        fault.partitions = Vec::from_iter((choice % 2 == 1).then_some(0));
    }
    Some(fault)
}

fn framed(message: &[u8]) -> Vec<u8> {
    let length = u32::try_from(message.len()).unwrap_or(u32::MAX);
    [&length.to_be_bytes(), message].concat()
}
