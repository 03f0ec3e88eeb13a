//! Faults that act on single Kafka requests. A proxy between clients and brokers injects them.

mod api;
mod topics;

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

pub use self::api::{Api, ApiErrors, ErrorCode};
pub use self::topics::TopicChoice;
use super::UNTIL_HEALED_MS;
use super::strength::Percent;
use super::table::RequestAction;
use super::target_selector::TargetSelector;

const COMMITS: [Api; 3] = [Api::OffsetCommit, Api::TxnOffsetCommit, Api::EndTxn];
const OTHER_WRITES: [Api; 6] = [
    Api::Produce,
    Api::JoinGroup,
    Api::SyncGroup,
    Api::InitProducerId,
    Api::AddPartitionsToTxn,
    Api::AddOffsetsToTxn,
];
const DEFAULT_TIMEOUT_MS: u64 = 60_000;
/// Twice the default `auto.commit.interval.ms`. The next random fault has to wait this long.
const RANDOM_TIMEOUT_MS: u64 = 10_000;
/// Low enough that most retries succeed.
const RANDOM_CHANCE: Percent = Percent::whole(25);

/// A fault that starts when it first hits a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestFault {
    /// What happens to the requests.
    pub action: RequestAction,
    /// The brokers or clients whose requests are selected. A random target selects all of them.
    #[serde(rename = "aim")]
    pub selector: TargetSelector,
    /// The APIs to select. If empty, [`RequestFault::selected_apis`] chooses.
    pub apis: Vec<Api>,
    /// Restricts EndTxn requests to commits or to aborts.
    pub committed: Option<bool>,
    /// The most requests to hit, or `None` to continue until the fault is healed.
    pub count: Option<NonZeroU32>,
    /// The probability of each hit after the first. `None` means 100%.
    pub chance: Option<Percent>,
    /// The error to inject. If `None`, the selector's salt chooses.
    pub error: Option<ErrorCode>,
    /// The numbers of the partitions to reject, in any topic. If empty, the whole request is rejected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<i32>,
    /// The topics of a Produce request to reject.
    #[serde(default, skip_serializing_if = "TopicChoice::is_any")]
    pub topics: TopicChoice,
    /// The successful responses to the same client, in order, that release a held request. `None`
    /// means the response to its retry.
    pub release_after: Option<Vec<Api>>,
    /// The wait before the reset, error, response or release, in milliseconds. Healing ends it.
    pub delay_ms: Option<u64>,
    /// How long to wait for the first hit before the fault is skipped, in milliseconds.
    pub timeout_ms: u64,
    /// Whether a scenario continues once the fault is armed, instead of waiting for the first hit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_background: bool,
}

impl RequestFault {
    /// Creates a fault that hits the next request of the default APIs.
    pub fn once(action: RequestAction, selector: TargetSelector) -> Self {
        Self {
            action,
            selector,
            apis: Vec::new(),
            committed: None,
            count: Some(NonZeroU32::MIN),
            chance: None,
            error: None,
            partitions: Vec::new(),
            topics: TopicChoice::Any,
            release_after: None,
            delay_ms: None,
            timeout_ms: DEFAULT_TIMEOUT_MS,
            in_background: false,
        }
    }

    /// Creates a fault for a random schedule. The selector's salt varies its parameters.
    pub(super) fn random(action: RequestAction, selector: TargetSelector) -> Self {
        // The low bits of the salt choose the target.
        let is_slow = selector.salt >> 63 == 1;
        let mut fault = Self::once(action, selector);
        fault.timeout_ms = RANDOM_TIMEOUT_MS;
        match action {
            RequestAction::KillClient | RequestAction::RejectRequest | RequestAction::BlackHole => {
                return fault;
            }
            RequestAction::DropResponse if is_slow => fault.delay_ms = Some(UNTIL_HEALED_MS),
            RequestAction::HoldRequest if is_slow => fault.release_after = Some(vec![Api::Produce]),
            _ => {}
        }
        Self {
            count: None,
            chance: Some(RANDOM_CHANCE),
            ..fault
        }
    }

    /// Returns the APIs to select. The default is commits for a kill, and otherwise all writes.
    pub fn selected_apis(&self) -> Vec<Api> {
        if !self.apis.is_empty() {
            return self.apis.clone();
        }
        let writes = OTHER_WRITES.into_iter().chain(COMMITS);
        match self.action {
            RequestAction::KillClient => COMMITS.into(),
            RequestAction::RejectRequest => vec![Api::Produce],
            RequestAction::StaleMetadata => vec![Api::Metadata],
            RequestAction::ErrorResponse => writes
                .filter(|api| self.error_for(*api).is_some())
                .collect(),
            _ => writes.collect(),
        }
    }

