//! Shifts the clocks of running nodes or changes their rate, and reads the clocks back.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use super::error::InjectError;
use super::kill::paused;
use super::nemesis::{HealReport, Injection, Nemesis};
use super::target::{Target, Targets, running};
use crate::faults::{ClockChange, ClusterView, FaultKind};
use crate::schedule::PlannedFault;

/// A server reads its clock many times per second, unless it is starting on a busy machine.
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(20);

/// The nemesis for `clock-jump` and `clock-drift`.
#[derive(Debug, Default)]
pub(crate) struct ClockNemesis {
    active: BTreeMap<u64, (ClockChange, Vec<String>)>,
}

impl Nemesis for ClockNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::ClockDrift, FaultKind::ClockJump]
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let selector = planned.fault.selector();
        let change = match planned.fault.kind() {
            FaultKind::ClockJump => ClockChange::jump(selector.salt),
            _ => ClockChange::drift(selector.salt),
        };
        let mut names = match selector.resolve(view) {
            Ok(selected) => running(&selected, targets),
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        // A paused node does not read its clock, so the fault could not be verified.
        names.retain(|name| paused(std::slice::from_ref(name), targets).is_none());
        if names.is_empty() {
            return Ok(Injection::Skipped(
                "every target is down or paused".to_owned(),
            ));
        }
        self.active.insert(planned.id, (change, names.clone()));
        let mut evidence = Vec::new();
        for (name, target) in targets.iter().filter(|(name, _)| names.contains(name)) {
            let proof =
                apply(target.as_ref(), change).and_then(|()| read_back(target.as_ref(), change));
            let proof = proof
                .map_err(|error| InjectError::not_verified(planned, format!("{name}: {error}")))?;
            evidence.push(format!("{name} {proof}"));
        }
        Ok(Injection::installed(names, evidence.join("; ")))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        if let Some((change, names)) = self.active.remove(&id) {
            for (name, target) in targets.iter().filter(|(name, _)| names.contains(name)) {
                // Jumps add up, but a clock has only one rate.
                let is_drift =
                    |change: &ClockChange| matches!(change, ClockChange::RatePerMille(_));
                let others = self
                    .active
                    .values()
                    .filter(|(_, nodes)| nodes.contains(name));
                let drift = others.map(|(other, _)| *other).rfind(is_drift);
                let restored = match drift {
                    Some(drift) if is_drift(&change) => drift,
                    _ => change.undo(),
                };
                apply(target.as_ref(), restored)
                    .map_err(|e| InjectError::io(format!("restoring the clock of {name}"), e))?;
            }
        }
        Ok(HealReport::default())
    }
}

fn clock(target: &dyn Target) -> io::Result<std::sync::Arc<crate::clock::Clock>> {
    target
        .clock()
        .ok_or_else(|| io::Error::other("it was not started with an adjustable clock"))
}

fn apply(target: &dyn Target, change: ClockChange) -> io::Result<()> {
    let clock = clock(target)?;
    match change {
        ClockChange::JumpMs(offset_ms) => clock.jump(offset_ms),
        ClockChange::RatePerMille(rate) => clock.set_rate(rate),
    }
    .map_err(io::Error::other)
}

fn read_back(target: &dyn Target, change: ClockChange) -> io::Result<String> {
    let reading = clock(target)?
        .read_back(&target.pids(), READ_BACK_TIMEOUT)
        .map_err(io::Error::other)?;
    Ok(match change {
        ClockChange::JumpMs(_) => {
            // Earlier drift has moved both clocks alike.
            let offset_ms = reading.wall_offset_ms - reading.monotonic_offset_ms;
            format!("read a wall clock that is shifted by {offset_ms:+} ms")
        }
        ClockChange::RatePerMille(_) => {
            format!(
                "read a clock that runs at {}% of the host's rate",
                f64::from(reading.rate_per_mille) / 10.0
            )
        }
    })
}
