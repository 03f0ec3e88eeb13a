//! Faults that act on single Kafka requests. A proxy between clients and brokers injects them.

mod api;

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

pub use self::api::{Api, RetriableError};
use super::strength::Percent;
use super::table::RequestAction;
use super::target_selector::TargetSelector;
use crate::schedule::UNTIL_HEALED_MS;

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
    pub error: Option<RetriableError>,
    /// The successful responses to the same client, in order, that release a held request. `None`
    /// means the response to its retry.
    pub release_after: Option<Vec<Api>>,
    /// The wait before the reset, error, response or release, in milliseconds. Healing ends it.
    pub delay_ms: Option<u64>,
    /// How long to wait for the first hit before the fault is skipped, in milliseconds.
    pub timeout_ms: u64,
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
            release_after: None,
            delay_ms: None,
            timeout_ms: DEFAULT_TIMEOUT_MS,
        }
    }

    /// Creates a fault for a random schedule. The selector's salt varies its parameters.
    pub(super) fn random(action: RequestAction, selector: TargetSelector) -> Self {
        // The low bits of the salt choose the target.
        let is_slow = selector.salt >> 63 == 1;
        let mut fault = Self::once(action, selector);
        fault.timeout_ms = RANDOM_TIMEOUT_MS;
        match action {
            RequestAction::KillClient | RequestAction::RejectRequest => return fault,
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
        let writes = OTHER_WRITES.into_iter().chain(COMMITS);
        match self.action {
            _ if !self.apis.is_empty() => self.apis.clone(),
            RequestAction::KillClient => COMMITS.into(),
            RequestAction::RejectRequest => vec![Api::Produce],
            RequestAction::ErrorResponse => writes
                .filter(|api| self.error_for(*api).is_some())
                .collect(),
            _ => writes.collect(),
        }
    }

    /// Returns the error to inject for `api`, or `None` if a broker could not return it.
    pub fn error_for(&self, api: Api) -> Option<RetriableError> {
        let possible = api.errors_after_applying();
        let index = self.selector.salt.checked_rem(possible.len() as u64)?;
        let error = self.error.unwrap_or(possible[index as usize]);
        possible.contains(&error).then_some(error)
    }

    /// Formats the explicitly selected APIs as in `--faults`, such as `Produce/EndTxn`.
    pub fn api_list(&self) -> String {
        Vec::from_iter(self.apis.iter().map(Api::to_string)).join("/")
    }

    /// Checks that the parameters fit the action.
    ///
    /// # Errors
    /// If a parameter does not apply, or no real broker could behave this way.
    pub fn validate(&self) -> Result<(), String> {
        let is = |action| self.action == action;
        let kills = is(RequestAction::KillClient);
        let misplaced = [
            (
                "error",
                self.error.is_some() && !is(RequestAction::ErrorResponse),
            ),
            (
                "release-after",
                self.release_after.is_some() && !is(RequestAction::HoldRequest),
            ),
            (
                "delay",
                self.delay_ms.is_some()
                    && (kills
                        || is(RequestAction::ResetConnection)
                        || is(RequestAction::RejectRequest)),
            ),
            ("count", kills && self.count != Some(NonZeroU32::MIN)),
        ];
        if let Some((field, _)) = misplaced.iter().find(|(_, is_misplaced)| *is_misplaced) {
            return Err(format!(
                "`{field}` does not apply to {} faults",
                self.action.spec().name
            ));
        }
        if self.chance.is_some() && self.count == Some(NonZeroU32::MIN) {
            return Err(
                "`chance` applies after the first hit, so it requires a `count`".to_owned(),
            );
        }
        if self.committed.is_some() && self.apis != [Api::EndTxn] {
            return Err("`committed` requires api = \"EndTxn\"".to_owned());
        }
        if is(RequestAction::RejectRequest) && self.selected_apis() != [Api::Produce] {
            return Err("reject-request supports only Produce".to_owned());
        }
        let lacks_error =
            |api: &&Api| is(RequestAction::ErrorResponse) && self.error_for(**api).is_none();
        self.apis
            .iter()
            .find(lacks_error)
            .map_or(Ok(()), |api| Err(impossible_error(*api)))
    }
}

fn impossible_error(api: Api) -> String {
    let possible = Vec::from_iter(api.errors_after_applying().iter().map(ToString::to_string));
    match possible.is_empty() {
        true => format!("error-response does not support {api}; use drop-response"),
        false => format!(
            "a broker does not return this error after applying {api}; use {}",
            possible.join(" or ")
        ),
    }
}
