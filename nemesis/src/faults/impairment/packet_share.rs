//! The strength of the `packet-loss`, `duplicate` and `corrupt` faults.

use serde::{Deserialize, Serialize};

use crate::faults::strength::Percent;

/// The share of packets that an impairment affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketShare {
    /// The percentage of packets.
    pub percent: Percent,
}

impl PacketShare {
    pub(super) const LOSS_PRESETS: [Self; 3] = [Self::whole(1), Self::whole(10), Self::whole(40)];
    pub(super) const DUPLICATE_PRESETS: [Self; 3] =
        [Self::whole(1), Self::whole(10), Self::whole(50)];
    pub(super) const CORRUPT_PRESETS: [Self; 3] = [Self::whole(1), Self::whole(5), Self::whole(20)];

    const fn whole(percent: u16) -> Self {
        let percent = Percent::whole(percent);
        Self { percent }
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        Percent::parse(text)
            .map(|percent| Self { percent })
            .ok_or_else(|| "expected a percentage from 0.1% to 100%, such as 5%".to_owned())
    }
}
