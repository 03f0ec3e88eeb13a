//! Adds a fault and a checker to the standard log test.
//!
//! The fault aborts a broker, as a failed assertion would. The checker enforces a latency limit, in
//! addition to the usual checks for lost, duplicated and reordered records.
//!
//! ```text
//! cargo run --example custom_fault -- --faults abort
//! ```

use std::process::ExitCode;
use std::time::Duration;

use plimsoll::{
    Anomaly, AnyVerdict, CheckError, Checker, Effect, FaultResult, FaultSpec, Finding, History,
    NodeFault, PerNode, Signal, TargetNode, Test, Timeline,
};

struct Abort;

impl NodeFault for Abort {
    const SPEC: FaultSpec = FaultSpec::new("abort", Effect::Crash);

    fn inject(&mut self, node: &mut TargetNode) -> FaultResult {
        Ok(node.signal(Signal::SIGABRT as i32)?)
    }

    fn verify(&mut self, node: &mut TargetNode) -> FaultResult<String> {
        if !node.wait_for_exit(Duration::from_secs(10))? {
            return Err("the process is still running".into());
        }
        Ok("the process exited".to_owned())
    }

    fn heal(&mut self, node: &mut TargetNode) -> FaultResult {
        if node.pids().is_empty() {
            node.restart()?;
        }
        Ok(())
    }
}

/// Reports acknowledged sends that took longer than the limit.
struct LatencyLimit {
    limit_ms: u64,
}

impl Checker for LatencyLimit {
    fn check(&self, history: &History, _: &Timeline) -> Result<AnyVerdict, CheckError> {
        let sends: Vec<_> = history.ok_operations("send").collect();
        let findings = sends.iter().filter_map(|send| {
            let ms = send.latency_ns()? / 1_000_000;
            (ms > self.limit_ms).then(|| {
                Finding::new(
                    Anomaly::Custom("slow-send"),
                    format!("A send took {ms} ms."),
                    &[*send],
                )
            })
        });
        Ok(AnyVerdict::from_findings(
            "latency-limit",
            sends.len(),
            findings,
        ))
    }
}

fn main() -> ExitCode {
    Test::new("abort")
        .nemesis(PerNode::new(Abort))
        .checker(LatencyLimit { limit_ms: 2000 })
        .main()
}
