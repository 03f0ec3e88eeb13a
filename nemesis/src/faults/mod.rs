//! Faults as plain data. A fault says what is to happen to whom; it is
//! resolved to nodes only when it is injected, from the state seen then.
//! Nothing here acts, reads a clock, or draws a number.

mod aim;
mod ground;
mod grudge;
mod impairment;
mod kill;
mod moment;
mod order;
mod partition;
mod pause;
mod plane;
mod trouble;
mod view;

pub use aim::{Aim, AimAt};
pub use ground::Ground;
pub use grudge::{Cut, Grudge, GrudgeShape};
pub use impairment::{
    Bandwidth, Corrupt, Delay, Duplicate, Flapping, Impair, Impairment, Loss, Percent, Reorder,
};
pub use kill::{Kill, KillHow};
pub use moment::{Moment, When};
pub use partition::Partition;
pub use pause::Pause;
pub use plane::{Plane, PlanePorts};
pub use trouble::{Trouble, TroubleKind};
pub use view::{ClusterView, PartitionView};

use serde::{Deserialize, Serialize};

/// One fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Fault {
    Kill(Kill),
    Pause(Pause),
    Partition(Partition),
    Impair(Impair),
    Trouble(Trouble),
}

/// The name of a class of faults, as on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    Kill,
    Pause,
    Partition,
    Delay,
    Loss,
    Reorder,
    Duplicate,
    Corrupt,
    Bandwidth,
    Flapping,
    Power,
    Wipe,
    IoError,
    DiskFull,
    SlowDisk,
    BitFlip,
    ClockDrift,
    ClockJump,
}

impl FaultKind {
    /// Those that real machines can be given.
    pub const ALL: [FaultKind; 10] = [
        FaultKind::Kill,
        FaultKind::Pause,
        FaultKind::Partition,
        FaultKind::Delay,
        FaultKind::Loss,
        FaultKind::Reorder,
        FaultKind::Duplicate,
        FaultKind::Corrupt,
        FaultKind::Bandwidth,
        FaultKind::Flapping,
    ];

    /// Those that only a simulated machine can have.
    pub const SIMULATED: [FaultKind; 8] = [
        FaultKind::Power,
        FaultKind::Wipe,
        FaultKind::IoError,
        FaultKind::DiskFull,
        FaultKind::SlowDisk,
        FaultKind::BitFlip,
        FaultKind::ClockDrift,
        FaultKind::ClockJump,
    ];

    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Kill => "kill",
            FaultKind::Pause => "pause",
            FaultKind::Partition => "partition",
            FaultKind::Delay => "delay",
            FaultKind::Loss => "loss",
            FaultKind::Reorder => "reorder",
            FaultKind::Duplicate => "duplicate",
            FaultKind::Corrupt => "corrupt",
            FaultKind::Bandwidth => "bandwidth",
            FaultKind::Flapping => "flapping",
            FaultKind::Power => "power",
            FaultKind::Wipe => "wipe",
            FaultKind::IoError => "io-error",
            FaultKind::DiskFull => "disk-full",
            FaultKind::SlowDisk => "slow-disk",
            FaultKind::BitFlip => "bit-flip",
            FaultKind::ClockDrift => "clock-drift",
            FaultKind::ClockJump => "clock-jump",
        }
    }

    /// Whether it needs a network that is the test bed's own.
    pub fn is_of_links(self) -> bool {
        !matches!(self, FaultKind::Kill | FaultKind::Pause) && !self.is_simulated()
    }

    /// Whether only a simulated machine can have it.
    pub fn is_simulated(self) -> bool {
        Self::SIMULATED.contains(&self)
    }

    /// Whether a disk may lose what it was trusted with; `synced` says that every batch is synced
    /// before it counts.
    pub fn loses_records(self, synced: bool) -> bool {
        match self {
            FaultKind::Wipe | FaultKind::BitFlip => true,
            FaultKind::Power => !synced,
            _ => false,
        }
    }

    /// Whether links stay up and only get worse.
    pub fn is_impairment(self) -> bool {
        self.is_of_links() && self != FaultKind::Partition
    }
}

impl Fault {
    pub fn kind(&self) -> FaultKind {
        match self {
            Fault::Kill(kill) => match kill.how {
                KillHow::Kill | KillHow::Term => FaultKind::Kill,
                KillHow::Power => FaultKind::Power,
                KillHow::Wipe => FaultKind::Wipe,
            },
            Fault::Pause(_) => FaultKind::Pause,
            Fault::Partition(_) => FaultKind::Partition,
            Fault::Impair(impair) => impair.impairment.kind(),
            Fault::Trouble(trouble) => match trouble.with {
                TroubleKind::IoError => FaultKind::IoError,
                TroubleKind::DiskFull => FaultKind::DiskFull,
                TroubleKind::SlowDisk => FaultKind::SlowDisk,
                TroubleKind::BitFlip => FaultKind::BitFlip,
                TroubleKind::ClockDrift => FaultKind::ClockDrift,
                TroubleKind::ClockJump => FaultKind::ClockJump,
            },
        }
    }

    /// Whether it is a controlled shutdown, which can take many seconds to complete.
    pub fn is_shutdown(&self) -> bool {
        matches!(self, Fault::Kill(kill) if kill.how == KillHow::Term)
    }

    /// Whom it aims at.
    pub fn aim(&self) -> &Aim {
        match self {
            Fault::Kill(kill) => &kill.aim,
            Fault::Pause(pause) => &pause.aim,
            Fault::Partition(cut) => &cut.aim,
            Fault::Impair(impair) => &impair.aim,
            Fault::Trouble(trouble) => &trouble.aim,
        }
    }

    pub fn aim_mut(&mut self) -> &mut Aim {
        match self {
            Fault::Kill(kill) => &mut kill.aim,
            Fault::Pause(pause) => &mut pause.aim,
            Fault::Partition(cut) => &mut cut.aim,
            Fault::Impair(impair) => &mut impair.aim,
            Fault::Trouble(trouble) => &mut trouble.aim,
        }
    }

    /// The name under which a history records it.
    pub fn name(&self) -> &'static str {
        match self {
            Fault::Kill(kill) => kill.name(),
            other => other.kind().name(),
        }
    }
}
