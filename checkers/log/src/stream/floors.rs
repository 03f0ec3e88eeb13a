//! Lower bounds that are captured when an operation is invoked and checked when it completes.

/// Keys and offsets that later ops must not fall below.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Floors {
    /// Greatest offset that had been acknowledged or read; -1 for none.
    pub reached: i64,
    /// Greatest offset that had been acknowledged; -1 for none.
    pub acked: i64,
    /// The greatest order key, with each read ordered by its high watermark.
    pub key: i64,
}

impl Floors {
    pub(super) const NONE: Floors = Floors {
        reached: -1,
        acked: -1,
        key: 0,
    };
}

/// The largest supported offset, chosen so that order keys cannot overflow.
pub(super) const MAX_OFFSET: i64 = i64::MAX / 4;
