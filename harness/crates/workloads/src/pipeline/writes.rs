//! Follows the sends and the commits of an application, so that the drain need not wait for a timer.

use std::collections::BTreeSet;

use plimsoll_checkers::history::pipeline::Offsets;
use plimsoll_checkers::history::request_log::Api;
use plimsoll_proxy::request_log::{RequestEvent, Stage};

/// What the instances have sent and committed so far.
#[derive(Default)]
pub(super) struct Writes {
    /// By partition, the highest offset that was ever committed. Workers that commit on their own can
    /// replace it with a lower one before a poll sees it.
    pub highest_commits: Offsets,
    /// The ids of the inputs of which an output was sent, whether or not it was stored.
    pub attempted: BTreeSet<i64>,
    /// Whether no send was in flight at the last commit, and none has followed it.
    pub ends_with_commit: bool,
    /// The ids of the Produce requests in flight.
    open_sends: BTreeSet<u64>,
}

impl Writes {
    /// Takes in the arrival or the end of a request.
    pub fn observe(&mut self, event: &RequestEvent) {
        if event.stage == Stage::Ended {
            self.open_sends.remove(&event.id);
        }
        for request in event.parts.iter().map(|part| &part.request) {
            match (request.api, event.stage) {
                (Api::Produce, Stage::Sent) => {
                    self.open_sends.insert(event.id);
                    self.ends_with_commit = false;
                }
                (Api::OffsetCommit | Api::EndTxn, Stage::Sent) => {
                    self.ends_with_commit = self.open_sends.is_empty();
                }
                // Only plain commits are noted here. Offsets that are committed in a transaction
                // count once a poll of the group has seen them.
                (Api::OffsetCommit, Stage::Ended) if request.is_accepted() => {
                    if let Some((key, offset)) = request.commit() {
                        self.note_commit(key, offset);
                    }
                }
                _ => {}
            }
        }
    }

    /// Notes that `offset` was committed for the partition `key` at some time.
    pub fn note_commit(&mut self, key: &str, offset: i64) {
        let highest = self.highest_commits.entry(key.to_owned()).or_insert(offset);
        *highest = offset.max(*highest);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use plimsoll_checkers::history::request_log::{Request, Response};
    use plimsoll_proxy::request_log::{Records, RequestPart};

    use super::*;

    /// Returns an event of the request `id`, which has that number as its offset.
    fn event(api: Api, id: u8, stage: Stage, is_accepted: bool) -> RequestEvent {
        let mut request = Request {
            api,
            partition: Some("input-0".to_owned()),
            response: is_accepted.then(Response::default),
            ..Request::default()
        };
        request.fields.offset = Some(id.into());
        let records = Records::None;
        RequestEvent {
            id: id.into(),
            stage,
            sent: Instant::now(),
            parts: vec![RequestPart { request, records }],
        }
    }

    #[test]
    fn a_commit_is_the_last_write_only_if_every_send_had_ended_before_it() {
        let send = event(Api::Produce, 1, Stage::Sent, false);
        let ack = event(Api::Produce, 1, Stage::Ended, true);
        let commit = event(Api::OffsetCommit, 2, Stage::Sent, false);
        for (events, expected) in [
            ([&send, &ack, &commit], true),
            ([&send, &commit, &ack], false),
            ([&commit, &send, &ack], false),
        ] {
            let mut writes = Writes::default();
            for event in events {
                writes.observe(event);
            }
            assert_eq!(writes.ends_with_commit, expected);
        }
    }

    #[test]
    fn the_highest_commit_outlasts_a_lower_one_and_must_have_taken_effect() {
        let mut writes = Writes::default();
        for (api, offset, is_accepted) in [
            (Api::OffsetCommit, 7, true),
            (Api::OffsetCommit, 5, true),
            (Api::OffsetCommit, 8, false),
            (Api::TxnOffsetCommit, 9, true),
        ] {
            writes.observe(&event(api, offset, Stage::Ended, is_accepted));
        }
        assert_eq!(writes.highest_commits["input-0"], 7);
    }
}
