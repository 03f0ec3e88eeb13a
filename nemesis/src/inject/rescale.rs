//! Scales the client instances out by one, and back in. Each step forces a rebalance.

use super::error::InjectError;
use super::kill::REAP_SHUTDOWN_MAX;
use super::nemesis::{HealReport, Injection, Nemesis};
use super::target::Targets;
use crate::faults::{ClusterView, FaultKind, instance_name};
use crate::schedule::PlannedFault;

/// The nemesis that starts and stops the spare instance.
#[derive(Debug, Default)]
pub(crate) struct RescaleNemesis {
    /// The ID of the active fault, and the name of the spare.
    active: Option<(u64, String)>,
}

impl Nemesis for RescaleNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::Rescale]
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let name = instance_name(view.instances.len() + 1);
        let spare = match targets.get_mut(&name) {
            Some(spare) if self.active.is_none() => spare,
            _ => return Ok(Injection::Skipped("there is no spare instance".to_owned())),
        };
        self.active = Some((planned.id, name.clone()));
        spare
            .restart()
            .map_err(|e| InjectError::io(format!("starting {name}"), e))?;
        let Some(pid) = spare.pids().first().copied() else {
            self.heal(planned.id, targets)?;
            return Ok(Injection::Skipped(format!("{name} exited immediately")));
        };
        let proof = format!("process {pid} is running");
        Ok(Injection::installed(vec![name], proof))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        if let Some((_, name)) = self.active.take_if(|(active, _)| *active == id)
            && let Some(spare) = targets.get_mut(&name)
        {
            let stopping = |e| InjectError::io(format!("stopping {name}"), e);
            spare.expect_down();
            spare.signal(spare.stop_signal()).map_err(stopping)?;
            if !spare.wait_for_exit(REAP_SHUTDOWN_MAX).map_err(stopping)? {
                let reason = format!("{name} is still running");
                return Err(InjectError::NotHealed {
                    id,
                    name: FaultKind::Rescale.name(),
                    reason,
                });
            }
        }
        Ok(HealReport::default())
    }
}
