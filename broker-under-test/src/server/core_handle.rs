//! The handle through which other threads communicate with the core thread.

use std::sync::Arc;

use tokio::sync::Notify;

use super::budget::Reservation;
use super::inbox::{Inbox, Message};
use super::membership::Membership;
use super::produce_validator::ProduceValidator;
use super::topic_names::TopicNames;
use crate::core::io::Input;

/// Sends inputs to the core and exposes the state that it publishes.
#[derive(Clone)]
pub struct CoreHandle {
    inbox: Arc<Inbox>,
    names: Arc<TopicNames>,
    validator: Arc<ProduceValidator>,
    ready: Arc<Notify>,
    membership: Arc<Membership>,
}

impl CoreHandle {
    /// Creates a handle and the inbox that the core thread reads.
    pub fn new(membership: Membership) -> (Self, Arc<Inbox>) {
        let inbox = Arc::new(Inbox::default());
        let handle = Self {
            inbox: Arc::clone(&inbox),
            names: Arc::default(),
            validator: Arc::default(),
            ready: Arc::default(),
            membership: Arc::new(membership),
        };
        (handle, inbox)
    }

    /// Queues an input for the core.
    pub fn send(&self, input: Input) {
        self.inbox.push(Message::Input(input));
    }

    /// Queues several inputs and wakes the core once.
    pub(crate) fn send_all(&self, inputs: impl IntoIterator<Item = Input>) {
        self.inbox.push_all(inputs.into_iter().map(Message::Input));
    }

    /// Queues an input and holds its memory reservation until the core has processed it.
    pub(crate) fn send_reserved(&self, input: Input, reservation: Reservation) {
        self.inbox.push(Message::Reserved(input, reservation));
    }

    /// Stops the core without transferring leadership.
    pub fn finish(&self) {
        self.inbox.push(Message::Finish);
    }

    /// Stops the core with a fatal error.
    pub fn fail(&self, reason: String) {
        self.inbox.push(Message::Fail(reason));
    }

    /// Returns the signal that fires once, when the core is ready for clients.
    pub fn ready(&self) -> &Notify {
        &self.ready
    }

    /// Returns this node's cluster membership.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Returns the topic names from the latest applied metadata.
    pub fn names(&self) -> &TopicNames {
        &self.names
    }

    /// Returns the validator for produce requests.
    pub fn validator(&self) -> &ProduceValidator {
        &self.validator
    }
}
