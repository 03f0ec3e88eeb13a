//! Makes a valid trial inconclusive if it could not have shown the loss that its incident is about.

use plimsoll_checkers::Validity;
use plimsoll_spec::options::Overrides;
use plimsoll_workloads::DataType;

use super::application::{self, Incident};
use super::subject;
use super::trial::Measurements;

/// Without acks=all, a failover loses no output only if the followers happen to keep up.
pub fn require_acks_all(incident: &str, run: &mut Measurements) {
    let is_failover = application::find(incident).is_some_and(Incident::tests_replication);
    let is_lucky = run.valid == Validity::Valid && run.facts.replication_factor > 1;
    if let Some(acks) = run.detail.output_acks.filter(|_| is_failover && is_lucky) {
        run.valid = Validity::Unknown;
        run.reason = Some(format!(
            "the application produces with acks={acks}, so it loses outputs if a leader fails while its followers lag; set acks=all"
        ));
    }
}

/// A run of registers cannot count its lost writes.
pub fn require_visible_loss(setup: &Overrides, run: &mut Measurements) {
    let data_type = subject::workload(setup).ok().and_then(|it| it.data_type());
    if data_type == Some(DataType::Register) && run.valid == Validity::Valid {
        run.valid = Validity::Unknown;
        run.reason =
            Some("a later write to a register hides a lost one; use --workload set".to_owned());
        run.totals.lost_acked.take_if(|lost| *lost == 0);
    }
}
