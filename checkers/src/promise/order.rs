//! When Kafka guarantees that a producer's records are stored in the order it received them.

use super::{Acks, Promise, Scope};

/// Returns why a `producer-order` finding of this scope is permitted, if it is.
pub(super) fn permits(promise: &Promise, scope: Scope) -> Option<&'static str> {
    let Some(settings) = &promise.settings else {
        return Some("the history does not record producer settings that guarantee order");
    };
    if settings.acks == Acks::None {
        return Some(
            "with acks=0 the producer does not wait for one request before it sends the next",
        );
    }
    // retries=0 is not enough: requests in flight on an old and a new connection can still race.
    if !settings.idempotent && settings.max_in_flight != Some(1) {
        return Some(
            "order is guaranteed only with enable.idempotence=true or max.in.flight.requests.per.connection=1",
        );
    }
    let may_truncate = settings.any_may_lead() || promise.classes.disk;
    match scope {
        Scope::Unacknowledged => Some(
            "the overtaken record was never acknowledged, and a request that timed out can be appended later",
        ),
        Scope::Claims | Scope::Truncation if may_truncate => Some(
            "an unclean leader election or a disk fault can remove committed records and the producer state that orders retries",
        ),
        Scope::Claims if settings.acks_in_force() == Acks::Leader => {
            Some("with acks=1 the acknowledged copy can be lost, leaving only a delayed attempt")
        }
        _ => None,
    }
}
