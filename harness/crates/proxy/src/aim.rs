//! Recognizes a late output: a Produce request for an input that the application has already committed.
//!
//! A crash at that moment loses the input, unless the application has stored it elsewhere. Waiting for the
//! output, and not for the commit, needs no prediction of which inputs will have one. The proxy follows
//! the committed offsets, and asks the workload which inputs a request stands for.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use plimsoll_checkers::history::request_log::{Api, Request};
use plimsoll_engine::mutex::lock;
use tokio::sync::{mpsc, oneshot};

use crate::recorder::Recorder;
use crate::request_log::{RequestEvent, RequestPart, Stage};

/// The longest wait for the response to a commit that has overtaken an output.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(1);
const COMMIT_POLL_INTERVAL: Duration = Duration::from_millis(1);

/// For how long a `kill-client` fault on commits looks for a late output, once it is armed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AimTimes {
    /// For this long, each Produce request is checked before it is forwarded.
    pub checks_outputs: Duration,
    /// For this long, commits pass. The first one after that is followed by the kill.
    pub spares_commits: Duration,
}

/// An offset in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// The partition, such as `input-0`.
    pub partition: String,
    /// The offset.
    pub offset: i64,
}

/// Asks the workload for the inputs whose outputs are in a Produce request.
#[derive(Debug)]
pub struct InputQuery {
    /// The request, with its records.
    pub parts: Vec<RequestPart>,
    /// Takes the positions of the inputs. The request waits until this is used or dropped.
    pub reply: oneshot::Sender<Vec<Position>>,
}

/// The queries of all connections.
pub type InputQueries = mpsc::UnboundedReceiver<InputQuery>;

/// What all connections share. It finds no late output until it is started.
#[derive(Clone, Default)]
pub(crate) struct CrashAim(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    times: AimTimes,
    queries: Option<mpsc::UnboundedSender<InputQuery>>,
    commits: Commits,
}

impl CrashAim {
    /// Starts to follow the commits that `recorder` reports.
    pub fn start(&self, times: AimTimes, recorder: &Recorder) -> InputQueries {
        let (sender, queries) = mpsc::unbounded_channel();
        *lock(&self.0) = State {
            times,
            queries: Some(sender),
            commits: Commits::default(),
        };
        let state = Arc::clone(&self.0);
        recorder.subscribe(move |event| lock(&state).commits.observe(&event));
        queries
    }

    pub fn times(&self) -> AimTimes {
        lock(&self.0).times
    }

    /// Returns the inputs whose outputs are in `parts`, or none if the workload has ended.
    pub async fn inputs(&self, parts: Vec<RequestPart>) -> Vec<Position> {
        let (reply, inputs) = oneshot::channel();
        self.ask(InputQuery { parts, reply });
        inputs.await.unwrap_or_default()
    }

    fn ask(&self, query: InputQuery) {
        if let Some(queries) = &lock(&self.0).queries {
            // A query that cannot be sent is dropped, which ends the wait for its reply.
            let _ = queries.send(query);
        }
    }

    /// Returns one of `inputs` that would not be delivered again if the application crashed now. If a commit
    /// that passes one is in flight, it first waits for the response.
    pub async fn first_committed(&self, inputs: Vec<Position>) -> Option<Position> {
        let start = Instant::now();
        while self.is_committing(&inputs) && start.elapsed() < COMMIT_TIMEOUT {
            tokio::time::sleep(COMMIT_POLL_INTERVAL).await;
        }
        let state = lock(&self.0);
        let mut inputs = inputs.into_iter();
        inputs.find(|input| state.commits.have_passed(input))
    }

    fn is_committing(&self, inputs: &[Position]) -> bool {
        let commits = &lock(&self.0).commits;
        !inputs.iter().any(|input| commits.have_passed(input))
            && inputs.iter().any(|input| commits.are_passing(input))
    }
}

/// The offsets at which the application would resume.
#[derive(Default)]
struct Commits {
    /// The last accepted offset of each partition. It need not be the highest, because commits can go backward.
    accepted: BTreeMap<String, i64>,
    /// The offsets that are on their way to the coordinator, by request.
    in_flight: BTreeMap<u64, Vec<Position>>,
    /// The offsets in open transactions, by producer id.
    in_transactions: BTreeMap<Option<i64>, Vec<Position>>,
}

