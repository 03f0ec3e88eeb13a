//! Names findings, so that the same problem has the same name in every run.
//!
//! A signature is `ANOMALY.WORKLOAD`, followed by the worst damage to storage in the run, as in
//! `divergent-replicas.log.corruption`. Most systems have known weaknesses under storage faults, and
//! those must not hide a bug that needs none.

use std::path::Path;

use plimsoll_checkers::pipeline::BLOCKED_COUNT;
use plimsoll_checkers::{Cause, Permission, StoredVerdict};
use plimsoll_engine::usage::UsageError;
use plimsoll_run::{Finished, Situation};
use plimsoll_spec::options::{Acks, Options};
use serde::Deserialize;

use crate::soak::record::{Record, RunStatus};

/// The anomalies that cause others, in the order in which one names a run's finding.
const CAUSES: [&str; 9] = [
    "read-above-hw",
    "two-leaders",
    "torn-transaction",
    "hanging-transaction",
    "resurrected-key",
    "lost-write",
    "divergent-replicas",
    "lost-input",
    "vanished-read",
];
/// The anomalies that make a run inconclusive, but are the system's own doing.
pub(super) const NO_RECOVERY: [&str; 2] = ["failed-restart", "not-recovered"];
const DAMAGE: [(Situation, &str); 4] = [
    (Situation::Corruption, ".corruption"),
    (Situation::DiskLoss, ".disk-loss"),
    (Situation::DiskError, ".disk-error"),
    (Situation::PowerLoss, ".power-loss"),
];

/// What decides a run's signatures, apart from its [`Record`].
pub struct Symptoms {
    /// Whether the settings are those that people choose in order to lose nothing.
    is_durable: bool,
    stall: Option<&'static str>,
    /// Whether the scenario ended because the system did not recover.
    is_unrecovered: bool,
    /// The observed causes of its losses. Empty for workloads that report none.
    causes: Vec<Cause>,
}

impl Symptoms {
    pub fn new(run: &Finished, verdict: &StoredVerdict) -> Self {
        let is_blocked = verdict.counts.contains_key(BLOCKED_COUNT);
        let anomaly = NO_RECOVERY
            .into_iter()
            .find(|it| verdict.anomaly_counts.contains_key(*it));
        Self {
            is_unrecovered: run.scenario.as_ref().is_some_and(|it| it.is_unrecovered),
            causes: Deserialize::deserialize(&run.verdict["causes"]).unwrap_or_default(),
            is_durable: run.facts.acks_all && !run.facts.unclean_elections,
            stall: anomaly.or(is_blocked.then_some("blocked-client")),
        }
    }

    pub fn from_simulation(options: &Options, causes: Vec<Cause>) -> Self {
        Self {
            is_durable: options.acks == Acks::All && !options.unclean_elections,
            stall: None,
            is_unrecovered: false,
            causes,
        }
    }

    /// Returns whether a storage fault caused a loss, and did not merely occur in the same run.
    fn has_storage_loss(&self, record: &Record) -> bool {
        let reached = |situation| record.situations.contains(&situation);
        match self.causes.is_empty() {
            true => {
                DAMAGE.iter().any(|(it, _)| reached(*it)) && !reached(Situation::ForcedElection)
            }
            false => self
                .causes
                .iter()
                .any(|it| it.kind.is_storage() && it.permission == Permission::Permitted),
        }
    }

    /// Returns the signatures of the run's findings, the most serious first.
    pub fn signatures(&self, record: &Record) -> Vec<String> {
        let reached = |situation| record.situations.contains(&situation);
        let damage = DAMAGE
            .into_iter()
            .find(|(situation, _)| reached(*situation));
        let has_permitted_loss = record.status == RunStatus::PermittedLoss
            || self.is_unrecovered && record.lost_acked > Some(0);
        let mut names = match record.status {
            RunStatus::Invalid => record.violations.keys().map(String::as_str).collect(),
            _ if has_permitted_loss && self.is_durable && self.has_storage_loss(record) => {
                vec![match reached(Situation::SeveralNodesLostData) {
                    true => "permitted-loss-several-nodes",
                    false => "permitted-loss-one-node",
                }]
            }
            RunStatus::Unknown => Vec::from_iter(
                self.stall
                    .or(self.is_unrecovered.then_some("not-recovered")),
            ),
            _ => Vec::new(),
        };
        names.sort_by_key(|name| {
            CAUSES
                .iter()
                .position(|it| it == name)
                .unwrap_or(CAUSES.len())
        });
        let damage = damage.map_or("", |(_, suffix)| suffix);
        let signature = |name: &&str| {
            format!(
                "{}.{}{damage}",
                name.replace(['.', ' '], "-"),
                record.workload
            )
        };
        names.iter().map(signature).collect()
    }
}

pub(super) fn anomaly(signature: &str) -> &str {
    signature.split('.').next().unwrap_or(signature)
}

/// Reads a file of known findings: one signature per line, and comments that begin with `#`.
pub fn read_known(file: &Path) -> Result<Vec<String>, UsageError> {
    let invalid = |reason: String| UsageError(format!("--known {}: {reason}", file.display()));
    let text = plimsoll_broker::small_file::read(file).map_err(|it| invalid(it.to_string()))?;
    let lines = text
        .lines()
        .map(|it| it.split('#').next().unwrap_or_default().trim());
    let signature = |(line, number): (&str, u32)| match line.contains('.')
        && !line.contains(|c: char| c.is_whitespace() || c == '*')
    {
        true => Ok(line.to_owned()),
        false => Err(invalid(format!(
            "line {number} is not a signature such as lost-write.log; copy it from the finding's page"
        ))),
    };
    lines
        .zip(1..)
        .filter(|(line, _)| !line.is_empty())
        .map(signature)
        .collect()
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::Overrides;

    use super::*;

    #[test]
    fn a_storage_fault_that_did_not_cause_the_loss_makes_no_finding() {
        use plimsoll_checkers::CauseKind;
        let record = Record {
            status: RunStatus::PermittedLoss,
            situations: [Situation::PowerLoss, Situation::ForcedElection].into(),
            ..Record::default()
        };
        for (kind, count) in [(CauseKind::UncleanElection, 0), (CauseKind::PowerLoss, 1)] {
            let cause = Cause {
                kind,
                permission: Permission::Permitted,
                evidence: String::new(),
                faults: Vec::new(),
            };
            let symptoms = Symptoms::from_simulation(&Overrides::default().options(), vec![cause]);
            assert_eq!(symptoms.signatures(&record).len(), count, "{kind:?}");
        }
    }

    #[test]
    fn only_a_loss_despite_durable_settings_is_a_finding() {
        use Situation::{PowerLoss, SeveralNodesLostData};
        for (options, situations, expected) in [
            (
                "",
                &[PowerLoss][..],
                "permitted-loss-one-node.log.power-loss",
            ),
            (
                "",
                &[PowerLoss, SeveralNodesLostData],
                "permitted-loss-several-nodes.log.power-loss",
            ),
            ("acks=1", &[PowerLoss], ""),
            ("unclean-elections", &[PowerLoss], ""),
        ] {
            let record = Record {
                status: RunStatus::PermittedLoss,
                workload: "log".into(),
                situations: situations.iter().copied().collect(),
                ..Record::default()
            };
            let options = options.parse::<Overrides>().unwrap().options();
            assert_eq!(
                Symptoms::from_simulation(&options, Vec::new())
                    .signatures(&record)
                    .concat(),
                expected
            );
        }
    }
}
