//! The armed request faults: which requests they select, and what they have hit.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use plimsoll_nemesis::faults::{Api, ErrorCode, RequestAction, RequestFault};
use plimsoll_nemesis::inject::Rejection;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tokio::sync::{oneshot, watch};

use super::request::Request;

/// The name shared by the clients that run outside the lab's network namespaces. They have no address
/// of their own, so the proxy identifies only those whose `client.id` is the name of an instance.
pub(crate) const LOCAL_CLIENTS: &str = "local";
/// The most hits of one fault that the history describes.
const EVIDENCE_MAX: usize = 100;

/// The rules by fault id, shared between the nemesis and all connections.
#[derive(Clone, Default)]
pub(crate) struct Rules(Arc<Mutex<BTreeMap<u64, Rule>>>);

impl Rules {
    pub fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Rule>> {
        plimsoll_engine::mutex::lock(&self.0)
    }
}

/// The names of the two ends of a connection.
#[derive(Clone)]
pub(crate) struct Route {
    pub client: String,
    pub broker: String,
}

/// Releases a held request. Its receiver drops it once the broker has responded.
pub(crate) type Release = oneshot::Sender<()>;

/// A request that is being held.
struct Hold {
    request: Request,
    broker: String,
    /// The responses that must still reach the client before the release.
    awaited: VecDeque<Api>,
    trigger: Option<oneshot::Sender<Release>>,
}

/// One armed fault.
pub(crate) struct Rule {
    pub fault: RequestFault,
    /// The connection of the first hit. A request that is held back can outlive the rule, and needs it too.
    pub first_hit: Arc<OnceLock<Route>>,
    /// The API of the first hit.
    pub first_api: Option<String>,
    /// The number of held requests that the broker accepted after their planned release.
    pub applied_late: u64,
    /// Each error that a client got, once.
    pub rejections: Vec<Rejection>,
    apis: Vec<Api>,
    /// The brokers or clients to select.
    targets: Vec<String>,
    armed: Instant,
    rng: ChaCha8Rng,
    hits: usize,
    evidence: Vec<String>,
    /// At most one request per client, so that its retry is not held too.
    holds: BTreeMap<String, Hold>,
    healed: watch::Sender<bool>,
}

impl Rule {
    pub fn new(fault: RequestFault, targets: Vec<String>) -> Self {
        Self {
            first_hit: Arc::default(),
            first_api: None,
            applied_late: 0,
            rejections: Vec::new(),
            apis: fault.selected_apis(),
            targets,
            armed: Instant::now(),
            rng: ChaCha8Rng::seed_from_u64(fault.selector.salt),
            hits: 0,
            evidence: Vec::new(),
            holds: BTreeMap::new(),
            healed: watch::Sender::new(false),
            fault,
        }
    }

    /// Returns whether the rule is still waiting for its first hit.
    pub fn is_pending(&self) -> bool {
        self.hits == 0 && self.armed.elapsed() < Duration::from_millis(self.fault.timeout_ms)
    }

    /// Returns whether the fault is in effect between the two ends of `route`.
    pub fn covers(&self, route: &Route) -> bool {
        !*self.healed.borrow()
            && (self.targets.contains(&route.broker) || self.targets.contains(&route.client))
    }

    /// Returns the request's API if the fault selects the request.
    pub fn select(&mut self, route: &Route, request: &Request) -> Option<Api> {
        let api = *self.apis.iter().find(|api| request.is(**api))?;
        let fault = &self.fault;
        let is_possible = match (api, fault.action) {
            // With acks=1, these errors would mean that nothing was appended.
            (Api::Produce, RequestAction::ErrorResponse) => request.acks == Some(-1),
            // With acks=0, there is neither a retry nor a response to wait for.
            (Api::Produce, RequestAction::HoldRequest | RequestAction::RejectRequest) => {
                request.acks != Some(0)
            }
            _ => true,
        };
        let is_exhausted = fault
            .count
            .is_some_and(|count| self.hits >= count.get() as usize);
        let is_selected = is_possible
            && !is_exhausted
            && self.covers(route)
            && request.received >= self.armed
            && (fault.committed.is_none() || fault.committed == request.committed)
            && !self.holds.contains_key(&route.client)
            && (self.hits == 0
                || fault
                    .chance
                    .is_none_or(|chance| chance.selects(self.rng.random())));
        is_selected.then_some(api)
    }

    /// Records a hit and returns its number.
    pub fn hit(&mut self, route: &Route, request: &Request, effect: &str) -> usize {
        self.first_hit.get_or_init(|| route.clone());
        if self.hits < EVIDENCE_MAX {
            let end =
                request.committed.map_or(
                    "",
                    |is_commit| if is_commit { " (commit)" } else { " (abort)" },
                );
            let unknown = || format!("API {}", request.api_key);
            let api = request.api().map_or_else(unknown, |api| format!("{api:?}"));
            self.first_api.get_or_insert_with(|| api.clone());
            self.evidence.push(format!(
                "{api} v{} #{}{end} from {} to {}: {effect}",
                request.version, request.correlation, route.client, route.broker
            ));
        }
        self.hits += 1;
        self.hits - 1
    }

