//! Reads and writes records in the wire format of a schema registry, with the schemas of the user's registry.
//!
//! Such a record starts with a zero byte and the id of its schema. The rest is Avro, Protobuf or JSON:
//!
//! ```text
//! 00  00 00 00 01  22 06 6d 2d 31
//!     schema 1     {"reading":17,"meter":"m-1"}
//! ```
//!
//! The rest of plimsoll knows only JSON. It finds ids by JSON pointers, and compares outputs field by field.
//! This crate therefore converts between the two. A [`Registry`] looks up a [`Schema`], which does the
//! conversion. Nothing is ever written to the registry.
//!
//! The JSON is the plain one that a person would write. An Avro union is its value without the name of its
//! type, and a Protobuf field has the name that its `.proto` file gives it.

mod avro;
mod protobuf;
mod registry;
mod schema;
mod source;
#[cfg(test)]
mod tests;
mod wire;

pub use self::registry::{LookupError, Registry};
pub use self::schema::Schema;
pub use self::wire::{first_avro_number, schema_id};
