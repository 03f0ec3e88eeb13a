//! How long a step waits for its condition, if it has no timeout of its own.
//!
//! The defaults follow the timers of the cluster. The conditions of clients, and `isr-splits`, get extra
//! time if the clients have a long `request.timeout.ms` or keep their default timers. A required wait for
//! `serving` or `operations` allows at least the time that a node may take to start. An optional wait for
//! `consumed` ends at once if the last wait for writes timed out.
//!
//! Before those additions, the defaults are:
//!
//! - For a condition of brokers, clients or mirrors, 60 s plus twice the session timeout and twice
//!   `replica.lag.time.max.ms`. An optional wait gets 15 s plus twice the session timeout and 1.5 times
//!   the lag limit.
//! - For `progress`, 45 s plus two commit intervals.
//! - For the other conditions of an application, 60 s more than that. An optional wait gets 6 s plus
//!   twice the time that an instance took to start.
//! - For `recovered`, 60 s.
//! - None for `replicated`, `working`, `takeover` and `first-batch`.

use plimsoll_nemesis::schedule::script::{ApplicationState, Condition, Span, Wait};

use super::context::{StepContext, StepSettings};

/// Added to the default timeout for controller elections and replica catch-up.
pub(super) const TIMEOUT_MARGIN_MS: u64 = 60_000;
/// The margin that is added to the default timeout of an optional step.
const OPTIONAL_MARGIN_MS: u64 = 15_000;
/// The longest wait for the recovery from a fault. A restarted node may never recover.
const RECOVERY_MS_MAX: u64 = 60_000;
const UNLIMITED_MS: u64 = u64::MAX;

/// Returns the timeout of `wait`. `lacks_writes` says that the last wait for writes timed out.
pub(super) fn timeout_ms(wait: &Wait, lacks_writes: bool, context: &StepContext<'_>) -> u64 {
    let settings = &context.settings;
    let group = &context.cluster.group;
    if let Some(span) = wait.timeout {
        return span.ms(&settings.timers);
    }
    match wait.condition {
        Condition::Recovered { .. } => RECOVERY_MS_MAX,
        // This wait precedes a fault that destroys records. No system survives that fault while
        // replicas are still catching up, so the wait must not time out.
        Condition::Replicated => UNLIMITED_MS,
        // These conditions have their own time limits, after which they count as met.
        Condition::Working { .. } | Condition::Takeover { .. } => UNLIMITED_MS,
        Condition::Application(ApplicationState::FirstBatch) => UNLIMITED_MS,
        Condition::Application(ApplicationState::Progress | ApplicationState::InputsCommitted) => {
            group.progress_timeout_ms()
        }
        Condition::Application(_) if wait.is_optional => group.start_timeout_ms(),
        // The wait may include the start of an instance, so add a margin.
        Condition::Application(_) => group
            .progress_timeout_ms()
            .saturating_add(TIMEOUT_MARGIN_MS),
        // There is nothing to consume.
        Condition::Consumed if wait.is_optional && lacks_writes => 0,
        _ => cluster_timeout_ms(wait, settings),
    }
}

/// Kafka shrinks an ISR within 1.5 times the lag limit, and a new controller restarts all sessions.
fn cluster_timeout_ms(wait: &Wait, settings: &StepSettings) -> u64 {
    let timers = &settings.timers;
    let client_ms = if depends_on_clients(&wait.condition) {
        settings.client_delay_ms
    } else {
        0
    };
    // A cluster that cannot recover costs the whole timeout, so an optional one is shorter.
    if wait.is_optional {
        return Span::PercentOfSession(200).ms(timers)
            + Span::PercentOfLag(150).ms(timers)
            + OPTIONAL_MARGIN_MS
            + client_ms;
    }
    let both_ms = timers
        .session_timeout_ms
        .saturating_add(timers.replica_lag_time_max_ms);
    let default_ms = both_ms.saturating_mul(2).saturating_add(TIMEOUT_MARGIN_MS);
    match wait.condition {
        Condition::Serving(_) | Condition::OperationsDone => {
            default_ms.max(settings.start_limit_ms)
        }
        _ => default_ms.saturating_add(client_ms),
    }
}

fn depends_on_clients(condition: &Condition) -> bool {
    matches!(
        condition,
        // An ISR shrinks only after a write, and a library's producers may all be waiting.
        Condition::IsrSplits(_)
            | Condition::Writes
            | Condition::SideWrites(_)
            | Condition::Flushed
            | Condition::Consumed
            | Condition::Acknowledged(_)
            | Condition::AcknowledgedBy(_)
    )
}