    /// Records a hit that rejected `request` with `error`.
    pub fn reject(&mut self, route: &Route, request: &Request, error: ErrorCode) {
        let effect = match self.fault.partitions.as_slice() {
            [] => format!("rejected with {error}"),
            some => format!("rejected with {error} for the partitions {some:?}"),
        };
        self.hit(route, request, &(effect + &self.fault.topics.suffix()));
        let rejection = Rejection {
            client: (route.client != LOCAL_CLIENTS).then(|| route.client.clone()),
            error,
            partitions: self.fault.partitions.clone(),
        };
        if !self.rejections.contains(&rejection) {
            self.rejections.push(rejection);
        }
    }

    /// Describes the hits.
    pub fn evidence(&self) -> Vec<String> {
        let omitted = self.hits - self.evidence.len();
        let rest = (omitted > 0).then(|| format!("and {omitted} more"));
        self.evidence.iter().cloned().chain(rest).collect()
    }

    /// Returns whether `client` is about to be killed.
    pub fn is_killing(&self, client: &str) -> bool {
        self.fault.action == RequestAction::KillClient
            && self
                .first_hit
                .get()
                .is_some_and(|route| route.client == client)
    }

    /// Returns whether this rule is a `kill-client` fault on commits that is still looking for a
    /// late output on `route`. It looks for at most `time` after it was armed.
    pub fn is_aiming(&self, route: &Route, time: Duration) -> bool {
        // Use at most half of the fault's timeout, so that a commit can still trigger the kill
        // before the fault is skipped.
        let time = time.min(Duration::from_millis(self.fault.timeout_ms / 2));
        self.fault.action == RequestAction::KillClient
            && self.apis.contains(&Api::OffsetCommit)
            && self.hits == 0
            && self.covers(route)
            && self.armed.elapsed() < time
    }

    /// Returns how long it has been armed.
    pub fn age(&self) -> Duration {
        self.armed.elapsed()
    }

    /// Starts to hold a request. Returns its trigger, unless only time releases it.
    pub fn hold(
        &mut self,
        route: &Route,
        request: &Request,
        api: Api,
    ) -> Option<oneshot::Receiver<Release>> {
        let awaited = self.fault.release_after.clone().unwrap_or(vec![api]);
        let (trigger, triggered) = (!awaited.is_empty()).then(oneshot::channel).unzip();
        let hold = Hold {
            request: *request,
            broker: route.broker.clone(),
            awaited: awaited.into(),
            trigger,
        };
        self.holds.insert(route.client.clone(), hold);
        triggered
    }

    /// Notes that `request` succeeded. If that releases a held request, returns a receiver that
    /// completes when the broker has responded to it.
    pub fn advance_hold(
        &mut self,
        route: &Route,
        request: &Request,
    ) -> Option<oneshot::Receiver<()>> {
        let hold = self.holds.get_mut(&route.client)?;
        let awaits_retry = self.fault.release_after.is_none();
        if request.received < hold.request.received
            || !request.is(*hold.awaited.front()?)
            || (awaits_retry && route.broker != hold.broker)
        {
            return None;
        }
        hold.awaited.pop_front();
        if !hold.awaited.is_empty() {
            return None;
        }
        let trigger = hold.trigger.take()?;
        let (release, delivered) = oneshot::channel();
        trigger.send(release).ok().map(|()| delivered)
    }

    /// Ends the hold of `client`, and adds `result` to the description of its hit.
    pub fn end_hold(&mut self, client: &str, hit: usize, result: &str) {
        self.holds.remove(client);
        if let Some(evidence) = self.evidence.get_mut(hit) {
            *evidence = format!("{evidence}; {result}");
        }
    }

    pub fn is_holding(&self) -> bool {
        !self.holds.is_empty()
    }

    /// Stops selecting requests and ends all delays.
    pub fn heal(&self) {
        self.healed.send_replace(true);
    }

    /// Returns the fault's delay, or `default_ms` if it has none.
    pub fn delay(&self, default_ms: u64) -> Delay {
        Delay {
            duration: Duration::from_millis(self.fault.delay_ms.unwrap_or(default_ms)),
            healed: self.healed.subscribe(),
        }
    }
}

/// A wait that ends early if its rule is healed or removed.
pub(crate) struct Delay {
    duration: Duration,
    healed: watch::Receiver<bool>,
}

impl Delay {
    /// Subtracts time that has already passed.
    pub fn shorten(&mut self, by: Duration) {
        self.duration = self.duration.saturating_sub(by);
    }

    /// Waits, and returns whether the whole duration has passed.
    pub async fn wait(&mut self) -> bool {
        self.duration.is_zero()
            || tokio::time::timeout(self.duration, self.healed())
                .await
                .is_err()
    }

    pub async fn healed(&mut self) {
        // An error means that the rule was removed.
        let _ = self.healed.wait_for(|healed| *healed).await;
    }
}