    /// Returns the error to inject for `api`, or `None` if a broker could not return it.
    pub fn error_for(&self, api: Api) -> Option<ErrorCode> {
        let possible = self.possible_errors(api);
        let is_rejection = self.action == RequestAction::RejectRequest;
        let default = || match api {
            // Few clients retry it, so it reaches the application.
            Api::Produce if is_rejection && self.partitions.is_empty() => {
                Some(ErrorCode::TopicAuthorizationFailed)
            }
            _ => {
                let is_usual = |code: &&ErrorCode| !api.errors().fatal.contains(code);
                let usual = Vec::from_iter(possible.iter().filter(is_usual));
                let index = self.selector.salt.checked_rem(usual.len() as u64)?;
                Some(*usual[index as usize])
            }
        };
        let error = self.error.or_else(default)?;
        possible.contains(&error).then_some(error)
    }

    fn possible_errors(&self, api: Api) -> Vec<ErrorCode> {
        let mut errors = match self.action {
            RequestAction::RejectRequest => api.errors().rejections(),
            _ => api.errors().after_applying.into(),
        };
        errors.retain(|code| self.partitions.is_empty() || code.is_per_partition(api));
        errors
    }

    /// Returns whether the fault applies to `partition` of a request that it has selected.
    pub fn selects_partition(&self, partition: i32) -> bool {
        self.partitions.is_empty() || self.partitions.contains(&partition)
    }

    /// Formats the explicitly selected APIs as in `--faults`, such as `Produce/EndTxn`.
    pub fn api_list(&self) -> String {
        if self.apis == Api::ALL {
            Api::ALL_NAME.to_owned()
        } else {
            Vec::from_iter(self.apis.iter().map(Api::to_string)).join("/")
        }
    }

    /// Checks that the parameters fit the action.
    ///
    /// # Errors
    /// If a parameter does not apply, or no real broker could behave this way.
    pub fn validate(&self) -> Result<(), String> {
        if let Some(field) = self.misplaced_field() {
            let name = self.action.spec().name;
            return Err(format!("`{field}` does not apply to {name} faults"));
        }
        if self.chance.is_some() && self.count == Some(NonZeroU32::MIN) {
            return Err(
                "`chance` applies after the first hit, so it requires a `count`".to_owned(),
            );
        }
        if self.committed.is_some() && self.apis != [Api::EndTxn] {
            return Err("`committed` requires api = \"EndTxn\"".to_owned());
        }
        if !self.topics.is_any() && !self.rejects_only_writes() {
            return Err(
                "`topic` and `new-topic` apply only to a reject-request fault on Produce"
                    .to_owned(),
            );
        }
        let mut apis = self.selected_apis().into_iter();
        apis.find(|api| self.injects_error() && self.error_for(*api).is_none())
            .map_or(Ok(()), |api| Err(self.impossible_error(api)))
    }

    /// Returns whether the fault rejects Produce requests and no others, so that it can select a topic.
    pub fn rejects_only_writes(&self) -> bool {
        self.action == RequestAction::RejectRequest && self.selected_apis() == [Api::Produce]
    }

    fn injects_error(&self) -> bool {
        use RequestAction::{ErrorResponse, RejectRequest};
        matches!(self.action, ErrorResponse | RejectRequest)
    }

    /// Returns the name of a parameter that is set, but means nothing to the action.
    fn misplaced_field(&self) -> Option<&'static str> {
        use RequestAction::*;
        let is = |actions: &[RequestAction]| actions.contains(&self.action);
        let can_wait = is(&[DropResponse, ErrorResponse, HoldRequest, DelayResponse]);
        let fields = [
            (
                "api",
                !self.apis.is_empty() && is(&[BlackHole, StaleMetadata]),
            ),
            ("error", self.error.is_some() && !self.injects_error()),
            (
                "partitions",
                !self.partitions.is_empty() && !is(&[RejectRequest]),
            ),
            (
                "release-after",
                self.release_after.is_some() && !is(&[HoldRequest]),
            ),
            ("delay", self.delay_ms.is_some() && !can_wait),
            (
                "count",
                self.count != Some(NonZeroU32::MIN) && is(&[KillClient, BlackHole]),
            ),
        ];
        let mut fields = fields.into_iter();
        fields.find_map(|(name, is_misplaced)| is_misplaced.then_some(name))
    }

    fn impossible_error(&self, api: Api) -> String {
        let possible = Vec::from_iter(self.possible_errors(api).iter().map(ToString::to_string));
        let scope = if self.partitions.is_empty() {
            api.to_string()
        } else {
            format!("some partitions of {api}")
        };
        let name = self.action.spec().name;
        if possible.is_empty() {
            format!("{name} has no error for {scope}; use drop-response")
        } else {
            format!(
                "{name} cannot inject this error for {scope}; use {}",
                possible.join(" or ")
            )
        }
    }
}
