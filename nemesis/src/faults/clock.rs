//! The parameters of clock faults.

const JUMP_MS: i64 = 3_600_000;
const DRIFT_PER_MILLE: u32 = 100;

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
        Self::JumpMs(if salt & 1 == 1 { JUMP_MS } else { -JUMP_MS })
    }

    /// Returns a drift of 10%: fast if `salt` is odd, and otherwise slow. That far exceeds hardware
    /// drift, and models an overloaded host.
    pub fn drift(salt: u64) -> Self {
        Self::RatePerMille(if salt & 1 == 1 {
            1_000 + DRIFT_PER_MILLE
        } else {
            1_000 - DRIFT_PER_MILLE
        })
    }

    /// Returns by how much two clocks can differ after `duration_ms` of clock faults, in milliseconds. One can
    /// be ahead and the other behind.
    pub fn skew_max_ms(duration_ms: u64) -> u64 {
        let drift_ms = duration_ms.div_ceil(1_000) * u64::from(DRIFT_PER_MILLE);
        2 * (JUMP_MS.unsigned_abs() + drift_ms)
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
