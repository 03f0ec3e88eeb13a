//! Presents an [`AsyncWorkload`] to the runner as a session and a transport.
//!
//! Tasks reach the session through the runner's event queue, so their entries are ordered with
//! those of faults.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::Checker;
use plimsoll_checkers::history::{Header, Model, Op, OpType, Process};
use plimsoll_nemesis::schedule::Script;
use tokio::runtime::Handle;

use super::AsyncWorkload;
use super::context::{Action, Cx, Shared, TaskContext};
use crate::ClientError;
use crate::runner::real::{ClientNetwork, HistoryClock, LocalFuture, Messages, Transport};
use crate::session::{
    ClientId, Driver, NodeIndex, Payload, Phase, Session, SessionSettings, TimerKind, Workload,
};

/// Returns the session and the transport that run `workload`.
pub fn bind(
    workload: Rc<dyn AsyncWorkload>,
    settings: SessionSettings,
    script: Script,
) -> (Box<dyn Driver>, Box<dyn Transport>) {
    let shared = Rc::new(Shared::new(settings.clone()));
    let bridge = Bridge {
        workload: Some(Rc::clone(&workload)),
        runtime: None,
        shared: Rc::clone(&shared),
        open: BTreeMap::new(),
        is_ready: false,
    };
    (
        Box::new(Session::new(bridge, settings, script)),
        Box::new(Launcher { workload, shared }),
    )
}

struct Bridge {
    /// `None` only while the bridge is dropped.
    workload: Option<Rc<dyn AsyncWorkload>>,
    /// The runtime of the workload's tasks, once the run has begun.
    runtime: Option<Handle>,
    shared: Rc<Shared>,
    /// The invocations that have no completion yet.
    open: BTreeMap<Process, Op>,
    is_ready: bool,
}

impl Bridge {
    fn record(&mut self, op: Op, cx: &mut Cx) {
        match op.kind {
            OpType::Invoke => self.open.insert(op.process, op.clone()),
            _ => self.open.remove(&op.process),
        };
        cx.record(op);
    }
}

impl Drop for Bridge {
    /// The session outlives the run. Its workload may own connections that spawn a task in `Drop`.
    fn drop(&mut self) {
        let _context = self.runtime.as_ref().map(Handle::enter);
        self.workload = None;
    }
}

impl Workload for Bridge {
    type Request = ();
    type Response = Action;

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        self.workload
            .iter()
            .flat_map(|workload| workload.checkers())
            .collect()
    }

    fn describe(&self, header: &mut Header) {
        header.model = Some(Model::Custom);
        self.workload
            .iter()
            .for_each(|workload| workload.describe(header));
    }

    fn on_phase(&mut self, cx: &mut Cx) {
        self.runtime = Handle::try_current().ok();
        // The session advances at most one phase per event. Idle tasks send no events, so set a
        // timer to cause one.
        cx.timers.set(TimerKind::Generate, cx.now_ns);
    }

    fn on_response(&mut self, _: ClientId, action: Result<Action, ClientError>, cx: &mut Cx) {
        match action {
            Ok(Action::Record(op)) => self.record(*op, cx),
            Ok(Action::Apply(action)) => action(cx),
            Ok(Action::Ready) => self.is_ready = true,
            Ok(Action::Finish) => {
                self.abandon("the run ended before the response arrived", cx);
                cx.finish();
            }
            Err(error) => cx.fail(error.message().to_owned(), None),
        }
    }

    fn on_timer(&mut self, _: ClientId, _: &mut Cx) {}

    fn advance(&mut self, cx: &mut Cx) {
        self.shared.publish_control(cx.cluster.control);
        self.shared.enter(cx.phase());
        self.shared.is_idle.set(cx.cluster.is_idle);
        self.shared.has_faults.set(cx.stats.active_faults > 0);
        if let Some(result) = cx.step_result.take()
            && let Some(reply) = self.shared.step_reply.take()
        {
            // The task may have stopped waiting.
            let _ = reply.send(result);
        }
    }

    fn is_ready(&self, _: &Cx) -> bool {
        self.is_ready
    }

    fn setup_error(&self, cx: &Cx) -> (String, Option<NodeIndex>) {
        let limit = cx.settings.setup_limit_ms / 1000;
        let reason = format!("the workload did not become ready within {limit} s");
        (reason, None)
    }

    /// Tasks keep running after the heal phase, so it must not wait for their operations.
    /// `Action::Finish` abandons those that are still open.
    fn is_idle(&self) -> bool {
        true
    }

    fn abandon(&mut self, reason: &str, cx: &mut Cx) {
        for invocation in std::mem::take(&mut self.open).into_values() {
            cx.record(Op {
                kind: OpType::Info,
                error: Some(reason.to_owned()),
                ..invocation
            });
        }
    }
}

struct Launcher {
    workload: Rc<dyn AsyncWorkload>,
    shared: Rc<Shared>,
}

impl Transport for Launcher {
    fn start<'a>(
        &'a mut self,
        network: &'a ClientNetwork,
        messages: &'a Messages,
        clock: HistoryClock,
    ) -> LocalFuture<'a, Result<(), String>> {
        let cx = TaskContext::new(
            Rc::clone(&self.shared),
            network.clone(),
            messages.clone(),
            clock,
        );
        let workload = Rc::clone(&self.workload);
        cx.clone().spawn(async move {
            cx.reached(Phase::Setup).await;
            workload.run(cx.clone()).await?;
            cx.ready();
            cx.reached(Phase::Settle).await;
            cx.send(Action::Finish);
            Ok(())
        });
        Box::pin(async { Ok(()) })
    }

    fn send(&mut self, _: ClientId, _: NodeIndex, _: Payload, _: Duration) {}

    fn stop(self: Box<Self>) -> LocalFuture<'static, ()> {
        self.shared.enter(Phase::Done);
        Box::pin(tokio::task::yield_now())
    }
}
