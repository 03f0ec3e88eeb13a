//! Serializes generated scenarios as TOML.

use toml::{Table, Value};

use super::fault::RawFault;
use super::file::Scenario;
use super::steps::ACTIONS;

impl Scenario {
    /// Returns the scenario as TOML, with one step per line. Loss expectations are omitted, because
    /// generated scenarios have none.
    pub fn to_toml(&self) -> String {
        let mut text = format!("title = {}\n", Value::from(self.title.as_str()));
        if self.minimized {
            text += "minimized = true\n";
        }
        if !self.expect.is_empty() {
            text += &format!("expect = {}\n", Value::from(self.expect.as_str()));
        }
        let timed = self.faults.iter().filter_map(|planned| {
            let mut step = Table::try_from(RawFault::from(planned)).ok()?;
            let kind = step.remove("kind")?;
            step.insert("inject".to_owned(), kind);
            Some(step)
        });
        let steps = String::from_iter(timed.chain(self.source.clone()).map(line));
        format!(
            "{text}\nsteps = [\n{steps}]\n\n[test]\n{}",
            self.options.to_toml()
        )
    }
}

/// Formats a step with its action first.
fn line(step: Table) -> String {
    let mut fields = Vec::from_iter(step);
    fields.sort_by_key(|(name, _)| (!ACTIONS.contains(&name.as_str()), name != "target"));
    let fields = fields
        .iter()
        .map(|(name, value)| format!("{name} = {value}"));
    format!("  {{ {} }},\n", Vec::from_iter(fields).join(", "))
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::{Effect, FaultKind, FaultSpec, Plane, TargetRole};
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
        let settings = ScheduleSettings {
            kinds: Vec::from_iter(FaultKind::built_in().filter(|it| !it.spares_nodes())),
            impairments: Vec::new(),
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
        let mut faults: Vec<PlannedFault> = std::iter::from_fn(|| schedule.next_fault()).collect();
        let kill = faults
            .iter_mut()
            .find(|it| it.fault.kind() == FaultKind::Kill);
        kill.expect("a kill").lasts_ms = plimsoll_nemesis::schedule::FOREVER_MS;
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
