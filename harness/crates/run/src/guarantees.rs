//! Derives the guarantees of a log from the settings in force.

use plimsoll_checkers::guarantees::{Acks, FaultClasses, Flush, Guarantees, Settings};
use plimsoll_nemesis::faults::FaultKind;

use crate::context::Run;

/// Returns the guarantees of a log with these settings under the planned faults.
pub fn guarantees(run: Run<'_>) -> Guarantees {
    let options = run.options;
    let settings = Settings {
        acks: options.acks,
        min_insync: options.min_insync(),
        replication_factor: options.replication_factor,
        unclean_elections: options.unclean_elections,
        flush: options.flush,
        elr: run.effective.elr,
        idempotent: options.idempotent,
        retries: run.effective.retries(),
        max_in_flight: run
            .effective
            .library_max_in_flight
            .or(options.client_config.max_in_flight()),
        mode: options.mode.properties.log.unwrap_or_default(),
    };
    let faults = run.effective.faults();
    let destroys_data = |synced| faults.any(|kind| kind.loses_records(synced));
    let disk = destroys_data(options.flush == Flush::Batch);
    // In a pipeline, the client options configure the subject. The input is written by the
    // harness's feeder, which always uses these settings.
    let settings = if options.workload.properties().has_feeder {
        Settings {
            acks: Acks::All,
            idempotent: false,
            retries: 0,
            ..settings
        }
    } else {
        settings
    };
    let classes = FaultClasses {
        process: !faults.is_empty() || run.cluster.capabilities.is_shared,
        disk,
        only_unsynced: disk && !destroys_data(true),
        forced_election: faults.contains(FaultKind::FORCE_ELECTION),
    };
    Guarantees::resolve(&settings, classes, options.strict)
}
