//! The few words in which a result says what its anomalies did.

/// What happened, in one word. The variants are ordered from the most to the least severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// Records, writes or inputs were lost.
    Loss,
    /// Writes or reads did not resume while a fault lasted.
    Outage,
    /// Records or outputs appeared more than once.
    Duplicates,
    /// Records or outputs appeared in the wrong order.
    Reordering,
    /// Any other anomaly, such as a stale read.
    Anomaly,
}

impl Effect {
    /// Every effect, the most severe first.
    pub const ALL: [Self; 5] = [
        Self::Loss,
        Self::Outage,
        Self::Duplicates,
        Self::Reordering,
        Self::Anomaly,
    ];

    /// Returns the word in reports and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Loss => "loss",
            Self::Outage => "outage",
            Self::Duplicates => "duplicates",
            Self::Reordering => "reordering",
            Self::Anomaly => "anomaly",
        }
    }
}
