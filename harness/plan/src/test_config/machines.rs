//! The nodes of a run, and the restrictions on racks, storage faults, clock faults and maintenance.

use plimsoll_engine::system::Layout;
use plimsoll_engine::usage::UsageError;
use plimsoll_nemesis::faults::{FaultKind, OperationKind, TargetRole};
use plimsoll_systems::SystemChoice;

use super::TestConfig;

const UPGRADE: FaultKind = FaultKind::Operation(OperationKind::Upgrade);

impl TestConfig {
    /// Returns the nodes without their addresses. There is one spare for each broker that the scenario adds.
    pub fn layout(&self) -> Layout {
        let kinds = self.fault_targets().into_iter().map(|(kind, _)| kind);
        let added = kinds.filter(|kind| *kind == FaultKind::Operation(OperationKind::AddBroker));
        let spares = u16::try_from(added.take(50).count()).unwrap_or(0);
        Layout::new(self.options.nodes + spares, self.options.controllers)
            .with_spares(spares)
            .in_racks(self.options.racks)
    }

    /// Returns the kind and target of each fault that the run may inject.
    pub fn fault_targets(&self) -> Vec<(FaultKind, TargetRole)> {
        let options = &self.options;
        match &self.scenario {
            Some(scenario) => scenario
                .fault_targets()
                .into_iter()
                .map(|(kind, role)| (kind, role.clone()))
                .collect(),
            None => options
                .faults
                .kinds
                .iter()
                .map(|kind| (*kind, options.fault_target.role()))
                .collect(),
        }
    }

