//! The part of a pipeline that differs between `app`, `group` and `txn`.

use std::borrow::Cow;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::Header;
use plimsoll_engine::system::Launch;
use plimsoll_engine::tasks::LocalFuture;
use plimsoll_kafka_client::messages::identify;

use super::{PipelineContext, Record};

/// The client processes that a pipeline tests. Any error is a harness failure.
pub trait Subject: 'static {
    /// Spawns the subject's tasks and returns the command of its instances. They must keep
    /// consuming and committing until [`after_drain`](Self::after_drain).
    ///
    /// # Errors
    /// If the subject cannot be started.
    fn start(self: Rc<Self>, cx: &PipelineContext) -> Result<Launch>;

    /// Runs once the cluster is ready, before any instance starts.
    fn prepare<'a>(&'a self, _cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Adds what the checkers need to the history's header.
    fn describe(&self, _header: &mut Header) {}

    /// Returns the group id. By default, the first group seen to consume the input is observed.
    fn group(&self) -> Option<String> {
        None
    }

    /// Returns what error messages call the subject.
    fn name(&self) -> &'static str {
        "the client"
    }

    /// Returns whether the subject is known to commit its offsets, so that the drain must wait for that.
    fn always_commits(&self) -> bool {
        true
    }

    /// Returns how much longer it must be stuck in a stable group before its checker calls that a
    /// violation, if it has already been stuck on a healthy cluster for the given time.
    fn stuck_limit(&self, _stalled: Duration) -> Duration {
        Duration::ZERO
    }

    /// Returns whether its commits are checked. A stale offset would then look like a lost commit.
    fn has_checked_commits(&self) -> bool {
        false
    }

    /// Returns whether it is known to be done with every record that it has received. Otherwise only a
    /// quiet period shows that.
    fn is_idle(&self) -> bool {
        false
    }

    /// Returns whether it may still hold outputs in a buffer after it has committed their inputs.
    fn may_hold_outputs(&self) -> bool {
        false
    }

    /// Returns whether the final read also checks state that no request to a broker shows.
    fn has_invariant(&self) -> bool {
        false
    }

    /// Returns whether it may write to topics besides its output, such as one for dead letters.
    fn may_write_other_topics(&self) -> bool {
        false
    }

    /// Returns the transactional ids whose coordinators are observed.
    fn transactional_ids(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns an input record. Records with different ids must differ. The subject is to see
    /// `shared_id` in it, which is the same as `id` except in the later parts of a join.
    ///
    /// # Errors
    /// If the record does not fit its schema.
    fn encode(&self, _id: i64, _shared_id: i64, default: Record) -> Result<Record> {
        Ok(default)
    }

    /// Returns a stored record in the form in which its contents are compared.
    fn decode<'r>(&self, record: &'r Record) -> Cow<'r, Record> {
        Cow::Borrowed(record)
    }

    /// Returns the input ids in an output record. By default its value is one decimal id.
    fn output_ids(&self, record: &Record) -> Vec<i64> {
        Vec::from_iter(identify(record))
    }

    /// Returns the input ids in a line of an output that is text.
    fn line_ids(&self, line: &str) -> Vec<i64> {
        Vec::from_iter(line.trim().parse().ok())
    }

    /// Returns the ids of the inputs that a record of another topic stands for. That topic `is_known` unless
    /// only faults lead to it, and the user has not named it.
    fn diverted_ids(&self, record: &Record, _is_known: bool) -> Vec<i64> {
        self.output_ids(record)
    }

    /// Returns whether outputs without an id are an error even if control runs could replace the ids.
    fn requires_ids(&self) -> bool {
        true
    }

    /// Runs after the faults have healed, while the input continues. It must limit its own duration.
    fn before_drain<'a>(&'a self, _cx: &'a PipelineContext) -> LocalFuture<'a, ()> {
        Box::pin(async {})
    }

    /// Runs before the final read, even if the drain timed out. It must limit its own duration.
    fn after_drain<'a>(&'a self, _cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Records further results after the topics have been read.
    fn final_read<'a>(&'a self, _cx: &'a PipelineContext) -> LocalFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }
}
