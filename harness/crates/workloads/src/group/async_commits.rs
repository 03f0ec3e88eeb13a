//! Records asynchronous commits, which overlap each other and the member's polls.

use std::collections::BTreeMap;

use plimsoll_checkers::history::member::COMMIT;
use plimsoll_checkers::history::{Op, OpType, Outcome, Process, Value};
use plimsoll_engine::session::record::kind_of;
use plimsoll_engine::tasks::TaskContext;

use crate::clients::library::{Adapter, AdapterError, PartitionOffset, Ticket};

/// The commits in flight. Dropping it completes them as `info`.
pub(super) struct AsyncCommits {
    tasks: TaskContext,
    client: String,
    /// The process of each commit.
    open: BTreeMap<Ticket, u64>,
    idle_processes: Vec<u64>,
}

impl AsyncCommits {
    pub fn new(tasks: TaskContext, client: &str) -> Self {
        Self {
            tasks,
            client: client.to_owned(),
            open: BTreeMap::new(),
            idle_processes: Vec::new(),
        }
    }

    /// Starts a commit of `offsets`, which the history shows as `value`.
    pub async fn start(
        &mut self,
        adapter: &mut Adapter,
        offsets: &[PartitionOffset],
        value: Value,
    ) -> Result<(), AdapterError> {
        let process = self
            .idle_processes
            .pop()
            .unwrap_or_else(|| self.tasks.new_process());
        self.tasks.record(Op {
            value,
            ..self.event(process, OpType::Invoke)
        });
        let started = adapter.start_commit(offsets).await;
        let ticket = started.inspect_err(|error| self.complete(process, Some(error)))?;
        self.open.insert(ticket, process);
        Ok(())
    }

    /// Records the results that have arrived, in the library's order, and returns whether all
    /// of them succeeded.
    pub fn collect(&mut self, adapter: &mut Adapter) -> bool {
        let mut succeeded = true;
        while let Some((ticket, result)) = adapter.try_wait_any() {
            if let Some(process) = self.open.remove(&ticket) {
                self.complete(process, result.as_ref().err());
            }
            succeeded &= result.is_ok();
        }
        succeeded
    }

    fn complete(&mut self, process: u64, error: Option<&AdapterError>) {
        let kind = kind_of(error.map_or(Outcome::Ok, AdapterError::outcome));
        let error = error.map(ToString::to_string);
        self.tasks.record(Op {
            error,
            ..self.event(process, kind)
        });
        if kind != OpType::Info {
            self.idle_processes.push(process);
        }
    }

    fn event(&self, process: u64, kind: OpType) -> Op {
        Op {
            client: Some(self.client.clone()),
            ..Op::new(Process::Client(process), kind, COMMIT, Value::None)
        }
    }
}

impl Drop for AsyncCommits {
    fn drop(&mut self) {
        for &process in self.open.values() {
            let error = Some("canceled".to_owned());
            self.tasks.record(Op {
                error,
                ..self.event(process, OpType::Info)
            });
        }
    }
}
