//! Finds what an application already does, so that no recommendation asks for it.

use plimsoll_checkers_core::cause::{Practice, Practices};
use plimsoll_checkers_core::history::pipeline::SideRole;
use plimsoll_checkers_core::history::request_log::Api;
use plimsoll_checkers_core::timeline::SentRequest;
use strum::VariantArray;

use crate::Facts;
use crate::input_requests::InputRequests;

/// The timestamp with which ListOffsets asks for the start of the log.
const EARLIEST: i64 = -2;

/// Returns the practices that the run shows. Most need the request log.
pub(super) fn observe(facts: &Facts<'_>, requests: Option<&InputRequests<'_>>) -> Practices {
    let all: &[SentRequest] = requests.map_or(&[], |requests| requests.all);
    let practices = Practice::VARIANTS.iter().copied();
    practices
        .filter(|practice| is_followed(*practice, facts, all))
        .collect()
}

fn is_followed(practice: Practice, facts: &Facts<'_>, all: &[SentRequest]) -> bool {
    let of = |api: Api| all.iter().filter(move |request| request.api == api);
    let sends = |api: Api| of(api).next().is_some();
    match practice {
        Practice::ResetsToEarliest => {
            let lookups = of(Api::ListOffsets).filter(|request| {
                let partition = request.partition.as_deref();
                partition.is_some_and(|partition| facts.info.is_input(partition))
            });
            is_always(lookups, |lookup| lookup.fields.timestamp == Some(EARLIEST))
        }
        Practice::Idempotence => {
            let outputs = of(Api::Produce).filter(|send| facts.output_acks(send).is_some());
            is_always(outputs, |send| send.fields.producer.is_some())
        }
        Practice::Sink => facts.info.output.is_none(),
        Practice::Transactions => sends(Api::EndTxn),
        Practice::OffsetsInTransactions => sends(Api::TxnOffsetCommit),
        Practice::FencedTransactions => is_always(of(Api::TxnOffsetCommit), |commit| {
            commit.sent_generation().is_some()
        }),
        Practice::CommitsOnlyInTransactions => {
            sends(Api::TxnOffsetCommit) && !sends(Api::OffsetCommit)
        }
        Practice::DeadLetters => facts.expected.side_topics.iter().any(|(topic, role)| {
            // Heartbeats and metrics are unread too.
            let is_input = |id| facts.input(id).is_some();
            *role == SideRole::DeadLetter
                || (*role == SideRole::Unread && facts.expected.has_set_aside(topic, is_input))
        }),
    }
}

/// Returns whether there are `requests`, and `holds` is true of each.
fn is_always<'r>(
    requests: impl Iterator<Item = &'r SentRequest>,
    holds: impl Fn(&SentRequest) -> bool,
) -> bool {
    let mut requests = requests.peekable();
    requests.peek().is_some() && requests.all(holds)
}
