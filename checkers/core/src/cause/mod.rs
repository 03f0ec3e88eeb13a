//! How a finding came about, and in which component.
//!
//! Every finding has a [`Cause`]. Its [`CauseKind`] and [`Component`] are named only on evidence from
//! the history. Otherwise they are unknown, and the evidence says what is missing.
//!
//! A lost record is the one case in which the cause also decides the verdict. The `loss` module asks
//! the timeline which election or storage fault lost it, and answers with a [`LossCause`].

mod component;
mod inputs;
mod kind;
mod loss;
mod practices;

pub use component::{Cause, Component};
pub use inputs::{CauseSummary, Life, LifeEvent, LogExcerpt, Step};
pub use kind::{CauseFamily, CauseKind};
pub use loss::{LossCause, MissingRecord, OffsetState, Quorum};
pub use practices::{Practice, Practices};
