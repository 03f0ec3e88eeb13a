//! The parameters of clock faults.

/// The change that a clock fault makes, in simulation and on real nodes alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockChange {
    /// Shifts the wall clock by this many milliseconds.
    JumpMs(i64),
    /// Sets the rate of the monotonic and wall clocks, in thousandths of real time.
    RatePerMille(u32),
}

impl ClockChange {
    /// Returns a jump of one hour: forward if `salt` is odd, and otherwise back.
    pub fn jump(salt: u64) -> Self {
        Self::JumpMs(if salt & 1 == 1 { 3_600_000 } else { -3_600_000 })
    }

    /// Returns a drift of 10%: fast if `salt` is odd, and otherwise slow. That far exceeds hardware
    /// drift, and models an overloaded host.
    pub fn drift(salt: u64) -> Self {
        Self::RatePerMille(if salt & 1 == 1 { 1_100 } else { 900 })
    }

    /// Returns the change that heals this one.
    #[must_use]
    pub fn undo(self) -> Self {
        match self {
            Self::JumpMs(offset_ms) => Self::JumpMs(-offset_ms),
            Self::RatePerMille(_) => Self::RatePerMille(1_000),
        }
    }
}
