//! Derives from the settings of a client library when it may give up.

use std::collections::BTreeMap;

use plimsoll_checkers::history::ClientLimits;

use crate::client_facts::ClientFacts;
use crate::context::Run;

/// No library is known to have a shorter timeout that plimsoll does not set.
const OTHER_TIMEOUTS_MS: u64 = 20_000;
/// The lowest default limit of any library on the size of a request.
const REQUEST_BYTES_DEFAULT: u64 = 1_000_000;

/// The timeouts after which a library repeats a request.
const REQUEST_TIMEOUTS: [&str; 2] = ["request.timeout.ms", "socket.timeout.ms"];
/// The timeouts after which it fails a send.
const SEND_TIMEOUTS: [&str; 2] = ["delivery.timeout.ms", "message.timeout.ms"];
/// The pauses before a retry.
const BACKOFFS: [&str; 2] = ["retry.backoff.ms", "retry.backoff.max.ms"];
/// The other timeouts that can end a call of a member, or its membership.
const MEMBER_TIMEOUTS: [&str; 5] = [
    "default.api.timeout.ms",
    "max.block.ms",
    "max.poll.interval.ms",
    "session.timeout.ms",
    "transaction.timeout.ms",
];

/// Returns the limits of the run's library, unless they are unknown or it may refuse the run's records.
pub(crate) fn client_limits(run: Run<'_>) -> Option<ClientLimits> {
    let facts = ClientFacts::new(run)?;
    let options = run.options;
    let workload = options.workload.properties();
    if workload.runs_consumer {
        return Some(of_member(&facts));
    }
    if may_refuse(&facts, run.effective.record_format().size) {
        return None;
    }
    of_producer(&facts, options.client_config.cancel_after_ms())
}

/// Only a bundled library reports its default `retries`.
fn of_producer(facts: &ClientFacts, cancel_after_ms: Option<u64>) -> Option<ClientLimits> {
    let timeout_ms = shortest_ms(facts, &SEND_TIMEOUTS);
    Some(ClientLimits {
        retries: retries(facts)?,
        request_timeout_ms: shortest_ms(facts, &REQUEST_TIMEOUTS),
        timeout_ms: timeout_ms.min(cancel_after_ms.unwrap_or(u64::MAX)),
    })
}

/// A member does not report its default `retries`.
fn of_member(facts: &ClientFacts) -> ClientLimits {
    // Some libraries do not repeat a transactional request that has timed out.
    let timeouts = [&REQUEST_TIMEOUTS[..], &SEND_TIMEOUTS, &MEMBER_TIMEOUTS].concat();
    // A retry after the timeout cannot succeed, so a library may give up instead of pausing for it, as
    // franz-go does.
    let backoffs = numbers(&facts.producer, &BACKOFFS).chain(numbers(&facts.consumer, &BACKOFFS));
    let backoff_ms = backoffs.max().unwrap_or(0);
    ClientLimits {
        retries: retries(facts).unwrap_or(ClientLimits::ASSUMED_ATTEMPTS),
        request_timeout_ms: shortest_ms(facts, &REQUEST_TIMEOUTS),
        timeout_ms: shortest_ms(facts, &timeouts).saturating_sub(backoff_ms),
    }
}

fn retries(facts: &ClientFacts) -> Option<u32> {
    facts.producer.get("retries")?.parse().ok()
}

/// Returns whether records of up to `size` bytes can be too large for the library. Half of a request is
/// left for keys and headers.
fn may_refuse(facts: &ClientFacts, size: Option<u32>) -> bool {
    let limits = numbers(&facts.producer, &["max.request.size", "message.max.bytes"]);
    let limit_bytes = limits.min().unwrap_or(REQUEST_BYTES_DEFAULT);
    size.is_some_and(|size| u64::from(size) > limit_bytes / 2)
}

fn shortest_ms(facts: &ClientFacts, names: &[&str]) -> u64 {
    let timeouts = numbers(&facts.producer, names).chain(numbers(&facts.consumer, names));
    timeouts.fold(OTHER_TIMEOUTS_MS, u64::min)
}

fn numbers(settings: &BTreeMap<String, String>, names: &[&str]) -> impl Iterator<Item = u64> {
    let values = names.iter().filter_map(|name| settings.get(*name));
    values.filter_map(|value| value.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts(producer: &[(&str, &str)]) -> ClientFacts {
        let owned = |(name, value): &(&str, &str)| (name.to_string(), value.to_string());
        ClientFacts {
            producer: producer.iter().map(owned).collect(),
            ..ClientFacts::default()
        }
    }

    #[test]
    fn the_request_timeout_limits_a_member_but_not_a_send() {
        let facts = facts(&[
            ("retries", "20"),
            ("request.timeout.ms", "1500"),
            ("delivery.timeout.ms", "10000"),
        ]);
        let timeout_ms = |cancel_ms| of_producer(&facts, cancel_ms).unwrap().timeout_ms;
        assert_eq!((timeout_ms(None), timeout_ms(Some(300))), (10_000, 300));
        assert_eq!(of_member(&facts).timeout_ms, 1500);
    }

    #[test]
    fn a_member_may_give_up_one_backoff_before_its_timeout() {
        for (backoff_ms, expected_ms) in [("500", 1500), ("3000", 0)] {
            let facts = facts(&[
                ("default.api.timeout.ms", "2000"),
                ("retry.backoff.ms", backoff_ms),
            ]);
            assert_eq!(of_member(&facts).timeout_ms, expected_ms);
        }
    }

    #[test]
    fn a_producer_with_unknown_retries_has_no_limits() {
        assert_eq!(of_producer(&facts(&[]), None), None);
    }

    #[test]
    fn a_library_may_refuse_records_near_its_size_limit() {
        let limited = facts(&[("message.max.bytes", "20000")]);
        assert!(may_refuse(&limited, Some(24_576)));
        assert!(!may_refuse(&limited, None) && !may_refuse(&facts(&[]), Some(24_576)));
    }
}
