//! Compares the search algorithms with an oracle that tries every order.
//!
//! The tests cover all very small histories and random larger ones, with ties, indeterminate ops
//! and repeated values. `PLIMSOLL_TEST_SCALE` multiplies the number of random histories.

mod kv;
mod oracle;
mod register;
mod sequential;

use crate::sample_size::cases;
