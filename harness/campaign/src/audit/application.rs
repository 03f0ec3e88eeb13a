//! The incidents that an audit aims at an application. Each is a scenario for one class of bug.

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::pipeline::{Reference, Shape};
use plimsoll_engine::usage::not_applicable;
use plimsoll_run::{APP_RATE_MAX, pace, read_reference};
use plimsoll_spec::options::{Key, Options, Overrides, Setting};

use super::trial::Measurements;

/// The incident that runs only if it is named, because the right response depends on the application.
pub const MALFORMED_INPUT: &str = "malformed-input";

/// The incident that tests the settings of the application's producer.
const FAILOVER: &str = "failover";

const STUCK_ADVICE: &str = "Usually an error has ended the polling thread, or a call has no timeout; let the process exit, or resume polling.";
const CRASH_LOOP_ADVICE: &str =
    "Usually a repeated input fails every time, as on a duplicate key; treat that as success.";

/// What an incident acts on.
#[derive(Clone, Copy)]
enum Needs {
    Nothing,
    Commits,
    Members,
    OutputTopic,
    Dependency,
}

/// An incident for applications.
pub struct Incident {
    pub name: &'static str,
    needs: Needs,
    /// The usual cause of a failure, and its fix.
    advice: &'static str,
}

const fn incident(name: &'static str, needs: Needs, advice: &'static str) -> Incident {
    Incident {
        name,
        needs,
        advice,
    }
}

/// In execution order.
#[rustfmt::skip]
pub const CATALOG: [Incident; 15] = [
    incident("post-commit-crash", Needs::Commits, "Usually offsets are committed ahead of the work, as with auto-commit and a thread pool; commit only what has been delivered."),
    incident("stalled-output", Needs::OutputTopic, "Usually nothing waits for the send; wait for its acknowledgment before you commit or respond."),
    incident("pre-commit-crash", Needs::Commits, "Usually a side effect is not idempotent; record the input's id in the same transaction, and skip ids that are already there."),
    incident("rejected-output", Needs::OutputTopic, "Usually the result of a send is ignored, since flush() also returns after a failure; check it, and do not commit a failed input."),
    incident("output-outage", Needs::OutputTopic, "Usually an input is marked as done, or given up, before its send has succeeded; change state only after the acknowledgment."),
    incident("rebalance", Needs::Members, "Usually work in flight is dropped when partitions move, or the library has a rebalance bug; finish it when they are revoked, and update the library."),
    incident("zombie", Needs::Members, "Usually the old owner of a partition still writes; make its writes idempotent, or fence it with transactions."),
    incident("shutdown", Needs::Nothing, "Usually the shutdown commits records that are still queued; finish them and flush the producer before you close the consumer."),
    incident("first-commit", Needs::Members, "Usually auto.offset.reset is latest, the default; set it to earliest."),
    incident("dependency-down", Needs::Dependency, "Usually an error is logged or retried a few times and then skipped; retry until it succeeds, or send the input to a dead-letter topic."),
    incident("dependency-hangs", Needs::Dependency, "Usually a timeout is swallowed, or the commit does not wait for the request; commit only after it has succeeded."),
    incident("dependency-drops", Needs::Dependency, "Usually a request that may have been applied is repeated or given up; retry it with an idempotency key."),
    incident(FAILOVER, Needs::Nothing, "Usually the producer retries without idempotence, or not at all; set enable.idempotence=true and acks=all."),
    incident("coordinator-crash", Needs::Members, "Usually a failed commit stops the consumer or skips records; catch its error, and keep polling."),
    incident(MALFORMED_INPUT, Needs::Nothing, "Usually one error handler covers a whole batch; handle each record's error separately, and send it to a dead-letter topic."),
];

pub fn find(name: &str) -> Option<&'static Incident> {
    CATALOG.iter().find(|it| it.name == name)
}

/// Returns whether `options` name an application.
pub fn is_subject(options: &Options) -> bool {
    options.app.is_some() || options.app_service.is_some()
}

/// Makes a failover inconclusive if it lost no output only because the followers happened to keep up.
pub fn require_acks_all(incident: &str, run: &mut Measurements) {
    let is_lucky = run.valid == Validity::Valid && run.facts.replication_factor > 1;
    if let Some(acks) = run
        .detail
        .output_acks
        .filter(|_| incident == FAILOVER && is_lucky)
    {
        run.valid = Validity::Unknown;
        run.reason = Some(format!(
            "the application produces with acks={acks}, so it loses outputs if a leader fails while its followers lag; set acks=all"
        ));
    }
}

impl Incident {
    /// Returns whether the application's options leave the incident anything to act on.
    pub fn is_relevant(&self, options: &Options) -> bool {
        match self.needs {
            Needs::Nothing => true,
            Needs::Commits | Needs::Members => options.input_choice().properties().is_consumed,
            Needs::OutputTopic => options.output_choice().properties().is_in_cluster,
            Needs::Dependency => options.may_have_dependencies(),
        }
    }

    /// Returns the usual cause and fix of a failure. `anomaly` is given if it was the only reason. A
    /// stall has the same causes after most incidents.
    pub fn advice(&self, anomaly: Option<&str>) -> &'static str {
        match (self.name, anomaly) {
            ("rebalance" | MALFORMED_INPUT, _) => self.advice,
            (_, Some("stuck-partition")) => STUCK_ADVICE,
            (_, Some("crash-loop")) => CRASH_LOOP_ADVICE,
            _ => self.advice,
        }
    }

    /// Adapts the options of the incident's `test` to the application's reference.
    ///
    /// # Errors
    /// [`NotApplicable`](plimsoll_engine::usage::NotApplicable) if the incident does not apply.
    pub fn adapt(&self, mut test: Overrides) -> anyhow::Result<Overrides> {
        let options = test.options();
        let reference = read_reference(&options)?;
        let lacks = |has: fn(&Reference) -> bool| {
            !self.is_relevant(&options) || reference.as_ref().is_some_and(|it| !has(it))
        };
        let reason = match self.needs {
            _ if !is_subject(&options) => "it requires --app",
            Needs::Commits
                if lacks(|it| {
                    it.commit_interval_ms.is_some() || matches!(it.shape, Shape::Unreliable(_))
                }) =>
            {
                "the application does not commit its offsets"
            }
            Needs::Members if lacks(|it| it.has_members) => {
                "the application is not in a consumer group"
            }
            Needs::OutputTopic if lacks(|_| true) => "the output is not a topic",
            Needs::Dependency if lacks(|_| true) => "it requires --app-forward or --app-service",
            _ => {
                if !test.contains(Key::Rate) {
                    let rate = reference.map_or(APP_RATE_MAX, |it| pace(&it, None));
                    test.set(Setting::Rate(rate.min(APP_RATE_MAX)));
                }
                return Ok(test);
            }
        };
        Err(not_applicable(reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_does_not_get_the_advice_for_a_loss() {
        let advice = |anomaly| find("first-commit").unwrap().advice(Some(anomaly));
        assert!(advice("lost-input").contains("auto.offset.reset"));
        assert_eq!(advice("stuck-partition"), STUCK_ADVICE);
    }
}
