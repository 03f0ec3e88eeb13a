//! Generates a scenario for a cluster that is already running.

use plimsoll_run::cluster_options;
use plimsoll_spec::options::{Key, Overrides, Setting};
use rand::rngs::ChaCha8Rng;

use super::Generator;
use super::profile::PROFILES;
use super::search_state::SearchState;
use crate::plan::Plan;

/// A test may set these for its own topic, but a profile chooses them together with its nodes.
const REPLICATION: [Key; 3] = [
    Key::ReplicationFactor,
    Key::MinInsync,
    Key::UncleanElections,
];

impl Generator {
    /// Returns a scenario with the profile and the cluster of `first`. Its other settings are new.
    pub(crate) fn plan_after(
        &mut self,
        first: &Plan,
        state: &SearchState,
        rng: &mut ChaCha8Rng,
    ) -> Option<Plan> {
        let profile = PROFILES
            .iter()
            .find(|profile| profile.name == first.profile)?;
        let drawn = self.settings(profile, state, rng);
        let mut settings = drawn
            .clone()
            .without(&cluster_keys(&drawn))
            .with_all(&cluster_settings(&first.settings));
        if !self.subject.accepts(&settings) {
            settings = first.settings.clone();
        }
        self.compose(profile, settings, None, state, rng)
    }
}

fn cluster_keys(settings: &Overrides) -> Vec<Key> {
    cluster_settings(settings)
        .iter()
        .map(Setting::key)
        .collect()
}

fn cluster_settings(settings: &Overrides) -> Overrides {
    let replication = REPLICATION.iter().filter_map(|key| settings.get(*key));
    replication
        .cloned()
        .fold(cluster_options(settings), Overrides::with)
}

#[cfg(test)]
#[test]
fn a_follower_has_the_cluster_of_the_first_run_and_clients_of_its_own() {
    use rand::SeedableRng;

    let given = "system=kafka".parse().unwrap();
    let mut generator = Generator::new(&given, plimsoll_driver::Shard::WHOLE).unwrap();
    let (mut state, mut rng) = (SearchState::default(), ChaCha8Rng::seed_from_u64(1));
    let cluster = "nodes=4 controllers=1 min-insync=1 broker-config=replica.fetch.max.bytes=1";
    let first = Plan {
        profile: "replication".to_owned(),
        is_tiny: false,
        settings: cluster.parse().unwrap(),
        parts: Vec::new(),
    };
    state.count_plan(&first);
    let mut all_settings = std::collections::BTreeSet::new();
    for _ in 0..10 {
        let plan = generator.plan_after(&first, &state, &mut rng).unwrap();
        assert_eq!(plan.profile, first.profile);
        assert_eq!(
            cluster_settings(&plan.settings),
            cluster_settings(&first.settings)
        );
        all_settings.insert(plan.settings.flags());
    }
    assert!(all_settings.len() > 1, "{all_settings:?}");
}
