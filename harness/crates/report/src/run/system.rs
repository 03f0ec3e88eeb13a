//! Finds what a run tested, and the settings that its result depends on.

use plimsoll_checkers::AnyVerdict;
use plimsoll_checkers::guarantees::{Flush, Guarantees, Replication, SaferSetting};

use super::context::Context;
use crate::meta::RunMeta;
use crate::setting_labels::{
    ACKS, CLIENT, CLUSTER_DEFAULTS, LIKE_TOPIC, MIN_INSYNC, MODE, NODES, READS, REPLICATION_FACTOR,
    SITE_LATENCY,
};
use crate::tested_system::TestedSystem;
use plimsoll_console::text::text_if;

/// Returns what the header of the history says about the system.
pub(super) fn tested(context: &Context<'_>) -> TestedSystem {
    let meta = context.meta;
    let setup = meta.setup();
    let mut settings = match (context.verdict, context.guarantees()) {
        (_, Some(guarantees)) => log_settings(meta, guarantees),
        (AnyVerdict::KeyValue(store), _) if setup.is_built_in_broker => {
            let mut settings = if store.mode == "isr" {
                log_settings(meta, &meta.header.guarantees)
            } else {
                mode_settings(meta)
            };
            settings.push(listed(meta, READS, "reads="));
            settings
        }
        _ => vec![listed(meta, NODES, "nodes="), listed(meta, READS, "reads=")],
    };
    settings.push(listed(meta, SITE_LATENCY, "site-latency="));
    settings.retain(|setting| !setting.is_empty());
    let library = match setup.uses_client_library {
        Some(true) => meta.setting(CLIENT),
        _ => None,
    };
    TestedSystem {
        names: [meta.header.system.clone()].into(),
        settings,
        libraries: library.map(str::to_owned).into_iter().collect(),
        like_topic: meta.setting(LIKE_TOPIC).map(str::to_owned),
        overridden_defaults: meta.setting(CLUSTER_DEFAULTS).map(str::to_owned),
        bug: setup.bug,
        is_probe_topic: context.is_watch(),
    }
}

/// Returns the value of the setting `label` after `prefix`, or an empty text if the run does not have it.
fn listed(meta: &RunMeta, label: &str, prefix: &str) -> String {
    let value = meta.setting(label);
    value.map_or_else(String::new, |value| format!("{prefix}{value}"))
}

/// Returns the settings of a replication scheme that has no ISR.
fn mode_settings(meta: &RunMeta) -> Vec<String> {
    vec![
        listed(meta, MODE, "mode="),
        listed(meta, REPLICATION_FACTOR, "replication.factor="),
    ]
}

/// Returns the settings of a topic and its producer. Those that are off by default appear only if they
/// are on, or if a fault made their absence matter.
fn log_settings(meta: &RunMeta, guarantees: &Guarantees) -> Vec<String> {
    let Some(settings) = &guarantees.settings else {
        return Vec::new();
    };
    let mut names = if settings.mode == Replication::Isr {
        vec![
            listed(meta, REPLICATION_FACTOR, "replication.factor="),
            listed(meta, MIN_INSYNC, "min.insync.replicas="),
            listed(meta, ACKS, "acks="),
            text_if(
                settings.unclean_elections,
                "unclean.leader.election.enable=true",
            ),
            text_if(settings.elr, "eligible leader replicas"),
        ]
    } else {
        mode_settings(meta)
    };
    names.push(text_if(
        settings.idempotent,
        SaferSetting::Idempotence.assignment(),
    ));
    names.push(match settings.flush {
        Flush::Batch => SaferSetting::Flush.assignment().to_owned(),
        Flush::Never => text_if(
            guarantees.classes.only_unsynced,
            "no fsync before an acknowledgment",
        ),
    });
    names
}
