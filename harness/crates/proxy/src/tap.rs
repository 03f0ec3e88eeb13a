//! Applies the armed faults to the messages between one client and one broker.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use plimsoll_nemesis::faults::{Api, ErrorCode, RequestAction, RequestFault, is_instance_name};
use plimsoll_nemesis::schedule::UNTIL_HEALED_MS;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::oneshot;

use super::aim::{CrashAim, Position};
use super::frame::{FrameReader, write_frame};
use super::leaders::LeaderHistory;
use super::recorder::{Recorder, Recording};
use super::rejection::{RejectedWrite, reject_read};
use super::request::Request;
use super::response::{Outcome, with_error};
use super::rules::{Delay, LOCAL_CLIENTS, Release, Route, Rule, Rules};

/// How long to wait for the response to a released request. The broker may be unreachable.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a crash that is being aimed holds back a Produce request. A commit that does not wait for
/// the request has this long to overtake it.
///
/// The hold cannot last until that commit, which never comes in a correct application. It is many round
/// trips long, and short enough for several tries in one search. If it is too short for an application, the
/// crash misses, and the early commits in the request log are reported as not tested.
const OUTPUT_HOLD: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub(crate) struct Tap {
    pub rules: Rules,
    pub route: Route,
    pub leaders: LeaderHistory,
    pub recorder: Recorder,
    pub aim: CrashAim,
}

/// A kill that is looking for a late output.
struct AimingRule {
    id: u64,
    first_hit: Arc<OnceLock<Route>>,
    /// How long to hold back the current request.
    hold: Duration,
}

/// The reason to reset the client's side of a connection.
pub(crate) enum Interruption {
    /// The broker's side is closed too.
    Reset,
    /// The broker's side stays open for this request.
    Hold(Box<HeldRequest>),
}

impl Tap {
    /// Returns the tap of the connection whose first request is `frame`.
    pub fn for_connection(&self, frame: &[u8]) -> Self {
        let mut tap = self.clone();
        if self.route.client == LOCAL_CLIENTS
            && let Some(name) = Request::client_id(frame).filter(|id| is_instance_name(id))
        {
            name.clone_into(&mut tap.route.client);
        }
        tap
    }

    /// Returns `None` if the request is to be forwarded.
    pub async fn on_request(
        &self,
        request: &mut Request,
        frame: &Bytes,
        recording: Option<&Recording>,
    ) -> Option<Interruption> {
        // A kill signal takes milliseconds to arrive. Forward nothing in the meantime, so that the
        // brokers see the client as already dead.
        if let Some(mut silence) = self.pending_kill().or_else(|| self.black_hole(request)) {
            silence.healed().await;
            return Some(Interruption::Reset);
        }
        if let Some(recording) = recording
            && self.hold_output(request, recording).await
        {
            if let Some(mut silence) = self.pending_kill() {
                silence.healed().await;
            }
            return Some(Interruption::Reset);
        }
        request.inspect_body(frame);
        self.intercept_request(request, frame)
    }

    /// While a crash is being aimed, holds back a Produce request, and starts the crash if one of its inputs
    /// has been committed by then. Returns whether the client has crashed, for that reason or another.
    async fn hold_output(&self, request: &Request, recording: &Recording) -> bool {
        if !request.is(Api::Produce) {
            return false;
        }
        let Some(AimingRule {
            id,
            first_hit,
            hold,
        }) = self.aiming_rule()
        else {
            return false;
        };
        let (inputs, ()) =
            tokio::join!(self.aim.inputs(recording.parts()), tokio::time::sleep(hold));
        if let Some(input) = self.aim.first_committed(inputs).await {
            self.hit_late_output(id, request, &input);
        }
        let victim = first_hit.get();
        victim.is_some_and(|route| route.client == self.route.client)
    }

    fn aiming_rule(&self) -> Option<AimingRule> {
        let time = self.aim.times().checks_outputs;
        let rules = self.rules.lock();
        let mut all = rules.iter();
        let (id, rule) = all.find(|(_, rule)| rule.is_aiming(&self.route, time))?;
        // Slow sends provoke some races, and others need the application at full speed.
        let is_slow_second = rule.age().as_secs().is_multiple_of(2);
        Some(AimingRule {
            id: *id,
            first_hit: Arc::clone(&rule.first_hit),
            hold: if is_slow_second {
                OUTPUT_HOLD
            } else {
                Duration::ZERO
            },
        })
    }

    fn hit_late_output(&self, id: u64, request: &Request, input: &Position) {
        let Position { partition, offset } = input;
        let effect = format!(
            "discarded, because it has an output for offset {offset} of {partition}, which was already committed"
        );
        if let Some(rule) = self.rules.lock().get_mut(&id)
            && rule.is_pending()
        {
            rule.hit(&self.route, request, &effect);
        }
    }

