//! Serializes generated scenarios as TOML.

use serde::Serialize;

use super::fault::RawFault;
use super::file::Scenario;

#[derive(Serialize)]
struct GeneratedFile<'a> {
    title: &'a str,
    minimized: Option<bool>,
    #[serde(skip_serializing_if = "str::is_empty")]
    expect: &'a str,
    test: toml::Table,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    fault: Vec<RawFault>,
}

impl Scenario {
    /// Returns the scenario as TOML. Steps and loss expectations are omitted, because generated
    /// scenarios have none.
    ///
    /// # Panics
    /// If a fault has a field that TOML cannot represent, which would be a bug.
    pub fn to_toml(&self) -> String {
        let file = GeneratedFile {
            title: &self.title,
            minimized: self.minimized.then_some(true),
            expect: &self.expect,
            test: self
                .options
                .to_toml()
                .parse()
                .expect("options are written as valid TOML"),
            fault: self.faults.iter().map(RawFault::from).collect(),
        };
        toml::to_string(&file).expect("strings and booleans serialize")
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::{
        Effect, FaultKind, FaultSpec, Plane, RequestAction, TargetRole,
    };
    use plimsoll_nemesis::inject::{FaultResult, NodeFault, PerNode, TargetNode};
    use plimsoll_nemesis::schedule::{PlannedFault, Schedule, ScheduleSettings, Timers};

    use super::*;

    #[test]
    fn custom_fault_can_be_selected_scheduled_and_replayed() {
        struct Stall;
        impl NodeFault for Stall {
            const SPEC: FaultSpec = FaultSpec::new("stall", Effect::Freeze);
            fn inject(&mut self, _: &mut TargetNode) -> FaultResult {
                unreachable!()
            }
            fn verify(&mut self, _: &mut TargetNode) -> FaultResult<String> {
                unreachable!()
            }
            fn heal(&mut self, _: &mut TargetNode) -> FaultResult {
                unreachable!()
            }
        }
        plimsoll_nemesis::registry::register(&PerNode::new(Stall)).unwrap();
        assert!("faults=stall".parse::<crate::options::Overrides>().is_ok());
        let mut schedule = Schedule::random(
            1,
            ScheduleSettings {
                kinds: vec!["stall".parse().unwrap()],
                impairments: Vec::new(),
                lost_nodes: 0,
                target: TargetRole::Leader,
                plane: Plane::All,
                interval_ms: 1_000,
                triggered: false,
                end_ms: 5_000,
                timers: Timers::default(),
            },
        );
        let planned = schedule.next_fault().unwrap();
        assert_eq!(planned.fault.name(), "stall");
        assert_eq!(planned.fault.selector().role, TargetRole::Leader);
        let scenario = Scenario {
            faults: vec![planned],
            ..Scenario::default()
        };
        assert_eq!(
            Scenario::parse("again", &scenario.to_toml())
                .unwrap()
                .faults,
            scenario.faults
        );
    }

    #[test]
    fn random_faults_round_trip_through_toml() {
        let kinds = FaultKind::PROCESS_AND_NETWORK
            .into_iter()
            .chain(FaultKind::MACHINE);
        let settings = ScheduleSettings {
            kinds: kinds
                .chain(RequestAction::ALL.map(FaultKind::Request))
                .collect(),
            impairments: Vec::new(),
            lost_nodes: 1,
            target: TargetRole::Random,
            plane: Plane::All,
            interval_ms: 1_000,
            triggered: true,
            end_ms: 60_000,
            timers: Timers {
                session_timeout_ms: 1_500,
                replica_lag_time_max_ms: 2_000,
            },
        };
        let mut schedule = Schedule::random(5, settings);
        let faults: Vec<PlannedFault> = std::iter::from_fn(|| schedule.next_fault()).collect();
        let scenario = Scenario {
            title: "A \"quoted\" title".to_owned(),
            options: "acks=1".parse().unwrap(),
            faults,
            ..Scenario::default()
        };
        let read = Scenario::parse("again", &scenario.to_toml()).expect("valid");
        assert_eq!(read.faults, scenario.faults);
        assert_eq!(
            (&read.title, &read.options),
            (&scenario.title, &scenario.options)
        );
    }
}
