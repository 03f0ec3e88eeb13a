//! What every summary of a soak is rendered from.

use std::path::Path;

use plimsoll_checkers::Conclusion;
use plimsoll_engine::exit::Exit;

use super::headline::headline;
use crate::soak::conclusion::{self, Phase, conclude};
use crate::soak::ledger::Ledger;
use crate::soak::manifest::SoakManifest;

/// The state of a soak, from which its reports are rendered.
pub(crate) struct Summary<'a> {
    pub title: &'a str,
    pub manifest: &'a SoakManifest,
    pub dir: &'a Path,
    pub ledger: &'a Ledger,
    pub elapsed_ms: u64,
    pub kept: usize,
    pub thinned: usize,
    pub phase: Phase,
}

impl Summary<'_> {
    pub(super) fn headline(&self) -> String {
        headline(self.ledger, self.manifest, self.phase)
    }

    pub(super) fn conclusion(&self) -> Conclusion {
        conclude(self.ledger, self.manifest, self.phase)
    }

    pub(crate) fn exit(&self) -> Exit {
        let (outcomes, valid) = (self.ledger.total.outcomes, self.conclusion().valid);
        conclusion::exit(valid, outcomes, self.ledger.missed_canary())
    }
}
