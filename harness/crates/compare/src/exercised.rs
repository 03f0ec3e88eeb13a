//! Finds the varied settings that the runs of a comparison did not exercise. Nothing follows about them.

use plimsoll_console::text::{join, text_if};
use plimsoll_run::Situation;
use plimsoll_spec::options::Key;

use super::result::ComparisonResult;
use plimsoll_audit::catalog::{BROKER_CRASH, FORCED_ELECTION, LAGGING_FOLLOWERS, POWER_OUTAGE};

const NO_IN_SYNC_REPLICA: &str = "no in-sync replica is left to replace a leader";

/// The situation that decides whether a setting prevents loss, and a clause that describes it.
struct Requirement {
    key: Key,
    situation: Situation,
    clause: &'static str,
    /// An incident that is meant to reach the situation.
    incident: &'static str,
}

const REQUIRED: [Requirement; 5] = [
    Requirement {
        key: Key::Acks,
        situation: Situation::Failover,
        clause: "a leader is replaced",
        incident: BROKER_CRASH,
    },
    Requirement {
        key: Key::MinInsync,
        situation: Situation::LastReplicaLost,
        clause: "followers fall behind and the leader then loses its data",
        incident: FORCED_ELECTION,
    },
    Requirement {
        key: Key::UncleanElections,
        situation: Situation::NoInSyncReplica,
        clause: NO_IN_SYNC_REPLICA,
        incident: LAGGING_FOLLOWERS,
    },
    Requirement {
        key: Key::Elr,
        situation: Situation::NoInSyncReplica,
        clause: NO_IN_SYNC_REPLICA,
        incident: LAGGING_FOLLOWERS,
    },
    Requirement {
        key: Key::Flush,
        situation: Situation::PowerLoss,
        clause: "a node loses power",
        incident: POWER_OUTAGE,
    },
];

impl ComparisonResult<'_> {
    /// Returns the varied settings of which some value never met the situation in which it matters.
    fn unexercised(&self) -> Vec<&'static Requirement> {
        let is_unmet =
            |required: &&Requirement| self.comparison.varies(required.key) && !self.meets(required);
        REQUIRED.iter().filter(is_unmet).collect()
    }

    /// Returns the names of the settings about which the runs show nothing.
    pub(crate) fn unexercised_names(&self) -> Vec<&'static str> {
        let unexercised = self.unexercised().into_iter();
        unexercised.map(|required| required.key.name()).collect()
    }

    /// Says for each of those settings which situation the runs lacked.
    pub(crate) fn explain_unexercised(&self) -> String {
        let explain = |required: &Requirement| {
            if self.lacks_acks_all(required) {
                return "min-insync protects only writes with acks=all, and no run had those."
                    .to_owned();
            }
            format!(
                "{} matters when {}. That did not happen with every value.",
                required.key.name(),
                required.clause
            )
        };
        join(self.unexercised().into_iter().map(explain), " ")
    }

    /// Says which options would exercise those settings. It never suggests an incident that has run.
    pub(crate) fn fix_unexercised(&self) -> String {
        let unexercised = self.unexercised();
        if unexercised
            .iter()
            .any(|required| self.lacks_acks_all(required))
        {
            return "Run the comparison with --acks all.".to_owned();
        }
        if !self.comparison.has_incidents() {
            return "Remove the fault options. A comparison then chooses incidents in which that happens.".to_owned();
        }
        let mut incidents = Vec::from_iter(unexercised.iter().map(|required| required.incident));
        incidents.dedup();
        incidents.retain(|name| {
            let mut results = self.results();
            !results.any(|result| result.incident.as_deref() == Some(*name))
        });
        let recommendation = format!("Add --incident {}.", incidents.join(","));
        text_if(!incidents.is_empty(), recommendation)
    }

    /// Returns whether the setting needs acks=all to prevent any loss, and no run had that.
    fn lacks_acks_all(&self, required: &Requirement) -> bool {
        required.key == Key::MinInsync && self.runs.iter().all(|run| !run.facts.acks_all)
    }

    /// Returns whether every value of the setting has a run that reached the situation.
    fn meets(&self, required: &Requirement) -> bool {
        if self.lacks_acks_all(required) {
            return false;
        }
        let configurations = &self.comparison.configurations;
        let mut values = Vec::new();
        for (configuration, row) in configurations.iter().zip(&self.rows) {
            if row
                .iter()
                .any(|result| result.situations.contains(&required.situation))
            {
                values.push(configuration.get(required.key));
            }
        }
        configurations
            .iter()
            .all(|configuration| values.contains(&configuration.get(required.key)))
    }
}
