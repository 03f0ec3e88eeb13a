//! The conditions under which Kafka preserves the order of a producer's records (KIP-98).

use super::{Acks, Guarantees, Scope};

/// Returns why a `producer-order` finding of this scope is permitted, if it is.
pub(super) fn permits(guarantees: &Guarantees, scope: Scope) -> Option<&'static str> {
    let Some(settings) = &guarantees.settings else {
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
    let may_truncate = guarantees.classes.can_truncate(settings);
    match scope {
        Scope::Unacknowledged => Some(
            "the overtaken record was never acknowledged, and a request that timed out can be appended later",
        ),
        Scope::Unconfirmed | Scope::Truncation if may_truncate => Some(
            "an unclean leader election or a disk fault can remove committed records and the producer state that orders retries",
        ),
        Scope::Unconfirmed if settings.effective_acks() == Acks::Leader => {
            Some("with acks=1 the acknowledged copy can be lost, leaving only a delayed attempt")
        }
        _ => None,
    }
}
