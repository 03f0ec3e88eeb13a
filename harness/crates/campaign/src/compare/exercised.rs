//! Finds the varied settings that the runs of a comparison did not exercise. Nothing follows about them.

use plimsoll_report::text::join;
use plimsoll_run::Situation;
use plimsoll_spec::options::Key;

use super::result::ComparisonResult;

const NO_IN_SYNC_REPLICA: &str = "no in-sync replica is left to replace a leader";

/// The situation that decides whether a setting prevents loss, and a clause that describes it.
struct Requirement {
    key: Key,
    situation: Situation,
    clause: &'static str,
}

const REQUIRED: [Requirement; 5] = [
    Requirement {
        key: Key::Acks,
        situation: Situation::Failover,
        clause: "a leader is replaced",
    },
    Requirement {
        key: Key::MinInsync,
        situation: Situation::LastReplicaLost,
        clause: "the ISR shrinks and its last members lose their data",
    },
    Requirement {
        key: Key::UncleanElections,
        situation: Situation::NoInSyncReplica,
        clause: NO_IN_SYNC_REPLICA,
    },
    Requirement {
        key: Key::Elr,
        situation: Situation::NoInSyncReplica,
        clause: NO_IN_SYNC_REPLICA,
    },
    Requirement {
        key: Key::Flush,
        situation: Situation::PowerLoss,
        clause: "a node loses power",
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
            format!(
                "{} decides what is lost when {}, and not every value was tested in that state.",
                required.key.name(),
                required.clause
            )
        };
        join(self.unexercised().into_iter().map(explain), " ")
    }

    /// Returns whether every value of the setting has a run that reached the situation.
    fn meets(&self, required: &Requirement) -> bool {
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
