//! Loads the description of the system under test and locates its dependencies, such as Java and
//! Kafka's JAR files.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::bail;
use plimsoll_engine::enter::own_exe;
use plimsoll_engine::system::{Layout, System};
use plimsoll_engine::usage::{caused_by, unsupported, usage_error};
use plimsoll_systems::client_library::AdapterProgram;
use plimsoll_systems::{
    ClusterSettings, DYNAMIC_QUORUM_FROM, Dependencies, Description, Kafka, LOG_DIRS_FROM,
    MaintenanceTool, SystemChoice, TIERED_STORAGE_FROM, TomlSystem, has_kraft, has_zookeeper,
};

use plimsoll_spec::options::{Key, Options};

/// Applications are written for Kafka's `group.initial.rebalance.delay.ms` of 3 s. Without any delay,
/// a client can be asked to assign partitions before it has their metadata.
const APP_REBALANCE_DELAY_MS: u64 = 500;

/// A system whose dependencies have been located.
#[derive(Clone)]
pub struct ResolvedSystem {
    /// The system's description.
    pub description: Description,
    /// Values for the placeholders in the description.
    values: BTreeMap<String, String>,
    /// The system's version. Empty if it is unknown.
    pub version: String,
    /// Whether eligible leader replicas are enabled (KIP-966).
    pub elr: bool,
    /// The installation that the nodes start with, if the system is Apache Kafka.
    pub(crate) kafka: Option<Kafka>,
    /// The installation that upgraded nodes use.
    pub upgrade: Option<Kafka>,
    /// The values that differ on an upgraded node.
    upgraded_values: BTreeMap<String, String>,
    /// The admin program, if the run has maintenance operations.
    pub(crate) maintenance: Option<MaintenanceTool>,
    /// The client library, or `None` for the built-in client.
    pub library: Option<AdapterProgram>,
    /// Replaces the commands of the description.
    pub(crate) custom: Option<Arc<dyn System>>,
}

/// Verifies that the Kafka distribution supports the requested mode, KRaft or ZooKeeper.
fn check_metadata_mode(system: &SystemChoice, kafka: &Kafka) -> anyhow::Result<()> {
    let version = &kafka.version;
    match system.properties.kafka {
        Some(mode) if !mode.uses_zookeeper && !has_kraft(kafka.minor()) => {
            bail!("Kafka {version} requires ZooKeeper; use --system kafka-zookeeper")
        }
        Some(mode) if mode.uses_zookeeper && !has_zookeeper(kafka.minor()) => {
            bail!("Kafka {version} does not support ZooKeeper; use --system kafka")
        }
        _ => Ok(()),
    }
}

/// Verifies that the Kafka distribution supports the requested disks, tier and quorum.
fn check_topology(options: &Options, kafka: &Kafka) -> anyhow::Result<()> {
    let (key, (major, minor)) = if options.log_dirs > 1 && !kafka.is_at_least(LOG_DIRS_FROM) {
        (Key::LogDirs, LOG_DIRS_FROM)
    } else if options.tiered_storage && !kafka.is_at_least(TIERED_STORAGE_FROM) {
        (Key::TieredStorage, TIERED_STORAGE_FROM)
    } else if options.dynamic_quorum && !kafka.is_at_least(DYNAMIC_QUORUM_FROM) {
        (Key::DynamicQuorum, DYNAMIC_QUORUM_FROM)
    } else {
        return Ok(());
    };
    let version = &kafka.version;
    let message = format!("{key} requires Kafka {major}.{minor} or later, and this is {version}");
    Err(caused_by([key.name()], unsupported(message)))
}

/// Returns the values that depend on the version of Kafka. Downloads its plugin for the tier if necessary.
fn installation_values(
    options: &Options,
    kafka: &Kafka,
) -> anyhow::Result<BTreeMap<String, String>> {
    let mut values = kafka.values();
    if options.tiered_storage {
        let plugin = kafka.tier_plugin();
        let plugin = plugin.map_err(|error| caused_by([Key::TieredStorage.name()], error))?;
        values.insert("tier_plugin".to_owned(), plugin);
    }
    Ok(values)
}

