//! What a result does not cover, and the rule that turns this into a verdict.
//!
//! A run without anomalies is no evidence if it was cut short, or if its faults had no effect. The
//! modules here find such cases for every workload. Each case is a [`Reason`], and `reason/table.rs` words
//! them all. [`Conclusion`] is the one rule for a pass, which runs, audits, comparisons and soaks share.

mod conclusion;
mod fault_goal;
mod reason;
mod recorded_run;
mod run_status;

pub use conclusion::{Conclusion, Coverage, NotTested};
pub use fault_goal::FaultCoverage;
pub use reason::Reason;
pub use recorded_run::{add_run_coverage, discard_findings_if_harness_failed, unfinished};
pub use run_status::{
    FailedRestart, UNRELIABLE_RUN, failed_fault_kinds, failed_restart, faults_incomplete,
    harness_failure, missing_features, recorded_reason, steps_incomplete, stopped,
};
