//! The result of checking one history.
//!
//! Every workload has a [`Verdict`], with its findings, what was not tested, and the same totals.
//! Whether it is valid follows from those by the one [rule for a pass](crate::coverage::Conclusion).

mod counts;
mod level;
mod metric;
mod model;
mod result;
mod totals;
mod validity;

pub use counts::Counts;
pub use level::{Level, SessionGuarantee};
pub use metric::{Metric, Unit};
pub use model::{ModelDetail, ModelVerdict};
pub use result::{AnomalySummary, StoredVerdict, Verdict};
pub use totals::{Totals, measured};
pub use validity::Validity;