impl ResolvedSystem {
    /// Loads the system's description and locates or downloads its dependencies. Call this before
    /// entering a lab, which has no external network.
    ///
    /// # Errors
    /// If the description is invalid, a dependency is missing, or the Kafka version does not support
    /// the options.
    pub fn find(options: &Options, custom: Option<Arc<dyn System>>) -> anyhow::Result<Self> {
        let mut description = Description::load(&options.system)?;
        let is_custom = options.system == SystemChoice::CUSTOM;
        let custom = if is_custom { custom } else { None };
        if let Some(custom) = &custom {
            description.ports = custom.ports();
            // Saturate at 49 days, so that deadlines fit in nanoseconds.
            let limit_ms = u32::try_from(custom.start_limit().as_millis()).unwrap_or(u32::MAX);
            description.start_limit.ms = limit_ms.into();
        } else if is_custom {
            bail!(usage_error(
                "this program has no system of its own; choose another --system"
            ));
        }
        let exe = own_exe()?.display().to_string();
        let mut values = BTreeMap::from([("plimsoll".to_owned(), exe)]);
        if options.workload.properties().has_user_clients {
            values.insert(
                "initial_rebalance_delay_ms".to_owned(),
                APP_REBALANCE_DELAY_MS.to_string(),
            );
        }
        let mut version = if options.system == SystemChoice::BUILTIN {
            env!("CARGO_PKG_VERSION").to_owned()
        } else {
            String::new()
        };
        // Only Kafka has a default that depends on the version.
        let mut elr = options.elr.unwrap_or(false);
        let mut installation = None;
        if description.needs_kafka {
            let kafka = Kafka::find(
                options.kafka_home.as_deref(),
                options.system.kafka_version(),
            )?;
            check_metadata_mode(&options.system, &kafka)?;
            check_topology(options, &kafka)?;
            values.extend(installation_values(options, &kafka)?);
            // The jars of the user's own build would need a new archive after each change.
            if description.uses("class_archive")
                && options.kafka_home.is_none()
                && let Some(file) = kafka.class_archive()
            {
                values.insert("class_archive".to_owned(), file.display().to_string());
            }
            elr = options.elr.unwrap_or(kafka.elr_by_default());
            if kafka.has_elr() {
                values.insert("elr_version".to_owned(), u8::from(elr).to_string());
            } else if elr {
                bail!(
                    "Kafka {} does not support eligible leader replicas; omit --elr",
                    kafka.version
                );
            }
            version.clone_from(&kafka.version);
            installation = Some(kafka);
        }
        let dependencies = Dependencies::find(&description)?;
        values.extend(dependencies.values);
        version = dependencies.version.unwrap_or(version);
        let home = options.kafka_home.as_deref();
        let library = AdapterProgram::find(&options.client, home, options.system.kafka_version())
            .map_err(|error| caused_by([Key::Client.name()], error))?;
        Ok(ResolvedSystem {
            kafka: installation,
            upgrade: None,
            upgraded_values: BTreeMap::new(),
            maintenance: None,
            library,
            custom,
            description,
            values,
            version,
            elr,
        })
    }

    /// Locates or downloads the `version` of Kafka that upgraded nodes use.
    pub(crate) fn find_upgrade(&mut self, options: &Options, version: &str) -> anyhow::Result<()> {
        let kafka = Kafka::find(None, version)?;
        self.upgraded_values = installation_values(options, &kafka)?;
        self.upgrade = Some(kafka);
        Ok(())
    }

    /// Returns the system that starts the nodes of `layout`, whose files are in `dir`.
    pub fn instantiate(
        &self,
        layout: &Layout,
        settings: &ClusterSettings,
        dir: PathBuf,
    ) -> Arc<dyn System> {
        self.custom.clone().unwrap_or_else(|| {
            let system = TomlSystem::new(
                self.description.clone(),
                layout,
                settings,
                dir,
                self.values.clone(),
            );
            Arc::new(system.with_upgrade(self.upgraded_values.clone()))
        })
    }
}
