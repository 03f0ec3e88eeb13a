//! Arms request faults, and reports one as installed only after it has hit a request.

use std::time::Duration;

use plimsoll_nemesis::faults::{
    ClusterView, Fault, FaultKind, Kill, KillMode, RequestAction, RequestFault, TargetRole,
    TargetSelector,
};
use plimsoll_nemesis::inject::{
    HealReport, InjectError, Injection, KillNemesis, Nemesis, Targets, VerifiedFault,
};
use plimsoll_nemesis::schedule::PlannedFault;

use super::rules::{Route, Rule, Rules};

const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) struct RequestNemesis {
    rules: Rules,
    kills: KillNemesis,
}

impl RequestNemesis {
    pub fn new(rules: Rules) -> Self {
        Self {
            rules,
            kills: KillNemesis::default(),
        }
    }

    /// Returns the first hit. A rule without one is removed atomically, so no hit goes unrecorded.
    fn first_hit_or_disarm(&self, id: u64) -> Option<(Route, String)> {
        let mut rules = self.rules.lock();
        let rule = rules.remove(&id)?;
        let hit = (
            rule.first_hit.get()?.clone(),
            rule.evidence().into_iter().next()?,
        );
        rules.insert(id, rule);
        Some(hit)
    }

    fn kill(
        &mut self,
        client: String,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let selector = TargetSelector::new(TargetRole::Node(client), 0);
        let fault = Fault::Kill(Kill {
            selector,
            mode: KillMode::Kill,
        });
        let killed = self
            .kills
            .inject(&PlannedFault { fault, ..*planned }, view, targets);
        self.rules.lock().remove(&planned.id);
        killed
    }
}

impl Nemesis for RequestNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        Vec::from_iter(FaultKind::built_in().filter(|kind| kind.affects_requests()))
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<bool, InjectError> {
        if let Fault::Request(fault) = &planned.fault
            && let Ok(targets) = resolve(fault, view)
        {
            self.rules
                .lock()
                .insert(planned.id, Rule::new(*fault.clone(), targets));
        }
        // An armed fault has had no effect yet.
        Ok(false)
    }

    fn is_pending(&mut self, id: u64, _: &mut Targets) -> bool {
        self.rules.lock().get(&id).is_some_and(Rule::is_pending)
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Request(fault) = &planned.fault else {
            return Ok(Injection::Skipped("not a request fault".to_owned()));
        };
        let Some((route, proof)) = self.first_hit_or_disarm(planned.id) else {
            let name = FaultKind::Request(fault.action).name();
            let topics = fault.topics.suffix();
            let unmatched =
                || format!("no client sent a request{topics} that matches the {name} fault");
            return Ok(Injection::Skipped(
                resolve(fault, view).err().unwrap_or_else(unmatched),
            ));
        };
        if fault.action != RequestAction::KillClient {
            let is_instance = view.instances.contains(&route.client);
            let rules = self.rules.lock();
            return Ok(Injection::Installed(VerifiedFault {
                targets: vec![if is_instance {
                    route.client
                } else {
                    route.broker
                }],
                proof,
                first_api: rules
                    .get(&planned.id)
                    .and_then(|rule| rule.first_api.clone()),
                ..VerifiedFault::default()
            }));
        }
        let mut injection = self.kill(route.client, planned, view, targets)?;
        if let Injection::Installed(killed) = &mut injection {
            killed.proof = format!("{proof}; {}", killed.proof);
        }
        Ok(injection)
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        if let Some(rule) = self.rules.lock().get(&id) {
            rule.heal();
        }
        // Held requests must arrive before the final read. Their delivery has a timeout.
        while self.rules.lock().get(&id).is_some_and(Rule::is_holding) {
            std::thread::sleep(RELEASE_POLL_INTERVAL);
        }
        let rule = self.rules.lock().remove(&id);
        Ok(HealReport {
            requests: rule.iter().flat_map(Rule::evidence).collect(),
            applied_late: rule.as_ref().map_or(0, |rule| rule.applied_late),
            rejections: rule.map(|rule| rule.rejections).unwrap_or_default(),
            ..self.kills.heal(id, targets)?
        })
    }
}

/// Returns the brokers or clients whose requests the fault selects.
fn resolve(fault: &RequestFault, view: &ClusterView) -> Result<Vec<String>, String> {
    match fault.selector.role {
        // A randomly chosen node might never see a matching request.
        TargetRole::Random | TargetRole::Broker | TargetRole::App => Ok(view.brokers.clone()),
        _ => fault.selector.resolve(view),
    }
}