impl Commits {
    fn observe(&mut self, event: &RequestEvent) {
        let requests = event.parts.iter().map(|part| &part.request);
        match event.stage {
            Stage::Sent => {
                let offsets = Vec::from_iter(requests.filter_map(committed));
                if !offsets.is_empty() {
                    self.in_flight.insert(event.id, offsets);
                }
            }
            Stage::Ended => {
                self.in_flight.remove(&event.id);
                for request in requests.filter(|request| request.is_accepted()) {
                    self.apply(request);
                }
            }
        }
    }

    fn apply(&mut self, request: &Request) {
        let producer = request.fields.producer.map(|(id, _)| id);
        match request.api {
            Api::OffsetCommit => self.accept(committed(request)),
            Api::TxnOffsetCommit => {
                let offsets = self.in_transactions.entry(producer).or_default();
                offsets.extend(committed(request));
            }
            Api::EndTxn => {
                let offsets = self.in_transactions.remove(&producer).unwrap_or_default();
                if request.fields.is_commit == Some(true) {
                    self.accept(offsets);
                }
            }
            _ => {}
        }
    }

    fn accept(&mut self, offsets: impl IntoIterator<Item = Position>) {
        for Position { partition, offset } in offsets {
            self.accepted.insert(partition, offset);
        }
    }

    /// Returns whether a commit in flight would move the group past `input`.
    fn are_passing(&self, input: &Position) -> bool {
        let mut commits = self.in_flight.values().flatten();
        commits.any(|commit| commit.partition == input.partition && commit.offset > input.offset)
    }

    /// Returns whether the group is past `input`, and no commit in flight would move it back.
    fn have_passed(&self, input: &Position) -> bool {
        let moves_back = |commit: &Position| {
            commit.partition == input.partition && commit.offset <= input.offset
        };
        let accepted = self.accepted.get(&input.partition);
        accepted.is_some_and(|offset| *offset > input.offset)
            && !self.in_flight.values().flatten().any(moves_back)
    }
}

/// Returns the offset in `request`, if it is a commit.
fn committed(request: &Request) -> Option<Position> {
    let (partition, offset) = request.commit()?;
    let partition = partition.to_owned();
    Some(Position { partition, offset })
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::request_log::Response;

    use super::*;
    use crate::request_log::Records;

    /// Plays requests such as `commit 8`, and returns whether the group is then past offset 7.
    fn has_passed(script: &[(&str, i64)]) -> bool {
        let mut commits = Commits::default();
        for (&(verb, offset), id) in script.iter().zip(0..) {
            let mut request = Request {
                api: match verb {
                    "add" => Api::TxnOffsetCommit,
                    "end" | "abort" => Api::EndTxn,
                    _ => Api::OffsetCommit,
                },
                partition: Some("input-0".to_owned()),
                response: (verb != "fail").then(Response::default),
                ..Request::default()
            };
            request.fields.offset = Some(offset);
            request.fields.is_commit = Some(verb == "end");
            let records = Records::None;
            let mut event = RequestEvent {
                id,
                stage: Stage::Sent,
                sent: Instant::now(),
                parts: vec![RequestPart { request, records }],
            };
            commits.observe(&event);
            if verb != "begin" {
                event.stage = Stage::Ended;
                commits.observe(&event);
            }
        }
        commits.have_passed(&Position {
            partition: "input-0".to_owned(),
            offset: 7,
        })
    }

    #[test]
    fn an_input_is_committed_only_while_a_restart_would_skip_it() {
        for (script, expected) in [
            (&[("commit", 8)][..], true),
            (&[("commit", 7)], false),
            (&[("fail", 8)], false),
            (&[("begin", 8)], false),
            (&[("commit", 8), ("commit", 6)], false),
            (&[("commit", 8), ("begin", 6)], false),
            (&[("commit", 8), ("fail", 6), ("begin", 9)], true),
            (&[("add", 8)], false),
            (&[("add", 8), ("abort", 0), ("end", 0)], false),
            (&[("add", 8), ("end", 0)], true),
        ] {
            assert_eq!(has_passed(script), expected, "{script:?}");
        }
    }
}