    /// Returns what to send instead of the write in `frame`, if a fault rejects it.
    ///
    /// An error such as `MESSAGE_TOO_LARGE` tells a library that no attempt of its batch was appended. It
    /// is not injected into a retry, because an earlier attempt may have succeeded.
    pub fn reject_write(
        &self,
        request: &Request,
        frame: &Bytes,
        recording: Option<&Recording>,
    ) -> Option<RejectedWrite> {
        self.reject(request, |fault, error| {
            if error.denies_append() && recording.is_some_and(Recording::is_retry) {
                return None;
            }
            RejectedWrite::new(request, frame, fault, error, &self.recorder.topic_names())
        })
    }

    /// Returns the response that replaces `response` to the read in `frame`, if a fault changes it.
    pub fn falsify_read(
        &self,
        request: &Request,
        frame: &Bytes,
        response: &Bytes,
    ) -> Option<Bytes> {
        let stale = |rule: &mut Rule, _| {
            let stale = self.leaders.roll_back(request, response)?;
            rule.hit(&self.route, request, "answered with earlier leaders");
            Some(stale)
        };
        self.reject(request, |fault, error| {
            reject_read(request, frame, response, fault, error)
        })
        .or_else(|| self.first_rule(RequestAction::StaleMetadata, request, stale))
    }

    /// Records a hit of the first rule whose error `apply` can inject.
    fn reject<T>(
        &self,
        request: &Request,
        apply: impl Fn(&RequestFault, ErrorCode) -> Option<T>,
    ) -> Option<T> {
        self.first_rule(RequestAction::RejectRequest, request, |rule, api| {
            let error = rule.fault.error_for(api)?;
            let rejection = apply(&rule.fault, error)?;
            rule.reject(&self.route, request, error);
            Some(rejection)
        })
    }

    /// Waits until a response may pass. Returns `None` to reset the connection instead.
    ///
    /// Unlike the other faults on responses, these also hit errors. `queued` is how long the request
    /// has waited for earlier responses, which counts toward its delay, as it does on a slow network.
    pub async fn transit(&self, request: &Request, queued: Duration) -> Option<()> {
        let delay = self.first_rule(RequestAction::DelayResponse, request, |rule, _| {
            rule.hit(&self.route, request, "the response was delayed");
            Some(rule.delay(UNTIL_HEALED_MS))
        });
        if let Some(mut delay) = delay {
            delay.shorten(queued);
            delay.wait().await;
        }
        let Some(mut silence) = self.black_hole(request) else {
            return Some(());
        };
        silence.healed().await;
        None
    }

    /// Returns the response for the client, or `None` to reset the connection instead.
    pub async fn on_response(&self, request: &Request, frame: Bytes) -> Option<Bytes> {
        let outcome = Outcome::read(request, &frame);
        if outcome.error().is_some() {
            return Some(frame);
        }
        // Withholding this response makes a released request arrive before the client's next step.
        for delivered in self.advance_holds(request) {
            let _ = delivered.await;
        }
        let Some((mut delay, replacement)) = self.intercept_response(request, &frame, &outcome)
        else {
            return Some(frame);
        };
        delay.wait().await;
        replacement
    }

    /// If a black hole swallows a request or its response, returns the wait for its end.
    fn black_hole(&self, request: &Request) -> Option<Delay> {
        let mut rules = self.rules.lock();
        let mut holes = rules
            .values_mut()
            .filter(|rule| rule.fault.action == RequestAction::BlackHole);
        let hole = holes.find(|fault| fault.covers(&self.route))?;
        hole.hit(&self.route, request, "got no response");
        Some(hole.delay(UNTIL_HEALED_MS))
    }

    /// Calls `apply` with each rule for `action` that selects `request`, until it returns a value.
    fn first_rule<T>(
        &self,
        action: RequestAction,
        request: &Request,
        apply: impl Fn(&mut Rule, Api) -> Option<T>,
    ) -> Option<T> {
        let mut rules = self.rules.lock();
        let mut armed = rules
            .values_mut()
            .filter(|rule| rule.fault.action == action);
        armed.find_map(|rule| {
            let api = rule.select(&self.route, request)?;
            apply(rule, api)
        })
    }

    fn pending_kill(&self) -> Option<Delay> {
        let rules = self.rules.lock();
        let kill = rules
            .values()
            .find(|rule| rule.is_killing(&self.route.client))?;
        Some(kill.delay(UNTIL_HEALED_MS))
    }

    fn advance_holds(&self, request: &Request) -> Vec<oneshot::Receiver<()>> {
        let mut rules = self.rules.lock();
        rules
            .values_mut()
            .filter_map(|rule| rule.advance_hold(&self.route, request))
            .collect()
    }

