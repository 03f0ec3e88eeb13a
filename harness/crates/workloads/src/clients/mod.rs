//! The protocols of key-value stores, and the one that drives a client library.

pub mod library;
pub mod registers;
