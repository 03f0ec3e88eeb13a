//! The core's input queue. Heartbeats and controller traffic have priority, so that client load
//! cannot get the node fenced.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use super::budget::Reservation;
use crate::core::io::Input;
use crate::core::messages::{PeerRequest, PeerResponse, Request};

/// A message to the core thread.
pub enum Message {
    /// An input for the core.
    Input(Input),
    /// An input with a memory reservation to release after processing.
    Reserved(Input, Reservation),
    /// Stop without transferring leadership.
    Finish,
    /// Stop with a fatal error.
    Fail(String),
}

impl Message {
    /// Returns whether a delay could fence a broker, stall the quorum or postpone shutdown.
    fn is_urgent(&self) -> bool {
        let input = match self {
            Message::Input(input) | Message::Reserved(input, _) => input,
            Message::Finish | Message::Fail(_) => return true,
        };
        match input {
            Input::Request {
                body: Request::Peer(request),
                ..
            } => matches!(
                request,
                PeerRequest::Vote(_)
                    | PeerRequest::Append(_)
                    | PeerRequest::Observe { .. }
                    | PeerRequest::Register(_)
                    | PeerRequest::Heartbeat(_)
                    | PeerRequest::AlterPartition(_)
            ),
            Input::Reply { result, .. } => matches!(
                result,
                Ok(PeerResponse::Vote(_)
                    | PeerResponse::Append(_)
                    | PeerResponse::Observe { .. }
                    | PeerResponse::Register { .. }
                    | PeerResponse::Heartbeat { .. })
            ),
            _ => false,
        }
    }
}

#[derive(Default)]
struct Queues {
    urgent: VecDeque<Message>,
    normal: VecDeque<Message>,
    /// Whether the core thread is blocked on the condition variable.
    is_blocked: bool,
}

/// A queue with two priorities, many producers and one consumer.
#[derive(Default)]
pub struct Inbox {
    queues: Mutex<Queues>,
    not_empty: Condvar,
}

impl Inbox {
    /// Queues one message.
    pub fn push(&self, message: Message) {
        self.push_all([message]);
    }

    /// Queues several messages with a single wakeup.
    pub(crate) fn push_all(&self, messages: impl IntoIterator<Item = Message>) {
        let mut queues = self.lock();
        for message in messages {
            if message.is_urgent() {
                queues.urgent.push_back(message)
            } else {
                queues.normal.push_back(message)
            }
        }
        if std::mem::take(&mut queues.is_blocked) {
            drop(queues);
            self.not_empty.notify_one();
        }
    }

    /// Removes all urgent messages and up to `normal_max` others. If the inbox is empty, blocks
    /// until a message arrives or `until` passes.
    pub fn take(&self, into: &mut Vec<Message>, normal_max: usize, until: Instant) {
        let mut queues = self.lock();
        while queues.urgent.is_empty() && queues.normal.is_empty() {
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            queues.is_blocked = true;
            let woken = self.not_empty.wait_timeout(queues, left);
            queues = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
        queues.is_blocked = false;
        into.extend(queues.urgent.drain(..));
        let others = queues.normal.len().min(normal_max);
        into.extend(queues.normal.drain(..others));
    }

    fn lock(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn tick() -> Message {
        Message::Input(Input::Tick)
    }

    #[test]
    fn urgent_messages_come_first_and_others_are_batched() {
        let inbox = Inbox::default();
        inbox.push_all((0..5).map(|_| tick()));
        inbox.push(Message::Finish);
        let mut taken = Vec::new();
        inbox.take(&mut taken, 3, Instant::now());
        assert!(matches!(taken[0], Message::Finish));
        assert_eq!(taken.len(), 4);
        inbox.take(&mut taken, 3, Instant::now());
        assert_eq!(taken.len(), 6);
    }

    #[test]
    fn message_wakes_a_blocked_consumer() {
        let inbox = Inbox::default();
        std::thread::scope(|threads| {
            let woken = threads.spawn(|| {
                let mut taken = Vec::new();
                inbox.take(&mut taken, 1, Instant::now() + Duration::from_secs(60));
                taken.len()
            });
            inbox.push(tick());
            assert_eq!(woken.join().expect("no panic"), 1);
        });
    }
}
