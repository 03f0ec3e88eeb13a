//! Counts and reports session guarantee checks for registers, sets and counters.
//!
//! Each data type supplies its own test of whether a read is too old: a partial version order,
//! set inclusion, or a comparison of sums.

use std::collections::BTreeMap;

use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::findings::{Description, FindingCollector, Subject};
use super::indexed::ReadLevel;
use super::levels::{GuaranteeCounts, ReadConsistency};

/// Records the session guarantee results for one read level.
pub(super) struct SessionResults<'a> {
    pub level: ReadLevel,
    counts: &'a mut BTreeMap<&'static str, GuaranteeCounts>,
    findings: &'a mut FindingCollector,
}

impl<'a> SessionResults<'a> {
    pub fn new(
        level: ReadLevel,
        consistency: &'a mut ReadConsistency,
        findings: &'a mut FindingCollector,
    ) -> Self {
        Self {
            level,
            counts: &mut consistency.session_guarantees,
            findings,
        }
    }

    /// Lists `guarantee` in the verdict, and adds `tests` operations that could have violated it.
    pub fn add_tests(&mut self, guarantee: SessionGuarantee, tests: u64) {
        self.counts.entry(guarantee.name()).or_default().tested += tests;
    }

    /// Counts a violation, and reports it if it was verified.
    pub fn add_violation(
        &mut self,
        guarantee: SessionGuarantee,
        verified: bool,
        describe: impl FnOnce() -> Description,
    ) {
        self.counts.entry(guarantee.name()).or_default().broken += 1;
        self.findings.add(
            guarantee.anomaly(),
            Subject::Reads(self.level),
            verified,
            describe,
        );
    }
}
