//! What all of plimsoll's checkers share: the history that goes in, and the verdict that comes out.
//!
//! A test that injects faults cannot simply fail whenever something goes wrong. Some settings permit a loss, and
//! a run in which nothing went wrong may have tested nothing. This crate has the types that keep four questions
//! apart: what happened, whether that is permitted, why it happened, and what the run did not test.
//!
//! # An example
//! A producer uses `acks=1`. Broker n1 acknowledges record 7 and is killed, and n2 becomes the leader without
//! having that record.
//!
//! 1. The [`History`](history::History) has the send with the outcome `ok`, the kill, the monitor's polls of
//!    each broker, and the final reads. It only records, and draws no conclusions.
//! 2. The [`Timeline`](timeline::Timeline) turns the kill and the polls into states: n1 led until the fault, and
//!    n2 after it.
//! 3. A checker of another crate sees that record 7 is missing. It creates a [`Finding`](finding::Finding) with
//!    the [`Anomaly`](finding::Anomaly) `lost-write`, which cites the operations that prove it.
//! 4. The [`Guarantees`](guarantees::Guarantees) say that with `acks=1`, a change of leader can lose a record.
//!    The timeline shows such a change at the right time, so the finding is [`Permitted`](finding::Permitted).
//!    With `acks=all`, the same loss would be a violation.
//! 5. The finding gets a [`Cause`](cause::Cause), which names the configuration as the responsible component,
//!    and a [`Recommendation`](finding::Recommendation).
//! 6. The [`Verdict`](verdict::Verdict) is valid, because no finding is a violation. If the kill had never been
//!    verified, or the final read had not finished, the verdict would list that as not tested and be unknown.
//!
//! # Findings and verdicts
//! Every checker returns a `Verdict` with the same `Finding` type. Anomalies and kinds of cause are enums, and
//! nothing matches them by name. A checker never sets the validity. It adds findings and what it did not test,
//! and the verdict applies the one rule for a pass, [`Conclusion`](coverage::Conclusion).
//!
//! A finding's `Cause` has a [`CauseKind`](cause::CauseKind), the responsible component and the evidence. A lost
//! record also has a [`LossCause`](cause::LossCause), which is the election or storage fault that the timeline
//! found. That is a separate type because it has no component, and because all records that one election lost
//! share it.
//!
//! # The modules
//! They are listed in the order in which data flows. Read `history/op.rs` first, and then [`timeline`].
//!
//! | Module | Holds |
//! |---|---|
//! | [`history`], [`formats`] | Everything that a run observed, and the files that store it |
//! | [`timeline`] | The history, indexed: the faults, leaders, topics, group members and requests at any time |
//! | [`guarantees`] | The anomalies that a system's settings permit |
//! | [`finding`], [`cause`] | One occurrence of an anomaly, and how it came about |
//! | [`measures`] | Latency and downtime |
//! | [`coverage`] | What a run did not test, and the rule for a pass |
//! | [`verdict`] | The result of checking one history |
//!
//! The crate uses no I/O, clocks, threads or randomness.

pub mod cause;
pub mod choice;
pub mod coverage;
pub mod finding;
pub mod formats;
pub mod guarantees;
pub mod history;
pub mod measures;
pub mod precedence_graph;
pub mod statistics;
mod table;
pub mod timeline;
pub mod verdict;
