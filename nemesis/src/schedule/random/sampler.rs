//! Chooses the kind, target and shape of random faults.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::settings::RandomSettings;
use crate::faults::{
    Fault, FaultKind, GrudgeShape, Impairment, ImpairmentFault, Partition, TargetRole,
    TargetSelector,
};

#[derive(Debug)]
pub(super) struct Sampler {
    pub settings: RandomSettings,
    pub rng: ChaCha8Rng,
    /// The kinds not yet used in the current round.
    unused_kinds: Vec<FaultKind>,
}

impl Sampler {
    pub fn new(seed: u64, settings: RandomSettings) -> Self {
        Self {
            settings,
            rng: ChaCha8Rng::seed_from_u64(seed),
            unused_kinds: Vec::new(),
        }
    }

    /// Returns one of `values`, which must not be empty.
    pub fn choose<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.rng.random_range(0..values.len())]
    }

    /// Chooses a kind and its parameters.
    pub fn fault(&mut self) -> Fault {
        let kind = self.kind();
        self.fault_of(kind)
    }

    /// Chooses the parameters of a fault.
    pub fn fault_of(&mut self, kind: FaultKind) -> Fault {
        let selector = TargetSelector::new(self.settings.target.clone(), self.rng.random());
        if let Some(mut fault) = Fault::on_nodes(kind, selector.clone()) {
            if let Fault::Request(fault) = &mut fault
                && let Some(given) = self
                    .settings
                    .requests
                    .iter()
                    .find(|given| given.action == fault.action)
            {
                fault.apis.clone_from(&given.apis);
            }
            return fault;
        }
        let (shape, plane) = (self.shape(), self.settings.plane);
        if kind == FaultKind::Partition {
            return Fault::Partition(Partition {
                shape,
                selector,
                plane,
            });
        }
        Fault::Impair(ImpairmentFault {
            shape,
            selector,
            plane,
            impairment: self.impairment(kind),
        })
    }

    /// Samples without replacement, so that every kind occurs before any repeats.
    fn kind(&mut self) -> FaultKind {
        if self.unused_kinds.is_empty() {
            self.unused_kinds.clone_from(&self.settings.kinds);
        }
        let chosen = self.rng.random_range(0..self.unused_kinds.len());
        self.unused_kinds.swap_remove(chosen)
    }

    /// Returns the configured strength, or else a random preset.
    fn impairment(&mut self, kind: FaultKind) -> Impairment {
        let configured = &self.settings.impairments;
        let configured = configured
            .iter()
            .find(|configured| configured.kind() == kind);
        let configured = configured.copied();
        let preset = self.choose(&Impairment::presets(kind));
        configured.unwrap_or(preset)
    }

    /// Chooses a shape. With a specific target role, only shapes that single out the target apply.
    fn shape(&mut self) -> GrudgeShape {
        let shapes: &[GrudgeShape] = match self.settings.target {
            TargetRole::Leader => &[
                GrudgeShape::IsolateLeader,
                GrudgeShape::IsolateLeader,
                GrudgeShape::OneWay,
            ],
            TargetRole::Controller
            | TargetRole::Coordinator
            | TargetRole::Tier
            | TargetRole::App
            | TargetRole::Node(_)
            | TargetRole::Follower(_) => &[GrudgeShape::IsolateOne, GrudgeShape::OneWay],
            TargetRole::Rack | TargetRole::NamedRack(_) => &[GrudgeShape::IsolateGroup],
            TargetRole::Followers => &[GrudgeShape::IsolateEach],
            TargetRole::Random | TargetRole::Broker | TargetRole::All => &GrudgeShape::ALL,
        };
        self.choose(shapes)
    }
}
