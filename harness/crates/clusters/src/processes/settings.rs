//! Derives the settings of local nodes from the options of a run.

use plimsoll_spec::options::{KAFKA_OTHER_TIMERS, Options};
use plimsoll_systems::ClusterSettings;

/// Without a selector, a leader serves every consumer itself, whatever its `client.rack`.
const RACK_AWARE_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// Returns the settings that follow from `options` alone. The caller adds the system's version, whether it has
/// eligible leader replicas, and the seed.
pub(super) fn cluster_settings(options: &Options, is_built_in_broker: bool) -> ClusterSettings {
    // The last line for a setting wins, so these defaults override the system description, and the
    // user's settings override them.
    let mut defaults = String::new();
    if options.keeps_kafka_timers() {
        for (name, ms) in KAFKA_OTHER_TIMERS {
            defaults += &format!("{name}={ms}\n");
        }
    }
    let takes_kafka_names = options.system.properties.kafka.is_some() || is_built_in_broker;
    if options.workload.properties().has_user_clients && takes_kafka_names {
        // Applications rely on Kafka's default for topics such as those of dead letters.
        let replicas = options.replication_factor;
        defaults +=
            &format!("auto.create.topics.enable=true\ndefault.replication.factor={replicas}\n");
        if options.workload.properties().clients_choose_topics {
            // In `plimsoll up` the clients create the topics, so `--partitions` becomes the
            // brokers' default.
            defaults += &format!("num.partitions={}\n", options.partitions);
        }
    }
    if options.client_config.rack().is_some() && options.system.properties.kafka.is_some() {
        defaults += &format!("replica.selector.class={RACK_AWARE_SELECTOR}\n");
    }
    ClusterSettings {
        replica_lag_time_max_ms: options.replica_lag_time_max.ms,
        replica_lag_max_messages: options.replica_lag_max_messages,
        session_timeout_ms: options.session_timeout.ms,
        flush: options.flush.name().to_owned(),
        flush_messages: options.flush.interval().to_owned(),
        unclean_elections: options.unclean_elections,
        min_insync: options.min_insync(),
        replication_factor: options.replication_factor,
        broker_config: defaults + &options.broker_config.lines(),
        elr: false,
        bug: options.bug.clone(),
        seed: 0,
        version: String::new(),
        topology: options.topology(),
    }
}
