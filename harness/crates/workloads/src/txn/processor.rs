//! The read-process-write loop of one member.

use std::time::Duration;

use plimsoll_checkers::history::txn::{EMPTY_TXN, EXPIRE, FENCE, TXN, mark_planned_abort};
use plimsoll_checkers::history::{Outcome, Value};
use plimsoll_engine::session::Phase;
use plimsoll_engine::tasks::ClientProcess;
use serde_json::json;
use tokio::time::sleep;

use super::contents::Contents;
use super::ending::Ending;
use super::transaction::Transaction;
use super::{
    AfterAbort, POLL_INTERVAL, POLL_TIMEOUT, TxnFaults, TxnSubject, fails_the_run, output,
};
use crate::clients::library::{AdapterError, ConsumedRecord, ErrorKind, Hello};
use crate::member::{Member, complete};

/// The coordinator looks for expired transactions only periodically.
const EXPIRY_MARGIN: Duration = Duration::from_millis(1500);
/// How long a second producer may take to start and initialize.
const FENCE_LIMIT: Duration = Duration::from_secs(30);

type Result<T> = std::result::Result<T, AdapterError>;

/// Processes the input until the client must be closed or restarted.
pub(super) async fn run(subject: &TxnSubject, member: &mut Member) -> Result<()> {
    // This ends the previous incarnation's transaction, so it precedes the fetch of the offsets.
    while let Err(error) = member.adapter.init_transactions().await {
        if error.kind != ErrorKind::Retriable {
            return Err(error);
        }
        if member.must_close() {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    member.subscribe().await?;
    let instance = member.incarnation.instance.name().to_owned();
    let mut transactions = member.cx.tasks.process(&instance);
    while !member.must_close() {
        sleep(POLL_INTERVAL).await;
        let inputs = poll(member).await?;
        // The final read would miss a transaction that began now.
        if subject.has_drained.get() {
            continue;
        }
        if inputs.is_empty() || process(subject, member, &mut transactions, &inputs).await? {
            continue;
        }
        member.adapter.abort_transaction().await?;
        match subject.config.after_abort {
            AfterAbort::Rewind => member.adapter.rewind().await?,
            AfterAbort::Continue => {}
            AfterAbort::Restart => {
                *subject
                    .retired_ids
                    .borrow_mut()
                    .entry(instance)
                    .or_default() += 1;
                break;
            }
        }
    }
    Ok(())
}

async fn poll(member: &mut Member) -> Result<Vec<ConsumedRecord>> {
    match member.poll(POLL_TIMEOUT, None).await {
        Err(error) if error.kind == ErrorKind::Other => Ok(Vec::new()),
        result => result.inspect(|_| member.cx.tasks.count_read()),
    }
}

/// Runs the transactions that follow a poll. Returns `false` if the last one must be aborted.
async fn process(
    subject: &TxnSubject,
    member: &mut Member,
    ops: &mut ClientProcess,
    inputs: &[ConsumedRecord],
) -> Result<bool> {
    let plan = match (subject.config.faults, member.cx.tasks.phase()) {
        (TxnFaults::Empty, Phase::Faults) => Contents::draw(&mut member.rng),
        _ => &[Contents::Both],
    };
    for contents in plan {
        let (topic, format) = (output(&member.cx), member.cx.config.format);
        let txn = Transaction::new(*contents, inputs, topic, format, &subject.serial);
        if !transact(subject, member, ops, txn).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Runs one transaction. Returns `true` if it committed, and `false` if it must be aborted.
async fn transact(
    subject: &TxnSubject,
    member: &mut Member,
    ops: &mut ClientProcess,
    mut txn: Transaction,
) -> Result<bool> {
    let op = if txn.sends.is_empty() {
        ops.invoke(EMPTY_TXN, json!({ "dropped": txn.dropped }).into())
    } else {
        ops.invoke(TXN, Value::Send(txn.sends.clone()))
    };
    let result = execute(subject, member, &mut txn).await;
    let outcome = txn.outcome();
    op.complete(outcome, |op| {
        if !txn.sends.is_empty() {
            op.value = Value::Send(txn.sends);
        }
        op.attempts = Some(txn.attempts);
        match &result {
            Ok(true) => {}
            Ok(false) => mark_planned_abort(op),
            Err(error) => op.error = Some(error.message.clone()),
        }
    });
    match result {
        // After an indeterminate commit, only a new producer can safely resolve the transaction.
        Err(error) if error.kind == ErrorKind::Other && outcome == Outcome::Fail => Ok(false),
        result => result,
    }
}

async fn execute(subject: &TxnSubject, member: &mut Member, txn: &mut Transaction) -> Result<bool> {
    txn.write(&mut member.adapter).await?;
    let tasks = member.cx.tasks.clone();
    let ending = match tasks.phase() {
        Phase::Faults => {
            subject
                .endings
                .next(subject.config.faults, tasks.now_ns(), &mut member.rng)
        }
        _ => Ending::Commit,
    };
    let first_output = json!(txn.sends.first().map(|send| send.value)).into();
    match ending {
        Ending::Commit => {}
        Ending::Abort => return Ok(false),
        Ending::CommitAfterTimeout => expire(subject, member, first_output).await,
        Ending::CommitAsZombie => fence(subject, member, first_output).await?,
    }
    txn.commit(&mut member.adapter, || tasks.now_ns()).await?;
    Ok(true)
}

async fn expire(subject: &TxnSubject, member: &mut Member, first_output: Value) {
    let op = member.ops.invoke(EXPIRE, first_output);
    let timeout = Duration::from_millis(subject.config.recorded().timeout_ms);
    member.incarnation.sleep(timeout + EXPIRY_MARGIN).await;
    if member.incarnation.is_running() {
        op.ok(Value::None);
    }
}

/// Turns the member into a zombie. Some libraries initialize as soon as they connect, so the second
/// producer cannot be started in advance.
async fn fence(subject: &TxnSubject, member: &mut Member, first_output: Value) -> Result<()> {
    let instance = member.incarnation.instance.name();
    let hello = Hello {
        config: subject.config.producer(&subject.transactional_id(instance)),
        ..Hello::default()
    };
    let op = member.ops.invoke(FENCE, first_output);
    let take_over = async {
        let (mut adapter, _child) = subject
            .connect(&format!("{instance}-successor"), hello)
            .await?;
        adapter.init_transactions().await
    };
    let result = tokio::select! {
        result = take_over => result,
        () = member.incarnation.sleep(FENCE_LIMIT) => return Ok(()),
    };
    complete(op, &result, |()| Value::None);
    result.err().filter(fails_the_run).map_or(Ok(()), Err)
}
