//! Sockets for the bundled clients, whose errors say whether a request may have been sent.

pub mod error;
pub mod http;
pub mod socket;
