//! Runs client code on a separate thread, and fails the run if that thread is blocked.
//!
//! A timeout cannot cancel a future that never yields. A blocked thread is left to end with the
//! process.

use std::io;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use plimsoll_nemesis::lab::Netns;
use tokio::task::LocalSet;

use super::transport::{Message, Messages};

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// Counting heartbeats instead of elapsed time tolerates a suspension of the whole process.
const MAX_MISSED_HEARTBEATS: u32 = 10;

/// Runs `work` on a new thread in `netns`. The watchdog runs on the caller's runtime, and its error
/// names `method` as a possible cause.
pub(super) fn spawn(
    netns: Option<&Netns>,
    method: &'static str,
    messages: &Messages,
    work: impl AsyncFnOnce(Messages) + Send + 'static,
) -> io::Result<()> {
    let missed = Arc::new(AtomicU32::new(0));
    tokio::spawn(watchdog(Arc::downgrade(&missed), method, messages.clone()));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let messages = messages.clone();
    let run = move || {
        // The tasks own the connections, and a library may spawn a task when one is dropped.
        let _context = runtime.enter();
        let tasks = LocalSet::new();
        tasks.spawn_local(heartbeat(missed));
        tasks.block_on(&runtime, work(messages));
    };
    let spawn = || {
        std::thread::Builder::new()
            .name("client".to_owned())
            .spawn(run)
    };
    // A new thread inherits the namespace of the thread that spawns it.
    match netns {
        Some(netns) => netns.within(spawn).map_err(io::Error::other)?,
        None => spawn()?,
    };
    Ok(())
}

async fn heartbeat(missed: Arc<AtomicU32>) {
    loop {
        missed.store(0, Ordering::Relaxed);
        tokio::time::sleep(HEARTBEAT_INTERVAL).await;
    }
}

async fn watchdog(missed: Weak<AtomicU32>, method: &str, messages: Messages) {
    while let Some(missed) = missed.upgrade() {
        if missed.fetch_add(1, Ordering::Relaxed) >= MAX_MISSED_HEARTBEATS {
            let _ = messages.send(Message::Failed(format!(
                "the client blocked its thread for {} s in `Client::connect` or `Client::{method}`; use async I/O, or move blocking calls into `tokio::task::spawn_blocking`",
                (HEARTBEAT_INTERVAL * MAX_MISSED_HEARTBEATS).as_secs()
            )));
            return;
        }
        tokio::time::sleep(HEARTBEAT_INTERVAL).await;
    }
}
