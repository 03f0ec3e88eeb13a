//! Combines several nemeses into one.

use super::error::InjectError;
use super::nemesis::{HealReport, Injection, Nemesis};
use super::target::Targets;
use crate::faults::{ClusterView, FaultKind};
use crate::schedule::PlannedFault;

/// A nemesis that routes each fault to the first member that supports its kind.
#[derive(Default)]
pub struct CompositeNemesis {
    members: Vec<Box<dyn Nemesis>>,
}

impl CompositeNemesis {
    /// Combines `members`, in order of precedence.
    pub fn new(members: Vec<Box<dyn Nemesis>>) -> CompositeNemesis {
        CompositeNemesis { members }
    }

    /// Returns the member that handles `kind`.
    fn member_for(&mut self, kind: FaultKind) -> Option<&mut Box<dyn Nemesis>> {
        self.members
            .iter_mut()
            .find(|member| member.kinds().contains(&kind))
    }
}

impl Nemesis for CompositeNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        self.members
            .iter()
            .flat_map(|member| member.kinds())
            .collect()
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let member = self.member_for(planned.fault.kind());
        member.map_or(Ok(false), |member| member.start(planned, view, targets))
    }

    fn is_pending(&mut self, id: u64, targets: &mut Targets) -> bool {
        self.members
            .iter_mut()
            .any(|member| member.is_pending(id, targets))
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        match self.member_for(planned.fault.kind()) {
            Some(member) => member.inject(planned, view, targets),
            None => Ok(Injection::Skipped(format!(
                "no nemesis in this run supports {}",
                planned.fault.name()
            ))),
        }
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        let mut healed = HealReport::default();
        for member in &mut self.members {
            let report = member.heal(id, targets)?;
            healed.links.extend(report.links);
            healed.requests.extend(report.requests);
            healed.applied_late += report.applied_late;
            healed.rejections.extend(report.rejections);
        }
        Ok(healed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::ErrorCode;
    use crate::inject::Rejection;

    struct Reporting(HealReport);

    impl Nemesis for Reporting {
        fn kinds(&self) -> Vec<FaultKind> {
            Vec::new()
        }

        fn inject(
            &mut self,
            _: &PlannedFault,
            _: &ClusterView,
            _: &mut Targets,
        ) -> Result<Injection, InjectError> {
            unreachable!()
        }

        fn heal(&mut self, _: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
            Ok(self.0.clone())
        }
    }

    #[test]
    fn healing_keeps_the_whole_report_of_a_member() {
        let report = HealReport {
            links: Vec::new(),
            requests: vec!["Produce".to_owned()],
            applied_late: 2,
            rejections: vec![Rejection {
                client: None,
                error: ErrorCode::FencedLeaderEpoch,
                partitions: Vec::new(),
            }],
        };
        let mut nemesis = CompositeNemesis::new(vec![
            Box::new(Reporting(report.clone())),
            Box::new(Reporting(HealReport::default())),
        ]);
        assert_eq!(nemesis.heal(1, &mut Targets::new()).unwrap(), report);
    }
}
