//! Parses the options that select random faults.

use plimsoll_nemesis::faults::{
    Api, FaultGroup, FaultKind, Impairment, RequestFault, TargetSelector,
};
use plimsoll_nemesis::registry;

use super::config_names::unknown_name;
use super::error::ValueError;

/// The fault kinds that a random schedule chooses from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultSet {
    /// The enabled kinds, in the order given.
    pub kinds: Vec<FaultKind>,
    /// Explicit strengths of packet faults.
    pub impairments: Vec<Impairment>,
    /// The request faults whose APIs were given explicitly.
    pub requests: Vec<RequestFault>,
}

impl FaultSet {
    /// Adds those of `kinds` that are not in the set yet.
    pub(crate) fn add(&mut self, kinds: impl IntoIterator<Item = FaultKind>) {
        for kind in kinds {
            if !self.kinds.contains(&kind) {
                self.kinds.push(kind);
            }
        }
    }

    /// Sets the strength of a packet fault, or the APIs of a request fault.
    fn configure(&mut self, kind: FaultKind, value: &str) -> Result<(), ValueError> {
        if let FaultKind::Request(action) = kind {
            let mut fault = RequestFault::once(action, TargetSelector::default());
            fault.apis = Api::parse_list(&Vec::from_iter(value.split('/')))?;
            fault.validate()?;
            self.requests.retain(|known| known.action != action);
            self.requests.push(fault);
        } else {
            self.impairments.retain(|known| known.kind() != kind);
            self.impairments.push(Impairment::parse(kind, value)?);
        }
        Ok(())
    }

    /// Formats the set in the syntax of `--faults`, with `separator` between the kinds.
    pub fn join(&self, separator: &str) -> String {
        if self.kinds.is_empty() {
            return "none".to_owned();
        }
        let item = |kind: &FaultKind| {
            let mut requests = self.requests.iter();
            if let Some(fault) =
                requests.find(|request| FaultKind::Request(request.action) == *kind)
            {
                return format!("{}={}", kind.name(), fault.api_list());
            }
            let mut impairments = self.impairments.iter();
            match impairments.find(|impairment| impairment.kind() == *kind) {
                Some(impairment) => format!("{}={impairment}", kind.name()),
                None => kind.name().to_owned(),
            }
        };
        self.kinds
            .iter()
            .map(item)
            .collect::<Vec<_>>()
            .join(separator)
    }
}

/// Parses a list such as `kill,delay=50ms`, which may include groups. `none` is the empty set.
pub(super) fn parse_faults(text: &str) -> Result<FaultSet, ValueError> {
    let mut set = FaultSet::default();
    if text == "none" {
        return Ok(set);
    }
    for item in text.split(',').map(str::trim) {
        let (name, strength) = match item.split_once('=') {
            Some((name, strength)) => (name, Some(strength)),
            None => (item, None),
        };
        match FaultGroup::ALL
            .into_iter()
            .find(|group| group.name() == name)
        {
            Some(group) if strength.is_some() => {
                let name = group.name();
                return Err(ValueError::Refused(format!(
                    "{name} is a group of faults, and takes no value; name one of its faults"
                )));
            }
            Some(group) => set.add(group.kinds()),
            None => set.add([parse_kind(name)?]),
        }
        if let Some(strength) = strength {
            set.configure(parse_kind(name)?, strength)?;
        }
    }
    Ok(set)
}

fn parse_kind(name: &str) -> Result<FaultKind, ValueError> {
    name.parse().map_err(|_| {
        let groups = FaultGroup::ALL.map(FaultGroup::name);
        let known = fault_names().chain(groups).chain(["none"]);
        ValueError::Refused(unknown_name("fault", name, known, "faults"))
    })
}

/// Returns the names of the built-in faults, and of those that the running program has added.
pub(crate) fn fault_names() -> impl Iterator<Item = &'static str> {
    let kinds = FaultKind::built_in().chain(registry::registered());
    kinds.map(FaultKind::name)
}

/// The roles that random faults can target. Only a scenario can name a node or a rack.
pub(super) const TARGETS: &[&str] = &[
    "random",
    "leader",
    "controller",
    "followers",
    "all",
    "broker",
    "rack",
    "coordinator",
    "app",
];

pub(super) const PLANES: &[&str] = &["all", "replication", "controller", "client"];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_kinds_strengths_and_groups() {
        let set = parse_faults("kill, delay=100ms/20ms,packet-loss").expect("valid faults");
        assert_eq!(set.join(", "), "kill, delay=100ms/20ms, packet-loss");
        for (group, member, other) in [
            ("process", FaultKind::Pause, FaultKind::Power),
            ("network", FaultKind::Delay, FaultKind::Kill),
            ("packet", FaultKind::Delay, FaultKind::Partition),
            ("storage", FaultKind::Wipe, FaultKind::ClockJump),
            ("machine", FaultKind::ClockJump, FaultKind::Recreate),
        ] {
            let kinds = parse_faults(group).expect(group).kinds;
            assert!(
                kinds.contains(&member) && !kinds.contains(&other),
                "{group}"
            );
        }
        let requests = "hold-request=Produce/EndTxn, drop-response";
        assert_eq!(parse_faults(requests).unwrap().join(", "), requests);
        for invalid in [
            "error-response=Metadata",
            "kill=9",
            "packet-loss=0%",
            "packet=5%",
            "",
            "loss,",
        ] {
            assert!(parse_faults(invalid).is_err(), "{invalid}");
        }
    }
}
