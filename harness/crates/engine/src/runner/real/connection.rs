//! Applies timeouts and reconnection to one connection of a [`Client`].

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::client::{Client, ClientError};
use crate::system::NodeSpec;

/// A connection that is opened on first use.
pub(super) struct LazyConnection<C: Client> {
    client: Arc<C>,
    node: NodeSpec,
    open: Option<C::Connection>,
}

impl<C: Client> LazyConnection<C> {
    pub fn new(client: Arc<C>, node: NodeSpec) -> Self {
        Self {
            client,
            node,
            open: None,
        }
    }

    /// Connects if necessary, then runs `action` with the rest of `timeout`.
    pub async fn call<T>(
        &mut self,
        timeout: Duration,
        action: impl AsyncFnOnce(&C, &mut C::Connection, Duration) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let deadline = Instant::now() + timeout;
        let mut connection = match self.open.take() {
            Some(connection) => connection,
            None => self.connect(deadline).await?,
        };
        let pending = action(&self.client, &mut connection, deadline - Instant::now());
        let result = if C::SELF_MANAGED {
            pending.await
        } else {
            let timed_out = |_| Err(ClientError::Indeterminate("request timed out".to_owned()));
            timeout_at(deadline, pending)
                .await
                .unwrap_or_else(timed_out)
        };
        self.open = (C::SELF_MANAGED || result.is_ok()).then_some(connection);
        result
    }

    async fn connect(&self, deadline: Instant) -> Result<C::Connection, ClientError> {
        let Ok(result) = timeout_at(deadline, self.client.connect(&self.node)).await else {
            return Err(ClientError::Failed("connect timed out".to_owned()));
        };
        result.map_err(|error| match ClientError::from(error) {
            ClientError::Indeterminate(message) => ClientError::Failed(message),
            other => other,
        })
    }
}
