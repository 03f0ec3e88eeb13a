//! Names findings, so that the same problem has the same name in every run.
//!
//! A signature is `ANOMALY.WORKLOAD`, followed by the worst damage to storage in the run, as in
//! `divergent-replicas.log.corruption`. Most systems have known weaknesses under storage faults, and
//! those must not hide a bug that needs none.

use std::path::Path;

use plimsoll_checkers::StoredVerdict;
use plimsoll_checkers::pipeline::BLOCKED_IN_LIBRARY;
use plimsoll_engine::usage::UsageError;
use plimsoll_run::{ClusterFacts, Situation};
use plimsoll_spec::options::{Acks, Options};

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
    /// Whether the verdict is unknown only because a step waited in vain.
    has_timed_out: bool,
}

impl Symptoms {
    pub fn new(cluster: &ClusterFacts, verdict: &StoredVerdict) -> Self {
        let is_blocked = verdict
            .reason
            .iter()
            .any(|it| it.contains(BLOCKED_IN_LIBRARY));
        let anomaly = NO_RECOVERY
            .into_iter()
            .find(|it| verdict.anomaly_counts.contains_key(*it));
        let has_timed_out = verdict.reason.iter().any(|it| is_step_timeout(it));
        Self {
            has_timed_out,
            is_durable: cluster.acks_all && !cluster.unclean_elections,
            stall: anomaly.or(is_blocked.then_some("blocked-client")),
        }
    }

    pub fn from_options(options: &Options) -> Self {
        Self {
            is_durable: options.acks == Acks::All && !options.unclean_elections,
            stall: None,
            has_timed_out: false,
        }
    }

    /// Returns the signatures of the run's findings, the most serious first.
    pub fn signatures(&self, record: &Record) -> Vec<String> {
        let reached = |situation| record.situations.contains(&situation);
        let damage = DAMAGE
            .into_iter()
            .find(|(situation, _)| reached(*situation));
        let has_permitted_loss = record.status == RunStatus::PermittedLoss
            || self.has_timed_out && record.lost_acked > Some(0);
        let mut names = match record.status {
            RunStatus::Invalid => record.violations.keys().map(String::as_str).collect(),
            _ if has_permitted_loss
                && self.is_durable
                && damage.is_some()
                && !reached(Situation::ForcedElection) =>
            {
                vec![match reached(Situation::SeveralNodesLostData) {
                    true => "permitted-loss-several-nodes",
                    false => "permitted-loss-one-node",
                }]
            }
            RunStatus::Unknown => {
                Vec::from_iter(self.stall.or(self.has_timed_out.then_some("not-recovered")))
            }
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

/// A generated scenario requires nothing but the recovery after each episode.
fn is_step_timeout(reason: &str) -> bool {
    reason.starts_with("the scenario did not finish")
        && reason.contains("timed out")
        && !reason.contains("; ")
}

/// Reads a file of known findings: one signature per line, and comments that begin with `#`.
pub fn read_known(file: &Path) -> Result<Vec<String>, UsageError> {
    let invalid = |reason: String| UsageError(format!("--known {}: {reason}", file.display()));
    let text = plimsoll_broker::small_file::read(file).map_err(|it| invalid(it.to_string()))?;
    let lines = text
        .lines()
        .map(|it| it.split('#').next().unwrap_or_default().trim());
    let signature = |(line, number): (&str, u32)| match line.contains('.')
        && !line.contains(char::is_whitespace)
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
                Symptoms::from_options(&options)
                    .signatures(&record)
                    .concat(),
                expected
            );
        }
    }
}
