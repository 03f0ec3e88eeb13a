//! Injects, verifies and heals faults on real processes and networks.
//!
//! A fault is reported as installed only after its effect is verified. A fault that does not
//! currently apply is skipped with a reason. A fault that fails verification is a harness failure.

mod backend;
mod clock;
mod composite;
mod damage;
mod data_loss;
mod disk;
mod error;
mod fabric;
mod impairment;
mod kill;
mod link_map;
mod nemesis;
mod nftables;
mod overlay;
mod partition;
mod partition_probe;
mod pause;
mod per_node;
mod probe;
mod process_tree;
mod rescale;
mod site_latency;
mod target;
mod topology;

pub use backend::PartitionBackend;
pub(crate) use clock::ClockNemesis;
pub use composite::CompositeNemesis;
pub(crate) use damage::DamageNemesis;
pub(crate) use disk::DiskNemesis;
pub use error::InjectError;
pub use fabric::usable_fabric;
pub use impairment::ImpairmentNemesis;
pub use kill::KillNemesis;
pub use nemesis::{HealReport, ImpairedLink, Injection, Nemesis, Rejection, VerifiedFault};
pub use nftables::Nftables;
pub use overlay::OverlayFaults;
pub use partition::PartitionNemesis;
pub use pause::PauseNemesis;
pub use per_node::{FaultResult, NodeFault, PerNode, TargetNode};
pub use process_tree::process_tree;
pub(crate) use rescale::RescaleNemesis;
pub use site_latency::SiteLatency;
pub use target::{DataDestroyed, Erase, Storage, Target, Targets, erase_disk_with_replica};

/// Returns the built-in nemeses that need no isolated network.
pub fn process_nemeses() -> Vec<Box<dyn Nemesis>> {
    vec![
        Box::<KillNemesis>::default(),
        Box::<PauseNemesis>::default(),
        Box::<DiskNemesis>::default(),
        Box::<DamageNemesis>::default(),
        Box::<ClockNemesis>::default(),
        Box::<RescaleNemesis>::default(),
    ]
}