    fn intercept_request(&self, request: &Request, frame: &Bytes) -> Option<Interruption> {
        let route = &self.route;
        self.rules
            .lock()
            .iter_mut()
            .find_map(|(id, rule)| match rule.fault.action {
                RequestAction::ResetConnection => {
                    rule.select(route, request)?;
                    rule.hit(route, request, "discarded, and the connection was reset");
                    Some(Interruption::Reset)
                }
                RequestAction::HoldRequest => {
                    let api = rule.select(route, request)?;
                    let trigger = rule.hold(route, request, api);
                    Some(Interruption::Hold(Box::new(HeldRequest {
                        tap: self.clone(),
                        fault_id: *id,
                        hit: rule.hit(route, request, "held"),
                        request: *request,
                        frame: frame.clone(),
                        delay: rule.delay(if trigger.is_some() {
                            0
                        } else {
                            UNTIL_HEALED_MS
                        }),
                        trigger,
                        result: "never released".to_owned(),
                        is_applied_late: false,
                        recording: None,
                    })))
                }
                _ => None,
            })
    }

    /// If a fault hits the response, returns how long to wait and what to send instead.
    fn intercept_response(
        &self,
        request: &Request,
        frame: &Bytes,
        outcome: &Outcome,
    ) -> Option<(Delay, Option<Bytes>)> {
        let spared = self.aim.times().spares_commits;
        self.rules.lock().values_mut().find_map(|rule| {
            let action = rule.fault.action;
            if !matches!(
                action,
                RequestAction::DropResponse
                    | RequestAction::ErrorResponse
                    | RequestAction::KillClient
            ) || rule.is_aiming(&self.route, spared)
            {
                return None;
            }
            let api = rule.select(&self.route, request)?;
            let (effect, delay_ms, replacement) = match action {
                RequestAction::ErrorResponse => {
                    let error = rule.fault.error_for(api)?;
                    (
                        format!("replaced with {error}"),
                        0,
                        Some(with_error(request, frame, error)?),
                    )
                }
                RequestAction::KillClient => ("withheld".to_owned(), UNTIL_HEALED_MS, None),
                _ => ("dropped".to_owned(), 0, None),
            };
            rule.hit(
                &self.route,
                request,
                &format!("{outcome}; the response was {effect}"),
            );
            Some((rule.delay(delay_ms), replacement))
        })
    }
}

/// A request that has not reached the broker yet. Dropping it records what became of it.
pub(crate) struct HeldRequest {
    tap: Tap,
    fault_id: u64,
    hit: usize,
    request: Request,
    frame: Bytes,
    trigger: Option<oneshot::Receiver<Release>>,
    delay: Delay,
    result: String,
    /// Whether the broker accepted it after its planned release.
    is_applied_late: bool,
    /// Its entries in the request log, if there is one.
    pub recording: Option<Recording>,
}

impl HeldRequest {
    /// Waits for the release, then sends the request on its original connection.
    pub async fn deliver(
        mut self,
        from: FrameReader<impl AsyncRead + Unpin>,
        to: impl AsyncWrite + Unpin,
    ) {
        let (is_planned, _release) = self.released().await;
        // A heal waits only until the hold ends, so the request must be in the request log before
        // then.
        if let Some(mut recording) = self.recording.take() {
            recording.released();
        }
        let held_ms = self.request.received.elapsed().as_millis();
        let outcome = match tokio::time::timeout(DELIVERY_TIMEOUT, self.send(from, to)).await {
            Ok(Ok(outcome)) => {
                self.is_applied_late = is_planned && outcome.is_accepted();
                outcome.to_string()
            }
            Ok(Err(_)) => "the broker closed the connection".to_owned(),
            Err(_) => "the broker did not respond".to_owned(),
        };
        let cause = if is_planned {
            "as planned"
        } else {
            "by the heal"
        };
        self.result = format!("released {cause} after {held_ms} ms; {outcome}");
    }

    /// Waits for the trigger and the delay. Returns whether both came before the heal.
    async fn released(&mut self) -> (bool, Option<Release>) {
        let release = match self.trigger.take() {
            Some(trigger) => tokio::select! {
                release = trigger => release.ok(),
                () = self.delay.healed() => return (false, None),
            },
            None => None,
        };
        (self.delay.wait().await, release)
    }

    async fn send(
        &self,
        mut from: FrameReader<impl AsyncRead + Unpin>,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<Outcome> {
        write_frame(&mut to, &self.frame).await?;
        loop {
            let response = from.read().await?;
            if self.request.has_response(&response) {
                return Ok(Outcome::read(&self.request, &response));
            }
        }
    }
}

impl Drop for HeldRequest {
    fn drop(&mut self) {
        if let Some(rule) = self.tap.rules.lock().get_mut(&self.fault_id) {
            rule.end_hold(&self.tap.route.client, self.hit, &self.result);
            rule.applied_late += u64::from(self.is_applied_late);
        }
    }
}