    /// Returns the name of the first planned fault whose kind satisfies `predicate`.
    pub fn find_fault(&self, predicate: impl Fn(FaultKind) -> bool) -> Option<&'static str> {
        let mut kinds = self.fault_targets().into_iter().map(|(kind, _)| kind);
        kinds.find(|kind| predicate(*kind)).map(FaultKind::name)
    }

    /// Returns whether the nodes' data is on the fault-injecting file system. The data of a container
    /// is out of the harness's reach without it, so there a wipe needs it too.
    pub fn uses_fuse(&self) -> bool {
        match self.options.system {
            _ if self.options.simulate => false,
            SystemChoice::Compose(_) => self.has_fault(FaultKind::affects_storage),
            _ => self.has_fault(FaultKind::needs_fuse),
        }
    }

    /// Returns whether the scenario upgrades a node.
    pub fn upgrades(&self) -> bool {
        self.has_fault(|kind| kind == UPGRADE)
    }

    /// Checks that every rack that a fault targets exists in `layout`.
    ///
    /// # Errors
    /// If one does not.
    pub fn validate_racks(&self, layout: &Layout) -> Result<(), UsageError> {
        let mut racks = Vec::from_iter(layout.nodes.iter().filter_map(|node| node.rack.as_deref()));
        racks.sort_unstable();
        racks.dedup();
        let advice = match self.options.system {
            SystemChoice::Compose(_) => "set broker.rack in the compose file",
            _ => "add --racks N",
        };
        self.fault_targets()
            .iter()
            .try_for_each(|(_, role)| match role {
                _ if role.is_rack() && racks.is_empty() => Err(UsageError(format!(
                    "faults target a rack, but no node has one; {advice}"
                ))),
                TargetRole::NamedRack(name) if name == TargetRole::LEADER_RACK => Ok(()),
                TargetRole::NamedRack(name) if !racks.contains(&name.as_str()) => Err(UsageError(
                    format!("unknown rack {name}; use one of {}", racks.join(", ")),
                )),
                _ => Ok(()),
            })
    }

    pub(super) fn validate_machines(&self) -> Result<(), UsageError> {
        let conflict = match self.options.system {
            SystemChoice::Compose(_) => self.compose_conflict(),
            _ => {
                self.validate_racks(&self.layout())?;
                self.process_conflict()
            }
        };
        let conflict = conflict
            .or_else(|| self.operation_conflict())
            .or_else(|| self.storage_conflict());
        conflict.map(UsageError).map_or(Ok(()), Err)
    }

    fn compose_conflict(&self) -> Option<String> {
        if self.options.racks.is_some() {
            return Some(
                "the brokers of a compose cluster report their racks; remove --racks".to_owned(),
            );
        }
        let name = self.find_fault(FaultKind::affects_clock)?;
        Some(format!(
            "{name} does not work on containers, which share the host's clock; remove it, or use --system kafka"
        ))
    }

    fn process_conflict(&self) -> Option<String> {
        if self.options.compose_override.is_some() {
            return Some("--compose-override requires --system compose:FILE".to_owned());
        }
        let nodes = self.options.nodes;
        if let Some(racks) = self.options.racks.filter(|racks| *racks > nodes) {
            return Some(format!(
                "--racks {racks} exceeds --nodes {nodes}; raise --nodes or lower --racks"
            ));
        }
        self.has_fault(|kind| kind == FaultKind::Recreate)
            .then(|| "recreate replaces a container, so it requires --system compose:FILE; for other systems use wipe".to_owned())
    }

    fn operation_conflict(&self) -> Option<String> {
        if self.options.upgrade_to.is_some() && !self.upgrades() {
            return Some(
                "--upgrade-to requires a scenario with an upgrade step, such as rolling-upgrade"
                    .to_owned(),
            );
        }
        let name = self.find_fault(FaultKind::is_operation)?;
        (!matches!(self.options.system, SystemChoice::Kafka(_))).then(|| {
            format!("the operation {name} requires Apache Kafka in KRaft mode; use --system kafka")
        })
    }

    fn storage_conflict(&self) -> Option<String> {
        let is_instance = |role: &TargetRole| match role {
            TargetRole::Node(name) => name.starts_with("app-"),
            role => *role == TargetRole::App,
        };
        let mut faults = self.fault_targets().into_iter();
        if let Some((kind, _)) = faults.find(|(kind, role)| kind.needs_node() && is_instance(role))
        {
            return Some(format!(
                "{} acts only on the cluster's nodes, not on application instances; choose another target",
                kind.name()
            ));
        }
        let option = ["writeback-age", "torn-writes"]
            .into_iter()
            .find(|name| self.overrides.contains(name))?;
        if self.options.simulate {
            return Some(format!(
                "--{option} applies only to real processes; remove it or --simulate"
            ));
        }
        (!self.has_fault(|kind| kind == FaultKind::Power))
            .then(|| format!("--{option} applies only to the power fault; add it to --faults"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(line: &str) -> Result<TestConfig, UsageError> {
        TestConfig::from_args(&Vec::from_iter(line.split(' ').map(str::to_owned)))
    }

    #[test]
    fn a_fault_that_could_not_work_is_refused_with_the_reason() {
        for (line, hint) in [
            ("--faults recreate", "compose:FILE"),
            ("--fault-target rack", "--racks N"),
            ("--racks 4", "exceeds --nodes"),
            ("--system compose:x.yml --racks 3", "remove --racks"),
            ("--system compose:x.yml --faults clock-jump", "host's clock"),
            (
                "--scenario replace-broker --system builtin",
                "--system kafka",
            ),
            ("--upgrade-to 4.1.0", "upgrade step"),
            ("--torn-writes", "power"),
            ("--faults power --torn-writes --simulate", "real processes"),
            (
                "--workload group --faults power --fault-target app",
                "instances",
            ),
        ] {
            let error = resolve(line).expect_err(line).to_string();
            assert!(error.contains(hint), "{line}: {error}");
        }
    }

    #[test]
    fn the_file_system_is_mounted_only_for_faults_that_need_it() {
        for (line, is_mounted) in [
            ("--faults power", true),
            ("--faults kill,wipe,clock", false),
            ("--faults power --simulate", false),
            ("--scenario last-isr-loses-power", false),
            ("--scenario last-isr-loses-power --system kafka", true),
        ] {
            assert_eq!(resolve(line).expect(line).uses_fuse(), is_mounted, "{line}");
        }
    }
}
